using System.Collections.Concurrent;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Repair;

/// <summary>Finds the events that a restore of some grains would lose, so that it can keep them as dead letters.</summary>
/// <remarks>
/// Ann pays Bob at 14:04:59, and Bob's grain handles the event at 14:05:01. A restore to 14:05 keeps the debit and undoes the credit. The
/// queue has passed the event, and Bob's inbox has it as handled. A dead letter gets a new position when it is resent, so it counts again.
/// <code>
/// EventsUnderWay.ReadAsync ─▶ RewoundEvents ─ FindAsync, for each state ─▶ Conclude ─▶ RewoundSummary
/// </code>
/// </remarks>
/// <param name="clerk">A Clerk for system keys.</param>
internal sealed class RewoundEvents(IClerk clerk, EventsUnderWay events)
{
    private readonly ResentCopies _resent = new(clerk, events);

    // The dead letters that the restored states need, and the events of those that the restore adds.
    private readonly ConcurrentDictionary<LetterId, bool> _needed = new();
    private readonly ConcurrentDictionary<LetterId, int> _added = new();

    public EventsUnderWay UnderWay => events;

    /// <summary>Finds the events that need a dead letter if a state is rewound. Calls may overlap.</summary>
    public async Task<List<OwedEvents>> FindAsync(RewoundState state, CancellationToken cancellationToken)
    {
        // A state that was not written since has got no resent letter. But its handler may have passed over an event without an update.
        List<OwedEvents> owed = state.IsUnwritten ? [] : [.. events.LettersThenByGrain[state.Grain.ToString()]];
        bool mayHaveHandled = state.IsUnwritten ? events.HandledLater.RangesOf($"{state.Key}").Any() : events.RecordsByStream.Count > 0;
        if (owed.Count == 0 && !mayHaveHandled) return owed;

        InboxView handled = await ReadInboxesAsync(state.Key, owed, cancellationToken);
        owed.AddRange(FindHandledSince(state.Grain, state.Key.ToString(), handled));
        foreach (OwedEvents one in owed) _needed[one.Id] = true;

        owed = [.. owed.DistinctBy(static one => (one.Id, one.Part.First, one.Part.Count)).Where(one => !HasLetter(one))];
        await _resent.RemoveFromAsync(owed, handled, cancellationToken);
        foreach (OwedEvents one in owed) _added[one.Id] = one.Part.Count;
        return owed;
    }

    /// <summary>Sums up, after the last state.</summary>
    public RewoundSummary Conclude()
    {
        // An earlier command may have restored the grains' states with another key prefix. Those still lack their events.
        QueuedRecord[] ofOthers = events.FindOfOthers();
        HashSet<(QueueOutbox, long)> positions = [.. ofOthers.Select(static one => (one.Queue, one.Record.Sequence))];
        HashSet<LetterId> needed = [.. _needed.Keys, .. events.Backlog.Letters.Select(static letter => letter.Id)];
        IEnumerable<(QueueLog, SetAsideRecord)> outdated =
            from one in events.LettersNow
            where one.Value.Error == OwedEvents.Reason
            where !needed.Contains(one.Key) && !positions.Contains((one.Key.Queue, one.Key.Sequence))
            select (one.Key.Queue.Log, one.Value);
        long count = _added.Values.Sum(static added => (long)added);
        return new RewoundSummary(count, events.Backlog.Untraced, ofOthers.Sum(static one => (long)one.Record.Count), [.. outdated]);
    }

    private bool HasLetter(OwedEvents owed) => events.LettersNow.GetValueOrDefault(owed.Id)?.Events >= owed.Part.Count;

    // The other states of the grain may handle its resent events, so all its inboxes count.
    private async Task<InboxView> ReadInboxesAsync(StateKey key, List<OwedEvents> letters, CancellationToken cancellationToken)
    {
        InboxView handled = new();
        KeyRange inboxes = InboxView.RangeOf(QueueOutbox.GrainOf(key.Record).Span);
        HashSet<string> failed = [.. letters.Select(static one => one.Queue.InboxNameOf(one.Part.Record.Stream))];
        await handled.AddAsync(
            RangeReaders.Of(clerk)(inboxes, RangeReaders.All, cancellationToken),
            stream => failed.Contains(stream) || events.RecordsByStream.Contains(stream));
        string state = key.ToString();
        foreach ((string stream, HandledRange range) in events.HandledLater.RangesOf(state)) handled.Add(state, stream, range);
        return handled;
    }

    // A subscription handles the events of a batch in order, so those between two moments are consecutive.
    private IEnumerable<OwedEvents> FindHandledSince(GrainId grain, string state, InboxView handled) =>
        from stream in handled.RangesOf(state).Select(static one => one.Stream).Distinct()
        from queued in events.RecordsByStream[stream]
        from index in Enumerable.Range(0, queued.Record.Count)
        let position = new EventPosition(queued.Record.Sequence, index)
        from subscription in handled.HandlersOf(state, stream, position).Except(events.HandledThen.HandlersOf(state, stream, position))
        where queued.Record.Target == Guid.Empty || queued.Record.Target == subscription
        group index by (queued, subscription) into indexes
        let part = new RecordPart(indexes.Key.queued.Record, indexes.Min(), indexes.Count())
        select new OwedEvents(indexes.Key.queued.Queue, part, indexes.Key.subscription, grain.ToString());
}

/// <summary>A state whose present ETag has been read. If its grain handles another event, a write with that ETag fails.</summary>
/// <param name="SavedETag">Its ETag at the restore point; null if that is unknown.</param>
internal readonly record struct RewoundState(GrainId Grain, StateKey Key, StateETag ETag, string? SavedETag)
{
    public bool IsUnwritten => SavedETag is not null && ETag.Text == SavedETag;
}

/// <summary>The events of a restore.</summary>
/// <param name="Count">Those that get a dead letter.</param>
/// <param name="Untraced">Those that were under way, and cannot be followed.</param>
/// <param name="OfOthers">Those under way that no inbox of the restored grains knows.</param>
/// <param name="Outdated">The dead letters of earlier restores that the restored states do not lack.</param>
internal sealed record RewoundSummary(long Count, long Untraced, long OfOthers, (QueueLog Queue, SetAsideRecord Letter)[] Outdated);
