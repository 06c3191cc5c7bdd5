using System.Net;
using System.Text;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorleans.Clerk;
using Quorleans.Hosting.Browsing;
using Quorleans.MapReduce.Jobs;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Providers.Storage;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

// Who may see what, and what a view costs.
public sealed partial class BrowserTests
{
    [Fact]
    public async Task ReservedKeys_NeverAppear()
    {
        const string key = "$data-protection/{app}/key-1", secret = "masterKey";
        await Task.WhenAll(Enumerable.Range(0, 60).Select(i => silo.Store.PutAsync($"{key}{i}", secret)));
        await Task.WhenAll(silo.Store.PutAsync(key, secret), silo.Store.PutAsync("$5", "own"), silo.Store.PutAsync("$zz", "own"));
        Assert.Equal(["$5", "$zz"], await (await silo.GetAsync("?view=keys&prefix=$")).ListAsync("key"));

        foreach (string query in (string[])
        [
            "keys", "keys&prefix=$data", $"keys&prefix={key}", $"keys&from={key}", $"key&key={key}", "key&key=$index/catalog",
            $"grain&type=t&hash=../../{key}", $"download&prefix=../{key}&type=t", $"history&service=../../{key}&type=t&key=k",
        ])
        {
            Seen page = await silo.GetAsync($"?view={query}");
            Assert.DoesNotContain(secret, page.Html, StringComparison.Ordinal);
            Assert.DoesNotContain(page.Links, static link => SystemKeys.Contains(Encoding.UTF8.GetBytes(link.Text)));
            if (query.StartsWith("key&", StringComparison.Ordinal)) Assert.Equal(HttpStatusCode.NotFound, page.Status);
        }
    }

    [Fact]
    public async Task Views_OnlyRead_AndReadOnePage_HoweverManyGrainsThereAre()
    {
        await Task.WhenAll(Enumerable.Range(0, 5_000).Select(i => BrowsedSilo.Scope.StateOf(GrainId.Create("many", $"k{i}"), "state"))
            .Select(key => silo.Store.PutAsync(key.Record, StateRecord.Encode(key, StateFlags.Exists, WriteId.Next(), "1"u8))));
        await CreateProviderAsync("idle");
        const string many = "&service=app&type=many";
        foreach (string view in (string[])["grains", $"type{many}", $"type{many}&search=k4", $"grain{many}&key=k1", "streams", "keys"])
        {
            WatchedClerk clerk = new(silo.Store);
            Assert.Equal(HttpStatusCode.OK, (await ServeAsync(clerk, $"?view={view}")).Status);
            Assert.InRange(clerk.Items, 1, 600);
        }

        Seen posted = await Seen.GetAsync((await silo.GetAsync("?")).Address, static request => request.Method = HttpMethod.Post);
        Assert.Equal(HttpStatusCode.MethodNotAllowed, posted.Status);
    }

