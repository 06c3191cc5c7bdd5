using Orleans.Configuration;
using Quorleans.Client;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Capacity;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Chaos;

/// <summary>The processes, their network and disks, and the folder that holds everything. Processes that Orleans has evicted are started again, as their supervisor does.</summary>
internal sealed class ChaosWorld : IAsyncDisposable
{
    private const int Evicted = 3;
    private const int Aborted = 134;
    private const int Terminated = 143;
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan AfterFailure = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(60);
    private readonly CancellationTokenSource _stop = new();
    private readonly Log _log;
    private readonly ChaosNode[] _nodes;
    private readonly SmallDisk? _disk;
    private readonly TimeSpan _stopTimeout;
    private Task _supervision = Task.CompletedTask;

    private ChaosWorld(string folder, Log log, Network? network, SmallDisk? disk, ClusterProcesses cluster, NodePlace[] places)
    {
        (Folder, _log, Network, _disk, Cluster) = (folder, log, network, disk, cluster);
        // An application's host alone waits 30 s for its services.
        _stopTimeout = TimeSpan.FromMinutes(IsApplication ? 2 : 1);
        _nodes = [.. places.Select((place, i) => new ChaosNode(place.Name, i)
        {
            Disk = i == places.Length - 1 ? disk : null, Data = place.Data,
        })];
    }

    /// <summary>Holds everything.</summary>
    public string Folder { get; }

    /// <summary>The processes.</summary>
    public ClusterProcesses Cluster { get; }

    /// <summary>The network; null where it cannot be cut.</summary>
    public Network? Network { get; }

    /// <summary>The clocks and disks of an application; null for the server.</summary>
    public Machines? Machines { get; private init; }

    /// <summary>The nodes that have joined.</summary>
    public IReadOnlyList<ChaosNode> Nodes { get; private set; } = [];

    private bool IsApplication => Cluster.Command is not null;

    /// <summary>Prepares the faults that this machine permits, and prints the others.</summary>
    public static ChaosWorld Build(ChaosOptions options, string folder, Log log)
    {
        Network? network = null;
        SmallDisk? disk = null;
        if (!options.Without.Contains(FaultKind.Cut) || !options.Without.Contains(FaultKind.CutOneWay))
        {
            network = Network.TryBuild(options.Nodes, out string? problem);
            if (problem is not null) log.Say($"no network cuts: network namespaces need root, and here it says: {problem}");
        }

        if (!options.Without.Contains(FaultKind.DiskFull))
        {
            disk = SmallDisk.TryMount(Path.Combine(folder, "disk"), options.DataMegabytes, out string? problem);
            if (problem is not null) log.Say($"no full disk: a small file system needs root and memory, and here it says: {problem}");
        }

        try
        {
            NodePlace[] places = network is null
                ? NodePlace.OnLoopback(options.Nodes)
                : [.. Enumerable.Range(0, options.Nodes).Select(i => network.Place(i, FormattableString.Invariant($"n{i + 1}")))];
            for (int i = 0; i < places.Length; i++)
                places[i] = places[i] with { Log = Path.Combine(folder, $"{places[i].Name}.log"), Data = i == places.Length - 1 ? disk?.Data : null };
            if (options.IsApplication)
            {
                places = [.. places.Select(place => place with { Data = place.Data ?? Path.Combine(folder, place.Name) })];
                Machines machines = new(options, folder, log);
                ClusterProcesses application = BuildApplication(options, folder, places, machines);
                return new ChaosWorld(folder, log, network, disk, application, places) { Machines = machines };
            }

            ClusterProcesses cluster = new(folder, places)
            {
                Timeout = TimeSpan.FromSeconds(90),
                Environment = options.HeapMebibytes is { } heap ? _ => ProcessUse.HeapLimit((long)heap << 20) : null,
            };
            // The schedule moves replicas and shards itself, and must know which nodes it may take down.
            cluster.DisableAutopilot();
            if (options.HasTls) cluster.UseSecret();
            return new ChaosWorld(folder, log, network, disk, cluster, places);
        }
        catch
        {
            disk?.Dispose();
            network?.Dispose();
            throw;
        }
    }

    /// <summary>Starts nodes up to a number, and waits until they serve.</summary>
    public async Task GrowAsync(int count, CancellationToken cancellationToken)
    {
        ChaosNode[] added = _nodes[Nodes.Count..count];
        foreach (ChaosNode node in added) await BeginAsync(node);
        foreach (ChaosNode node in added) await Cluster.WaitReadyAsync(node.Name, cancellationToken);
        foreach (ChaosNode node in added) node.ShallRun = true;
        if (Nodes.Count == 0) _supervision = Task.Run(SuperviseAsync, CancellationToken.None);
        Nodes = _nodes[..count];
    }

    /// <summary>A client of its own.</summary>
    public Task<ICluster> ConnectAsync(CancellationToken cancellationToken)
    {
        ConnectOptions options = new() { Gateways = "", Config = Cluster.Config };
        if (IsApplication) options = options with { ClusterId = ClusterOptions.DefaultClusterId, Timeout = TimeSpan.FromSeconds(30) };
        return new OrleansConnector().ConnectAsync(options, cancellationToken);
    }

    /// <summary>Kills a node's process.</summary>
    public async Task KillAsync(ChaosNode node)
    {
        node.ShallRun = false;
        if (Cluster.Has(node.Name)) await Cluster.KillAsync(node.Name);
    }

    /// <summary>Starts a node's process and waits for a while until it is ready. If the start fails because of other faults, the supervisor tries again.</summary>
    public async Task StartAsync(ChaosNode node)
    {
        if (!Cluster.Has(node.Name)) await BeginAsync(node);
        node.ShallRun = true;
        await Poll.UntilAsync(async () => _stop.IsCancellationRequested || Cluster[node.Name].HasExited || (await Cluster.AskReadyAsync(node.Name)).IsReady, Look, ReadyTimeout, CancellationToken.None);
    }

