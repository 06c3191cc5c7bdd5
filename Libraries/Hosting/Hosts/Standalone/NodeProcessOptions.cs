using System.ComponentModel;
using Microsoft.Extensions.Logging;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>Options of a node with its own process.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NodeProcessOptions
{
    /// <summary>The cluster.</summary>
    public required ClusterConfiguration Configuration { get; init; }

    /// <summary>The name of this node.</summary>
    public required string Node { get; init; }

    /// <summary>The options of MapReduce jobs on the node.</summary>
    public MapReduceOptions MapReduce { get; init; } = new();

    /// <summary>Whether a new cluster may have ports without TLS that other machines reach. Default: it may not.</summary>
    public bool AllowsInsecure { get; init; }

    /// <summary>Scheduled backups. A relative folder begins at the current directory. Default: null, none.</summary>
    public BackupOptions? Backup { get; init; }

    /// <summary>The continuous backup. Default: null, none.</summary>
    public ArchiveOptions? Archive { get; init; }

    /// <summary>Changes options of the node, such as Raft's timers. Default: no change.</summary>
    public Func<NodeServiceOptions, NodeServiceOptions>? ConfigureNode { get; init; }

    /// <summary>Configures its silo further, for example with the dashboard.</summary>
    public Action<ISiloBuilder>? ConfigureSilo { get; init; }

    /// <summary>Configures its logging. Default: no logging.</summary>
    public Action<ILoggingBuilder>? ConfigureLogging { get; init; }

    /// <summary>The longest time for <see cref="NodeProcess.AwaitGrantAsync"/>.</summary>
    internal TimeSpan StopWait { get; init; }
}
