namespace Quorleans.Raft.Node;

/// <summary>Finds out that a follower's own outdated files leave no space for the leader's snapshot.</summary>
internal sealed class CatchUpWatch(RaftCore core, ReplicaHealth health, DiskMeter meter, INodeSpace space, TurnClock clock)
{
    // A removed replica records its removal before it deletes its files. Without this space, a rebuild would only cost its vote.
    private const int RemovalBytes = 16 << 10;

    private (LogIndex Applied, long Tick, string? Report)? _transferWithoutSpace;

    /// <summary>
    /// The reason to rebuild a follower whose own outdated files leave no space to catch up; or null. It keeps voting and trying
    /// meanwhile, because its group may be unable to remove it.
    /// </summary>
    internal string? Obstacle => _transferWithoutSpace is { } known && known.Applied == core.Applied ? known.Report : null;

    /// <summary>Records that the files of a transfer fit on the disk.</summary>
    internal void OnFilesFit() => _transferWithoutSpace = null;

    /// <summary>Sets <see cref="Obstacle"/> if transfers keep failing, and the leader's data would fit after a rebuild.</summary>
    internal void OnDiskFull(RaftMessage chunk, Exception failure)
    {
        long since = _transferWithoutSpace is { } known && known.Applied == core.Applied ? known.Tick : clock.Ticks;
        long free = space.Measure();
        bool wouldFit = meter.Use.FileBytes > 0 && free >= RemovalBytes && chunk.TotalBytes <= free + meter.Use.FileBytes;
        string? report = clock.MsSince(since) >= DiskQuota.LastingMs && wouldFit && !health.IsIndispensable
            ? $"It cannot catch up: {failure.Message} They fit without this replica's outdated files. {health.DamageRemedy}"
            : null;
        _transferWithoutSpace = (core.Applied, since, report);
    }
}
