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
    private long _needed, _saved;
    private int _starts;

    /// <summary>Begins at the position that is in the store.</summary>
    public void Start(QueuePosition stored)
    {
        lock (_lock) (_delivered, _needed, _saved, _starts) = (stored, stored.Sequence + 1, stored.Sequence, _starts + 1);
        _changed.Set();
    }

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
    /// <returns>That position.</returns>
    public async Task<QueuePosition> SaveAsync(CancellationToken cancellationToken)
    {
        QueuePosition delivered;
        int starts;
        lock (_lock)
        {
            (delivered, starts) = (_delivered, _starts);
            if (delivered.Sequence <= _saved) return delivered;
        }

        await queue.SaveDeliveredAsync(delivered, cancellationToken).ConfigureAwait(false);
        lock (_lock)
        {
            if (starts == _starts) _saved = delivered.Sequence;
        }

        return delivered;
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
                if (starts != Volatile.Read(ref _starts)) trimmer.Forget();
                starts = Volatile.Read(ref _starts);
                QueuePosition saved = await SaveAsync(cancellationToken).ConfigureAwait(false);
                TimeSpan pause = await trimmer.TrimAsync(saved, Volatile.Read(ref _needed), cancellationToken).ConfigureAwait(false);
                await _changed.WaitAsync(pause, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                if (!cancellationToken.IsCancellationRequested) failed(e);
                await Task.Delay(RetryPause, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}
