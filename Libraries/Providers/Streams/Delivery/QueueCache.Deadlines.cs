using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>
/// The timed events that no subscriber has taken yet. The delivered position passes one only after a subscriber or a dead letter has it,
/// whatever the reason is that it was not delivered.
/// </summary>
internal sealed partial class QueueCache
{
    private const int MostUntaken = 100_000;
    private readonly SortedSet<long> _untaken = [];

    // The first record that a subscriber needs. Advance sets it.
    private long _passed;

    /// <summary>Whether further timed events should stay in their outbox, as while the class of their subscribers is down.</summary>
    public bool HasTooManyUntaken
    {
        get
        {
            lock (Lock) return _untaken.Count >= MostUntaken;
        }
    }

    /// <summary>Notes that a subscriber or a dead letter has a record.</summary>
    public void NoteTaken(long sequence)
    {
        lock (Lock) _untaken.Remove(sequence);
    }

    /// <summary>The first timed events that all subscribers have passed without taking them.</summary>
    public long[] PeekAbandoned(int most)
    {
        lock (Lock) return _untaken.Count == 0 ? [] : [.. _untaken.TakeWhile(sequence => sequence < _passed).Take(most)];
    }

    /// <summary>Whether a subscriber had got a record from an earlier reader of the queue, and has resumed after it.</summary>
    public bool WasTakenBefore(StreamRecord record)
    {
        lock (Lock) return _cursors.GetValueOrDefault(record.Stream)?.Exists(cursor => cursor.ResumedAt >= record.Sequence) == true;
    }

    private long StopAtUntaken(long needed)
    {
        _passed = needed;
        return _untaken.Count == 0 ? needed : Math.Min(needed, _untaken.Min);
    }
}