    /// <summary>Stops a node's process as an operator does.</summary>
    /// <returns>Whether it has stopped gracefully.</returns>
    public async Task<bool> StopAsync(ChaosNode node)
    {
        node.ShallRun = false;
        if (!Cluster.Has(node.Name)) return false;
        int? status = null;
        ChildProcess process = Cluster[node.Name];
        node.Look(process);
        if (!process.HasExited) await process.SignalAsync("TERM");
        try
        {
            status = StatusOf(await process.WaitAsync(_stopTimeout), process.Error);
            // One that has only just begun does not listen to signals yet.
            if (status is not (0 or Evicted) && (node.IsUp || status != Terminated)) _log.Violate($"{node.Name} ended with status {status} on SIGTERM: {Tail(process.Error)}");
        }
        catch (TimeoutException)
        {
            _log.Violate($"{node.Name} has not ended within {_stopTimeout.TotalSeconds} s of SIGTERM.");
        }

        await Cluster.KillAsync(node.Name);
        return status == 0;
    }

    /// <summary>Waits until every node is ready.</summary>
    /// <returns>Whether they are.</returns>
    public async Task<bool> WaitReadyAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        foreach (ChaosNode node in Nodes)
        {
            string said = "";
            bool isReady = await Poll.UntilAsync(async () =>
            {
                (bool saysSo, said) = await Cluster.AskReadyAsync(node.Name, cancellationToken);
                return saysSo;
            }, Look, timeout, cancellationToken);
            if (isReady) continue;
            _log.Violate($"{node.Name} is not ready {timeout.TotalSeconds} s after the last fault. It says: {said}");
            return false;
        }

        return true;
    }

    /// <summary>Removes at once everything that must not outlive this process.</summary>
    public void Abandon()
    {
        if (!_stop.IsCancellationRequested) _stop.Cancel();
        foreach (ChaosNode node in _nodes)
            if (Cluster.Has(node.Name)) Cluster[node.Name].KillNow();
        // The exit guard removes the network. Without the bridge, the clients that still run would use the machine's default route.
        _disk?.Dispose();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _supervision;
        await Cluster.DisposeAsync();
        foreach (ChaosNode node in _nodes) Machines?.Replace(node.Name, null);
        _disk?.Dispose();
        Network?.Dispose();
        _stop.Dispose();
    }

    private static ClusterProcesses BuildApplication(ChaosOptions options, string folder, NodePlace[] places, Machines machines)
    {
        Dictionary<string, string> environment = options.HeapMebibytes is { } heap ? new(ProcessUse.HeapLimit((long)heap << 20)) : [];
        ClusterProcesses cluster = new(folder, places)
        {
            Timeout = TimeSpan.FromMinutes(5),
            Command = place => ApplicationCommand.Of(place, places, options.Plants, options.DetectsFast),
            Environment = node => environment.Concat(machines.EnvironmentOf(node, places.First(place => place.Name == node).Data!))
                .ToDictionary(),
        };
        cluster.UseSecret();
        environment["Orleans__Quorleans__Secret"] = File.ReadAllText(Path.Combine(folder, "cluster.secret"));
        if (options.Grows) environment["BesideData"] = "true";
        if (options.Sheds) environment["Shedding"] = "true";
        // The secret does not cover the application's own pages.
        cluster.HasTls = false;
        return cluster;
    }

    private async Task BeginAsync(ChaosNode node)
    {
        await Cluster.BeginAsync(node.Name);
        Machines?.Replace(node.Name, Cluster[node.Name].Id);
    }

    private async Task SuperviseAsync()
    {
        using PeriodicTimer look = new(Look);
        using CancellationTokenRegistration end = _stop.Token.Register(look.Dispose);
        while (await look.WaitForNextTickAsync(CancellationToken.None))
        {
            foreach (ChaosNode node in _nodes)
            {
                if (_stop.IsCancellationRequested || !node.TryTake()) continue;
                try
                {
                    await LookAfterAsync(node);
                }
                finally
                {
                    node.Release();
                }
            }
        }
    }

    private async Task LookAfterAsync(ChaosNode node)
    {
        if (!node.ShallRun || !Cluster.Has(node.Name)) return;
        node.Look(Cluster[node.Name]);
        if (!Cluster[node.Name].HasExited) return;
        (int status, string error) = await Cluster.WaitEndAsync(node.Name);
        string said = Tail(error);
        switch (StatusOf(status, error))
        {
            case Evicted:
                _log.Count("evicted");
                _log.Say($"{node.Name} was evicted, and is started again");
                break;

            // It could not start while others were away, or its disk was full: said in one line, and tried again.
            case 1 when !node.IsUp:
                _log.Count("start failed");
                _log.Say($"{node.Name} could not start, and is started again: {said}");
                await Pause.ForAsync(AfterFailure, _stop.Token);
                break;
            default:
                _log.Violate($"{node.Name} ended by itself with status {status}: {said}");
                break;
        }

        await BeginAsync(node);
    }

    // Orleans' default handler aborts the process of an evicted silo.
    private static int StatusOf(int status, string error) =>
        status == Aborted && error.Contains("I have been told I am dead", StringComparison.Ordinal) ? Evicted : status;

    // The last line that is not part of a stack trace.
    private static string Tail(string text) => text.Trim().Split('\n')
        .LastOrDefault(static line => !line.StartsWith(' ') && !line.StartsWith("---", StringComparison.Ordinal)) ?? "";
}
