using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Outbox;

/// <summary>The events and the change of the inbox that go into the transaction of one write. All keys are in the state's shard.</summary>
internal sealed class Mail(Mailbox mailbox, OutboxOrder order, OutboxEvent[] events, InboxChange? inbox)
{
    private TransactionStep[] _steps = [];

    /// <summary>Gives the events their keys.</summary>
    /// <exception cref="ClerkException">The store failed, or too many events of the grain wait.</exception>
    public async Task PrepareAsync(CancellationToken cancellationToken)
    {
        TransactionStep[][] puts = await Task.WhenAll(events.GroupBy(static one => one.Queue, static one => one.Record).Select(
            queue => order.PutAsync(queue.Key, [.. QueueOutbox.Encode(queue)], cancellationToken))).ConfigureAwait(false);
        _steps = [.. puts.SelectMany(static steps => steps)];
    }

    /// <summary>Adds the mail to a write's transaction.</summary>
    public WritePlan AddTo(WritePlan plan) => inbox is null
        ? plan with { Steps = [.. plan.Steps, .. _steps] }
        : plan with { Compares = [.. plan.Compares, inbox.IsCurrent], Steps = [.. plan.Steps, .. _steps, inbox.Put] };

    /// <summary>Notes that the write is durable.</summary>
    public void Complete()
    {
        mailbox.Remove(events);
        if (inbox is not null) mailbox.Inbox.Complete(inbox);
    }

    /// <summary>Notes that the outcome is unknown. Another write could then repeat the events, or lack them.</summary>
    public void Abandon() => mailbox.Invalidate();
}
