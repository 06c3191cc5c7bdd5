using Microsoft.Extensions.Logging;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Outbox;

namespace Quorleans.Providers.Updates;

/// <summary>Queues the updates of a state, and runs its event handlers. All its members run on the grain's scheduler.</summary>
/// <param name="checksEverywhere">Whether a change of <see cref="State"/> is also noticed outside the functions of updates.</param>
internal sealed class AtomicState<T>(IGrainContext grain, CommittedState<T> committed, bool checksEverywhere = false)
    : IAtomicState<T>, ILifecycleObserver
{
    private const ConfigureAwaitOptions Quietly = ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;
    private readonly StateView<T> _view = new(grain, committed, checksEverywhere);
    private readonly DeadLetters _deadLetters = DeadLetters.Of(grain);

    /// <inheritdoc/>
    public T State => View.Value;

    /// <inheritdoc/>
    public bool RecordExists => View.Exists;

    private CommittedState<T> Loaded => committed.IsLoaded ? committed : throw NotLoaded();

    private StateView<T> View => committed.IsLoaded ? _view : throw NotLoaded();

    private UpdateQueue<T> Queue => field ??= new(grain, committed, _view);

    private Inbox Inbox => committed.Inbox;

    private ILogger Logger => BoundedLogger.Of<IAtomicState<T>>(grain.ActivationServices);

    /// <inheritdoc/>
    public async Task OnStart(CancellationToken cancellationToken = default)
    {
        await committed.ReadAsync(cancellationToken);
        _deadLetters.Inboxes.Add(() => new Inbox(committed.Storage, committed.Key));
    }

    /// <summary>Lets updates end that no call waits for, so that the next activation reads their result.</summary>
    public Task OnStop(CancellationToken cancellationToken = default)
    {
        _view.Check();
        return Queue.Drained.WaitAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public Task RefreshAsync(CancellationToken cancellationToken = default) => Queue.RunAsync(() =>
    {
        View.Check();
        return committed.ReadAsync(cancellationToken);
    });

    /// <inheritdoc/>
    public Task ReplaceAsync(Func<T, IOutbox, T> replace, CancellationToken cancellationToken = default) =>
        Add(Replacement(replace, cancellationToken));

    /// <inheritdoc/>
    public Task ClearAsync(Action<T, IOutbox>? before = null, CancellationToken cancellationToken = default) =>
        Add(Clear(before, cancellationToken));

    /// <inheritdoc/>
    public Task<StreamSubscriptionHandle<TEvent>> ResumeAsync<TEvent>(
        StreamSubscriptionHandle<TEvent> handle, Func<TEvent, IStateUpdater<T>, Task> handler, StreamSequenceToken? token = null) =>
        ResumeAsync(handle, handler, ignoreOtherTypes: false, token);

    /// <inheritdoc/>
    public Task<StreamSubscriptionHandle<TEvent>> ResumeAsync<TEvent>(
        StreamSubscriptionHandle<TEvent> handle, Func<TEvent, IStateUpdater<T>, Task> handler, bool ignoreOtherTypes,
        StreamSequenceToken? token = null)
    {
        ArgumentNullException.ThrowIfNull(handle);
        Subscription subscription = Loaded.Mailbox.Follow<TEvent>(handle.ProviderName, handle.StreamId, rewinds: token is not null);
        subscription.IgnoresOtherTypes = ignoreOtherTypes;
        return subscription.ResumeAsync(handle, InOrder(subscription, handler), token);
    }

    /// <inheritdoc/>
    public Task<StreamSubscriptionHandle<TEvent>> SubscribeAsync<TEvent>(
        IAsyncStream<TEvent> stream, Func<TEvent, IStateUpdater<T>, Task> handler, StreamSequenceToken? token = null) =>
        SubscribeAsync(stream, handler, ignoreOtherTypes: false, token);

    /// <inheritdoc/>
    public Task<StreamSubscriptionHandle<TEvent>> SubscribeAsync<TEvent>(
        IAsyncStream<TEvent> stream, Func<TEvent, IStateUpdater<T>, Task> handler, bool ignoreOtherTypes,
        StreamSequenceToken? token = null)
    {
        ArgumentNullException.ThrowIfNull(stream);
        Subscription subscription = Loaded.Mailbox.Follow<TEvent>(stream.ProviderName, stream.StreamId, rewinds: token is not null);
        subscription.IgnoresOtherTypes = ignoreOtherTypes;
        return BeginAsync(InOrder(subscription, handler));

        async Task<StreamSubscriptionHandle<TEvent>> BeginAsync(Func<TEvent, EventPosition, Task> deliver)
        {
            // A reentrant grain may get its first event at once. Its handler must not run before the caller has the handle.
            TaskCompletionSource begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
            try
            {
                StreamSubscriptionHandle<TEvent> handle = await subscription.SubscribeAsync(stream, async (item, position) =>
                {
                    await begun.Task;
                    await deliver(item, position);
                }, token);
                await _deadLetters.NoteBeginAsync(subscription);
                return handle;
            }
            finally
            {
                begun.SetResult();
            }
        }
    }

    private static InvalidOperationException NotLoaded() => new("The state is not loaded yet. Use it in OnActivateAsync or later.");

    private static Update<T> Replacement(Func<T, IOutbox, T> replace, CancellationToken cancellationToken) =>
        new() { Function = replace ?? throw new ArgumentNullException(nameof(replace)), Cancellation = cancellationToken };

    private static Update<T> Clear(Action<T, IOutbox>? before, CancellationToken cancellationToken)
    {
        StateUpdaterExtensions.RequireSynchronous(before);
        return new() { Function = Run, IsClear = true, Cancellation = cancellationToken };

        T Run(T copy, IOutbox outbox)
        {
            before?.Invoke(copy, outbox);
            return copy;
        }
    }

    private Task Add(Update<T> update)
    {
        _ = Loaded;
        return Queue.Add(update);
    }

    // Orleans repeats a delivery after a timeout, also while its handler still runs.
    private Func<TEvent, EventPosition, Task> InOrder<TEvent>(Subscription subscription, Func<TEvent, IStateUpdater<T>, Task> handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        _deadLetters.Follow(subscription);
        Task last = Task.CompletedTask;
        return (item, position) => last = HandleAsync(last, subscription, position, inbox => handler(item, inbox));
    }

    private async Task HandleAsync(Task previous, Subscription subscription, EventPosition position, Func<IStateUpdater<T>, Task> handler)
    {
        await previous.ConfigureAwait(Quietly);
        bool isNew = false;
        await Queue.RunAsync(async () =>
        {
            await committed.ResolveAsync();
            isNew = await Inbox.PlanAsync(subscription, position) is not null;
        });
        if (!isNew) return;
        Delivery delivery = new(this, subscription, position);
        try
        {
            await handler(delivery);
        }
        catch (Exception e)
        {
            if (await delivery.CloseAsync(mayIgnore: false) is { Task.IsCompletedSuccessfully: true })
                OutboxLog.LogFailedAfterWrite(Logger, e, subscription.Stream, grain.GrainId);
            throw;
        }

        // A handler may catch the rejection of its update, and so ignore the event. Any other failure repeats the event.
        // A handler that has returned before the end of its update cannot have caught anything.
        bool isPending = delivery.IsPending;
        Update<T>? update = await delivery.CloseAsync(mayIgnore: !isPending);
        await (update is not null && (isPending || !update.IsRejected) ? update.Task : Queue.RunAsync(async () =>
        {
            if (await Inbox.PlanAsync(subscription, position) is { } mark) await mark.StoreAloneAsync(needsNoState: false);
        }));
    }

    /// <summary>The updater that one run of a handler gets. Only its update has the event's mark.</summary>
    private sealed class Delivery(AtomicState<T> state, Subscription subscription, EventPosition position) : IStateUpdater<T>
    {
        private Update<T>? _last;
        private InvalidOperationException? _refused;
        private bool _isClosed, _mayIgnore;

        public bool IsPending => _last is { Task.IsCompleted: false };

        public Task ReplaceAsync(Func<T, IOutbox, T> replace, CancellationToken cancellationToken = default) =>
            Add(Replacement(replace, cancellationToken));

        public Task ClearAsync(Action<T, IOutbox>? before = null, CancellationToken cancellationToken = default) =>
            Add(Clear(before, cancellationToken));

        /// <summary>Refuses further updates, and returns the last one when it has ended.</summary>
        /// <param name="mayIgnore">Whether the event counts as handled if it has no update, or a rejected one.</param>
        public async Task<Update<T>?> CloseAsync(bool mayIgnore)
        {
            (_isClosed, _mayIgnore) = (true, mayIgnore);
            if (_refused is not null) await KeepEventAsync("The handler has updated its inbox twice. Make all changes in one update.");
            if (_last is not null) await _last.Task.ConfigureAwait(Quietly);
            return _last;
        }

        private Task Add(Update<T> update)
        {
            if (_isClosed || _last?.Task is { IsFaulted: false, IsCanceled: false })
            {
                bool isFirst = _refused is null;
                _refused = new("A handler commits its event by one update, before it returns.");
                if (isFirst && _isClosed) KeepEventAsync("The handler has updated its inbox after its end. Await the update.").Ignore();
                throw _refused;
            }

            update.PlanMark = () => state.Inbox.PlanAsync(subscription, position);
            return state.Add(_last = update);
        }

        // An update was refused, so a part of the event's effect is missing. If the event counts as handled, no delivery brings it back.
        private async Task KeepEventAsync(string mistake)
        {
            if (_last is not null) await _last.Task.ConfigureAwait(Quietly);
            string? effect = _last switch
            {
                { Task.IsCompletedSuccessfully: true } => "The first update is stored, so a resend repeats that part.",
                { Task.Exception.InnerException: QuorleansStorageException { Outcome: OperationOutcome.Unknown } } =>
                    "The first update may be stored, so a resend may repeat that part.",
                null or { IsRejected: true } when _mayIgnore => "The event has had no effect.",
                _ => null,
            };
            if (effect is not null) await state._deadLetters.KeepAsync(subscription, position, 1, $"{mistake} {effect}", _refused);
        }
    }
}
