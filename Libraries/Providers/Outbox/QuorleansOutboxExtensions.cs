using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quorleans.Providers;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Outbox.Persistent;
using Quorleans.Providers.Streams;
using Quorleans.Providers.Streams.Subscribers;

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
    /// The event has more than 512 KiB, or the unsaved ones 256 MiB. The state then refuses writes until it is read again.
    /// </exception>
    public static void AddToOutbox<TState, T>(this IPersistentState<TState> state, IAsyncStream<T> stream, T item)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(stream);
        OutboxStateFactory.Require(state).Add(stream, item);
    }

    /// <summary>Adds an event to the state's next write or clear. It enters its stream exactly once, at a set time or later.</summary>
    /// <param name="at">The earliest time, by the cluster's clock. It may be in the past.</param>
    /// <exception cref="QuorleansStorageException">
    /// The event is too large, or a silo runs a version before 0.9. The state then refuses writes until it is read again.
    /// </exception>
    public static void AddToOutbox<TState, T>(this IPersistentState<TState> state, IAsyncStream<T> stream, T item, DateTimeOffset at)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(stream);
        OutboxStateFactory.Require(state).Add(stream, item, at);
    }

    /// <summary>Returns the stream whose events come back to this grain, for any kind of key. Deadlines use it with an outbox.</summary>
    /// <param name="provider">The name of a provider from <c>AddQuorleansStreams</c>.</param>
    /// <param name="streamNamespace">A namespace of the class's <c>[ImplicitStreamSubscription]</c>.</param>
    /// <exception cref="InvalidOperationException">The class does not subscribe to the namespace.</exception>
    public static IAsyncStream<T> GetOwnStream<T>(this IGrainBase grain, string provider, string streamNamespace)
    {
        ArgumentNullException.ThrowIfNull(grain);
        ArgumentException.ThrowIfNullOrWhiteSpace(streamNamespace);
        IStreamProvider streams = grain.GetStreamProvider(provider);
        if (grain.GrainContext.ActivationServices.GetKeyedService<IQueueAdapterFactory>(provider) is not StreamAdapter)
            throw new NotSupportedException($"GetOwnStream needs a provider from AddQuorleansStreams, and '{provider}' is another one.");
        GrainTypeOptions types = grain.GrainContext.ActivationServices.GetRequiredService<IOptions<GrainTypeOptions>>().Value;
        return streams.GetStream<T>(OwnStreams.Of(grain.GrainContext.GrainId, grain.GetType(), streamNamespace, types.Classes));
    }

    /// <summary>Resumes a subscription with a handler that takes effect once for each event.</summary>
    /// <remarks>
    /// The handler must make its changes itself. If a background loop makes them, and the handler then throws, the event counts twice.
    /// <see cref="IAtomicState{TState}"/> commits an event only together with its change.
    /// </remarks>
    /// <param name="state">The handler's write or clear records the event as handled. If it makes none, one follows it.</param>
    /// <param name="handler">Changes the state. If it throws, its unsaved changes are taken back, and the event is repeated.</param>
    /// <param name="token">The position from which to deliver. Events that are recorded as handled are skipped.</param>
    public static Task<StreamSubscriptionHandle<T>> ResumeWithInboxAsync<TState, T>(
        this StreamSubscriptionHandle<T> handle, IPersistentState<TState> state, Func<T, Task> handler, StreamSequenceToken? token = null)
    {
        ArgumentNullException.ThrowIfNull(handle);
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(handler);
        OutboxState<TState> inbox = OutboxStateFactory.Require(state);
        Subscription subscription = inbox.Mailbox.Follow<T>(handle.ProviderName, handle.StreamId, rewinds: token is not null);
        return subscription.ResumeAsync(handle, (item, at) => inbox.HandleAsync(subscription, at, handler, item), token);
    }

    /// <summary>Subscribes with a handler that takes effect once for each event. Each later activation must resume it.</summary>
    /// <inheritdoc cref="ResumeWithInboxAsync" path="/param|/remarks"/>
    public static async Task<StreamSubscriptionHandle<T>> SubscribeWithInboxAsync<TState, T>(
        this IAsyncStream<T> stream, IPersistentState<TState> state, Func<T, Task> handler, StreamSequenceToken? token = null)
    {
        ArgumentNullException.ThrowIfNull(stream);
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(handler);
        OutboxState<TState> inbox = OutboxStateFactory.Require(state);
        Subscription subscription = inbox.Mailbox.Follow<T>(stream.ProviderName, stream.StreamId, rewinds: token is not null);
        return await subscription.SubscribeAsync(stream, (item, at) => inbox.HandleAsync(subscription, at, handler, item), token);
    }
}
