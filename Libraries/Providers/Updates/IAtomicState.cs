using Orleans.Storage;
using Orleans.Streams;

namespace Quorleans.Providers;

/// <summary>A grain's state that changes only by updates. Each commits with its events, or not at all. See <c>docs/outbox.md</c>.</summary>
/// <remarks>A grain gets it with <see cref="AtomicStateAttribute"/>. It stores the same record as <c>[PersistentState]</c>.</remarks>
public interface IAtomicState<TState> : IStateUpdater<TState>
{
    /// <summary>The last committed content that this activation knows. Do not change it. Each commit replaces the object.</summary>
    /// <remarks>In the function of an update, it shows the content with which that function begins.</remarks>
    /// <exception cref="InvalidOperationException">In Development and in test clusters: the grain has changed the object.</exception>
    TState State { get; }

    /// <summary>Whether the state was written, and not cleared since.</summary>
    bool RecordExists { get; }

    /// <summary>Reads the store, after all earlier updates. Only needed to see another writer's change, such as an operator's.</summary>
    /// <exception cref="QuorleansStorageException">The store failed.</exception>
    Task RefreshAsync(CancellationToken cancellationToken = default);

    /// <summary>Resumes a subscription with a handler that takes effect once for each event.</summary>
    /// <param name="handler">
    /// May await anything, and commits the event by one update of its second argument. If it throws before, the event is repeated. If it
    /// returns without an update, the event is ignored. A second update, or an event of another type, makes the event a dead letter.
    /// </param>
    /// <param name="token">The position from which to deliver. Handled events are skipped.</param>
    /// <exception cref="NotSupportedException">The stream is not in the state's store.</exception>
    Task<StreamSubscriptionHandle<T>> ResumeAsync<T>(
        StreamSubscriptionHandle<T> handle, Func<T, IStateUpdater<TState>, Task> handler, StreamSequenceToken? token = null);

    /// <summary>Subscribes with a handler that takes effect once for each event. Each later activation must resume it.</summary>
    /// <inheritdoc cref="ResumeAsync{T}(StreamSubscriptionHandle{T}, Func{T, IStateUpdater{TState}, Task}, StreamSequenceToken)"
    ///     path="/param|/exception"/>
    Task<StreamSubscriptionHandle<T>> SubscribeAsync<T>(
        IAsyncStream<T> stream, Func<T, IStateUpdater<TState>, Task> handler, StreamSequenceToken? token = null);

    /// <summary>Resumes a subscription whose handler may want only some of the stream's types.</summary>
    /// <param name="ignoreOtherTypes">Whether an event that is no <typeparamref name="T"/> is skipped, and no dead letter.</param>
    /// <exception cref="NotSupportedException">The stream is not in the state's store.</exception>
    Task<StreamSubscriptionHandle<T>> ResumeAsync<T>(
        StreamSubscriptionHandle<T> handle, Func<T, IStateUpdater<TState>, Task> handler, bool ignoreOtherTypes,
        StreamSequenceToken? token = null) => ResumeAsync(handle, handler, token);

    /// <summary>Subscribes with a handler that may want only some of the stream's types. Resume it with the same argument.</summary>
    /// <param name="ignoreOtherTypes">Whether an event that is no <typeparamref name="T"/> is skipped, and no dead letter.</param>
    /// <exception cref="NotSupportedException">The stream is not in the state's store.</exception>
    Task<StreamSubscriptionHandle<T>> SubscribeAsync<T>(
        IAsyncStream<T> stream, Func<T, IStateUpdater<TState>, Task> handler, bool ignoreOtherTypes, StreamSequenceToken? token = null) =>
        SubscribeAsync(stream, handler, token);
}

/// <summary>Changes an <see cref="IAtomicState{TState}"/>. <see cref="StateUpdaterExtensions"/> adds <c>UpdateAsync</c>.</summary>
/// <remarks>
/// Each function is synchronous, gets a private copy, and may run again. So it must have no outside effect. It runs after the method has
/// returned its task, so the variables that it captures must not change until that task ends.
/// </remarks>
public interface IStateUpdater<TState>
{
    /// <summary>Commits the state that a function returns, with the events that it adds. If it throws, nothing has happened.</summary>
    /// <param name="cancellationToken">Cancels the update unless its write has begun.</param>
    /// <exception cref="QuorleansStorageException">The write failed. Nothing has happened unless its outcome is unknown.</exception>
    /// <exception cref="UniqueIndexException">Another state has a unique value. Nothing has happened.</exception>
    /// <exception cref="InconsistentStateException">Another writer has changed the state. It was read again.</exception>
    /// <exception cref="InvalidOperationException">The grain has changed <c>State</c>, or updates an inbox twice.</exception>
    Task ReplaceAsync(Func<TState, IOutbox, TState> replace, CancellationToken cancellationToken = default);

    /// <summary>Clears the state.</summary>
    /// <param name="before">Sees the last content, and may add events or throw.</param>
    /// <inheritdoc cref="ReplaceAsync" path="/param|/exception"/>
    Task ClearAsync(Action<TState, IOutbox>? before = null, CancellationToken cancellationToken = default);
}

/// <summary>Collects the events of one update. It is valid only while the update's function runs.</summary>
public interface IOutbox
{
    /// <summary>Adds an event, which enters its stream exactly once if the update commits.</summary>
    /// <exception cref="NotSupportedException">The stream is not in the state's store.</exception>
    /// <exception cref="QuorleansStorageException">The event has more than 512 KiB, or all of them 256 MiB.</exception>
    void Add<T>(IAsyncStream<T> stream, T item);

    /// <summary>Adds an event, which enters its stream exactly once if the update commits: at a set time or later.</summary>
    /// <remarks>It cannot be cancelled, so its handler must check the state. It holds back no other event of the grain.</remarks>
    /// <param name="at">The earliest time, by the cluster's clock. It may be in the past.</param>
    /// <exception cref="NotSupportedException">The stream is not in the state's store.</exception>
    /// <exception cref="QuorleansStorageException">The event is too large, or a silo runs a version before 0.9.</exception>
    void Add<T>(IAsyncStream<T> stream, T item, DateTimeOffset at) =>
        throw new NotSupportedException($"{GetType().Name} does not implement timed events.");
}
