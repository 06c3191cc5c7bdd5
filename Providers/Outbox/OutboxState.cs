using Orleans.Core;
using Orleans.Storage;
using Orleans.Streams;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams.Delivery;

namespace Quorleans.Providers.Outbox;

/// <summary>A state with an outbox and an inbox. All its members run on the grain's scheduler.</summary>
/// <remarks>
/// Orleans' own state merges and skips operations, and does not know which call has made a change. So this one queues the operations
/// itself, and passes them on one at a time. A write stores a snapshot of the content and the events, taken in one turn. If the two may no
/// longer belong together, the state refuses writes until it is read again. Decision 0030 has the reasons.
/// </remarks>
internal sealed partial class OutboxState<T> : IPersistentState<T>, ILifecycleObserver, IGrainMigrationParticipant
{
    private const string LostChanges = "a read, a clear or a failed event handler has replaced the object that was changed";
    private readonly OutboxStateFactory _factory;
    private readonly IGrainContext _grain;
    private readonly StateStorageBridge<T> _inner;
    private readonly QuorleansGrainStorage _storage;
    private readonly StateKey _key;
    private readonly StateMemory<T> _memory;
    private readonly Mailbox _mailbox;
    private readonly StateUsers _users = new();
    private readonly List<Operation> _waiting = [];
    private List<Operation>? _running;
    private bool _isScheduled;

    // The reason why writes are refused; null if they are not.
    private string? _invalid;

    // A write with events that has failed. Its caller may have taken the change back, so only the same write may follow.
    private Refusal? _refused;

    public OutboxState(
        OutboxStateFactory factory, IGrainContext grain, StateStorageBridge<T> inner, QuorleansGrainStorage storage, string name)
    {
        (_factory, _grain, _inner, _storage, _key) = (factory, grain, inner, storage, storage.KeyOf(grain.GrainId, name));
        _memory = new StateMemory<T>(inner, storage, _key);
        _mailbox = new Mailbox(grain, storage, _key);
        grain.ObservableLifecycle.RemoveMigrationParticipant(inner);
        grain.ObservableLifecycle.AddMigrationParticipant(this);
    }

    private enum Kind
    {
        Read,
        Write,
        Clear,
    }

    /// <inheritdoc/>
    public T State
    {
        get
        {
            T value = _memory.Value;
            Access();
            return value;
        }

        set
        {
            _ = State;
            _memory.Value = value;
        }
    }

    /// <inheritdoc/>
    public string? Etag => _inner.Etag;

    /// <inheritdoc/>
    public bool RecordExists => _inner.RecordExists;

    /// <inheritdoc/>
    public Task ReadStateAsync() => Enqueue(Kind.Read, CancellationToken.None).Task;

    /// <inheritdoc/>
    public Task WriteStateAsync() => Enqueue(Kind.Write, CancellationToken.None).Task;

    /// <inheritdoc/>
    public Task ClearStateAsync() => Enqueue(Kind.Clear, CancellationToken.None).Task;

    /// <inheritdoc/>
    public Task ReadStateAsync(CancellationToken cancellationToken) => Enqueue(Kind.Read, cancellationToken).Task;

    /// <inheritdoc/>
    public Task WriteStateAsync(CancellationToken cancellationToken) => Enqueue(Kind.Write, cancellationToken).Task;

    /// <inheritdoc/>
    public Task ClearStateAsync(CancellationToken cancellationToken) => Enqueue(Kind.Clear, cancellationToken).Task;

    /// <summary>Adds an event to the next write.</summary>
    public void Add<TEvent>(IAsyncStream<TEvent> stream, TEvent item)
    {
        _ = _memory.Value;
        StateUse use = Access();
        try
        {
            _mailbox.Add(stream.ProviderName, stream.StreamId, item, use);
            if (use == _handler?.Use) _handler.HasUnsavedEvents = true;
        }
        catch
        {
            // The state in memory may already have the change that this event was to announce.
            _invalid ??= "an event could not be added to its outbox";
            throw;
        }
    }

    /// <summary>Loads a state that a grain creates after its activation, as Orleans' own state does.</summary>
    public Task OnStart(CancellationToken cancellationToken = default) =>
        (_inner as ILifecycleObserver)?.OnStart(cancellationToken) ?? Task.CompletedTask;

    /// <inheritdoc/>
    public Task OnStop(CancellationToken cancellationToken = default) => Task.CompletedTask;

    /// <summary>Moves the unsaved events with the unsaved changes. If the two may differ, the new activation reads the store.</summary>
    public void OnDehydrate(IDehydrationContext dehydrationContext)
    {
        if (_invalid is not null || _refused is not null || _running is not null) return;
        if (_mailbox.HasLostChanges([]) || _memory.HasStaleChanges) return;
        if (_mailbox.Count > 0)
        {
            // A silo of an earlier version ignores the events. This ETag keeps it from storing the changes alone.
            dehydrationContext.TryAddValue(MigrationKey, (_inner.Etag, _mailbox.Export()));
            _inner.Etag = StateETag.Invalidated;
        }

        _inner.OnDehydrate(dehydrationContext);
    }

