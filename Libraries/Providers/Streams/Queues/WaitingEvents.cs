using Quorleans.Clerk;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>The events of a provider that no subscriber has got yet: timed ones, those in outboxes, and the queues' backlogs.</summary>
internal sealed class WaitingEvents(IClerk clerk, StreamStore provider)
{
    private const int DeletionsAtOnce = 256;

    /// <summary>The time at which the first of them is or was due; null if none waits.</summary>
    public async Task<DateTimeOffset?> FindFirstAsync(CancellationToken cancellationToken)
    {
        List<StreamRecord> firsts = [];
        foreach (QueueOutbox queue in provider.Outboxes)
        {
            foreach (ReadOnlyMemory<byte> prefix in PrefixesOf(queue))
            {
                ScanRequest first = new() { Prefix = prefix, Limit = 1 };
                await foreach (ScanItem entry in clerk.ScanAllAsync(first, cancellationToken).Take(1))
                    firsts.AddRange(QueueOutbox.Decode(entry).Records ?? []);
            }

            (_, QueuePosition delivered, QueuePosition end) = await queue.Log.ReadPositionsAsync(cancellationToken);
            if (end.Since(delivered).Events > 0)
                firsts.AddRange(await queue.Log.ReadAsync(delivered.Sequence, end.Sequence, 1, cancellationToken));
        }

        return firsts.Min(static record => (DateTimeOffset?)record.SentAt);
    }

    /// <summary>Counts them, and deletes them if asked to. Dead letters stay.</summary>
    /// <param name="progress">Receives the number so far.</param>
    public async Task<long> CountAsync(bool drops, Action<long> progress, CancellationToken cancellationToken)
    {
        long events = 0;
        foreach (QueueOutbox queue in provider.Outboxes)
        {
            IAsyncEnumerable<ScanItem> entries = PrefixesOf(queue).ToAsyncEnumerable()
                .SelectMany(prefix => clerk.ScanAllAsync(new ScanRequest { Prefix = prefix }, cancellationToken));
            await foreach (ScanItem[] some in entries.Chunk(DeletionsAtOnce))
            {
                if (drops) await Task.WhenAll(some.Select(entry => clerk.DeleteAsync(entry.Key, cancellationToken)));
                events += some.Sum(static entry => QueueOutbox.Decode(entry).Records?.Count ?? 0);
                progress(events);
            }

            long epoch = (await clerk.GetAsync(queue.Keys.State, cancellationToken)).Version;
            (_, QueuePosition delivered, QueuePosition end) = await queue.Log.ReadPositionsAsync(cancellationToken);
            events += end.Since(delivered).Events;
            if (drops && end.Sequence > delivered.Sequence) await queue.Log.SaveDeliveredAsync(end, epoch, cancellationToken);
        }

        return events;
    }

    private static ReadOnlyMemory<byte>[] PrefixesOf(QueueOutbox queue) => [queue.Prefix, queue.Timed.Prefix];
}
