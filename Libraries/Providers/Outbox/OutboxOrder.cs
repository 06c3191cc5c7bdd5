using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Outbox;

/// <summary>Numbers the outbox entries of one activation, above all entries of its grain that still wait. It also limits those.</summary>
/// <remarks>
/// An entry may bypass the outbox if no earlier one waits. The relay moves a grain's entries in order, so the store only checks that the
/// previous one is gone. That proves nothing if the previous write has failed, or has overlapped another. The next entry then gets no
/// route. It leaves the outbox after all earlier ones, so the following entry can name it.
/// </remarks>
/// <param name="grain">The grain's hash tag.</param>
internal sealed class OutboxOrder(byte[] grain)
{
    /// <summary>The entries, and their bytes, that may wait for one grain and queue.</summary>
    public const int MostEntries = 10_000, MostBytes = 64 << 20;

    private readonly Dictionary<QueueOutbox, Line> _lines = [];
    private int _writes;

    // Rises with each write and each reset. A write that had no other beside it knows the value from its beginning.
    private long _epoch;

    /// <summary>The grain's hash tag.</summary>
    public byte[] Grain => grain;

    /// <summary>The order of an activation, which all its states share.</summary>
    public static OutboxOrder Of(IGrainContext activation, StateKey key)
    {
        if (activation.GetComponent<OutboxOrder>() is not { } order) activation.SetComponent(order = new OutboxOrder(key.Tag));
        return order;
    }

    /// <summary>Begins a write with events, which <see cref="End"/> must follow.</summary>
    /// <returns>Its ticket; null if another one is in flight.</returns>
    public long? Begin()
    {
        lock (_lines)
        {
            _epoch++;
            return _writes++ == 0 ? _epoch : null;
        }
    }

    /// <summary>Ends a write.</summary>
    /// <param name="ticket">The result of <see cref="Begin"/>.</param>
    /// <param name="committed">The key of its last entry for each queue, if it is known to be committed with these keys.</param>
    public void End(long? ticket, IEnumerable<(QueueOutbox Queue, ReadOnlyMemory<byte> Key)> committed)
    {
        lock (_lines)
        {
            _writes--;
            if (ticket != _epoch) return;
            foreach ((QueueOutbox queue, ReadOnlyMemory<byte> key) in committed) _lines[queue].Previous = key;
        }
    }

    /// <summary>Returns the operations that add entries to a queue's outbox.</summary>
    /// <exception cref="ClerkException">The store failed, or too many entries wait.</exception>
    public async Task<TransactionStep[]> PutAsync(QueueOutbox queue, byte[][] entries, long? ticket, CancellationToken cancellationToken)
    {
        if (TryPut(queue, entries, ticket, null) is { } known) return known;
        Task<OutboxBacklog> read = queue.ReadBacklogAsync(grain, cancellationToken);
        await Task.WhenAll(read, queue.EnableAsync(cancellationToken)).ConfigureAwait(false);
        OutboxBacklog found = await read.ConfigureAwait(false);
        return TryPut(queue, entries, ticket, found) ?? throw new ClerkException(ClerkError.Busy, OperationOutcome.DidNotHappen,
            $"{found.Events} earlier events of this grain, with {found.Bytes} bytes, still wait for {queue}. See 'quorleans streams'.");
    }

    /// <summary>Makes the next write to each queue count again. Another activation may have added entries.</summary>
    public void Reset()
    {
        lock (_lines)
        {
            _epoch++;

            // The numbers stay, because the store does not show the entries of a write that is in flight.
            foreach (Line line in _lines.Values) line.Waiting = line.Waiting with { Entries = MostEntries };
        }
    }

    private TransactionStep[]? TryPut(QueueOutbox queue, byte[][] entries, long? ticket, OutboxBacklog? read)
    {
        lock (_lines)
        {
            if (!_lines.TryGetValue(queue, out Line? line)) _lines[queue] = line = new Line();
            OutboxBacklog waiting = line.Waiting;
            if (read is { } fresh) waiting = fresh with { LastNumber = Math.Max(fresh.LastNumber, waiting.LastNumber) };
            waiting = new(
                waiting.LastNumber + entries.Length, waiting.Entries + entries.Length, waiting.Events,
                waiting.Bytes + entries.Sum(static entry => entry.Length));

            // A write that has merged many calls may exceed the limits alone.
            if ((waiting.Entries > MostEntries || waiting.Bytes > MostBytes) && read is not { Entries: 0 }) return null;
            ReadOnlyMemory<byte> previous = read is null ? line.Previous : default;
            bool hasRoutes = ticket == _epoch && (!previous.IsEmpty || read is { Entries: 0 });
            (line.Waiting, line.Previous) = (waiting, default);
            TransactionStep[] puts = new TransactionStep[entries.Length];
            for (int i = 0; i < puts.Length; i++)
            {
                byte[] key = queue.NewKey(grain, waiting.LastNumber - puts.Length + 1 + i);
                puts[i] = Owned.Put(key, entries[i]) with { Route = hasRoutes ? queue.RouteOf(entries[i], previous.Span) : null };
                previous = key;
            }

            return puts;
        }
    }

    /// <summary>The grain's entries for one queue.</summary>
    private sealed class Line
    {
        /// <summary>The figures only rise between two reads, so they are upper bounds.</summary>
        public OutboxBacklog Waiting { get; set; } = new(0, MostEntries, 0, 0);

        /// <summary>The key of an entry that is gone only if all are; empty if none is known.</summary>
        public ReadOnlyMemory<byte> Previous { get; set; }
    }
}
