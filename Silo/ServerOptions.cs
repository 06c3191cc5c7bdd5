using System.Globalization;
using Quorleans.Hosting;

namespace Quorleans.Silo;

/// <summary>
/// The settings of the silo executable: from <c>appsettings.json</c>, the environment (section <c>Quorleans</c>, such as
/// <c>Quorleans__Nodes=5</c>) and the command line, which has priority.
/// </summary>
internal sealed record ServerOptions
{
    /// <summary>The section of the configuration.</summary>
    public const string Section = "Quorleans";

    /// <summary>The configuration of a cluster of processes; null: this process is an embedded cluster.</summary>
    public string? Config { get; init; }

    /// <summary>The name of this process's node in that cluster.</summary>
    public string? Node { get; init; }

    /// <summary>The number of nodes of the embedded cluster; null: that of the data directory, or 3.</summary>
    public int? Nodes { get; init; }

    /// <summary>The number of replicas of a new cluster's groups; null: 3, or all nodes if there are fewer.</summary>
    public int? Replicas { get; init; }

    /// <summary>The data directory.</summary>
    public string Data { get; init; } = "data";

    /// <summary>The HTTP port on loopback: dashboard, health, metrics, administration.</summary>
    public int Http { get; init; } = 8080;

    /// <summary>The first node's port for clients.</summary>
    public int GatewayPort { get; init; } = 30001;

    /// <summary>The first node's port for other silos.</summary>
    public int SiloPort { get; init; } = 11111;

    /// <summary>The highest cluster version that the nodes agree to; null: the newest one that this program supports.</summary>
    public int? HighestVersion { get; init; }

    /// <summary>The memory for the data and logs of all nodes of the embedded cluster, in bytes; null: half of the heap's limit.</summary>
    public long? MemoryBudgetBytes { get; init; }

    /// <summary>Whether a new cluster of processes may have ports without TLS that other machines reach.</summary>
    public bool Insecure { get; init; }

    /// <summary>Whether the dashboard is on. Its call filter costs every call a little.</summary>
    public bool Dashboard { get; init; } = true;

    /// <summary>Whether the page <c>/browser</c> shows the stored data.</summary>
    public bool Browser { get; init; }

    /// <summary>Whether information is logged, and not only warnings.</summary>
    public bool Verbose { get; init; }

    /// <summary>DNS names by which browsers reach the pages, such as <c>Quorleans__HostNames__0=kv1.example.com</c>. Addresses and names without a dot need not be listed.</summary>
    public IReadOnlyList<string> HostNames { get; init; } = [];

    /// <summary>The options of MapReduce jobs on the nodes, such as <c>Quorleans__MapReduce__OutputRoots__0=/data</c>.</summary>
    public MapReduceOptions MapReduce { get; init; } = new();

    /// <summary>Scheduled backups, such as <c>Quorleans__Backup__Folder=/backup</c>.</summary>
    public BackupOptions Backup { get; init; } = new();

    /// <summary>See <see cref="QuorleansOptions.Archive"/>.</summary>
    public string? Archive { get; init; }

    /// <summary>See <see cref="QuorleansOptions.ArchiveRetention"/>.</summary>
    public TimeSpan ArchiveRetention { get; init; } = ArchiveOptions.DefaultRetention;

    /// <summary>See <see cref="QuorleansOptions.ArchiveKey"/>. It has no flag, because other users can read a command line.</summary>
    public string? ArchiveKey { get; init; }

    /// <summary>See <see cref="QuorleansOptions.ArchiveBackpressure"/>.</summary>
    public bool ArchiveBackpressure { get; init; }

    /// <summary>See <see cref="QuorleansOptions.StopWait"/>. It is only a flag, because the handler of signals needs it first.</summary>
    internal TimeSpan StopWait { get; init; }

    /// <summary>The options of the archive; null if there is none.</summary>
    public ArchiveOptions? ReadArchive() => Archive is null ? null : new(Archive)
    {
        Retention = ArchiveRetention,
        Key = ArchiveKey ?? ArchiveOptions.DefaultKey,
        Backpressure = ArchiveBackpressure,
    };

    /// <summary>Validates the options.</summary>
    /// <returns>Null, or the error message.</returns>
    public string? Check()
    {
        if (MapReduce.Slots is < 1 or > 1024) return Say($"MapReduce:Slots is {MapReduce.Slots}; it must be 1 to 1024");
        if (Backup.FindProblem() is { } backup) return backup;
        if (ReadArchive()?.FindProblem() is { } archive) return archive;
        if (Archive is null && ArchiveRetention != ArchiveOptions.DefaultRetention) return "--archive-days needs --archive";
        if (Archive is null && ArchiveBackpressure) return "--archive-backpressure needs --archive";
        if (Backup.Folder is null && Backup != new BackupOptions()) return "the settings of backups need --backup-folder";
        if (HighestVersion is < KeyValue.ClusterFormats.First or > KeyValue.ClusterFormats.Newest)
            return Say($"--highest-version is {HighestVersion}; it must be {KeyValue.ClusterFormats.First} to {KeyValue.ClusterFormats.Newest}");
        if (StopWait >= TimeSpan.FromDays(1)) return "--stop-wait must be less than a day, such as 300";
        if (Config is null && StopWait > TimeSpan.Zero) return "--stop-wait needs --config: the nodes of an embedded cluster stop together";
        if (Config is not null && MemoryBudgetBytes is not null)
            return "--memory-budget belongs to an embedded cluster; with --config, set \"memoryBudgetBytes\" in that file";
        if (Config is not null) return string.IsNullOrWhiteSpace(Node) ? "--config needs --node, the name of this process's node" : null;
        if (Node is not null) return "--node needs --config, the cluster's configuration file";
        int nodes = Nodes ?? 3;
        if (nodes is < 1 or > 12) return Say($"--nodes is {Nodes}; it must be 1 to 12");
        if (Replicas is { } replicas && (replicas < 1 || replicas > (Nodes ?? 9))) return Say($"--replicas is {Replicas}; it must be 1 to the number of nodes, {Nodes ?? 9}");
        if (string.IsNullOrWhiteSpace(Data)) return "--data is empty; it must name a directory";
        if (Http is < 1 or > 65535) return Say($"--http is {Http}; it must be a port, 1 to 65535");
        if (GatewayPort < 1 || GatewayPort + nodes - 1 > 65535) return Say($"--gateway-port is {GatewayPort}; it and the next {nodes - 1} must be ports, 1 to 65535");
        if (SiloPort < 1 || SiloPort + nodes - 1 > 65535) return Say($"--silo-port is {SiloPort}; it and the next {nodes - 1} must be ports, 1 to 65535");
        if (Math.Abs(GatewayPort - SiloPort) < nodes) return Say($"--gateway-port {GatewayPort} and --silo-port {SiloPort} overlap for {nodes} nodes");
        if (In(Http, GatewayPort, nodes) || In(Http, SiloPort, nodes)) return Say($"--http {Http} is also a port of a node");
        return null;
    }

    /// <summary>Changes a node's options.</summary>
    public Grains.Raft.NodeServiceOptions Configure(Grains.Raft.NodeServiceOptions node) => HighestVersion is { } version ? node with { HighestVersion = version } : node;

    private static bool In(int port, int first, int count) => port >= first && port < first + count;

    private static string Say(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
