using Microsoft.Extensions.Logging;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>Options of an embedded cluster.</summary>
public sealed record EmbeddedClusterOptions
{
    /// <summary>The directory that holds the cluster's description and a directory for each node. Default: <c>data</c>.</summary>
    public string DataDirectory { get; init; } = "data";

    /// <summary>
    /// The number of nodes, 1 to 12, named n1, n2, … It may grow from one start to the next: a new node has no replica until one is
    /// added. Default: as many as the data
    /// directory has, or 3 for a new one.
    /// </summary>
    public int? Nodes { get; init; }

    /// <summary>The number of replicas of a new cluster's groups, on the first nodes. Default: 3, or all nodes if there are fewer. Existing clusters ignore it.</summary>
    public int? Replicas { get; init; }

    /// <summary>The TCP port between silos of the first node; the next ones follow. 0: any that are free. Default: 11111.</summary>
    public int SiloPort { get; init; } = 11111;

    /// <summary>The TCP port for clients of the first node; the next ones follow. 0: any that are free. Default: 30001.</summary>
    public int GatewayPort { get; init; } = 30001;

    /// <summary>
    /// The secret that gives all ports of the nodes mutual TLS; see <see cref="QuorleansOptions.Secret"/>. Default: null, no TLS.
    /// </summary>
    public string? Secret { get; init; }

    /// <summary>
    /// A file with the <see cref="Secret"/>, instead of that option; see <see cref="QuorleansOptions.SecretFile"/>. A relative path begins
    /// at the current directory. Default: null.
    /// </summary>
    public string? SecretFile { get; init; }

    /// <summary>Whether a node that Orleans evicted, because it was paused or disconnected, is restarted automatically. Default: true.</summary>
    public bool RestartEvictedNodes { get; init; } = true;

    /// <summary>
    /// The memory for the data and logs of all nodes together, in bytes, from 16 MiB to the heap's limit. Each node gets an equal part.
    /// Default: half of the heap's limit.
    /// </summary>
    public long? MemoryBudgetBytes { get; init; }

    /// <summary>How the nodes send Raft's messages. Default: <see cref="RaftTransport.GrainCalls"/>.</summary>
    public RaftTransport RaftTransport { get; init; }

    /// <summary>The options of the autopilot. Default: it is off, so that replicas and leaders stay where a test has put them.</summary>
    public AutopilotOptions Autopilot { get; init; } = new();

    /// <summary>Options for MapReduce jobs. All nodes share the slots.</summary>
    public MapReduceOptions MapReduce { get; init; } = new();

    /// <summary>Scheduled backups. A relative folder begins at the current directory. Default: null, none.</summary>
    public BackupOptions? Backup { get; init; }

    /// <summary>The continuous backup. Default: null, none.</summary>
    public ArchiveOptions? Archive { get; init; }

    /// <summary>Changes options of the nodes, such as Raft's timers. Default: no change.</summary>
    public Func<NodeServiceOptions, NodeServiceOptions>? ConfigureNode { get; init; }

    /// <summary>
    /// Configures each silo further, for example with the dashboard; called with the node's name each time the node starts. Default: no
    /// change.
    /// </summary>
    public Action<string, ISiloBuilder>? ConfigureSilo { get; init; }

    /// <summary>Configures the silos' logging. Default: no logging.</summary>
    public Action<ILoggingBuilder>? ConfigureLogging { get; init; }

    /// <summary>Lists the options without the secret.</summary>
    public override string ToString() =>
        $"{nameof(EmbeddedClusterOptions)} {new { DataDirectory, Nodes, Replicas, SiloPort, GatewayPort, RestartEvictedNodes }}";
}
