using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Repair;

/// <summary>Selects the items of a backup that a <see cref="SavedBacklog"/> reads. A backup can be read only once, in its order.</summary>
internal sealed class BacklogFilter(DateTimeOffset now)
{
    // Later timed events still wait in the store. The margin covers a long search, and a clock in the wrong time zone.
    private readonly long _lastDueMs = now.AddDays(1).ToUnixTimeMilliseconds();
    private QueueKeys? _queue;
    private long _delivered, _bytes;

    /// <summary>Whether it has left out items, because they are too many.</summary>
    public bool HasOverflowed => _bytes > SavedBacklog.MostBytes;

    public bool Wants(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (!IsOfBacklog(key, value)) return false;
        _bytes += value.Length + SavedBacklog.RecordOverhead;
        return !HasOverflowed;
    }

    private bool IsOfBacklog(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (key.StartsWith(KeyFamilies.Outboxes.Prefix) || key.StartsWith(KeyFamilies.OutboxHolds.Prefix)) return true;
        if (key.StartsWith(KeyFamilies.TimedEvents.Prefix)) return TimedOutbox.DueMsOf(key) <= _lastDueMs;
        if (QueueKeys.BeginningOf(key) is not { } beginning) return false;
        if (_queue is null || !key.StartsWith(_queue.Beginning))
        {
            _queue = new QueueKeys(beginning);
            _delivered = 0;
        }

        if (key.SequenceEqual(_queue.Delivered)) _delivered = QueuePosition.Decode(value).Sequence;
        return key.StartsWith(_queue.Records) ? QueueKeys.SequenceOf(key) > _delivered : !key.StartsWith(_queue.Indexes);
    }
}
