using System.Text.Json.Nodes;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Capacity;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Growth;

/// <summary>Processes of the application, with a secret and an archive.</summary>
internal sealed class ShopCluster : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(15);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly string _folder;
    private readonly NodePlace[] _places;
    private readonly ClusterProcesses _processes;

    public ShopCluster(string folder, Container container, int nodes = 3)
    {
        _folder = folder;
        _places = [.. NodePlace.OnLoopback(nodes).Select(place => place with { Wrapper = container.Wrapper, Log = LogOf(place.Name) })];
        Dictionary<string, string> variables = new(container.Variables);

        // The template has profile-guided optimization, whose further code takes memory. Nine processes lack the CPU time for it.
        if (nodes == 3) variables["DOTNET_TieredPGO"] = "1";
        _processes = new ClusterProcesses(folder, _places) { Timeout = Timeout, Command = CommandOf, Environment = _ => variables };
        _processes.UseSecret();
        variables["Orleans__Quorleans__Secret"] = File.ReadAllText(Path.Combine(folder, "cluster.secret"));
        // The secret does not cover the application's own pages.
        _processes.HasTls = false;
    }

    /// <summary>The nodes that run.</summary>
    public IReadOnlyList<string> Nodes => [.. _processes.Nodes.Where(_processes.Has)];

    /// <summary>Further settings of a node's process.</summary>
    public Func<string, string[]> Settings { get; init; } = static _ => [];

    public string Archive => Path.Combine(_folder, "archive");

    public Task StartAsync(params string[] nodes) => _processes.StartAsync(nodes);

    public Task KillAsync(params string[] nodes) => _processes.KillAsync(nodes);

    public string DataOf(string node) => Path.Combine(_folder, node);

    /// <summary>The overview of the status page.</summary>
    public async Task<JsonNode> ReadStatusAsync() =>
        JsonNode.Parse(await _http.GetStringAsync(new Uri(_processes.Http(Nodes[0]), "/quorleans/status.json?wait=5")))!;

    /// <summary>The times that the archive restores, by the CLI. Two ranges have a gap between them.</summary>
    public async Task<(DateTimeOffset From, DateTimeOffset To)[]> ReadRestorableTimesAsync()
    {
        string[] command = ["archive", "status", "--archive", Archive, "--json"];
        await using ChildProcess cli = await ChildProcess.StartAsync(Programs.Client, command);
        await cli.WaitAsync(Timeout);
        if (string.IsNullOrWhiteSpace(cli.Output)) return [];
        JsonArray ranges = JsonNode.Parse(cli.Output)!["restores"]?.AsArray() ?? [];
        return [.. ranges.Select(static range => ((DateTimeOffset)range!["from"]!, (DateTimeOffset)range["to"]!))];
    }

    /// <summary>Kills a process and starts it again. Before and after that, every group has three current replicas.</summary>
    public async Task RestartAsync(string node, bool losesDisk)
    {
        await AwaitReplicasAsync();
        RequireEnoughMemory();
        await _processes.KillAsync(node);
        if (losesDisk) Directory.Delete(DataOf(node), recursive: true);
        await _processes.StartAsync(node);
        await AwaitReplicasAsync();
    }

    /// <summary>Repeats an idempotent request until it succeeds, and returns the response.</summary>
    public Task<string> RequestAsync(string node, string path) => RepeatAsync($"{path} at {node}", async () =>
    {
        try
        {
            using HttpResponseMessage response = await _http.PostAsync(new Uri(_processes.Http(node), path), content: null);
            return new Attempt(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return new Attempt(false, e.Message);
        }
    });

    /// <summary>Moves the leadership of the data. The command fails while the node lags behind.</summary>
    public Task MoveLeaderAsync(string node) => RepeatAsync($"The transfer to {node}", () => RunCliAsync("transfer-leader", "g1", node));

    /// <summary>Runs a command of the CLI once, which must succeed.</summary>
    public async Task VerifyAsync(params string[] command)
    {
        Attempt attempt = await RunCliAsync(command);
        if (!attempt.Succeeded) throw new InvalidOperationException($"{string.Join(' ', command)} failed: {attempt.Text}");
    }

    /// <summary>Fails if a process has ended, or has survived a failed allocation.</summary>
    public void RequireEnoughMemory()
    {
        foreach (string node in Nodes)
        {
            if (_processes[node].HasExited) throw new InvalidOperationException($"{node} has ended; see {LogOf(node)}.");
            if (_processes[node].Error.Contains(ShopHost.OutOfMemory, StringComparison.Ordinal))
                throw new InvalidOperationException($"{node} ran out of memory; see {LogOf(node)}.");
        }
    }

    public long PeakResidentBytes() => Nodes.Max(node => ProcessUse.Of(_processes[node].Id).PeakResidentBytes);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _processes.DisposeAsync();
        _http.Dispose();
    }

    private static async Task<string> RepeatAsync(string what, Func<Task<Attempt>> attempt)
    {
        Attempt last = default;
        bool succeeded = await Poll.UntilAsync(SucceedsAsync, RetryInterval, Timeout);
        return succeeded ? last.Text : throw new TimeoutException($"{what} has failed for {Timeout.TotalMinutes} minutes: {last.Text}");

        async Task<bool> SucceedsAsync()
        {
            last = await attempt();
            return last.Succeeded;
        }
    }

    private async Task AwaitReplicasAsync()
    {
        foreach (string node in Nodes) await RequestAsync(node, "/may-stop");
    }

    private async Task<Attempt> RunCliAsync(params string[] command)
    {
        // The CLI's deadline includes the start of its client, which shares the CPUs with up to nine busy silos.
        await using ChildProcess cli =
            await ChildProcess.StartAsync(Programs.Client, [.. command, "--config", _processes.Config, "--timeout", "60"]);
        return new Attempt(await cli.WaitAsync(Timeout) == 0, cli.ToString());
    }

    private string LogOf(string node) => Path.Combine(_folder, $"{node}.log");

    private string[] CommandOf(NodePlace own) =>
    [
        ShopHost.Program, ShopHost.Command, "--contentRoot", AppContext.BaseDirectory,
        "--Orleans:ServiceId=test",
        .. _places.Select(static (place, i) => $"--Orleans:Quorleans:Nodes:{i}={place.Address}:{place.FirstPort + 3}"),
        $"--Orleans:Quorleans:Node={own.Name}",
        $"--Orleans:Quorleans:DataDirectory={DataOf(own.Name)}",
        $"--Orleans:Quorleans:Archive={Archive}",
        $"--Orleans:Endpoints:AdvertisedIPAddress={own.Address}",
        $"--Orleans:Endpoints:SiloPort={own.FirstPort}",
        $"--Orleans:Endpoints:GatewayPort={own.FirstPort + 1}",
        $"--urls=http://{own.Address}:{own.FirstPort + 2}",
        .. Settings(own.Name),
    ];

    private readonly record struct Attempt(bool Succeeded, string Text);
}
