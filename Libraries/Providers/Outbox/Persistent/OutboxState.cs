using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
using Orleans.Storage;
using Orleans.Streams;
using Quorleans.Providers.Moving;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams.Delivery;

namespace Quorleans.Providers.Outbox.Persistent;

/// <summary>An <c>IPersistentState</c> that has used its outbox or inbox. All its members run on the grain's scheduler.</summary>
/// <remarks>
/// Orleans' own state merges and skips operations, and does not know which call has made a change. So this one queues the operations
/// itself, and passes them on one at a time. A write stores a snapshot of the content and the events, taken in one turn. If the two may no
/// longer belong together, the state refuses writes until it is read again. Decision 0030 has the reasons.
/// </remarks>
internal sealed partial class OutboxState<T> : IStateWithOutbox<T>
{
    private const string LostChanges = "a read, a clear or a failed event handler has replaced the object that was changed";
    private readonly OutboxStateFactory _factory;
    private readonly IGrainContext _grain;
    private readonly QuorleansGrainStorage _storage;
    private readonly StateKey _key;
    private readonly StateMemory<T> _memory;
    private readonly CallMailbox _mailbox;

    // The state if no StateFront reports its accesses, as with a class of the application; otherwise null.
    private readonly IStorage? _foreign;

    // Executes the operations, with Orleans' metrics and errors. It has its own holder, so no other thread replaces the grain's object.
    private readonly StateStorageBridge<T> _inner;
    private readonly IGrainState<T> _innerHolder;
    private readonly StateLink _link;
    private (IGrainState<T> Holder, StateLink Link) _outer;
    private readonly List<OutboxOperation> _waiting = [];
    private List<OutboxOperation>? _running;
    private bool _isScheduled;

    // The reason why writes are refused; null if they are not.
    private string? _invalid;

    // A write with events that has failed. Its caller may have taken the change back, so only the same write may follow.
    private Refusal? _refused;

    public OutboxState(StateMemory<T> memory, IStorage? foreign)
    {
        (_grain, IGrainStorage provider, _, string name) = StateBridge<T>.Of(memory.Bridge);
        (_memory, _foreign, _storage, _key) = (memory, foreign, memory.Storage, memory.Key);
        _factory = _grain.ActivationServices.GetRequiredService<OutboxStateFactory>();
        _mailbox = new CallMailbox(new Mailbox(_grain, _storage, _key));
        _inner = new StateStorageBridge<T>(name, _grain, provider);
        _link = new StateLink(_innerHolder = StateBridge<T>.HolderOf(_inner));
        _calls = GrainCalls.Of(_grain);
        Attach();
        memory.HasMail = true;
        if (!memory.Passed.IsCompleted) Ended(memory.Passed).GetAwaiter().UnsafeOnCompleted(Schedule);
    }

    public CallMailbox Mailbox => _mailbox;

    /// <inheritdoc/>
    public StateStorageBridge<T> Bridge => _memory.Bridge;

    public bool HasUnsavedEvents => _mailbox.Count > 0;

    /// <summary>Records that a call gets the object.</summary>
    public void Accessed(StateUse use) => _handler?.Show(use);

    /// <summary>Reads, writes or clears the state.</summary>
    public Task RunAsync(StateOperation kind, CancellationToken cancellationToken) => Enqueue(kind, cancellationToken).Task;

    /// <summary>Executes an operation that has waited in Orleans' queue.</summary>
    public Task RunRedirectedAsync(StateOperation kind, CancellationToken cancellationToken)
    {
        OutboxOperation operation = Enqueue(kind, cancellationToken);
        operation.IsRedirected = true;

        // It was called before the first event.
        if (!_memory.Passed.IsCompleted) (operation.Cleared, operation.LastEvent) = (null, 0);
        return operation.Task;
    }

    /// <summary>Adds an event to the next write.</summary>
    public void Add<TEvent>(IAsyncStream<TEvent> stream, TEvent item, DateTimeOffset? at = null)
    {
        StateUse use = Access();
        Accessed(use);
        try
        {
            _mailbox.Add(stream.ProviderName, stream.StreamId, item, at, use);
            if (use == _handler?.Use) _handler.HasUnsavedEvents = true;
        }
        catch
        {
            // The state in memory may already have the change that this event was to announce.
            _invalid ??= "an event could not be added to its outbox";
            throw;
        }
    }

