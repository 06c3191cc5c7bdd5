using Orleans.Core;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Outbox;

/// <summary>Runs the handlers of one state in an activation, and skips the events that the state has handled.</summary>
/// <remarks>Its methods stay on the grain's scheduler, which the handler and the state need.</remarks>
internal sealed class Inbox(IClerk clerk, StateKey key, IStorage state, Mailbox mailbox)
{
    // In a reentrant grain, the read after one handler's failure would drop the changes of another handler.
    private Task _previous = Task.CompletedTask;
    private volatile InboxMarks? _marks;
    private volatile InboxChange? _change;

    /// <summary>The mark of the running handler, until a write has stored it.</summary>
    public InboxChange? Change => _change;

    /// <summary>Handles an event, unless the state has its effect.</summary>
    public Task HandleAsync(Subscription subscription, StreamSequenceToken token, Func<Task> handler) =>
        _previous = HandleAsync(_previous, subscription, new EventPosition(token.SequenceNumber, token.EventIndex), handler);

    /// <summary>Notes that a write has stored a change.</summary>
    public void Complete(InboxChange change)
    {
        _marks = change.After;
        Interlocked.CompareExchange(ref _change, null, change);
    }

    private async Task HandleAsync(Task previous, Subscription subscription, EventPosition position, Func<Task> handler)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        await RecoverAsync();
        if (await PlanAsync(subscription, position) is not { } change) return;
        _change = change;
        try
        {
            await handler();
            if (_change is not null) await state.WriteStateAsync();
        }
        catch
        {
            // The state in memory may have the event's effect, and no write may store that without the mark.
            (_change, _marks) = (null, null);
            mailbox.Invalidate();
            await RecoverAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            throw;
        }
    }

    // Orleans skips a read that has waited for a successful write.
    private async Task RecoverAsync()
    {
        while (mailbox.IsInvalid || state.Etag == StateETag.Invalidated) await state.ReadStateAsync();
    }

    // Null if the event is handled.
    private async Task<InboxChange?> PlanAsync(Subscription subscription, EventPosition position)
    {
        try
        {
            // Only the store may say that an event is handled, because a restore takes marks back.
            if (_marks is not { } marks || marks.Has(subscription.Id, position))
                _marks = marks = InboxMarks.Decode(key, (await clerk.GetAsync(key.Inbox)).Value.Span);
            if (marks.Has(subscription.Id, position)) return null;
            InboxMarks kept = marks.IsCrowdedBy(subscription.Id)
                ? marks.Fold(subscription.Id.Queue, (await subscription.Queue.Log.ReadPositionsAsync(default)).Delivered.Sequence)
                : marks;
            return new InboxChange(key.Inbox, marks, kept.With(subscription.Id, position));
        }
        catch (ClerkException e)
        {
            throw new QuorleansStorageException(e.Error, OperationOutcome.DidNotHappen, $"Cannot use the inbox of {key}: {e.Message}");
        }
    }
}

/// <summary>A subscription. Orleans delivers its events in order, so one position covers all that it has handled.</summary>
internal sealed class Subscription(QueueOutbox queue, StreamId stream, Guid handle)
{
    public QueueOutbox Queue => queue;

    public MarkId Id { get; } = MarkId.Of(queue.Prefix.Span, [.. handle.ToByteArray(), .. stream.FullKey.Span]);
}

/// <summary>The replacement of a state's marks.</summary>
internal sealed record InboxChange(byte[] Key, InboxMarks Before, InboxMarks After)
{
    /// <summary>The state's version does not cover the marks: a deleted state has version 0 again.</summary>
    public TransactionCompare IsCurrent => Before.IsEmpty
        ? When.Version(Key, CompareOperator.Equal, 0)
        : When.Value(Key, CompareOperator.Equal, Before.Encode());

    public TransactionStep Put => Do.Put(Key, After.Encode());
}
