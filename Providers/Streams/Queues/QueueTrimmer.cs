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
    private QueuePosition? _trimmed;

    // The position moves before the deletions, so a crash can leave records before it. The first scans find them.
    private long _deletedThrough;
    private DateTimeOffset? _oldest;

    /// <summary>Forgets everything that was read from the store.</summary>
    public void Forget() => (_trimmed, _deletedThrough, _oldest) = (null, 0, null);

    /// <summary>Deletes up to a page of records. It does not use the store if none is due.</summary>
    /// <param name="delivered">The stored position up to which all records are delivered.</param>
    /// <param name="needed">The first sequence number that a cursor needs, for example to rewind.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The time after which to call again with the same arguments; infinite if nothing will be due.</returns>
    public async Task<TimeSpan> TrimAsync(QueuePosition delivered, long needed, CancellationToken cancellationToken)
    {
        long limit = Math.Min(delivered.Sequence, needed - 1);
        if (_deletedThrough >= limit) return Timeout.InfiniteTimeSpan;
        QueuePosition from = _trimmed ??= await queue.ReadTrimmedAsync(cancellationToken).ConfigureAwait(false);
        DateTimeOffset now = time.GetUtcNow();
        if (_oldest is { } oldest && delivered.Since(from).Bytes - retentionBytes <= retentionBytes / Slack)
        {
            double overdue = (now - oldest).TotalSeconds - retention.TotalSeconds;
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
                if (delivered.Since(to).Bytes <= retentionBytes && now - record.SentAt < retention) break;
                to = record.Sequence == delivered.Sequence ? delivered : to.After(record);
            }

            due++;
        }

        if (to != from && !await queue.MoveTrimmedAsync(from, to, cancellationToken).ConfigureAwait(false))
        {
            Forget();
            return TimeSpan.FromSeconds(1);
        }

        _trimmed = to;
        await queue.DeleteAsync(records.Take(due), cancellationToken).ConfigureAwait(false);
        _oldest = due < records.Count ? records[due].SentAt : null;
        if (records.Count == 0) _deletedThrough = limit;
        else if (due > 0) _deletedThrough = records[due - 1].Sequence;
        return TimeSpan.Zero;
    }
}
