using Quorleans.Clerk;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>Stores a receiver's progress and trims its queue in the background, so that neither delays a delivery.</summary>
/// <param name="queue">The queue.</param>
/// <param name="trimmer">Its trimmer.</param>
/// <param name="time">The clock.</param>
internal sealed class QueueKeeper(QueueLog queue, QueueTrimmer trimmer, TimeProvider time)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);
    private readonly Signal _changed = new(time);
    private readonly Lock _lock = new();
    private QueuePosition _delivered;
    private long _needed, _saved, _epoch;
    private int _starts;

    /// <summary>Begins at the position that is in the store.</summary>
    /// <param name="stored">The position.</param>
    /// <param name="epoch">The queue's epoch before the position was read.</param>
    public void Start(QueuePosition stored, long epoch)
    {
        lock (_lock) (_delivered, _needed, _saved, _epoch, _starts) = (stored, stored.Sequence + 1, stored.Sequence, epoch, _starts + 1);
        _changed.Set();
    }

    /// <summary>Leaves the queue to a restore. The store would refuse each write.</summary>
    public void Pause() => Start(default, Volatile.Read(ref _epoch));

    /// <summary>Reports the result of <see cref="QueueCache.Advance"/>.</summary>
    public void Report((QueuePosition Delivered, long Needed) progress)
    {
        lock (_lock)
        {
            if (progress == (_delivered, _needed)) return;
            (_delivered, _needed) = progress;
        }

        _changed.Set();
    }

    /// <summary>Stores the reported position if it is new.</summary>
    public async Task SaveAsync(CancellationToken cancellationToken)
    {
        QueuePosition delivered;
        long epoch;
        int starts;
        lock (_lock)
        {
            (delivered, epoch, starts) = (_delivered, _epoch, _starts);
            if (delivered.Sequence <= _saved) return;
        }

        await queue.SaveDeliveredAsync(delivered, epoch, cancellationToken).ConfigureAwait(false);
        lock (_lock)
        {
            if (starts == _starts) _saved = delivered.Sequence;
        }
    }

    /// <summary>Works until it is cancelled.</summary>
    /// <param name="failed">Gets each error. The work is repeated.</param>
    /// <param name="cancellationToken">Ends it.</param>
    public async Task RunAsync(Action<Exception> failed, CancellationToken cancellationToken)
    {
        for (int starts = 0; !cancellationToken.IsCancellationRequested;)
        {
            try
            {
                QueuePosition delivered;
                long epoch;
                lock (_lock)
                {
                    if (starts != _starts) trimmer.Forget();
                    (delivered, epoch, starts) = (_delivered, _epoch, _starts);
                }

                bool isSaved = await TrySaveAsync(failed, cancellationToken).ConfigureAwait(false);
                long needed = Volatile.Read(ref _needed);
                TimeSpan pause = await trimmer.TrimAsync(delivered, needed, epoch, cancellationToken).ConfigureAwait(false);
                if (isSaved) await _changed.WaitAsync(pause, cancellationToken).ConfigureAwait(false);
                else if (pause != TimeSpan.Zero) await Task.Delay(RetryPause, time, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                if (!cancellationToken.IsCancellationRequested) failed(e);
                await Task.Delay(RetryPause, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    // A store that is full of delivered records gets room only from the trimmer.
    private async Task<bool> TrySaveAsync(Action<Exception> failed, CancellationToken cancellationToken)
    {
        try
        {
            await SaveAsync(cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (ClerkException e) when (QueueLog.IsFull(e))
        {
            failed(e);
            return false;
        }
    }
}
