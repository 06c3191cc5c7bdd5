using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Dashboard;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>An application in Development with one node, an archive and two indexes. Its pages are below a path base and a group.</summary>
public sealed class BrowsedSilo : IAsyncLifetime
{
    internal const string Home = "/base/ops/quorleans/browser";

    internal static readonly StateScope Scope = new("app", "");
    internal static readonly GrainIndex<Ticket, DayOfWeek> ByDay = new("day", "ticket", "state", static ticket => [ticket.Day]);
    internal static readonly GrainIndex<Ticket, int> BySeat = new("seat", "ticket", "state", static ticket => [ticket.Seat]);
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly int _port = Ports.FindRun(2);

    internal WebApplication App { get; private set; } = null!;

    internal IClerk Store => App.Services.GetRequiredService<IClerk>().ForSystemKeys();

    internal string Folder => _folder.Path;

    internal int Gateway => _port + 1;

    public async ValueTask InitializeAsync()
    {
        WebApplicationBuilder builder = WebSilo.CreateBuilder(Environments.Development, _folder.Path);
        builder.Configuration["AllowedHosts"] = "*;shop.test";
        builder.UseOrleans(silo => silo.ConfigureEndpoints(IPAddress.Loopback, _port, Gateway)
            .Configure<ClusterOptions>(static cluster => cluster.ServiceId = Scope.ServiceId)
            .UseQuorleans(static store => (store.Archive, store.MapReduce) = ("archive", new MapReduceOptions()))
            .AddQuorleansIndex(ByDay).AddQuorleansIndex(BySeat).AddDashboard());
        App = builder.Build();
        App.UsePathBase("/base");
        App.UseRouting();
        App.MapGroup("/ops").MapQuorleansBrowser();
        App.MapQuorleans();
        App.MapOrleansDashboard("/dashboard").WithQuorleansLinks();
        await App.StartAsync();
        string bases = Path.Combine(Folder, "archive", "base");
        await Eventually.Holds("the archive has a base", () => Directory.Exists(bases) && Directory.GetFiles(bases).Length > 0);
    }

    public async ValueTask DisposeAsync()
    {
        await App.StopAsync();
        await App.DisposeAsync();
        _folder.Dispose();
    }

    /// <summary>Opens a view by its query, or another page by its path.</summary>
    internal Task<Seen> GetAsync(string address) => Seen.GetAsync(new Uri(App.Urls.Single() + (address[0] == '?' ? Home : "") + address));

    internal Task WriteAsync(GrainId grain, string json) => WriteAsync(grain, Encoding.UTF8.GetBytes(json));

    internal async Task WriteAsync(GrainId grain, byte[] content)
    {
        (StateStore states, StateKey key) = (new(Store, KeyValueLimits.Default, int.MaxValue), Scope.StateOf(grain, "state"));
        GetResult found = await Store.GetAsync(key.Record);
        string? etag = found.Found ? StateRecord.Decode(key, found.Value).ETag(found.Version).Text : null;
        await states.WriteAsync(key, new object(), etag, content.AsMemory(), CancellationToken.None);
    }
}

/// <summary>An indexed state.</summary>
[GenerateSerializer]
public sealed record Ticket(DayOfWeek Day, int Seat);

/// <summary>A response, as a visitor sees it.</summary>
internal sealed partial record Seen(Uri Address, HttpStatusCode Status, string Headers, string Html)
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Eventually.Timeout };

    /// <summary>The text of the view, with one space in place of tags.</summary>
    public string Text => WebUtility.HtmlDecode(Tags().Replace(Html.Split("<main")[^1].Split("</main>")[0], " "));

    public (string Text, string Url)[] Links => [.. Link().Matches(Html).Select(static link =>
        (WebUtility.HtmlDecode(link.Groups[2].Value), WebUtility.HtmlDecode(link.Groups[1].Value)))];

    public static async Task<Seen> GetAsync(Uri address, Action<HttpRequestMessage>? change = null)
    {
        using HttpRequestMessage request = new(HttpMethod.Get, address);
        change?.Invoke(request);
        using HttpResponseMessage response = await Http.SendAsync(request, TestContext.Current.CancellationToken);
        string headers = $"{response.Headers}{response.Content.Headers}";
        return new Seen(address, response.StatusCode, headers, await response.Content.ReadAsStringAsync());
    }

    public Task<Seen> FollowAsync(string text) => GetAsync(new Uri(Address, Links.First(link => link.Text == text).Url));

    /// <summary>The texts of the links to a kind of view, on this page and all next ones.</summary>
    public async Task<List<string>> ListAsync(string view) =>
    [
        .. Links.Where(link => link.Url.StartsWith($"?view={view}&", StringComparison.Ordinal)).Select(static link => link.Text),
        .. Links.Any(static link => link.Text == "Next page") ? await (await FollowAsync("Next page")).ListAsync(view) : [],
    ];

    public Seen Shows(params string[] texts)
    {
        foreach (string text in texts) Assert.True(Text.Contains(text, StringComparison.Ordinal), $"'{text}' is not in {Status}: {Text}");
        return this;
    }

    /// <summary>Reloads the page until it shows a text.</summary>
    public async Task<Seen> AwaitAsync(string text)
    {
        Seen now = this;
        await Eventually.Holds($"the page shows {text}", async () =>
            (now = await GetAsync(Address)).Text.Contains(text, StringComparison.Ordinal) ? true : throw Eventually.NotYet(now.Text));
        return now;
    }

    [GeneratedRegex(@"(\s*<[^>]*>\s*)+")]
    private static partial Regex Tags();

    [GeneratedRegex("<a [^>]*href=\"([^\"]*)\"[^>]*>([^<]*)</a>")]
    private static partial Regex Link();
}
