using Microsoft.Extensions.Logging.Abstractions;
using Quorleans.Clerk;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>Stores a receiver's progress and trims its queue in the background, so that neither delays a delivery.</summary>
/// <param name="queue">The queue.</param>
/// <param name="trimmer">Its trimmer.</param>
/// <param name="time">The clock.</param>
internal sealed class QueueKeeper(QueueLog queue, QueueTrimmer trimmer, TimeProvider time)
{
    private readonly Lock _lock = new();
    private QueuePosition _delivered;
    private long _needed, _saved, _epoch, _trimmed;
    private int _starts, _seenStarts;
    private volatile BackgroundLoop? _loop;

    /// <summary>Called when records have been deleted, also by an earlier reader.</summary>
    public Action? Trimmed { get; init; }

    /// <summary>Begins at the position that is in the store.</summary>
    /// <param name="stored">The position.</param>
    /// <param name="epoch">The queue's epoch before the position was read.</param>
    public void Start(QueuePosition stored, long epoch)
    {
        lock (_lock) (_delivered, _needed, _saved, _epoch, _starts) = (stored, stored.Sequence + 1, stored.Sequence, epoch, _starts + 1);
        _loop?.Wake();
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

        _loop?.Wake();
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
    /// <param name="provider">The name of the queue's provider.</param>
    /// <param name="failed">Logs an error. The work is repeated.</param>
    /// <param name="loops">The host's loops, or null.</param>
    /// <param name="cancellationToken">Ends it.</param>
    public Task RunAsync(string provider, Action<Exception> failed, BackgroundLoops? loops, CancellationToken cancellationToken)
    {
        _loop = new($"the upkeep of queue {queue.Number} of '{provider}'", StepAsync, time, NullLogger.Instance) { LogError = failed };
        return _loop.RunAsync(loops, cancellationToken);
    }

    private async Task<TimeSpan> StepAsync(CancellationToken cancellationToken)
    {
        QueuePosition delivered;
        long epoch;
        lock (_lock)
        {
            if (_seenStarts != _starts) trimmer.Forget();
            (delivered, epoch, _seenStarts) = (_delivered, _epoch, _starts);
        }

        try
        {
            await SaveAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (ClerkException e) when (QueueLog.IsFull(e))
        {
            // A store that is full of delivered records gets room only from the trimmer.
            if (await TrimAsync().ConfigureAwait(false) != TimeSpan.Zero) throw;
            return TimeSpan.Zero;
        }

        return await TrimAsync().ConfigureAwait(false);

        async Task<TimeSpan> TrimAsync()
        {
            TimeSpan pause = await trimmer.TrimAsync(delivered, Volatile.Read(ref _needed), epoch, cancellationToken).ConfigureAwait(false);
            if (trimmer.Trimmed > _trimmed) Trimmed?.Invoke();
            _trimmed = trimmer.Trimmed;
            return pause;
        }
    }
}
