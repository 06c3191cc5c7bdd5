namespace Quorleans.Raft.Node;

/// <summary>Counts the snapshots and merges of all replicas of a node, which share its threads. Only the loop uses it.</summary>
internal sealed class NodeJobs
{
    private const int MaximumSnapshots = 2;

    /// <summary>The number of snapshots that are being written.</summary>
    internal int Snapshots { get; set; }

    internal bool MayBeginSnapshot => Snapshots < MaximumSnapshots;

    /// <summary>Whether any snapshot has failed since the start. Until then, writes need not look at all replicas.</summary>
    internal bool SnapshotHasFailed { get; set; }

    /// <summary>The number of merges in progress.</summary>
    internal int Merges { get; set; }

    /// <summary>Whether this turn should look for merges, because files have changed.</summary>
    internal bool LooksForMerges { get; set; } = true;
}