    [Fact]
    public async Task Page_IsOneSmallResponse_ThatIsNotCached_AndMayAskForNothingMore()
    {
        Seen page = await silo.GetAsync("?view=keys&prefix=none");
        Assert.InRange(page.Html.Length, 1, 20_000);
        Assert.All(
            ["Cache-Control: no-store", "nosniff", "default-src 'none'", "frame-ancestors 'none'", "Referrer-Policy: no-referrer"],
            header => Assert.Contains(header, page.Headers, StringComparison.Ordinal));
        Assert.All(
            ["unsafe", "connect-src", "Refresh", "http-equiv", " src="],
            text => Assert.DoesNotContain(text, page.Headers + page.Html, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("Host", "rebound.test", HttpStatusCode.BadRequest)]
    [InlineData("Host", "shop.test", HttpStatusCode.OK)]
    [InlineData("Host", "localhost", HttpStatusCode.OK)]
    [InlineData("Host", "web.dev.localhost", HttpStatusCode.OK)]
    [InlineData("Origin", "http://other.test", HttpStatusCode.Forbidden)]
    public async Task ForeignNamesAndOrigins_AreRefused(string header, string value, HttpStatusCode expected) => Assert.Equal(
        expected, (await Seen.GetAsync((await silo.GetAsync("?")).Address, request => request.Headers.Add(header, value))).Status);

    [Theory]
    [InlineData("none", false)]
    [InlineData("anonymous", false)]
    [InlineData("policy", true)]
    [InlineData("fallback", true)]
    public async Task Application_StartsOutsideDevelopment_OnlyWithAPolicy(string protection, bool starts)
    {
        await using WebApplication app = CreateProduction(hasFallback: protection is "fallback" or "anonymous");
        IEndpointConventionBuilder page = app.MapQuorleansBrowser();
        if (protection == "policy") page.RequireAuthorization();
        if (protection == "anonymous") page.AllowAnonymous();

        Exception? refusal = await Record.ExceptionAsync(() => app.StartAsync());

        const string path = "/quorleans/browser";
        if (starts) Assert.Equal(HttpStatusCode.Unauthorized, (await Seen.GetAsync(new Uri(app.Urls.Single() + path))).Status);
        else Assert.Contains("Call RequireAuthorization", refusal?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task UnavailableStore_IsNamed_AndAVisitorWhoLeavesEndsTheRead()
    {
        WatchedClerk down = new(silo.Store)
        {
            Before = static _ =>
                throw new ClerkException(ClerkError.DeadlineExceeded, OperationOutcome.DidNotHappen, $"No leader {Markup}"),
        };
        foreach (string view in (string[])["grains", "streams", "keys", "grain&type=t"])
            Assert.Equal(HttpStatusCode.ServiceUnavailable, (await ServeAsync(down, $"?view={view}")).Shows($"No leader {Markup}").Status);

        using CancellationTokenSource left = new();
        WatchedClerk silent = new(silo.Store) { Before = static stop => Task.Delay(Timeout.Infinite, stop) };
        Task<Seen> serving = ServeAsync(silent, "?", left.Token);
        await left.CancelAsync();
        Assert.Equal("", (await serving).Html);
    }

    [Fact]
    public async Task Pages_LinkToEachOther_AndTheStatusPageShowsTheArchivesGaps()
    {
        Seen browser = await silo.GetAsync("?"), dashboard = await browser.FollowAsync("Orleans dashboard");
        Assert.Contains("<html", dashboard.Html, StringComparison.Ordinal);
        Assert.Equal([("Status", "/base/quorleans"), ("Browser", BrowsedSilo.Home)], dashboard.Links);

        await using Browser page =
            await Browser.OpenAsync((await browser.FollowAsync("Status")).Address, Path.Combine(silo.Folder, "chromium"));
        await Eventually.Holds("the page has its links and the archive", async () => await page.EvaluateAsync(
            "[...document.querySelectorAll('#links a')].map(a => a.pathname).sort() + ' ' + document.querySelectorAll('#times i').length")
            == $"/base/dashboard/,{BrowsedSilo.Home} 1");
        Assert.Equal("25,50,25 Not restorable: 1970-01-01 00:00:10 UTC to 1970-01-01 00:00:30 UTC. ", await page.EvaluateAsync("""
            showArchive({ times: [{ fromMs: 0, toMs: 10000 }, { fromMs: 30000, toMs: 40000 }] });
            [...byId('times').children].map(i => Math.round(100 * i.offsetWidth / byId('times').offsetWidth))
                + ' ' + byId('gaps').textContent
            """));
    }

    [Fact]
    public async Task ErrorOfATask_IsOnlyInTheBrowser_WhichLinksToTheTimeline()
    {
        const string error = "card 4711";
        string input = Path.Combine(silo.Folder, "cards.txt");
        await File.WriteAllTextAsync(input, error);
        await silo.App.Services.GetRequiredService<IJobs>().SubmitAsync(new JobSpec
        {
            Id = "failing", Application = "program:", Arguments = [new("program.mapper", "cat >&2; exit 1")],
            Inputs = [input], Output = input + "-out", MaxAttempts = 1,
        });
        Seen job = (await (await silo.GetAsync("?view=job&id=failing")).AwaitAsync("State Failed")).Shows("map-0 g1a1 n1 Failed", error);
        (await job.FollowAsync("map-0")).Shows(error);

        await using Browser page =
            await Browser.OpenAsync((await job.FollowAsync("Timeline")).Address, Path.Combine(silo.Folder, "chromium-job"));
        await Eventually.Holds("the failed attempt links back", async () =>
            await page.EvaluateAsync("document.querySelector('#attempts td:last-child a')?.href") == job.Address.AbsoluteUri);
        foreach (string route in (string[])["status.json", "job.json?id=failing"])
        {
            Seen data = await (await silo.GetAsync($"/base/quorleans/{route}")).AwaitAsync("may contain stored data");
            Assert.DoesNotContain(error, data.Html, StringComparison.Ordinal);
        }

        Assert.Equal(HttpStatusCode.NotFound, (await silo.GetAsync("/base/quorleans/job.json")).Status);

        // In a rolling upgrade, a load balancer may send the new page's request for status.json to a process of version 0.8.
        // The script imitates that response by removing the newer JSON members. Every view must still render.
        Assert.Equal("Leader", await page.EvaluateAsync("""
            const added = ['verdict', 'shardMap', 'downLinks', 'raft', 'matchIndex', 'downSinceMs', 'title'];
            feeds.status.data = JSON.parse(JSON.stringify(feeds.status.data), (name, value) => added.includes(name) ? undefined : value);
            onStatus(feeds.status.data);
            for (const name of [...views.keys(), 'group']) {
              route = { name, parameters: [] };
              render();
            }
            document.querySelector('#replicas [data-label=Role]').textContent
            """));
    }

    private WebApplication CreateProduction(bool hasFallback)
    {
        WebApplicationBuilder builder = WebSilo.CreateBuilder(Environments.Production);
        builder.Services.AddSingleton<IClerk>(new WatchedClerk(silo.Store)).AddAuthentication().AddBearerToken();
        builder.Services.AddAuthorizationBuilder()
            .SetFallbackPolicy(hasFallback ? new AuthorizationPolicyBuilder().RequireAuthenticatedUser().Build() : null);
        return builder.Build();
    }

    // Serves a view as a process does that has only a Clerk. Its links lead to the silo.
    private async Task<Seen> ServeAsync(WatchedClerk clerk, string query, CancellationToken left = default)
    {
        await using ServiceProvider services = new ServiceCollection().AddSingleton<IClerk>(clerk).BuildServiceProvider();
        using MemoryStream body = new();
        DefaultHttpContext http =
            new() { Request = { QueryString = new QueryString(query) }, Response = { Body = body }, RequestAborted = left };
        await new BrowserPage(() => services, new ArchiveAccess(() => services, default), static _ => []).ServeAsync(http);
        Uri address = new(silo.App.Urls.Single() + BrowsedSilo.Home + query);
        return new Seen(address, (HttpStatusCode)http.Response.StatusCode, "", Encoding.UTF8.GetString(body.ToArray()));
    }

    /// <summary>Counts what is read, and refuses writes.</summary>
    private sealed class WatchedClerk(IClerk store) : IClerk
    {
        private long _items, _bytes;

        public long Items => _items;

        public long Bytes => _bytes;

        public Func<CancellationToken, Task> Before { get; init; } = static _ => Task.CompletedTask;

        public async Task<GetResult> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
        {
            await Before(cancellationToken);
            GetResult found = await store.GetAsync(key, cancellationToken);
            Count(found.Value);
            return found;
        }

        public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken = default)
        {
            await Before(cancellationToken);
            ScanPage page = await store.ScanAsync(request, cancellationToken);
            foreach (ScanItem item in page.Items) Count(item.Value);
            return page;
        }

        public Task<TxnResult> TransactAsync(Txn transaction, CancellationToken cancellationToken = default) =>
            transaction.IsReadOnly
                ? store.TransactAsync(transaction, cancellationToken)
                : throw new NotSupportedException();

        public Task<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public Task<long> AppendAsync(
            ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public Task<bool> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public Task<CompareAndSetResult> CompareAndSetAsync(
            ReadOnlyMemory<byte> key, long expectedVersion, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        private void Count(ReadOnlyMemory<byte> value)
        {
            Interlocked.Increment(ref _items);
            Interlocked.Add(ref _bytes, value.Length);
        }
    }
}
