namespace Quorleans.Raft.Node;

/// <summary>
/// Detects a hung disk by the progress of the log. It counts ticks instead of reading a clock, because a pause of the process is not a
/// fault of the disk.
/// </summary>
internal sealed class DiskWatchdog(TurnClock clock)
{
    private int _stalledTicks;
    private long _watchedSequence;
    private long _votesInTimeAt;

    /// <summary>Whether the log's recent batches were quick enough for a vote to be stored within an election timeout.</summary>
    internal bool VotesInTime => clock.Ticks >= _votesInTimeAt;

    /// <summary>Looks at the log.</summary>
    /// <param name="ticks">The ticks since the last look.</param>
    /// <param name="durable">The log's last durable batch.</param>
    /// <param name="waits">Whether a later batch waits for the disk.</param>
    /// <returns>Whether no batch became durable for one election timeout.</returns>
    internal bool Look(int ticks, long durable, bool waits)
    {
        _stalledTicks = waits && durable == _watchedSequence ? _stalledTicks + ticks : 0;
        _watchedSequence = durable;
        // A vote waits for the batch in flight, and then for its own.
        if (2 * _stalledTicks >= clock.ElectionTicks) _votesInTimeAt = clock.Ticks + (4 * clock.ElectionTicks);
        return _stalledTicks >= clock.ElectionTicks;
    }
}
