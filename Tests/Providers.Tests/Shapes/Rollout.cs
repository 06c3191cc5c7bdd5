using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>Processes of <c>Fixtures/Bells.cs</c> with a secret, and the steps of <see cref="RolloutTests"/>.</summary>
internal sealed class Rollout : IAsyncDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly ConcurrentDictionary<Edition, string> _programs = [];
    private readonly NodePlace[] _places;
    private readonly ClusterProcesses _cluster;
    private readonly PriceLoad _prices;
    private readonly Random _random;
    private readonly ITestOutputHelper _output;
    private int _planned;

    public Rollout(int nodes, Random random, ITestOutputHelper output)
    {
        (_places, _random, _output) = (NodePlace.OnLoopback(nodes), random, output);
        _cluster = new ClusterProcesses(_folder.Path, _places) { Command = CommandOf };
        _cluster.UseSecret();
        _cluster.HasTls = false;
        _prices = new PriceLoad(GetAsync, random.Next());
    }

    /// <summary>The edition of the processes that start next.</summary>
    public Edition Edition { get; private set; } = new();

    private string SecretFile => Path.Combine(_folder.Path, "cluster.secret");

    /// <summary>Starts three nodes and the load, and then the other nodes.</summary>
    public async Task StartAsync()
    {
        await _cluster.StartAsync([.. _cluster.Nodes.Take(3)]);
        Assert.Matches("(?s)generic class.*JournalGrain keeps its data in a journal", _cluster["n1"].Output);
        await _prices.StartAsync([.. _cluster.Nodes.Take(3)]);
        await _cluster.StartAsync([.. _cluster.Nodes.Skip(3)]);
        await AwaitGrainsAsync("the growth");
    }

    /// <summary>Gives some silos another edition. Unless these are all, they then get the present one again.</summary>
    public async Task DeployAsync(Edition next, int silos)
    {
        _output.WriteLine($"{silos} of {_places.Length} silos get {next}");
        string[] nodes = [.. _cluster.Nodes.OrderBy(_ => _random.Next()).Take(silos)];
        foreach (Edition edition in silos == _places.Length ? (Edition[])[next] : [next, Edition])
        {
            Edition = edition;
            foreach (string node in nodes)
            {
                await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => PlanAsync(node, ++_planned, _random.Next(15))));
                await _cluster.StopAsync(node);
                await _cluster.StartAsync(node);
            }

            if (edition == next) await AwaitGrainsAsync("the deployment");
        }

        if (Edition.Index != "none") await Eventually.Holds("the lists are right", CheckListsAsync, Expected.FailedRequest);
    }

    /// <summary>Ends the load, and compares the stored prices with the written ones.</summary>
    public async Task CheckPricesAsync()
    {
        await _prices.EndAsync();
        _output.WriteLine($"  {_prices.Checks} stored prices were checked");
    }

    /// <summary>A removed provider excuses all its events, so this checks each provider while the silos have it.</summary>
    public async Task CheckBothProvidersAsync()
    {
        await AwaitEventsAsync();
        await PlanAsync("n1", ++_planned, seconds: 3600);
        await _cluster.KillAsync([.. _cluster.Nodes]);
        
        // This edition also shows the notes, which the others have had to keep.
        Edition = Edition with { Provider = Edition.Provider == "shop" ? "store" : "shop", Note = "Noted" };
        await _cluster.StartAsync([.. _cluster.Nodes]);
        await AwaitEventsAsync();
        await CheckPricesAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _prices.DisposeAsync();
        await _cluster.DisposeAsync();
        _http.Dispose();
        _folder.Dispose();
    }

    private Task<TimeSpan> PlanAsync(string node, int number, int seconds) => Eventually.Holds(
        $"{number} is planned", async () => await GetAsync(node, $"/plan/{number}/{seconds}") == "", Expected.FailedRequest);

    // From the fourth node on, each node leads a group, and the grains follow their leaders.
    private async Task AwaitGrainsAsync(string step)
    {
        if (_places.Length == 3) return;
        Stopwatch clock = Stopwatch.StartNew();
        string[] away = [];
        bool haveFollowed = await Poll.UntilAsync(HaveFollowedAsync, TimeSpan.FromSeconds(2), TimeSpan.FromMinutes(10));
        Assert.True(haveFollowed, $"After {step}: {string.Join(", ", away)}\n{Logs()}");
        _output.WriteLine($"  the grains have reached their leaders {clock.Elapsed.TotalSeconds:F0} s after {step}");

        async Task<bool> HaveFollowedAsync()
        {
            await Eventually.Holds("the status is known", async () =>
            {
                away = _prices.FindAwayFromLeaders(JsonNode.Parse(await GetAsync("n1", "/quorleans/status.json"))!, _places.Length);
                return true;
            }, Expected.FailedRequest);
            return away is [];
        }
    }

    // Orleans retries a subscriber for a minute, and the queue then keeps its place for two more.
    private async Task AwaitEventsAsync()
    {
        Tally[] open = [];
        if (await Poll.UntilAsync(async () => (open = await FindOpenAsync()) is [], TimeSpan.FromSeconds(5), TimeSpan.FromMinutes(6)))
            return;
        Assert.Fail($"Neither delivered nor reported:\n{string.Join<Tally>('\n', open)}\n{await RunCliAsync("streams")}\n{Logs()}");
    }

    private async Task<Tally[]> FindOpenAsync()
    {
        Tally[] planners = await ReadAsync("planner"), bells = [.. await ReadAsync("bell"), .. await ReadAsync("gong")];
        Assert.Equal(_planned, planners.Length);
        Assert.DoesNotContain([.. planners, .. bells], static tally => tally.Rings > 1);
        string[] letters = [.. (await RunCliAsync("streams", "failed", "--json"))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => $"{JsonNode.Parse(line)!["stream"]}")];
        string doctor = await RunCliAsync("doctor", "--json");
        Tally[] open = Array.FindAll(planners, planner => !IsStranded(planner) && !(HasOwnEvent(planner) && HasOtherEvent(planner)));
        if (open is []) _output.WriteLine($"  {2 * _planned} events, {letters.Length} dead letters");
        return open;

        bool HasLetter(string end) => Array.Exists(letters, stream => stream.EndsWith(end, StringComparison.Ordinal));
        bool HasOwnEvent(Tally planner) => planner.Rings == 1 || HasLetter($"\n{planner.Number:X}+x");
        bool HasOtherEvent(Tally planner) => bells.Any(bell => bell.Number == planner.Number) || HasLetter($"/{planner.Number}");
        bool IsStranded(Tally one) => one.Provider != Edition.Provider && doctor.Contains("stranded-events", StringComparison.Ordinal);
    }

    private async Task<bool> CheckListsAsync()
    {
        string result = await GetAsync("n1", "/lists");
        bool forgotVersion = _programs.Keys.Any(other => other.Version == Edition.Version && other.Divisor != Edition.Divisor);
        bool saysWhy = forgotVersion && result.Contains("new Version", StringComparison.Ordinal);
        return result == "equal" || saysWhy ? true : throw Eventually.NotYet($"{result}\n{Logs()}");
    }

    private string Logs() => string.Concat(_cluster.Nodes.Select(node => $"{node}: {_cluster[node]}\n"));

    private async Task<string> GetAsync(string node, string path)
    {
        using HttpResponseMessage response = await _http.GetAsync(new Uri(_cluster.Http(node), path));
        string text = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode ? text : throw Eventually.NotYet(text);
    }

    private async Task<Tally[]> ReadAsync(string type) =>
        (await _http.GetFromJsonAsync<Tally[]>(new Uri(_cluster.Http("n1"), $"/stored/{type}")))!;

    private async Task<string> RunCliAsync(params string[] command)
    {
        await using ChildProcess cli = await ChildProcess.StartAsync(Programs.Client,
            [.. command, "--gateway", $"127.0.0.1:{_places[0].FirstPort + 1}", "--secret-file", SecretFile]);
        Assert.True(await cli.WaitAsync() != 2, cli.ToString());
        return cli.Output;
    }

    private string[] CommandOf(NodePlace own) =>
    [
        "dotnet", _programs.GetOrAdd(Edition, edition => edition.Publish(Path.Combine(_folder.Path, $"build{_programs.Count}"))),
        "--Logging:LogLevel:Default=Warning", "--Orleans:ServiceId=test", $"--Orleans:Quorleans:Node={own.Name}",
        .. _places.Select(static (place, i) => $"--Orleans:Quorleans:Nodes:{i}={place.Address}:{place.FirstPort + 3}"),
        $"--Orleans:Quorleans:Secret={File.ReadAllText(SecretFile)}",
        $"--Orleans:Quorleans:DataDirectory={Path.Combine(_folder.Path, own.Name)}",
        "--Orleans:Quorleans:Autopilot:TimeUntilDead=00:00:15", $"--Orleans:Endpoints:AdvertisedIPAddress={own.Address}",
        $"--Orleans:Endpoints:SiloPort={own.FirstPort}", $"--Orleans:Endpoints:GatewayPort={own.FirstPort + 1}",
        $"--urls=http://{own.Address}:{own.FirstPort + 2}",
    ];

    private sealed record Tally(long Number, int Rings, string? Provider);
}
