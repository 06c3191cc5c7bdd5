namespace Quorleans.Raft.Node;

// The schedule of the scrub. The period is divided into a slot for each part of the files. After a start the clock tells which part is
// next, so restarts neither repeat the first parts nor skip the last ones, and nothing needs to be stored.
internal sealed partial class Replica
{
    // The replay of the log and the first clients have the disk to themselves.
    private const int MostMsBeforeScrub = 30_000;

    private long? _scrubSlot;
    private long? _scrubsFromTick;
    private int _scrubPart;

    /// <summary>Begins to check the next part of the files, if a new slot has begun.</summary>
    internal IScrub? BeginScrub()
    {
        if (_disk is null || _diskUse.MostRuns == 0) return null;
        int parts = _disk.ScrubParts;
        long slotMs = Math.Max(1, (long)_node.Options.ScrubPeriod.TotalMilliseconds / parts);
        _scrubsFromTick ??= _node.Ticks + (Math.Min(slotMs, MostMsBeforeScrub) / _node.Options.Raft.TickMilliseconds);
        long slot = Math.Max(0, _node.Options.Time.GetUtcNow().ToUnixTimeMilliseconds()) / slotMs;
        if (slot == _scrubSlot || _node.Ticks < _scrubsFromTick) return null;

        // A part that takes longer than its slot delays the next one.
        _scrubPart = (int)((_scrubSlot is null ? slot : _scrubPart + 1) % parts);
        _scrubSlot = slot;
        return _disk.BeginScrub(_scrubPart);
    }
}
