namespace Quorleans.Raft.Node;

/// <summary>Decides when the scrub checks which part of a replica's files.</summary>
/// <remarks>
/// The period is divided into a slot for each part of the files. After a start the clock tells which part is next, so restarts neither
/// repeat the first parts nor skip the last ones, and nothing needs to be stored.
/// </remarks>
internal sealed class ScrubSchedule(IDiskState? disk, DiskMeter meter, TurnClock clock, RaftNodeOptions options)
{
    // The replay of the log and the first clients have the disk to themselves.
    private const int MostMsBeforeScrub = 30_000;

    private long? _scrubSlot;
    private long? _scrubsFromTick;
    private int _scrubPart;

    /// <summary>Begins to check the next part of the files, if a new slot has begun.</summary>
    internal IScrub? BeginIfDue()
    {
        if (disk is null || meter.Use.MostRuns == 0) return null;
        int parts = disk.ScrubParts;
        long slotMs = Math.Max(1, (long)options.ScrubPeriod.TotalMilliseconds / parts);
        _scrubsFromTick ??= clock.TickAfter(Math.Min(slotMs, MostMsBeforeScrub));
        long slot = Math.Max(0, options.Time.GetUtcNow().ToUnixTimeMilliseconds()) / slotMs;
        if (slot == _scrubSlot || clock.Ticks < _scrubsFromTick) return null;

        // A part that takes longer than its slot delays the next one.
        _scrubPart = (int)((_scrubSlot is null ? slot : _scrubPart + 1) % parts);
        _scrubSlot = slot;
        return disk.BeginScrub(_scrubPart);
    }
}
