using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Outbox;

/// <summary>The events and the change of the inbox that are committed with one write. All keys are in the state's shard.</summary>
internal sealed class Mail(IClerk clerk, KeyValueLimits limits, OutboxOrder order, OutboxEvent[] events, InboxChange? inbox)
{
    /// <summary>The pairs of queue and time in one write, at most. Its <see cref="OutboxHold"/> lists them in one value.</summary>
    public const int MostTimes = 5_000;

    // An upper bound of an operation's bytes in a transaction, apart from its key and value.
    private const int OperationBytes = 32;
    private TransactionStep[]? _entries;
    private OutboxHold? _hold;
    private long? _ticket;
    private bool _isRepeated;
    private (QueueOutbox, ReadOnlyMemory<byte>)[] _last = [];

    /// <summary>Whether the outcome is unknown. Another write could then repeat the events, or lack them.</summary>
    public bool IsInDoubt { get; set; }

    /// <summary>Whether the events did not fit into the write's transaction, and wait under an <see cref="OutboxHold"/>.</summary>
    public bool IsStoredAhead => _hold is not null;

    /// <summary>Gives the events their keys. <see cref="End"/> must follow, also after an error.</summary>
    /// <exception cref="ClerkException">The store failed, or too many events of the grain wait.</exception>
    public async Task PrepareAsync(CancellationToken cancellationToken)
    {
        if (events.Length == 0) return;
        (_ticket, _last) = (order.Begin(), []);

        // A write that is repeated keeps its keys, but another write may have added entries since.
        if (_entries is not null)
        {
            (_entries, _isRepeated) = (Array.ConvertAll(_entries, static put => put with { Route = null }), true);
            return;
        }

        foreach (OutboxEvent added in events) await added.Provider.Queues.SettleAsync(cancellationToken).ConfigureAwait(false);
        bool hasTimed = Array.Exists(events, static one => one.DueMs is not null);
        TransactionStep[] timed = hasTimed ? await PutTimedAsync(cancellationToken).ConfigureAwait(false) : [];
        OutboxEvent[] untimed = hasTimed ? Array.FindAll(events, static one => one.DueMs is null) : events;
        IGrouping<QueueOutbox, StreamRecord>[] queues =
            [.. untimed.GroupBy(static one => one.Provider.QueueOf(one.Record.Stream), static one => one.Record)];
        TransactionStep[][] puts = await Task.WhenAll(queues.Select(queue =>
            order.PutAsync(queue.Key, [.. QueueOutbox.Encode(queue, limits)], _ticket, cancellationToken))).ConfigureAwait(false);
        _last = [.. queues.Select((queue, i) => (queue.Key, puts[i][^1].Key))];
        _entries = [.. puts.SelectMany(static steps => steps), .. timed];
    }

    /// <summary>
    /// Adds the mail to a write's transaction. Events that do not fit are stored ahead, under an <see cref="OutboxHold"/>.
    /// </summary>
    /// <param name="plan">The transaction without the record.</param>
    /// <param name="recordOperations">The comparisons and operations that the record adds.</param>
    /// <param name="recordBytes">Their bytes.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="ClerkException">The events could not be stored ahead.</exception>
    public async ValueTask<WritePlan> AddToAsync(
        WritePlan plan, int recordOperations, long recordBytes, CancellationToken cancellationToken)
    {
        if (inbox is not null)
            plan = plan with { Compares = [.. plan.Compares, .. inbox.Compares], Steps = [.. plan.Steps, .. inbox.Steps] };
        if (_entries is not [_, ..] entries) return plan;
        if (_hold is null)
        {
            WritePlan whole = plan with { Steps = [.. plan.Steps, .. entries] };
            long bytes = whole.Compares.Sum(static one => (long)one.Key.Length + one.Value.Length + OperationBytes)
                + whole.Steps.Sum(static one => (long)one.Key.Length + one.Value.Length + OperationBytes);
            bool fits = recordOperations + whole.Compares.Length + whole.Steps.Length <= limits.MaxTransactionOperations
                && recordBytes + bytes <= Math.Min(limits.MaxTransactionBytes, limits.MaxBatchBytes / 2);
            if (fits) return whole;
            _hold = OutboxHold.For(clerk, entries);
            await _hold.StageAsync(entries, limits, cancellationToken).ConfigureAwait(false);
        }

        return plan with { Compares = [.. plan.Compares, _hold.IsOpen], Steps = [.. plan.Steps, _hold.Commit] };
    }

    /// <summary>Looks for the cause of a false condition among the mail's own.</summary>
    /// <returns>Whether it has found one, and the next attempt can succeed.</returns>
    /// <exception cref="InconsistentStateException">Another activation has handled the event.</exception>
    /// <exception cref="ClerkException">The store failed, or a queue's reader has given up waiting for this write.</exception>
    public async Task<bool> RefreshAsync(CancellationToken cancellationToken)
    {
        if (_hold is not null) await _hold.CheckAsync(cancellationToken).ConfigureAwait(false);
        return inbox is not null && await inbox.RefreshAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Ends the attempts that <see cref="PrepareAsync"/> has begun.</summary>
    public void End(bool isCommitted)
    {
        if (events.Length == 0) return;

        // Entries under a hold have other keys.
        order.End(_ticket, isCommitted && _hold is null ? _last : []);
        if (_isRepeated) order.Reset();
    }

    /// <summary>Removes the events that a failed write has stored ahead. If that fails, too, the queues' readers do it later.</summary>
    public void Abort() => _hold?.AbortAsync(CancellationToken.None).Ignore();

    // Timed events are outside of the grain's order, so they need neither its numbers nor its limits.
    private async Task<TransactionStep[]> PutTimedAsync(CancellationToken cancellationToken)
    {
        ILookup<(QueueOutbox Queue, long DueMs), StreamRecord> times = events.Where(static one => one.DueMs is not null)
            .ToLookup(static one => (one.Provider.QueueOf(one.Record.Stream), one.DueMs!.Value), static one => one.Record);
        if (times.Count > MostTimes)
        {
            throw new ClerkException(ClerkError.TransactionTooLarge, OperationOutcome.DidNotHappen,
                $"Its timed events have {times.Count} different times or queues, and the limit is {MostTimes}. Use several writes.");
        }

        IEnumerable<QueueOutbox> queues = times.Select(static same => same.Key.Queue).Distinct();
        await Task.WhenAll(queues.Select(queue => queue.EnableTimedAsync(cancellationToken))).ConfigureAwait(false);
        return [.. times.SelectMany(same => same.Key.Queue.Timed.Put(order.Grain, same.Key.DueMs, QueueOutbox.Encode(same, limits)))];
    }
}
