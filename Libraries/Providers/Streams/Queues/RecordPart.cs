namespace Quorleans.Providers.Streams.Queues;

/// <summary>Consecutive events of a record.</summary>
/// <param name="Record">The record.</param>
/// <param name="First">The position of the first event.</param>
/// <param name="Count">The number of events.</param>
internal readonly record struct RecordPart(StreamRecord Record, int First, int Count)
{
    private const int MostParts = 32;

    /// <summary>Splits it into smaller parts. A large batch needs several steps, because each delivery carries the whole record.</summary>
    public IEnumerable<RecordPart> Split()
    {
        int size = (Count + MostParts - 1) / MostParts;
        for (int done = 0; done < Count; done += size) yield return new(Record, First + done, Math.Min(size, Count - done));
    }

    /// <summary>A copy of the record that has only these events, and those of an earlier copy.</summary>
    public StreamRecord Copy(StreamRecord? earlier)
    {
        if (Count == Record.Count) return Record;
        HashSet<int> selected = [.. IndexesOf(Record).Skip(First).Take(Count), .. earlier is null ? [] : IndexesOf(earlier)];
        if (selected.Count == Record.Count) return Record;
        byte[] events = EventSelection.Append(EventSelection.Parse(Record.Events).List.Span, selected);
        return StreamRecord.Create(Record.Stream, Record.SentAt, selected.Count, Record.Context.Span, events);

        static IEnumerable<int> IndexesOf(StreamRecord record) =>
            EventSelection.Parse(record.Events).Selected ?? Enumerable.Range(0, record.Count);
    }
}
