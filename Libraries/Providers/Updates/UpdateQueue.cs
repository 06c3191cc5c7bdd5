using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams.Delivery;

namespace Quorleans.Providers.Updates;

/// <summary>Commits the updates of a state in the order of their calls. Those that wait at the same time share a write.</summary>
/// <remarks>Each caller gets the result that it would get if the updates were written one by one. Decision 0046 has the reasons.</remarks>
internal sealed class UpdateQueue<T>(IGrainContext grain, CommittedState<T> committed, StateView<T> view)
{
    /// <summary>The updates that may wait.</summary>
    public const int MostWaiting = 100_000;

    // The functions of a write run in one turn, and each copies the state.
    private const int MostBytesInTurn = 8 << 20;
    private readonly IGrainContextAccessor _running = grain.ActivationServices.GetRequiredService<IGrainContextAccessor>();
    private readonly Queue<Update<T>> _waiting = [];
    private bool _isApplying;

    // The first updates in the queue that were called before the last check for another writer.
    private int _checked;

    // The updates in the next write, at most. A refusal halves it, until the refused update is alone.
    private int _limit = MostWaiting;

    /// <summary>Ends when the queue is empty.</summary>
    public Task Drained { get; private set; } = Task.CompletedTask;

    /// <summary>Runs work between two writes.</summary>
    public Task RunAsync(Func<Task> work) => Add(new Update<T> { Work = work });

    public Task Add(Update<T> update)
    {
        Exception? error = _running.GrainContext != grain
            ? new InvalidOperationException("A state must be updated in its grain, not in Task.Run or after ConfigureAwait(false).")
            : _isApplying ? new InvalidOperationException("The function of an update must not begin another one.")
            : _waiting.Count < MostWaiting ? null
            : new QuorleansStorageException(
                ClerkError.Busy, OperationOutcome.DidNotHappen, $"{MostWaiting} updates of {committed.Key} wait. Await earlier ones.");
        if (error is null && update.Function is not null)
        {
            view.Check();
            error = view.TakeError();
        }

        if (error is not null)
        {
            update.End(error, isRejection: false);
            update.Task.Ignore();
            throw error;
        }

        _waiting.Enqueue(update);
        if (Drained.IsCompleted) Drained = DrainAsync();
        return update.Task;
    }

    private async Task DrainAsync()
    {
        // The calls of one turn share a write.
        await Task.Yield();
        while (_waiting.TryPeek(out Update<T>? first))
        {
            if (first.Context is not null) ExecutionContext.Restore(first.Context);
            try
            {
                await (first.Work?.Invoke() ?? CommitAsync(first));
                if (first.Work is not null) End(1, null);
            }
            catch (Exception e)
            {
                // In an outage, each further entry would wait for its own timeout.
                End(e is QuorleansStorageException { Error: ClerkError.DeadlineExceeded } ? _waiting.Count : 1, e);
            }
        }

        _limit = MostWaiting;
    }

    private async Task CommitAsync(Update<T> first)
    {
        await committed.ResolveAsync();
        InboxChange? mark = first.PlanMark is null ? null
            : await first.PlanMark() ?? throw new InconsistentStateException($"Cannot write {committed.Key}: the event is handled.");
        Batch batch = Apply(
            committed.Content is { } content ? committed.Storage.Deserialize<T>(content) : (await committed.ReadCopyAsync()).State!);

        // The first function has thrown, so no write compares the ETag. A read must show whether it has refused an outdated content.
        if (batch.Errors[0] is not (null or OperationCanceledException) && _checked == 0)
        {
            int waiting = _waiting.Count;
            bool isChanged = await committed.FindChangeAsync();
            _checked = waiting;
            if (isChanged) return;
        }

        int count = batch.Errors.Count;
        bool expectsLateWrite = committed.ExpectsLateWrite;
        try
        {
            if (batch.Errors[0] is null) await committed.WriteAsync(batch.Value, batch.Write, mark);
            foreach (Exception? error in batch.Errors) End(1, error, isRejection: true);
            _limit = Math.Min(2 * _limit, MostWaiting);
        }
        catch (InconsistentStateException e)
        {
            // A late write of this state is no other writer's, so the updates run again behind it.
            await committed.ResolveAsync();
            committed.ExpectsLateWrite = false;
            if (!expectsLateWrite) End(_waiting.Count, e);
        }
        catch (Exception e)
        {
            bool isRejection = CommittedState<T>.IsRefusal(e) && FailureRound.KindOf(e) == FailureKind.Subscriber;
            bool isBacklog = committed.Mailbox.Count > 0
                && e is QuorleansStorageException { Error: ClerkError.Busy, Outcome: OperationOutcome.DidNotHappen };
            if (count > 1 && (isRejection || isBacklog)) _limit = count / 2;
            else End(count, e, isRejection);
        }
        finally
        {
            committed.Mailbox.Remove(committed.Mailbox.Count);
        }
    }

    // Each function gets a copy of its own. On a shared one, it could change an object that an earlier function has captured.
    private Batch Apply(T first)
    {
        (Mailbox mailbox, Batch batch, long bytes) = (committed.Mailbox, new() { Value = first }, 0);
        view.BeginBatch();
        _isApplying = true;
        foreach (Update<T> update in _waiting)
        {
            if (batch.Errors.Count > 0 && (batch.Write is null || batch.Errors.Count >= _limit || bytes + mailbox.Bytes > MostBytesInTurn
                || update is not { Work: null, PlanMark: null, IsClear: false }))
            {
                break;
            }

            int events = mailbox.Count;
            try
            {
                bytes += batch.Write?.Content.Length ?? 0;
                T copy = batch.Write is null ? first : committed.Storage.Deserialize<T>(batch.Write.Content);
                T value = view.Apply(update, copy, batch.Write);
                if (value is null && copy is not null && !typeof(T).IsValueType)
                    throw new InvalidOperationException("The function has returned null. Use ClearAsync to remove a state.");
                PreparedWrite? write = update.IsClear ? null : committed.Prepare(value, copy);
                write?.Error?.Throw();
                if (DropsUniqueValue(batch.Write, write)) break;
                (batch.Value, batch.Write, events) = (value, write, mailbox.Count);
                batch.Errors.Add(null);
            }
            catch (Exception e)
            {
                batch.Errors.Add(e);
            }
            finally
            {
                mailbox.Remove(mailbox.Count - events, events);
            }
        }

        _isApplying = false;
        view.EndBatch();
        return batch;
    }

    // The store checks only the last content of a write, so an earlier update could take a value that another state has.
    private static bool DropsUniqueValue(PreparedWrite? before, PreparedWrite? after) =>
        before?.Values?.Any(index => index.Key.IsUnique && index.Value.Except(after!.Values![index.Key]).Any()) == true;

    private void End(int count, Exception? error, bool isRejection = false)
    {
        _checked = Math.Max(0, _checked - count);
        for (int i = 0; i < count; i++) _waiting.Dequeue().End(error, isRejection);
    }

    /// <summary>The result of the first updates in the queue.</summary>
    private sealed class Batch
    {
        public required T Value { get; set; }

        /// <summary>Null for a clear, or if the first function has failed.</summary>
        public PreparedWrite? Write { get; set; }

        /// <summary>The error of each function, or null. It counts only if the earlier updates commit.</summary>
        public List<Exception?> Errors { get; } = [];
    }
}