    /// <inheritdoc/>
    public void OnRehydrate(IRehydrationContext rehydrationContext)
    {
        _inner.OnRehydrate(rehydrationContext);
        if (_inner.Etag != StateETag.Invalidated) return;
        if (rehydrationContext.TryGetValue(MigrationKey, out (string? Etag, (string, byte[])[] Events) moved)
            && _mailbox.TryImport(moved.Events))
        {
            _inner.Etag = moved.Etag;
        }
        else
        {
            _invalid = "its unsaved events were lost when its grain moved to this silo";
        }
    }

    private string MigrationKey => $"quorleans.outbox.{_key}";

    private StateUse Access()
    {
        StateUse use = GrainCall.Current?.UseOf(_users) ?? new StateUse(null);
        use.Access(_memory.Copy);
        _handler?.Access(use);
        return use;
    }

    private Operation Enqueue(Kind kind, CancellationToken cancellationToken)
    {
        _ = _memory.Value;
        Operation operation = new(kind, Access(), cancellationToken);
        if (kind == Kind.Clear) (operation.Cleared, operation.LastEvent) = (_memory.Image(), _mailbox.Added);
        if (_handler is { } handler)
        {
            if (operation.Use == handler.Use) handler.LastOperation = operation.Task;
            if (RequestContext.Get(HandlerRun.ChainKey) is Guid chain) operation.Chain = chain;
        }

        _waiting.Add(operation);
        Schedule();
        return operation;
    }

    // As in Orleans, an operation begins after its caller's turn, so it has all changes of that turn.
    private void Schedule()
    {
        if (_isScheduled || _running is not null || _waiting.Count == 0) return;
        _isScheduled = true;
        _grain.Scheduler.QueueAction(static state => ((OutboxState<T>)state).StartNext(), this);
    }

    private void StartNext()
    {
        _isScheduled = false;
        if (_running is not null || _waiting.Count == 0) return;
        if (ChooseNext(out bool isHandlers) is not { } first) return;
        _waiting.Remove(first);
        List<Operation> batch = _running = [first];
        if (first is { Kind: Kind.Write, Cancellation.CanBeCanceled: false })
        {
            batch.AddRange(_waiting.TakeWhile(static next => next is { Kind: Kind.Write, Cancellation.CanBeCanceled: false }));
            _waiting.RemoveRange(0, batch.Count - 1);
        }

        HandlerRun? handler = isHandlers ? _handler : null;
        if (first.Context is null) _ = RunAsync(batch, handler);
        else ExecutionContext.Run(first.Context, state => _ = RunAsync(batch, handler), null);
    }

    private async Task RunAsync(List<Operation> batch, HandlerRun? handler)
    {
        try
        {
            await (batch[0].Kind == Kind.Read ? ReadAsync(batch[0]) : StoreAsync(batch, handler));

            // As in Orleans, a read that has waited for a successful operation is skipped. It would drop other calls' changes.
            while (_invalid is null && _waiting is [{ Kind: Kind.Read } read, ..])
            {
                _waiting.RemoveAt(0);
                if (batch[0].Kind == Kind.Read) read.Use.Reset();
                batch.Add(read);
            }

            foreach (Operation operation in batch) operation.SetResult();
        }
        catch (OperationCanceledException) when (batch[0].Cancellation.IsCancellationRequested)
        {
            batch[0].SetCanceled(batch[0].Cancellation);
        }
        catch (Exception e)
        {
            handler?.IsRefused = FailureRound.KindOf(e) == FailureKind.Subscriber;
            foreach (Operation operation in batch) operation.SetException(e);
        }

        _running = null;
        Schedule();
    }

    private async Task ReadAsync(Operation read)
    {
        _memory.Pin();
        try
        {
            await ((IStorage)_inner).ReadStateAsync(read.Cancellation);
        }
        catch
        {
            _memory.Unpin();
            throw;
        }

        _mailbox.Reset();
        (_invalid, _refused) = (null, null);
        _handler?.HasUnsavedEvents = false;
        Adopt(read, _memory.Image);
    }

    private void Adopt(Operation operation, Func<StateImage?> kept)
    {
        _memory.Adopt(operation.Use, kept);
        _mailbox.ForgetConfirmation();
        operation.Use.Reset();
        _handler?.Changes.Restart(_memory.Image());
        _handler?.Changes.OthersRun();
    }