    /// <summary>Moves the unsaved events with the unsaved changes. If the two may differ, the new activation reads the store.</summary>
    public void OnDehydrate(IDehydrationContext dehydrationContext)
    {
        if (_invalid is not null || _refused is not null || _running is not null) return;
        _ = _memory.Value;
        if (_mailbox.HasLostChanges([]) || _memory.HasStaleChanges) return;
        if (_mailbox.Count > 0)
        {
            // A silo of an earlier version ignores the events. This ETag keeps it from storing the changes alone.
            long?[]? times = _mailbox.ExportTimes();
            if (times is not null) dehydrationContext.TryAddValue(TimesKey, times);
            dehydrationContext.TryAddValue(EventsKey(times), (_memory.Bridge.Etag, _mailbox.Export()));
            _memory.Bridge.Etag = StateETag.Invalidated;
        }

        _memory.Bridge.OnDehydrate(dehydrationContext);
    }

    /// <summary>Takes the moved events, after Orleans' state has taken the changes.</summary>
    public void OnRehydrate(IRehydrationContext rehydrationContext)
    {
        Attach();
        if (_memory.Bridge.Etag != StateETag.Invalidated) return;
        rehydrationContext.TryGetValue(TimesKey, out long?[]? times);
        if (rehydrationContext.TryGetValue(EventsKey(times), out (string? Etag, (string, byte[])[] Events) moved)
            && _mailbox.TryImport(moved.Events, times))
        {
            _memory.Bridge.Etag = moved.Etag;
        }
        else
        {
            _invalid = "its unsaved events were lost when its grain moved to this silo";
        }
    }

    private string TimesKey => $"quorleans.outbox-times.{_key}";

    // Version 0.8 would send timed events at once, so it must not find them.
    private string EventsKey(long?[]? times) => times is null ? $"quorleans.outbox.{_key}" : $"quorleans.timed-outbox.{_key}";

    private void Attach()
    {
        IGrainState<T> holder = StateBridge<T>.HolderOf(_memory.Bridge);
        (_outer, _link.Owner) = ((holder, new StateLink(holder) { Redirect = RunRedirectedAsync }), holder);
    }

    private StateUse Access()
    {
        // A read or a clear from before the first event has ended.
        if (_outer.Link.Loaded is not null)
        {
            _outer.Link.Loaded = null;
            if (_foreign is not null && _mailbox.Count > 0) _invalid ??= LostChanges;
        }

        return _memory.Access(out _)!;
    }

