using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Outbox;

/// <summary>Numbers the outbox entries of one activation, above all entries of its grain that still wait. It also limits those.</summary>
/// <param name="grain">The grain's hash tag.</param>
internal sealed class OutboxOrder(byte[] grain)
{
    /// <summary>The entries, and their bytes, that may wait for one grain and queue.</summary>
    public const int MostEntries = 10_000, MostBytes = 64 << 20;

    // The figures only rise between two reads, so they are upper bounds.
    private readonly Dictionary<QueueOutbox, OutboxBacklog> _waiting = [];

    /// <summary>The order of an activation, which all its states share.</summary>
    public static OutboxOrder Of(IGrainContext activation, StateKey key)
    {
        if (activation.GetComponent<OutboxOrder>() is not { } order) activation.SetComponent(order = new OutboxOrder(key.Tag));
        return order;
    }

    /// <summary>Returns the operations that add entries to a queue's outbox.</summary>
    /// <exception cref="ClerkException">The store failed, or too many entries wait.</exception>
    public async Task<TransactionStep[]> PutAsync(QueueOutbox queue, byte[][] entries, CancellationToken cancellationToken)
    {
        if (TryPut(queue, entries, null) is { } known) return known;
        Task<OutboxBacklog> read = queue.ReadBacklogAsync(grain, cancellationToken);
        await Task.WhenAll(read, queue.EnableAsync(cancellationToken)).ConfigureAwait(false);
        OutboxBacklog found = await read.ConfigureAwait(false);
        return TryPut(queue, entries, found) ?? throw new ClerkException(ClerkError.Busy, OperationOutcome.DidNotHappen,
            $"{found.Events} earlier events of this grain, with {found.Bytes} bytes, still wait for {queue}. See 'quorleans streams'.");
    }

    /// <summary>Makes the next write to each queue count again. Another activation may have added entries.</summary>
    public void Reset()
    {
        lock (_waiting)
        {
            // The numbers stay, because the store does not show the entries of a write that is in flight.
            foreach (QueueOutbox queue in _waiting.Keys.ToArray()) _waiting[queue] = _waiting[queue] with { Entries = MostEntries };
        }
    }

    private TransactionStep[]? TryPut(QueueOutbox queue, byte[][] entries, OutboxBacklog? read)
    {
        lock (_waiting)
        {
            if (!_waiting.TryGetValue(queue, out OutboxBacklog waiting) && read is null) return null;
            if (read is { } fresh) waiting = fresh with { LastNumber = Math.Max(fresh.LastNumber, waiting.LastNumber) };
            waiting = new(
                waiting.LastNumber + entries.Length, waiting.Entries + entries.Length, waiting.Events,
                waiting.Bytes + entries.Sum(static entry => entry.Length));

            // A write that has merged many calls may exceed the limits alone.
            if ((waiting.Entries > MostEntries || waiting.Bytes > MostBytes) && read is not { Entries: 0 }) return null;
            _waiting[queue] = waiting;
            long first = waiting.LastNumber - entries.Length + 1;
            return [.. entries.Select((entry, i) => Do.Put(queue.NewKey(grain, first + i), entry))];
        }
    }
}
