using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>The positions between the delivered one and the last record that was read. Only a sample of a long backlog is kept.</summary>
/// <param name="start">The stored position up to which all records are delivered.</param>
internal sealed class ReadMarks(QueuePosition start)
{
    /// <summary>The most positions in memory.</summary>
    public const int MostMarks = 8192;

    private readonly List<(QueuePosition Position, DateTimeOffset SentAt)> _marks = [];
    private int _stride = 1, _skipped;

    /// <summary>The position after the last record that was read.</summary>
    public QueuePosition Read { get; private set; } = start;

    /// <summary>The position up to which all records are delivered.</summary>
    public QueuePosition Delivered { get; private set; } = start;

    /// <summary>The time at which the oldest undelivered record, or one shortly after it, was sent; null if there is none.</summary>
    public DateTimeOffset? OldestSentAt => _marks.Count > 0 ? _marks[0].SentAt : null;

    /// <summary>Adds the next record.</summary>
    public void Add(StreamRecord record)
    {
        Read = Read.After(record);
        if (++_skipped < _stride && _marks.Count > 0) return;
        _skipped = 0;
        _marks.Add((Read, record.SentAt));
        if (_marks.Count < MostMarks) return;
        for (int i = 0; i < MostMarks / 2; i++) _marks[i] = _marks[2 * i];
        _marks.RemoveRange(MostMarks / 2, MostMarks / 2);
        _stride *= 2;
    }

    /// <summary>Takes the totals of the queue's end, which also count records that another reader has delivered and deleted.</summary>
    public void Reach(QueuePosition end)
    {
        if (end.Sequence >= Read.Sequence) Read = end;
    }

    /// <summary>Moves <see cref="Delivered"/> to the last known position before a sequence number.</summary>
    public void DeliverBefore(long sequence)
    {
        int passed = 0;
        while (passed < _marks.Count && _marks[passed].Position.Sequence < sequence) Delivered = _marks[passed++].Position;
        _marks.RemoveRange(0, passed);
        if (Read.Sequence < sequence) Delivered = Read;
        if (_marks.Count == 0) _stride = 1;
        else if (passed > 0 && _stride > 1 && _marks.Count < MostMarks / 4) _stride /= 2;
    }
}
