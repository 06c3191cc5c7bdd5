using Quorleans.Clerk;

namespace Quorleans.Providers.Storage;

/// <summary>Limits the memory of the states that a process is serializing and writing. Thread-safe.</summary>
/// <remarks>
/// A write in progress holds its state three times: serialized, as a record, and in a transaction. A waiting one holds it once if it
/// cannot serialize it later. So a burst takes about a third of the heap at most, and a write beyond that fails instead of the process.
/// </remarks>
/// <param name="heapBytes">The limit of the heap.</param>
internal sealed class WriteLimiter(long heapBytes)
{
    // A smaller state never waits, because its grain's call takes more memory than its copies.
    private const int LeastBytes = 4 << 10;

    private readonly Lock _lock = new();
    private readonly long _mostInProgress = heapBytes / 16, _mostWaiting = heapBytes / 6;

    // Each state has one write at a time, so the active grains limit its length.
    private readonly LinkedList<Waiter> _waiters = [];
    private long _inProgress, _waiting;

    /// <summary>Null unless the application has called <c>UseQuorleansHeapLimit</c>.</summary>
    public static WriteLimiter? OfProcess { get; set; }

    /// <summary>The number of writes that wait.</summary>
    public int Waiters
    {
        get
        {
            lock (_lock) return _waiters.Count;
        }
    }

    /// <summary>Changes the share of a write if that needs no waiting. It can always shrink.</summary>
    public bool TryResize(WriteTurn turn, long bytes)
    {
        long share = ShareOf(bytes);
        if (share == turn.Share) return true;
        lock (_lock)
        {
            bool fits = _waiters.Count == 0 && _inProgress - turn.Share + share <= _mostInProgress;
            if (share > turn.Share && !fits) return false;
            _inProgress += share - turn.Share;
            turn.Share = share;
            AdmitWaiters();
            return true;
        }
    }

    /// <summary>Waits for a share, in the order of arrival. A very large state is written alone.</summary>
    /// <param name="turn">The write.</param>
    /// <param name="key">The state's key.</param>
    /// <param name="bytes">The size of the serialized state.</param>
    /// <param name="isSerialized">Whether the write keeps these bytes in memory while it waits.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="QuorleansStorageException">Too many serialized bytes are waiting.</exception>
    public async ValueTask WaitAsync(WriteTurn turn, StateKey key, long bytes, bool isSerialized, CancellationToken cancellationToken)
    {
        if (TryResize(turn, bytes)) return;

        // Writes that kept a part of their shares could wait for each other.
        TryResize(turn, 0);
        Waiter waiter = new(turn, ShareOf(bytes), isSerialized ? ShareOf(bytes) : 0);
        LinkedListNode<Waiter> place;
        lock (_lock)
        {
            if (_waiting + waiter.HeldBytes > _mostWaiting) throw Busy(key);
            _waiting += waiter.HeldBytes;
            place = _waiters.AddLast(waiter);
            AdmitWaiters();
        }

        using (cancellationToken.Register(() => Cancel(place, cancellationToken))) await waiter.Task.ConfigureAwait(false);
    }

    private long ShareOf(long bytes) => bytes < LeastBytes ? 0 : Math.Min(bytes, _mostInProgress);

    private void Cancel(LinkedListNode<Waiter> place, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (!place.Value.TrySetCanceled(cancellationToken)) return;
            _waiters.Remove(place);
            _waiting -= place.Value.HeldBytes;
            AdmitWaiters();
        }
    }

    private void AdmitWaiters()
    {
        while (_waiters.First?.Value is { } first && _inProgress + first.Share <= _mostInProgress)
        {
            _waiters.RemoveFirst();
            _waiting -= first.HeldBytes;
            _inProgress += first.Share;
            first.Turn.Share = first.Share;
            first.SetResult();
        }
    }

    private QuorleansStorageException Busy(StateKey key) => WriteFailure.Create(ClerkError.Busy, OperationOutcome.DidNotHappen,
        $"Cannot write {key}: the states that wait for their writes fill a sixth of this process's heap of {heapBytes >> 20} MiB. "
        + "Write fewer at a time, or give the process more memory.");

    private sealed class Waiter(WriteTurn turn, long share, long heldBytes)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public WriteTurn Turn => turn;

        public long Share => share;

        public long HeldBytes => heldBytes;
    }
}
