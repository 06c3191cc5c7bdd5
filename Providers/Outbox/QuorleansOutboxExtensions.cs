using Quorleans.Providers;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Streams.Queues;

namespace Orleans.Streams;

/// <summary>Commits a grain's state together with the events that it sends and handles. See <c>docs/outbox.md</c>.</summary>
/// <remarks>
/// State and stream must belong to Quorleans providers of one store. Otherwise each method throws <see cref="NotSupportedException"/>.
/// </remarks>
public static class QuorleansOutboxExtensions
{
    /// <summary>
    /// Adds an event to the state's next <c>WriteStateAsync</c> or <c>ClearStateAsync</c>. Both become durable, or neither does. The event
    /// then enters its stream exactly once. <c>ReadStateAsync</c> discards it, as it discards other unsaved changes.
    /// </summary>
    /// <exception cref="QuorleansStorageException">
    /// The write would have more than 500 events or 512 KiB of them. The state then refuses writes until it is read again.
    /// </exception>
    public static void AddToOutbox<TState, T>(this IPersistentState<TState> state, IAsyncStream<T> stream, T item)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(stream);
        Mailbox.For(state).Add(stream.ProviderName, stream.StreamId, item);
    }

    /// <summary>Resumes a subscription with a handler that takes effect once for each event.</summary>
    /// <param name="state">Its next write or clear records the event as handled. If the handler makes none, one follows it.</param>
    /// <param name="handler">Changes the state. If it throws, the state is read again, and the event is repeated.</param>
    /// <param name="token">The position from which to deliver. Events that are recorded as handled are skipped.</param>
    public static Task<StreamSubscriptionHandle<T>> ResumeWithInboxAsync<TState, T>(
        this StreamSubscriptionHandle<T> handle, IPersistentState<TState> state, Func<T, Task> handler, StreamSequenceToken? token = null)
    {
        ArgumentNullException.ThrowIfNull(handle);
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(handler);
        Mailbox mailbox = Mailbox.For(state);
        QueueOutbox queue = mailbox.FindProvider(handle.ProviderName).QueueOf(handle.StreamId);
        Subscription subscription = new(queue, handle.StreamId, handle.HandleId);
        return handle.ResumeAsync((item, at) => mailbox.Inbox.HandleAsync(subscription, at!, () => handler(item)), token);
    }

    /// <summary>Subscribes with a handler that takes effect once for each event. Later activations resume the subscription.</summary>
    /// <inheritdoc cref="ResumeWithInboxAsync" path="/param"/>
    public static async Task<StreamSubscriptionHandle<T>> SubscribeWithInboxAsync<TState, T>(
        this IAsyncStream<T> stream, IPersistentState<TState> state, Func<T, Task> handler, StreamSequenceToken? token = null)
    {
        ArgumentNullException.ThrowIfNull(stream);
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(handler);
        Mailbox mailbox = Mailbox.For(state);
        QueueOutbox queue = mailbox.FindProvider(stream.ProviderName).QueueOf(stream.StreamId);

        // A reentrant grain may get the first event before it has the handle.
        TaskCompletionSource<Subscription> subscribed = new();
        try
        {
            StreamSubscriptionHandle<T> handle = await stream.SubscribeAsync(
                async (item, at) => await mailbox.Inbox.HandleAsync(await subscribed.Task, at!, () => handler(item)), token!);
            subscribed.SetResult(new Subscription(queue, stream.StreamId, handle.HandleId));
            return handle;
        }
        finally
        {
            subscribed.TrySetCanceled();
        }
    }
}
