using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Streams;
using Quorleans.Providers.Outbox;

namespace Quorleans.Providers.Updates;

/// <summary>Queues the updates of a state, and runs its event handlers. All its members run on the grain's scheduler.</summary>
internal sealed class AtomicState<T>(IGrainContext grain, CommittedState<T> committed) : IAtomicState<T>, ILifecycleObserver
{
    private const ConfigureAwaitOptions Quietly = ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;
    private readonly UpdateQueue<T> _queue = new(grain, committed);

    /// <inheritdoc/>
    public T State => Loaded.Value;

    /// <inheritdoc/>
    public bool RecordExists => Loaded.Exists;

    private CommittedState<T> Loaded => committed.IsLoaded
        ? committed
        : throw new InvalidOperationException("The state is not loaded yet. Use it in OnActivateAsync or later.");

    private Inbox Inbox => committed.Inbox;

    /// <inheritdoc/>
    public Task OnStart(CancellationToken cancellationToken = default) => committed.ReadAsync(cancellationToken);

    /// <summary>Lets updates end that no call waits for, so that the next activation reads their result.</summary>
    public Task OnStop(CancellationToken cancellationToken = default) => _queue.Drained.WaitAsync(cancellationToken);

    /// <inheritdoc/>
    public Task RefreshAsync(CancellationToken cancellationToken = default) => _queue.RunAsync(() => Loaded.ReadAsync(cancellationToken));

    /// <inheritdoc/>
    public Task ReplaceAsync(Func<T, IOutbox, T> replace, CancellationToken cancellationToken = default) =>
        Add(Replacement(replace, cancellationToken));

    /// <inheritdoc/>
    public Task ClearAsync(Action<T, IOutbox>? before = null, CancellationToken cancellationToken = default) =>
        Add(Clear(before, cancellationToken));

    /// <inheritdoc/>
    public Task<StreamSubscriptionHandle<TEvent>> ResumeAsync<TEvent>(
        StreamSubscriptionHandle<TEvent> handle, Func<TEvent, IStateUpdater<T>, Task> handler, StreamSequenceToken? token = null)
    {
        ArgumentNullException.ThrowIfNull(handle);
        Subscription subscription = Loaded.Mailbox.Follow<TEvent>(handle.ProviderName, handle.StreamId, rewinds: token is not null);
        return subscription.ResumeAsync(handle, InOrder(subscription, handler), token);
    }

    /// <inheritdoc/>
    public Task<StreamSubscriptionHandle<TEvent>> SubscribeAsync<TEvent>(
        IAsyncStream<TEvent> stream, Func<TEvent, IStateUpdater<T>, Task> handler, StreamSequenceToken? token = null)
    {
        ArgumentNullException.ThrowIfNull(stream);
        Subscription subscription = Loaded.Mailbox.Follow<TEvent>(stream.ProviderName, stream.StreamId, rewinds: token is not null);
        return subscription.SubscribeAsync(stream, InOrder(subscription, handler), token);
    }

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
        return _queue.Add(update);
    }

    // Orleans repeats a delivery after a timeout, also while its handler still runs.
    private Func<TEvent, EventPosition, Task> InOrder<TEvent>(Subscription subscription, Func<TEvent, IStateUpdater<T>, Task> handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        Task last = Task.CompletedTask;
        return (item, position) => last = HandleAsync(last, subscription, position, inbox => handler(item, inbox));
    }

    private async Task HandleAsync(Task previous, Subscription subscription, EventPosition position, Func<IStateUpdater<T>, Task> handler)
    {
        await previous.ConfigureAwait(Quietly);
        bool isNew = false;
        await _queue.RunAsync(async () =>
        {
            await committed.ResolveAsync();
            isNew = await Inbox.PlanAsync(subscription, position) is not null;
        });
        if (!isNew) return;
        Delivery delivery = new(this, () => Inbox.PlanAsync(subscription, position));
        try
        {
            await handler(delivery);
        }
        catch (Exception e)
        {
            if (delivery.Close() is not { } begun) throw;
            await begun.Task.ConfigureAwait(Quietly);
            ILogger logger = grain.ActivationServices.GetRequiredService<ILogger<IAtomicState<T>>>();
            if (begun.Task.IsCompletedSuccessfully) OutboxLog.LogFailedAfterWrite(logger, e, subscription.Stream, grain.GrainId);
            throw;
        }

        // A handler may catch the rejection of its update, and so ignore the event. Any other failure repeats the event.
        await (delivery.Close() is { IsRejected: false } update ? update.Task : _queue.RunAsync(async () =>
        {
            if (await Inbox.PlanAsync(subscription, position) is { } mark) await mark.StoreAloneAsync(needsNoState: false);
        }));
    }

    /// <summary>The updater that one run of a handler gets. Only its update has the event's mark.</summary>
    private sealed class Delivery(AtomicState<T> state, Func<Task<InboxChange?>> mark) : IStateUpdater<T>
    {
        private Update<T>? _last;
        private bool _isClosed;

        public Task ReplaceAsync(Func<T, IOutbox, T> replace, CancellationToken cancellationToken = default) =>
            Add(Replacement(replace, cancellationToken));

        public Task ClearAsync(Action<T, IOutbox>? before = null, CancellationToken cancellationToken = default) =>
            Add(Clear(before, cancellationToken));

        /// <summary>Refuses further updates, and returns the last one.</summary>
        public Update<T>? Close()
        {
            _isClosed = true;
            return _last;
        }

        private Task Add(Update<T> update)
        {
            if (_isClosed || _last?.Task is { IsFaulted: false, IsCanceled: false })
                throw new InvalidOperationException("A handler commits its event by one update, before it returns.");
            update.PlanMark = mark;
            return state.Add(_last = update);
        }
    }
}
