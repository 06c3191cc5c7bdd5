namespace Quorleans.Raft.Node;

// Group commit across groups. The log writes the next batch as soon as the last one is durable. On a slow disk this divides the groups into two
// halves: while the entries of one half are synced, the replies for the other half arrive, and wait for a whole sync. A short pause after each sync
// puts both halves into one batch.
internal sealed partial class NodeLoop
{
    private readonly ITimer? _gatherTimer;
    private long _durableAt;
    private bool _isGathering;

    /// <summary>Passes the pending batch to the log, at once or after a short pause.</summary>
    private void Flush()
    {
        if (Log.HasPending && !Log.IsInFlight && GatherLeft() is { } pause && !HasAllWriters())
        {
            if (_isGathering) return;
            // The flag is set before the timer, because the timer may fire at once and clear the flag on another thread.
            Volatile.Write(ref _isGathering, true);
            _gatherTimer!.Change(pause, Timeout.InfiniteTimeSpan);
            return;
        }

        Log.TryFlush();
    }

    private void OnGathered(object? state)
    {
        Volatile.Write(ref _isGathering, false);
        // Post an event to cause another turn, because the current turn may already have read the flag.
        _inbox.Post(new PauseEnded());
    }

    /// <summary>Causes a turn, which passes the pending batch to the log.</summary>
    private sealed class PauseEnded : NodeEvent
    {
        internal override void Run(NodeLoop loop) { }

        internal override void Abandon(string reason) { }
    }

    /// <summary>The rest of the pause after the last sync, in whole milliseconds because timers round; null if there is none.</summary>
    /// <remarks>
    /// The pause is half of the fastest recent sync. On a slow disk all syncs are slow. A single slow sync on a fast disk, such as that of a large
    /// chunk, must not cause a pause (GroupCommitTests.AfterOneSlowSync_NobodyIsWaitedFor).
    /// </remarks>
    private TimeSpan? GatherLeft()
    {
        if (Options.MaxGather <= TimeSpan.Zero) return null;
        TimeSpan window = BatchingDelays.LogPause(Log.Statistics.RecentSync, Options.MaxGather);
        if (window == TimeSpan.Zero) return null;
        TimeSpan left = window - Options.Time.GetElapsedTime(_durableAt);
        return left <= TimeSpan.Zero ? null : TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds));
    }

    /// <summary>Whether every group that wrote to one of the last two batches has written to the pending one.</summary>
    private bool HasAllWriters()
    {
        long pending = Log.PendingSequence;
        foreach (Replica replica in _replicas)
            if (replica.LastWrote != 0 && replica.LastWrote < pending && replica.LastWrote >= pending - 2) return false;
        return true;
    }
}
