using System.Runtime.CompilerServices;
using Quorleans.Clerk;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Outbox.Persistent;

/// <summary>The handlers of events. They run one at a time, and other calls may interleave with them.</summary>
/// <remarks>
/// A handler's effect is never stored without the event's mark. Another call's write leaves the effect out, waits for the handler, or
/// commits the event early. If the handler fails, the state goes back to its content before the handler.
/// </remarks>
internal sealed partial class OutboxState<T>
{
    private readonly GrainCalls _calls;
    private Inbox? _inbox;
    private HandlerRun? _handler;
    private Task _lastEvent = Task.CompletedTask;

    // A handler that has succeeded after two writes in a row had waited for it in vain.
    private Delegate? _dependent;

    /// <summary>Handles an event, unless the state has its effect.</summary>
    public Task HandleAsync<TEvent>(Subscription subscription, EventPosition position, Func<TEvent, Task> handler, TEvent item) =>
        _lastEvent = HandleAsync(_lastEvent, subscription, position, handler, item);

    private async Task HandleAsync<TEvent>(
        Task previous, Subscription subscription, EventPosition position, Func<TEvent, Task> handler, TEvent item)
    {
        await Ended(previous);
        await Ended(_memory.Passed);
        _inbox ??= new Inbox(_storage, _key);
        if (await _inbox.PlanAsync(subscription, position) is not { } mark) return;

        // A read or a clear that is under way would drop the handler's changes.
        if ((_running ?? []).Concat(_waiting).LastOrDefault(static one => one.Kind != StateOperation.Write) is { } replacement)
            await Ended(replacement.Task);
        if (EndIfInvalid())
        {
            throw new QuorleansStorageException(ClerkError.Busy, OperationOutcome.DidNotHappen,
                $"The event waits for the next activation, because {_key} cannot be written: {_invalid}.");
        }

        GrainCall call = GrainCall.Current = new();
        HandlerChanges changes = new(_memory.Image(), _memory.Image);
        HandlerRun run = _handler = new HandlerRun(call, call.UseOf(_memory), mark, changes, HasOtherUsers)
        {
            IsDeclared = subscription.Provider.CommitsEventsEarly,
            IsDependent = _dependent is not null && _dependent.Method == handler.Method,
        };
        _calls.Handlers.Add(run);
        run.Begin();
        try
        {
            await handler(item);
            await Ended(run.LastOperation);

            // The application's class may add to each write.
            if (_foreign is not null && (run.HasUnsavedEffect || (run.Mark is not null && _outer.Holder.RecordExists)))
                await _foreign.WriteStateAsync();
            if (run.Mark is not null || run.HasUnsavedEvents || (run.HasAccessed && changes.Exist()))
            {
                OutboxOperation write = Enqueue(StateOperation.Write, CancellationToken.None);
                write.IsOptional = run.Mark is not null;
                await write.Task;
            }

            if (run.IsSplit) OutboxLog.WarnOfSplit(_factory.Logger, _grain.GrainId.Type, handler);
            if (!run.HasUnblocked || !run.IsDependent) return;
            _dependent = handler;
            OutboxLog.LogDependent(_factory.Logger, handler.Method.Name, _grain.GrainId.Type);
        }
        catch (Exception e)
        {
            await Ended(run.LastOperation);
            if (run is { Mark: null, IsEarly: false })
                OutboxLog.LogFailedAfterWrite(_factory.Logger, e, subscription.Stream, _grain.GrainId);
            RollBack(run);
            Finish();
            if (run.IsEarly) await SetAsideAsync(subscription, position, run, e);
            throw;
        }
        finally
        {
            if (_handler == run) Finish();
        }

        void Finish()
        {
            _handler = null;
            _calls.Handlers.Remove(run);
            _memory.Rest();
            run.End();
            call.End();
            Schedule();
        }
    }

    // The next delivery finds the mark, and drops the event. So it must wait until the event is set aside.
    private async Task SetAsideAsync(Subscription subscription, EventPosition position, HandlerRun run, Exception error)
    {
        while (true)
        {
            try
            {
                // A write that has failed may have stored the mark nevertheless.
                if (run.Mark is not null && await new Inbox(_storage, _key).PlanAsync(subscription, position) is not null) return;
                await subscription.Provider.SetAsideAsync(subscription, position, _grain.GrainId, "The write of another call had committed "
                    + $"the event early, so a part of its effect may be stored. Then the handler threw {error.GetType()}: {error.Message}",
                    error);
                return;
            }
            catch (Exception e) when (((e as ClerkException)?.Error ?? (e as QuorleansStorageException)?.Error)
                is ClerkError.DeadlineExceeded or ClerkError.Busy or ClerkError.DiskFull or ClerkError.MemoryFull)
            {
                await Task.Delay(TimeSpan.FromSeconds(1), _factory.Time);
            }
        }
    }

    private static ConfiguredTaskAwaitable Ended(Task task) =>
        task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    // The handler is a user itself.
    private bool HasOtherUsers() => _memory.Running > 1 || _foreign is not null;