    /// <param name="batch">One clear, or some writes.</param>
    /// <param name="handler">The handler whose effect this stores; null if it stores none.</param>
    private async Task StoreAsync(List<Operation> batch, HandlerRun? handler)
    {
        Operation first = batch[0];
        bool isClear = first.Kind == Kind.Clear;
        if (first.Cancellation.IsCancellationRequested) Withdraw(first);
        first.Cancellation.ThrowIfCancellationRequested();
        bool hasLostChanges = isClear
            ? first.Use.HasLostEvents || _mailbox.HasLostChanges(
                _waiting.Prepend(first).TakeWhile(static next => next.Kind == Kind.Clear).Select(static next => next.Use))
            : _mailbox.HasLostChanges([]) || batch.Exists(static write => write.Use.HasLostChanges());
        if (hasLostChanges || _memory.HasStaleChanges) _invalid ??= LostChanges;
        ThrowIfInvalid();
        if (batch is [{ IsOptional: true }] && await TryIgnoreAsync(handler!)) return;

        PreparedWrite write = isClear ? new PreparedWrite() : _storage.Prepare(_key, _memory.Value, _inner.Etag);
        StateImage? content = isClear ? null : write.Error is null ? new(write.Content) : null;
        StateImage? before = isClear && (_mailbox.Count > 0 || handler is not null) ? _memory.Image() : content;

        // A clear drops the changes that other calls have made since its own call, so it must not send their events.
        int events = isClear ? _mailbox.CountThrough(first.LastEvent, first.Use) : _mailbox.Count;
        if (_refused is var (kind, refused, count, _) && (kind != first.Kind || count != events || !StateImage.AreEqual(refused, before)))
            _invalid = "a write with events has failed, and the state was changed afterwards";
        ThrowIfInvalid();

        Action? takeBack = handler?.Changes.BeginWrite(before);
        handler?.HasAccessed = false;
        if (HasOtherUsers()) handler?.Changes.OthersRun();
        Mail? mail = write.Mail = _mailbox.Collect(events, handler?.Mark);
        if (isClear) _memory.Pin();
        try
        {
            PreparedWrite.Current = write;
            IStorage inner = _inner;
            await (isClear ? inner.ClearStateAsync(first.Cancellation) : inner.WriteStateAsync(first.Cancellation));
        }
        catch (Exception e) when (!write.IsStored)
        {
            if (isClear) _memory.Unpin();
            takeBack?.Invoke();
            mail?.Abort();
            if (mail is { IsInDoubt: true }) _invalid ??= "the outcome of a write with events is unknown";

            // An outage does not refuse the changes of calls that have left the write to a later one, such as a timer.
            bool isOutage = FailureRound.KindOf(e) == FailureKind.Outage;
            if (events > 0 && (!isOutage || batch.Exists(operation => _mailbox.HasEventsOf(operation.Use))))
                _refused ??= new Refusal(first.Kind, before, events, batch.Count == 1 ? first.Use : null);
            throw;
        }
        finally
        {
            // A provider that mirrors its writes can fail after the store has accepted one.
            if (write.IsStored)
            {
                _refused = null;
                _mailbox.Remove(events);
                handler?.Mark?.Complete();
                handler?.HasUnsavedEvents = _mailbox.HasEventsOf(handler.Use);
                handler?.Stored();
                foreach (Operation operation in batch) operation.Use.Saved();
                if (isClear) Adopt(first, () => first.Cleared);
            }
        }
    }

    // The caller of an operation that never began may take its change back.
    private void Withdraw(Operation operation)
    {
        if (_mailbox.HasEventsOf(operation.Use)) _invalid ??= "a write with events was cancelled, or has waited too long for a handler";
    }

    private void ThrowIfInvalid()
    {
        if (_invalid is null) return;
        throw new InconsistentStateException(
            $"Cannot write {_key}: {_invalid}. Read the state again, and repeat the change.", storedEtag: null, _inner.Etag);
    }

    /// <summary>A failed write: its content, the number of its events, and its caller if it had only one.</summary>
    private sealed record Refusal(Kind Kind, StateImage? Content, int Events, StateUse? Caller);

    /// <summary>A read, a write or a clear that a call waits for.</summary>
    private sealed class Operation(Kind kind, StateUse use, CancellationToken cancellation)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public Kind Kind => kind;

        public StateUse Use => use;

        public CancellationToken Cancellation => cancellation;

        /// <summary>The caller's context, which has its trace.</summary>
        public ExecutionContext? Context { get; } = HandlerRun.CaptureOutside();

        /// <summary>The content that the caller of a clear wants to remove.</summary>
        public StateImage? Cleared { get; set; }

        /// <summary>The number of the last event that was added before a clear.</summary>
        public long LastEvent { get; set; }

        /// <summary>The handler that has caused the call, directly or through other grains.</summary>
        public Guid Chain { get; set; }

        /// <summary>Whether the inbox has added it, after a handler without a write.</summary>
        public bool IsOptional { get; set; }

        /// <summary>Whether it waits for a handler.</summary>
        public bool IsHeld { get; set; }

        /// <summary>The handler that probably waits for it, and whose effect it therefore stores.</summary>
        public HandlerRun? Commits { get; set; }
    }
}
