using Quorleans.Clerk;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>Deletes delivered records of a queue when they exceed the retention by age or by size.</summary>
/// <param name="queue">The queue.</param>
/// <param name="retention">The age up to which records are kept.</param>
/// <param name="retentionBytes">The bytes of delivered records that are kept.</param>
/// <param name="time">The clock.</param>
internal sealed class QueueTrimmer(QueueLog queue, TimeSpan retention, long retentionBytes, TimeProvider time)
{
    // A limit is exceeded by this fraction before records are deleted, so that each scan deletes many.
    private const int Slack = 16;
    private static readonly TimeSpan LongestSlack = TimeSpan.FromMinutes(1), LongestPause = TimeSpan.FromDays(1);
    private static readonly TimeSpan PauseWithoutTime = TimeSpan.FromSeconds(10);

    // These differ only while the store is full. The record at the trimmed position then remains.
    private QueuePosition? _trimmed, _stored;
    private StreamRecord? _remaining;

    // The position moves before the deletions, so a crash can leave records before it. The first scans find them.
    private long _deletedThrough;
    private DateTimeOffset? _oldest;

    /// <summary>The sequence number up to which records are deleted, as far as it is known.</summary>
    public long Trimmed => _trimmed?.Sequence ?? 0;

    /// <summary>Forgets everything that was read from the store.</summary>
    public void Forget() => (_trimmed, _stored, _remaining, _deletedThrough, _oldest) = (null, null, null, 0, null);

    /// <summary>Deletes up to a page of records. It does not use the store if none is due.</summary>
    /// <param name="delivered">The position up to which all records are delivered.</param>
    /// <param name="needed">The first sequence number that a cursor needs, for example to rewind.</param>
    /// <param name="epoch">The reader's epoch.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The time after which to call again with the same arguments; infinite if nothing will be due.</returns>
    /// <exception cref="ClerkException">The store is unavailable, or it is full and no more records are due.</exception>
    public async Task<TimeSpan> TrimAsync(QueuePosition delivered, long needed, long epoch, CancellationToken cancellationToken)
    {
        long limit = Math.Min(delivered.Sequence, needed - 1);
        if (_deletedThrough >= limit && _remaining is null) return Timeout.InfiniteTimeSpan;
        if (_trimmed is not { } from)
        {
            (from, bool isStored) = await queue.ReadTrimmedAsync(cancellationToken).ConfigureAwait(false);
            // A position without counts gets them when it reaches the delivered one. Until then, records are due too early.
            if (!isStored && from.Sequence == delivered.Sequence) from = delivered;
            (_trimmed, _stored) = (from, isStored ? from : null);
        }

        // Without an agreed time, only the size counts.
        DateTimeOffset? now = time.GetAgreedNow();
        if (from == _stored && _oldest is { } oldest && delivered.Since(from).Bytes - retentionBytes <= retentionBytes / Slack)
        {
            if (now is null) return PauseWithoutTime;
            double overdue = (now.Value - oldest).TotalSeconds - retention.TotalSeconds;
            double wait = Math.Min(retention.TotalSeconds / Slack, LongestSlack.TotalSeconds) - overdue;
            if (wait > 0) return TimeSpan.FromSeconds(Math.Min(wait, LongestPause.TotalSeconds));
        }

        List<StreamRecord> records =
            await queue.ReadAsync(_deletedThrough, limit, QueueLog.PageRecords, cancellationToken).ConfigureAwait(false);
        (QueuePosition to, int due) = (from, 0);
        foreach (StreamRecord record in records)
        {
            if (record.Sequence > to.Sequence)
            {
                if (delivered.Since(to).Bytes <= retentionBytes && !IsOld(record)) break;
                to = record.Sequence == delivered.Sequence ? delivered : to.After(record);
            }

            due++;
        }

        List<StreamRecord> deleted = records[..due];
        if (_remaining is not null) deleted.Insert(0, _remaining);
        if (!await DeleteAsync(deleted, to, hasNew: due > 0, epoch, cancellationToken).ConfigureAwait(false))
        {
            Forget();
            return TimeSpan.FromSeconds(1);
        }

        _oldest = due < records.Count ? records[due].SentAt : null;
        if (records.Count == 0) _deletedThrough = Math.Max(_deletedThrough, limit);
        else if (due > 0) _deletedThrough = records[due - 1].Sequence;
        return TimeSpan.Zero;

        bool IsOld(StreamRecord record) => retention == TimeSpan.Zero || now - record.SentAt >= retention;
    }

    // Returns false if another process has moved the position.
    private async Task<bool> DeleteAsync(
        List<StreamRecord> records, QueuePosition to, bool hasNew, long epoch, CancellationToken cancellationToken)
    {
        try
        {
            if (to != _stored && !await queue.MoveTrimmedAsync(_stored, to, epoch, cancellationToken).ConfigureAwait(false)) return false;
        }
        catch (ClerkException e) when (QueueLog.IsFull(e) && hasNew)
        {
            if (!await queue.DeleteAllButLastAsync(records, _stored, epoch, cancellationToken).ConfigureAwait(false)) return false;
            (_trimmed, _stored, _remaining) = (to, records.Count > 1 ? null : _stored, records[^1]);
            return true;
        }

        _trimmed = _stored = to;
        await queue.DeleteAsync(records, epoch, cancellationToken).ConfigureAwait(false);
        _remaining = null;
        return true;
    }
}