    /// <summary>Chooses the operation that runs next; null if all must wait for the handler.</summary>
    /// <param name="isHandlers">Whether the operation stores the handler's effect.</param>
    private OutboxOperation? ChooseNext(out bool isHandlers)
    {
        isHandlers = false;
        if (!_memory.Passed.IsCompleted) return _waiting.Find(static operation => operation.IsRedirected);
        OutboxOperation first = _waiting[0];
        if (_handler is not { } handler) return first;
        OutboxOperation? own = _waiting.Find(operation => operation.Use == handler.Use);
        bool isDelegated = handler.IsDeclared && first.Commits == handler && first.Kind != StateOperation.Read;
        if (own is null && !isDelegated && !handler.HasUnsavedEffect) return first;
        own ??= _waiting.Find(one => one.Kind != StateOperation.Read && (handler.IsDeclared || MustNotWait(one)));
        if (own is null && TryLeaveOut(handler, first)) return first;
        own ??= _waiting.Find(one => one.Kind != StateOperation.Read && handler.IsDependent);
        isHandlers = own is not null;
        if (own is not null)
        {
            if (own.Use != handler.Use) handler.LastOperation = own.Task;
            return own;
        }

        foreach (OutboxOperation operation in _waiting.FindAll(static operation => !operation.IsHeld))
        {
            if (handler.IsDeclared || MustNotWait(operation)) Skip(operation);
            else _ = HoldAsync(operation, handler);
        }

        return null;

        bool MustNotWait(OutboxOperation operation) => operation.IsRedirected || operation.Commits == handler;
    }

    // A write needs nothing of the handler's effect as long as no other call builds on it.
    private bool TryLeaveOut(HandlerRun handler, OutboxOperation write)
    {
        if (write.Kind != StateOperation.Write || write.Use.Seen == handler.Id || handler.IsSeen || _refused is not null) return false;
        if (!_mailbox.EndsWithEventsOf(handler.Use) || handler.Changes.Separate()?.Content is not { } content) return false;
        write.Without = (handler.Use, content);
        return true;
    }

    // The read would drop the handler's changes.
    private void Skip(OutboxOperation read)
    {
        Withdraw(read);
        _waiting.Remove(read);
        read.SetResult();
        Schedule();
    }

    // The handler may be waiting for the operation's caller: for a lock, or for a timer's write.
    private async Task HoldAsync(OutboxOperation operation, HandlerRun handler)
    {
        bool isRepeated = handler.HasUnblocked;
        operation.IsHeld = true;
        await Ended(operation.Task.WaitAsync(_factory.LongestHold, _factory.Time, operation.Cancellation));
        operation.IsHeld = false;
        if (!_waiting.Contains(operation)) return;
        if (_handler == handler && handler.HasUnsavedEffect && !operation.Cancellation.IsCancellationRequested)
        {
            handler.HasUnblocked = true;
            if (!isRepeated)
            {
                Withdraw(operation);
                operation.SetException(new QuorleansStorageException(ClerkError.Busy, OperationOutcome.DidNotHappen,
                    $"Cannot use {_key}: an event handler has changed the state, and has not written it for "
                    + $"{_factory.LongestHold.TotalSeconds:F0} s. Move the handler's slow work, and any lock, before its changes. "
                    + $"Or use IAtomicState, or set the stream option {nameof(QuorleansStreamOptions.CommitEventsEarly)}."));
            }
            else if (operation.Kind == StateOperation.Read) Skip(operation);
            else handler.IsDependent = true;
        }
        else if (operation.Cancellation.IsCancellationRequested)
        {
            Withdraw(operation);
            operation.SetCanceled(operation.Cancellation);
        }

        if (operation.Task.IsCompleted) _waiting.Remove(operation);
        Schedule();
    }

    // A handler that has changed nothing must not create the state, or bring a cleared one back.
    private async Task<bool> TryIgnoreAsync(HandlerRun handler)
    {
        if (_outer.Holder.RecordExists || handler.HasUnsavedEffect) return false;
        await handler.Mark!.StoreAloneAsync(needsNoState: true);
        handler.Stored();
        return true;
    }

    private void RollBack(HandlerRun run)
    {
        _mailbox.RemoveEventsOf(run.Use);
        if (_mailbox.Count == 0 || _refused?.Caller == run.Use) _refused = null;
        if (run.Changes.Exist() || (run.Changes.HasTouched && run.Mark is not null))
        {
            if (TryRestore(run.Changes) && !run.Changes.IsMixed)
            {
                _mailbox.ConfirmChanges();
            }
            else if (_invalid is null)
            {
                _invalid = "an event handler has failed, and its changes cannot be told from those of other calls";
                OutboxLog.LogMixed(_factory.Logger, _grain.GrainId);
            }
        }

        // The cause may be an unsaved change of an earlier call, which would fail every attempt.
        if (!EndIfInvalid() && run.IsRefused) End("the write of an event handler was refused");
    }

    private bool TryRestore(HandlerChanges changes)
    {
        try
        {
            if (changes.Clean is not { } image || _mailbox.HasLostChanges([])) return false;
            _memory.Restore(image, changes.IsMixed);
            return true;
        }
        catch (Exception)
        {
            // The serializer cannot read what it has written. The handler's own exception matters more.
            return false;
        }
    }

    // A read would silently drop the changes of calls that write later. In a new activation, no such call exists.
    private bool EndIfInvalid()
    {
        if (_invalid is not null) End(_invalid);
        return _invalid is not null;
    }

    private void End(string reason) =>
        _grain.Deactivate(new DeactivationReason(DeactivationReasonCode.ApplicationError, $"{_key} must be read again: {reason}."));
}
