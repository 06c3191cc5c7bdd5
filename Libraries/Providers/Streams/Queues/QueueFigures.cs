namespace Quorleans.Providers.Streams.Queues;

/// <summary>The condition of a queue, for operators.</summary>
/// <param name="Number">The queue's number.</param>
/// <param name="Outbox">The events that wait to enter the queue.</param>
/// <param name="Backlog">The events from the oldest one that a subscriber still needs.</param>
/// <param name="Age">The age of that event; null without a backlog.</param>
/// <param name="SetAside">The events that are set aside.</param>
/// <param name="Kept">The delivered events that remain for rewinding.</param>
internal sealed record QueueFigures(
    int Number, long Outbox, (long Events, long Bytes) Backlog, TimeSpan? Age, long SetAside, (long Events, long Bytes) Kept)
{
    /// <summary>Reads all queues of a provider.</summary>
    public static Task<QueueFigures[]> ReadAsync(StreamStore provider, CancellationToken cancellationToken) =>
        Task.WhenAll(provider.Outboxes.Select(outbox => ReadAsync(outbox, provider.Time, cancellationToken)));

    private static async Task<QueueFigures> ReadAsync(QueueOutbox outbox, TimeProvider time, CancellationToken cancellationToken)
    {
        // In this order, an event that moves meanwhile is counted twice rather than not at all.
        (QueueLog queue, OutboxBacklog waiting) = (outbox.Log, await outbox.ReadBacklogAsync([], cancellationToken).ConfigureAwait(false));
        (QueuePosition trimmed, QueuePosition delivered, QueuePosition end) =
            await queue.ReadPositionsAsync(cancellationToken).ConfigureAwait(false);
        TimeSpan? age = null;
        if (await queue.ReadAsync(delivered.Sequence, end.Sequence, 1, cancellationToken).ConfigureAwait(false) is [{ } oldest])
            age = TimeSpan.FromTicks(Math.Max(0, (time.GetUtcNow() - oldest.SentAt).Ticks));
        long setAside = 0;
        await foreach (SetAsideRecord failure in queue.ListAsideAsync(end.Sequence, cancellationToken).ConfigureAwait(false))
            setAside += failure.Events;
        return new QueueFigures(queue.Number, waiting.Events, end.Since(delivered), age, setAside, delivered.Since(trimmed));
    }
}
