using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;
using Quorleans.Clerk;

namespace Quorleans.Providers.Outbox;

/// <summary>The handlers of events. They run one at a time, and other calls may interleave with them.</summary>
/// <remarks>
/// Only the handler's own write stores the event's mark. While the handler has unsaved changes, the operations of other calls wait, so its
/// effect is never stored without the mark. If it fails, the state goes back to its content before the handler.
/// </remarks>
internal sealed partial class OutboxState<T>
{
    private Inbox? _inbox;
    private HandlerRun? _handler;
    private Task _lastEvent = Task.CompletedTask;

    /// <summary>Prepares the handling of a stream's events.</summary>
    /// <exception cref="NotSupportedException">The stream is not in the state's store.</exception>
    public Subscription Follow<TEvent>(string provider, StreamId stream, bool rewinds) => new(
        _mailbox.FindProvider(provider).QueueOf(stream), stream, rewinds,
        async () =>
        [
            .. (await _grain.ActivationServices.GetRequiredKeyedService<IStreamProvider>(provider).GetStream<TEvent>(stream)
                .GetAllSubscriptionHandles()).Select(static handle => handle.HandleId),
        ]);

    /// <summary>Handles an event, unless the state has its effect.</summary>
    public Task HandleAsync<TEvent>(Subscription subscription, StreamSequenceToken token, Func<TEvent, Task> handler, TEvent item) =>
        _lastEvent = HandleAsync(_lastEvent, subscription, new EventPosition(token.SequenceNumber, token.EventIndex), handler, item);

    private async Task HandleAsync<TEvent>(
        Task previous, Subscription subscription, EventPosition position, Func<TEvent, Task> handler, TEvent item)
    {
        await Ended(previous);
        _inbox ??= new Inbox(_storage.Clerk, _key);
        if (await _inbox.PlanAsync(subscription, position) is not { } mark) return;

        // A read or a clear that is under way would drop the handler's changes.
        if ((_running ?? []).Concat(_waiting).LastOrDefault(static operation => operation.Kind != Kind.Write) is { } replacement)
            await Ended(replacement.Task);
        if (EndIfInvalid())
        {
            throw new QuorleansStorageException(ClerkError.Busy, OperationOutcome.DidNotHappen,
                $"The event waits for the next activation, because {_key} cannot be written: {_invalid}.");
        }

        GrainCall call = GrainCall.Current = new();
        HandlerChanges changes = new(_memory.Image(), _memory.Image);
        HandlerRun run = _handler = new HandlerRun(handler, call.UseOf(_users), mark, changes, HasOtherUsers, _factory.Time);
        run.Begin();
        try
        {
            await handler(item);
            await Ended(run.LastOperation);
            if (run.Mark is not null || run.HasUnsavedEvents || (run.HasAccessed && changes.Exist()))
            {
                Operation write = Enqueue(Kind.Write, CancellationToken.None);
                write.IsOptional = run.Mark is not null;
                await write.Task;
            }

            if (run.IsSplit) OutboxLog.WarnOfSplit(_factory.Logger, _grain.GrainId.Type, handler);
        }
        catch (Exception e)
        {
            await Ended(run.LastOperation);
            if (run.Mark is null) OutboxLog.LogFailedAfterWrite(_factory.Logger, e, subscription.Stream, _grain.GrainId);
            RollBack(run);
            throw;
        }
        finally
        {
            if (run.IsDependent) _factory.AddDependent(_grain.GrainId.Type, handler);
            _handler = null;
            run.End();
            call.End();
            Schedule();
        }
    }

    private static ConfiguredTaskAwaitable Ended(Task task) =>
        task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    // The handler is a user itself.
    private bool HasOtherUsers() => _users.Running > 1;

    /// <summary>Chooses the operation that runs next; null if all must wait for the handler.</summary>
    /// <param name="isHandlers">Whether the operation stores the handler's effect.</param>
    private Operation? ChooseNext(out bool isHandlers)
    {
        isHandlers = false;
        if (_handler is not { } handler) return _waiting[0];
        Operation? own = _waiting.Find(operation => operation.Use == handler.Use);
        if (own is null && !handler.HasUnsavedEffect) return _waiting[0];
        if (own is null)
        {
            bool isDependent = _factory.IsDependent(_grain.GrainId.Type, handler.Handler);
            own = _waiting.Find(operation => operation.Kind != Kind.Read && (isDependent || operation.Commits == handler));
            if (own is not null) handler.LastOperation = own.Task;
        }

        isHandlers = own is not null;
        if (own is not null) return own;
        foreach (Operation operation in _waiting.FindAll(static operation => !operation.IsHeld)) _ = HoldAsync(operation, handler);
        return null;
    }

    // The handler may be waiting for the operation's caller: for a call that it has made, for a lock, or for a timer's write.
    private async Task HoldAsync(Operation operation, HandlerRun handler)
    {
        (bool isChained, bool isRepeated) = (operation.Chain == handler.Id, handler.HasUnblocked);
        operation.IsHeld = true;
        await Ended(operation.Task.WaitAsync(_factory.LongestHold / (isChained ? 10 : 1), _factory.Time, operation.Cancellation));
        operation.IsHeld = false;
        if (!_waiting.Contains(operation)) return;
        if (_handler == handler && handler.HasUnsavedEffect && !operation.Cancellation.IsCancellationRequested)
        {
            handler.Unblock();
            if (!isChained && !isRepeated)
            {
                Withdraw(operation);
                operation.SetException(new QuorleansStorageException(ClerkError.Busy, OperationOutcome.DidNotHappen,
                    $"Cannot use {_key}: an event handler has changed the state, and has not written it for "
                    + $"{_factory.LongestHold.TotalSeconds:F0} s. Move the handler's slow work, and any lock, before its changes."));
            }
            else if (operation.Kind == Kind.Read) operation.SetResult();
            else operation.Commits = handler;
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
        if (_inner.RecordExists || handler.HasUnsavedEffect) return false;
        await handler.Mark!.StoreAloneAsync();
        handler.Stored();
        return true;
    }

    private void RollBack(HandlerRun run)
    {
        _mailbox.RemoveEventsOf(run.Use);
        if (_mailbox.Count == 0 || _refused?.Caller == run.Use) _refused = null;
        if (run.Changes.Exist())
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