    private OutboxOperation Enqueue(StateOperation kind, CancellationToken cancellationToken)
    {
        OutboxOperation operation = new(kind, Access(), cancellationToken);
        _handler?.Access(operation.Use);
        operation.Before = _memory.TakeContentBefore(operation.Use);
        if (kind == StateOperation.Clear) (operation.Cleared, operation.LastEvent) = (_memory.Image(), _mailbox.Added);
        if (_handler is { } handler)
        {
            if (operation.Use == handler.Use) handler.LastOperation = operation.Task;
            if (operation.Use == handler.Use ? handler.IsJoined : handler.IsCause) operation.Commits = handler;
        }
        else if (kind == StateOperation.Write && _running is null && _waiting.Count == 0)
        {
            _memory.ExpectWrite();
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
        List<OutboxOperation> batch = _running = [first];
        if (first.Merges)
        {
            batch.AddRange(_waiting.TakeWhile(static next => next.Merges));
            _waiting.RemoveRange(0, batch.Count - 1);
        }

        HandlerRun? handler = isHandlers ? _handler : null;
        if (handler?.Mark is not null && first.Kind != StateOperation.Read)
            handler.IsEarly = first.Use != handler.Use || first.Commits == handler;
        if (first.Context is null) _ = RunAsync(batch, handler);
        else ExecutionContext.Run(first.Context, state => _ = RunAsync(batch, handler), null);
    }

    private async Task RunAsync(List<OutboxOperation> batch, HandlerRun? handler)
    {
        try
        {
            await (batch[0].Kind == StateOperation.Read ? ReadAsync(batch[0]) : StoreAsync(batch, handler));

            // As in Orleans, a read that has waited for a successful operation is skipped. It would drop other calls' changes.
            while (_invalid is null && _memory.Passed.IsCompleted
                && _waiting is [{ Kind: StateOperation.Read } read, ..] && !_mailbox.HasEventsOf(read.Use))
            {
                _waiting.RemoveAt(0);
                if (batch[0].Kind == StateOperation.Read) read.Use.Reset();
                batch.Add(read);
            }

            foreach (OutboxOperation operation in batch) operation.SetResult();
        }
        catch (OperationCanceledException) when (batch[0].Cancellation.IsCancellationRequested)
        {
            batch[0].SetCanceled(batch[0].Cancellation);
        }
        catch (Exception e)
        {
            handler?.IsRefused = FailureRound.KindOf(e) == FailureKind.Subscriber;
            foreach (OutboxOperation operation in batch) operation.SetException(e);
        }

        _running = null;
        if (_handler is null && _refused is null) _memory.Rest();
        Schedule();
    }

    private async Task ReadAsync(OutboxOperation read)
    {
        await StateBridge<T>.RunAsync(_inner, StateOperation.Read, read.Cancellation);
        (_outer.Holder.ETag, _outer.Holder.RecordExists, _link.Loaded) = (_innerHolder.ETag, _innerHolder.RecordExists, null);
        _mailbox.Reset();
        (_invalid, _refused) = (null, null);
        _handler?.HasUnsavedEvents = false;
        Adopt(read, _memory.Image);
    }

    private void Adopt(OutboxOperation operation, Func<StateImage?> kept)
    {
        _memory.Adopt(_innerHolder.State!, operation.Use, kept);
        _mailbox.ForgetConfirmation();
        operation.Use.Reset();
        _handler?.Changes.Restart(_memory.Image());
        _handler?.Changes.OthersRun();
    }

    /// <param name="batch">One clear, or some writes.</param>
    /// <param name="handler">The handler whose effect this stores; null if it stores none.</param>
    private async Task StoreAsync(List<OutboxOperation> batch, HandlerRun? handler)
    {
        OutboxOperation first = batch[0];
        if (first.Cancellation.IsCancellationRequested) Withdraw(first);
        first.Cancellation.ThrowIfCancellationRequested();
        _ = _memory.Value;
        _memory.TakeContentBefore(null);
        LeaveOutWithdrawn(batch);
        ThrowIfChangesAreLost(batch);
        if (batch is [{ IsOptional: true }] && await TryIgnoreAsync(handler!)) return;

        PreparedWrite? write = PrepareWrite(first, out StateImage? before);
        int events = CountEventsOf(first);
        ThrowIfChangedSinceRefusal(first, events, before);

        Action? takeBack = handler?.Changes.BeginWrite(before);
        handler?.HasAccessed = false;
        if (HasOtherUsers()) handler?.Changes.OthersRun();
        Mail? mail = events > 0 || handler?.Mark is not null ? _mailbox.Collect(events, handler?.Mark) : null;
        _innerHolder.State = _memory.Value;
        (_innerHolder.ETag, _innerHolder.RecordExists) = (_outer.Holder.ETag, _outer.Holder.RecordExists);
        _link.Begin(write, mail);
        try
        {
            await StateBridge<T>.RunAsync(_inner, first.Kind, first.Cancellation);
        }
        catch (Exception e) when (!_link.IsStored)
        {
            takeBack?.Invoke();
            mail?.Abort();
            if (mail is { IsInDoubt: true }) _invalid ??= "the outcome of a write with events is unknown";
            NoteRefusal(batch, e, events, before);
            throw;
        }
        finally
        {
            if (_link.IsStored) NoteStored(batch, handler, events);
        }
    }

    private void ThrowIfChangesAreLost(List<OutboxOperation> batch)
    {
        OutboxOperation first = batch[0];
        bool isClear = first.Kind == StateOperation.Clear;
        bool hasLostChanges = isClear
            ? first.Use.HasLostEvents || _mailbox.HasLostChanges(
                _waiting.Prepend(first).TakeWhile(static next => next.Kind == StateOperation.Clear).Select(static next => next.Use))
            : _mailbox.HasLostChanges([]) || batch.Exists(static write => write.Use.HasLostChanges());
        if (hasLostChanges || _memory.HasStaleChanges) _invalid ??= LostChanges;
        ThrowIfInvalid();
    }

    private PreparedWrite? PrepareWrite(OutboxOperation operation, out StateImage? before)
    {
        before = null;
        bool needsImage = _mailbox.Count > 0 || _handler is not null;
        if (operation.Kind == StateOperation.Clear)
        {
            if (needsImage) before = _memory.Image();
            return null;
        }

        return operation.Without is var (_, content)
            ? _storage.Prepare(_key, _storage.Deserialize<T>(content), _outer.Holder.ETag)
            : _memory.Prepare(needsImage, out before);
    }

    private int CountEventsOf(OutboxOperation operation)
    {
        // A clear drops the changes that other calls have made since its own call, so it must not send their events.
        if (operation.Kind == StateOperation.Clear) return _mailbox.CountThrough(operation.LastEvent, operation.Use);
        return operation.Without is var (call, _) ? _mailbox.CountBefore(call) : _mailbox.Count;
    }

    private void ThrowIfChangedSinceRefusal(OutboxOperation operation, int events, StateImage? before)
    {
        if (_refused is var (kind, refused, count, _))
        {
            bool isRetry = kind == operation.Kind && count == events && StateImage.AreEqual(refused, before);
            if (!isRetry) _invalid = "a write with events has failed, and the state was changed afterwards";
        }

        ThrowIfInvalid();
    }

    private void NoteRefusal(List<OutboxOperation> batch, Exception error, int events, StateImage? before)
    {
        OutboxOperation first = batch[0];

        // An outage does not refuse the changes of calls that have left the write to a later one, such as a timer.
        bool isOutage = FailureRound.KindOf(error) == FailureKind.Outage;
        if (events > 0 && (!isOutage || batch.Exists(operation => _mailbox.HasEventsOf(operation.Use))))
            _refused ??= new Refusal(first.Kind, before, events, batch.Count == 1 ? first.Use : null);
    }

    private void NoteStored(List<OutboxOperation> batch, HandlerRun? handler, int events)
    {
        OutboxOperation first = batch[0];
        _outer.Holder.ETag = _innerHolder.ETag;
        _outer.Holder.RecordExists = _innerHolder.RecordExists;
        _refused = null;
        _mailbox.Remove(events);
        handler?.Mark?.Complete();
        handler?.HasUnsavedEvents = _mailbox.HasEventsOf(handler.Use);
        handler?.Stored();
        foreach (OutboxOperation operation in batch) operation.Use.Saved();
        if (first.Kind == StateOperation.Clear) Adopt(first, () => first.Cleared);
    }

    // A call withdraws its events by a read. An earlier write of another call must store neither them nor their change.
    private void LeaveOutWithdrawn(List<OutboxOperation> batch)
    {
        if (_mailbox.Count == 0 || batch[0].Kind == StateOperation.Clear) return;
        OutboxOperation? read = _waiting.Find(one => one.Kind == StateOperation.Read && _mailbox.HasEventsOf(one.Use)
            && batch.Concat(_waiting).First(other => other.Use == one.Use) == one);
        if (read is { Before: { } content } && _handler is null) batch[0].Without = (read.Use, content);
        else if (read is not null) _invalid ??= "another call has changed it, and has withdrawn that change by a read";
    }

    // The caller of an operation that never began may take its change back.
    private void Withdraw(OutboxOperation operation)
    {
        if (_mailbox.HasEventsOf(operation.Use)) _invalid ??= "a write with events was cancelled, or has waited too long for a handler";
    }

    private void ThrowIfInvalid()
    {
        if (_invalid is null) return;
        throw new InconsistentStateException(
            $"Cannot write {_key}: {_invalid}. Read the state again, and repeat the change.", storedEtag: null, _memory.Bridge.Etag);
    }

    /// <summary>A failed write: its content, the number of its events, and its caller if it had only one.</summary>
    private sealed record Refusal(StateOperation Kind, StateImage? Content, int Events, StateUse? Caller);
}
