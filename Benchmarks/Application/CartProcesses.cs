using System.Diagnostics;
using System.Net;
using System.Security.Cryptography;
using Quorleans.Benchmarks.Carts;
using Quorleans.Benchmarks.Peers.Servers;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Application;

/// <summary>Processes of <c>Benchmarks/Carts</c>. Each has a content root of its own, as on several machines.</summary>
/// <param name="count">Their number. A single process has no secret and no list of nodes, as in the README.</param>
internal sealed class CartProcesses(int count = 3) : IPeerServers
{
    /// <summary>The feature with which the processes speak only HTTP/2, without TLS.</summary>
    public const string Http2 = "--Kestrel:EndpointDefaults:Protocols=Http2";

    private const int Silo = 0, Gateway = 1, Web = 2, Peer = 3, PortsOfOne = 4, ShownCharacters = 4000;
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(20), Timeout = TimeSpan.FromMinutes(4);
    private readonly int _firstPort = Ports.FindRun(count * PortsOfOne);
    private readonly List<ChildProcess> _processes = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromHours(1) };
    private readonly string _secret = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
    private Func<CancellationToken, Task>? _startAgain;

    /// <inheritdoc/>
    public string Endpoints => Address(0, Web);

    /// <inheritdoc/>
    public IReadOnlyList<int> ProcessIds => [.. _processes.Select(static process => process.Id)];

    public IEnumerable<int> All => Enumerable.Range(0, count);

    /// <summary>Further variables of the processes.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; init; } = new Dictionary<string, string>();

    /// <summary>The settings in which the processes differ from .NET's defaults.</summary>
    public RuntimeSettings RuntimeSettings { get; init; }

    /// <inheritdoc cref="Stage.ContainerMebibytes"/>
    public int? ContainerMebibytes { get; set; }

    public ChildProcess this[int process] => _processes[process];

    /// <summary>Starts the processes, and waits until they form one cluster.</summary>
    /// <param name="program">The application.</param>
    /// <param name="folder">An empty folder.</param>
    /// <param name="database">The setting that names a database; null for Quorleans.</param>
    /// <param name="features">Further settings, such as those that add streams or the placement.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task StartAsync(
        string program, DirectoryInfo folder, string? database, string[] features, CancellationToken cancellationToken)
    {
        _startAgain = token => StartAsync(program, folder, database, features, token);
        if (features.Contains(Http2))
            (_http.DefaultRequestVersion, _http.DefaultVersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);

        // These are .NET's defaults, which QuickStart has changed.
        Dictionary<string, string> environment = new(Variables)
        {
            ["DOTNET_TieredPGO"] = "1", ["DOTNET_EnableWriteXorExecute"] = "1", ["DOTNET_TC_CallCountingDelayMs"] = "64",
        };

        // With variables, one build serves all rows, and earlier versions get the settings, too. 3E8 is 1,000.
        if (RuntimeSettings.HasFlag(RuntimeSettings.NoProfiles)) environment["DOTNET_TieredPGO"] = "0";
        if (RuntimeSettings.HasFlag(RuntimeSettings.LateRecompilation)) environment["DOTNET_TC_CallCountThreshold"] = "3E8";
        if (RuntimeSettings.HasFlag(RuntimeSettings.NoSpinning)) environment["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0";

        // perf cannot name the methods in doubly mapped code.
        if (Environment.GetEnvironmentVariable("DOTNET_PerfMapEnabled") is not null) environment["DOTNET_EnableWriteXorExecute"] = "0";
        if (database is null && count > 1) environment["Orleans__Quorleans__Secret"] = _secret;
        if (ContainerMebibytes is { } mebibytes) environment["DOTNET_GCHeapHardLimit"] = $"{HeapBytesIn(mebibytes):x}";
        foreach (int i in All)
        {
            string[] storage = database is not null ? [database, $"--PrimarySilo={Address(0, Silo)}"]
                : count == 1 ? []
                : [$"--Orleans:Quorleans:Node=n{i + 1}", .. All.Select(node => $"--Orleans:Quorleans:Nodes:{node}={Address(node, Peer)}")];
            string[] arguments =
            [
                $"--urls=http://{Address(i, Web)}", .. features, "--Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1",
                $"--Orleans:Endpoints:SiloPort={Port(i, Silo)}", $"--Orleans:Endpoints:GatewayPort={Port(i, Gateway)}", .. storage,
            ];
            string root = folder.CreateSubdirectory($"process{i}").FullName;
            _processes.Add(await ChildProcess.StartAsync(program, arguments, environment: environment, folder: root));
            if (i == 0 && database is not null) await WaitForSilosAsync(0, 1, cancellationToken);
        }

        foreach (int i in All) await WaitForSilosAsync(i, count, cancellationToken);
    }

    /// <summary>Ends the processes, and starts them with their data in the heaps of other containers.</summary>
    public async Task ResizeAsync(int mebibytes, CancellationToken cancellationToken)
    {
        foreach (ChildProcess process in _processes) await process.DisposeAsync();
        _processes.Clear();
        ContainerMebibytes = mebibytes;
        await _startAgain!(cancellationToken);
    }

    /// <summary>Spreads a load's callers over the processes.</summary>
    public async Task<Latencies> RunAsync(Load load, CancellationToken cancellationToken) => Latencies.Sum(
        await Task.WhenAll(All.Select(i => RunAsync(
            i, load with { Callers = (load.Callers + i) / count, ColdCarts = (load.ColdCarts + i) / count }, cancellationToken))));

    /// <summary>Runs a load in one process.</summary>
    public Task<Latencies> RunAsync(int process, Load load, CancellationToken cancellationToken) =>
        PostAsync(process, "load", load, cancellationToken);

    public async Task<T> GetAsync<T>(int process, string path, CancellationToken cancellationToken) =>
        (await _http.GetFromJsonAsync<T>(Url(process, path), cancellationToken))!;

    public async Task<Latencies> PostAsync<T>(int process, string path, T load, CancellationToken cancellationToken)
    {
        using HttpResponseMessage response = await _http.PostAsJsonAsync(Url(process, path), load, cancellationToken);
        return response.IsSuccessStatusCode
            ? (await response.Content.ReadFromJsonAsync<Latencies>(cancellationToken))!
            : throw Failure($"A call failed in {load}.");
    }

    /// <summary>Runs the load of one caller, who works in each process for an equal time.</summary>
    public async Task<Latencies> RunAloneAsync(Load load, CancellationToken cancellationToken)
    {
        List<Latencies> parts = [];
        foreach (int i in All) parts.Add(await RunAsync(i, load with { Time = load.Time / count }, cancellationToken));
        return Latencies.Sum([.. parts]) with { Seconds = parts.Sum(static part => part.Seconds) };
    }

    /// <summary>Keeps up a load until the autopilot has given each process a group to lead.</summary>
    public async Task RunUntilAllLeadAsync(Load load, CancellationToken cancellationToken)
    {
        if (!await Poll.UntilAsync(AllHaveCartsAsync, Look, 3 * Timeout, cancellationToken)) throw Failure("A process leads no group.");

        async Task<bool> AllHaveCartsAsync() =>
            (await Task.WhenAll(All.Select(i => RunAsync(i, load, cancellationToken)))).All(static one => one.Calls() > 0);
    }

    /// <summary>Runs a load that sends an event with each call. Its time lasts until the last one is delivered.</summary>
    public async Task<Latencies> RunUntilDeliveredAsync(Load load, CancellationToken cancellationToken)
    {
        long before = await DeliveredAsync(cancellationToken), start = Stopwatch.GetTimestamp();
        Latencies calls = await RunAsync(load, cancellationToken);
        await AwaitEventsAsync(before, calls.Calls(), Look, cancellationToken);
        return calls with { Seconds = Stopwatch.GetElapsedTime(start).TotalSeconds };
    }

    public async Task<long> DeliveredAsync(CancellationToken cancellationToken) =>
        (await Task.WhenAll(All.Select(i => GetAsync<long>(i, "delivered", cancellationToken)))).Sum();

    public async Task AwaitEventsAsync(long before, int sent, TimeSpan look, CancellationToken cancellationToken)
    {
        if (!await Poll.UntilAsync(async () => await DeliveredAsync(cancellationToken) >= before + sent, look, Timeout, cancellationToken))
            throw Failure($"Only {await DeliveredAsync(cancellationToken) - before} of {sent} events were delivered.");
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (ChildProcess process in _processes) await process.DisposeAsync();
        _http.Dispose();
    }

    /// <summary>The heap that the template has in a container: .NET's 75 %, or the lower limit of <c>UseQuorleansHeapLimit</c>.</summary>
    private static long HeapBytesIn(int containerMebibytes)
    {
        const long nativeBytes = 150 << 20;
        long containerBytes = (long)containerMebibytes << 20;
        return Math.Min(containerBytes / 4 * 3, (containerBytes / 10 * 9) - nativeBytes);
    }

    private async Task WaitForSilosAsync(int process, int silos, CancellationToken cancellationToken)
    {
        if (!await Poll.UntilAsync(SeesAllAsync, Look, Timeout, cancellationToken)) throw Failure("The application has not started.");

        async Task<bool> SeesAllAsync()
        {
            if (_processes.Exists(static one => one.HasExited)) throw Failure("A process of the application has ended.");
            try
            {
                return await _http.GetFromJsonAsync<int>(Url(process, "silos"), cancellationToken) == silos;
            }
            catch (HttpRequestException)
            {
                return false;
            }
        }
    }

    private InvalidOperationException Failure(string what) =>
        new($"{what}\n{string.Join('\n', _processes.Select(static one => string.Concat(one.ToString().TakeLast(ShownCharacters))))}");

    private int Port(int process, int kind) => _firstPort + (process * PortsOfOne) + kind;

    private string Address(int process, int kind) => $"127.0.0.1:{Port(process, kind)}";

    public Uri Url(int process, string path) => new($"http://{Address(process, Web)}/{path}");
}
