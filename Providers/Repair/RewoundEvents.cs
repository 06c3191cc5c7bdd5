using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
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
/// </remarks>
/// <param name="clerk">A Clerk for system keys.</param>
/// <param name="saved">The source of the restore.</param>
/// <param name="isRestored">Selects the grains.</param>
internal sealed class RewoundEvents(IClerk clerk, SavedStore saved, Func<GrainId, bool> isRestored)
{
    private readonly SavedBacklog _backlog = new(clerk, saved);
    private readonly InboxView _handledThen = new(), _handledLater = new();

    // The present dead letters of the restored grains.
    private readonly Dictionary<LetterId, SetAsideRecord> _letters = [];

    // The dead letters that fit the restored states, and the events of those that the restore adds.
    private readonly ConcurrentDictionary<LetterId, bool> _fitting = new();
    private readonly ConcurrentDictionary<LetterId, int> _added = new();
    private ILookup<string, QueuedRecord> _recordsByStream = null!;
    private ILookup<string, OwedEvents> _lettersThenByGrain = null!;

    /// <summary>The number of the events that <see cref="FindAsync"/> has returned.</summary>
    public long Count => _added.Values.Sum(static events => (long)events);

    /// <inheritdoc cref="SavedBacklog.Untraced"/>
    public long Untraced => _backlog.Untraced;

    /// <inheritdoc cref="SavedBacklog.NextDueMs"/>
    public long NextDueMs => _backlog.NextDueMs;

    /// <summary>The number of events under way that no inbox of the restored grains knows. Handlers without one leave no trace.</summary>
    public long OfOthers { get; private set; }

    /// <summary>The keys of the states that have handled a stream with events under way. Some may have been deleted since.</summary>
    public IEnumerable<string> States => _handledLater.States;

    /// <summary>The dead letters of earlier restores that the restored states do not lack. Valid when all states are compared.</summary>
    public IEnumerable<(QueueLog Queue, SetAsideRecord Letter)> Outdated =>
        from one in _letters
        where one.Value.Error == OwedEvents.Reason && !_fitting.ContainsKey(one.Key)
        select (one.Key.Queue.Log, one.Value);

    /// <summary>Reads the events that were under way. Call it once, before all other members.</summary>
    /// <param name="serviceId">The service of the grains.</param>
    /// <param name="states">The prefixes of the keys of their states.</param>
    public async Task LoadAsync(string serviceId, IEnumerable<ReadOnlyMemory<byte>> states, CancellationToken cancellationToken)
    {
        await foreach (StreamStore provider in StreamStore.ListAsync(clerk, TimeProvider.System, cancellationToken))
        {
            if (!provider.Name.StartsWith(StreamStore.NameOf(serviceId, provider: ""), StringComparison.Ordinal)) continue;
            await _backlog.AddAsync(provider, cancellationToken);
            foreach (QueueOutbox queue in provider.Outboxes) await LoadLettersAsync(queue, cancellationToken);
        }

        _recordsByStream = _backlog.Records.ToLookup(static one => one.Queue.InboxNameOf(one.Record.Stream));
        _lettersThenByGrain = _backlog.Letters.ToLookup(static letter => letter.Subscriber);
        foreach (OwedEvents letter in _backlog.Letters) _fitting[letter.Id] = true;
        if (_recordsByStream.Count == 0) return;
        foreach (ReadOnlyMemory<byte> prefix in states) await LoadInboxesAsync(InboxView.RangeOf(prefix.Span), cancellationToken);
        HashSet<string> known = [.. States.SelectMany(_handledLater.RangesOf).Select(static one => one.Stream)];
        QueuedRecord[] others = [.. _recordsByStream.Where(stream => !known.Contains(stream.Key)).SelectMany(static stream => stream)];
        OfOthers = others.Sum(static one => (long)one.Record.Count);

        // An earlier command may have restored the grains' states with another key prefix. Those still lack their events.
        HashSet<(QueueOutbox, long)> positions = [.. others.Select(static one => (one.Queue, one.Record.Sequence))];
        foreach (LetterId id in _letters.Keys.Where(id => positions.Contains((id.Queue, id.Sequence)))) _fitting[id] = true;
    }

    /// <summary>Finds the events that need a dead letter if a state is rewound. Calls may overlap.</summary>
    /// <remarks>
    /// Call it between the read of the state's ETag and the write. If the grain handles another event meanwhile, that write fails.
    /// </remarks>
    public async Task<List<OwedEvents>> FindAsync(GrainId grain, StateKey key, CancellationToken cancellationToken)
    {
        List<OwedEvents> owed = [.. _lettersThenByGrain[grain.ToString()]];
        if (owed.Count == 0 && _recordsByStream.Count == 0) return owed;

        // The other states of the grain may handle its resent events.
        InboxView handled = new();
        KeyRange inboxes = InboxView.RangeOf(QueueOutbox.GrainOf(key.Record).Span);
        HashSet<string> failed = [.. owed.Select(static one => one.Queue.InboxNameOf(one.Part.Record.Stream))];
        await handled.AddAsync(
            RangeReaders.Of(clerk)(inboxes, RangeReaders.All, cancellationToken),
            stream => failed.Contains(stream) || _recordsByStream.Contains(stream));
        string state = key.ToString();
        foreach ((string stream, HandledRange range) in _handledLater.RangesOf(state)) handled.Add(state, stream, range);

        owed.AddRange(FindHandledSince(grain, state, handled));
        foreach (OwedEvents one in owed) _fitting[one.Id] = true;
        owed = [.. owed.DistinctBy(static one => (one.Id, one.Part.First, one.Part.Count)).Where(one => !HasLetter(one))];
        await RemoveResentAsync(owed, handled, cancellationToken);
        foreach (OwedEvents one in owed) _added[one.Id] = one.Part.Count;
        return owed;
    }

    private bool HasLetter(OwedEvents owed) => _letters.GetValueOrDefault(owed.Id)?.Events >= owed.Part.Count;

    private async Task LoadLettersAsync(QueueOutbox queue, CancellationToken cancellationToken)
    {
        await foreach (SetAsideRecord letter in queue.Log.ListAsideAsync(long.MaxValue, cancellationToken))
        {
            if (!GrainId.TryParse(letter.Subscriber, out GrainId grain) || !isRestored(grain)) continue;
            _letters[new LetterId(queue, letter.Sequence, letter.Subscription)] = letter with { Content = null, StackTrace = null };
        }
    }

    private async Task LoadInboxesAsync(KeyRange inboxes, CancellationToken cancellationToken)
    {
        await AddAsync(_handledThen, saved.Read);
        if (_backlog.IsTrimmed) await AddAsync(_handledLater, saved.ReadLater);
        await AddAsync(_handledLater, RangeReaders.Of(clerk));

        Task AddAsync(InboxView view, RangeReader read) =>
            view.AddAsync(read(inboxes, RangeReaders.All, cancellationToken), _recordsByStream.Contains);
    }

    // A subscription handles the events of a batch in order, so those between two moments are consecutive.
    private IEnumerable<OwedEvents> FindHandledSince(GrainId grain, string state, InboxView handled) =>
        from stream in handled.RangesOf(state).Select(static one => one.Stream).Distinct()
        from queued in _recordsByStream[stream]
        from index in Enumerable.Range(0, queued.Record.Count)
        let position = new EventPosition(queued.Record.Sequence, index)
        from subscription in handled.HandlersOf(state, stream, position).Except(_handledThen.HandlersOf(state, stream, position))
        where queued.Record.Target == Guid.Empty || queued.Record.Target == subscription
        group index by (queued, subscription) into indexes
        let part = new RecordPart(indexes.Key.queued.Record, indexes.Min(), indexes.Count())
        select new OwedEvents(indexes.Key.queued.Queue, part, indexes.Key.subscription, grain.ToString());

    // An operator may have resent an event since. If that copy still waits, or has failed again, a dead letter would double it.
    private async Task RemoveResentAsync(List<OwedEvents> owed, InboxView handled, CancellationToken cancellationToken)
    {
        foreach (OwedEvents first in owed.DistinctBy(static one => (one.Queue, one.Subscription)).ToList())
        {
            IAsyncEnumerable<StreamRecord> copies = ReadFailedLaterAsync(first, cancellationToken)
                .Concat(ReadWaitingAsync(first, handled, cancellationToken))
                .Where(copy => copy.Target == first.Subscription).DistinctBy(static copy => copy.Sequence);
            await foreach (StreamRecord copy in copies)
            {
                int index = owed.FindIndex(one => one.IsResentAs(copy));
                if (index >= 0) owed.RemoveAt(index);
            }
        }
    }

    private async IAsyncEnumerable<StreamRecord> ReadFailedLaterAsync(
        OwedEvents owed, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach ((LetterId id, SetAsideRecord letter) in _letters.Where(one => one.Key.Subscription == owed.Subscription))
        {
            if (id.Sequence <= _backlog.Tails[id.Queue] || letter.Error == OwedEvents.Reason) continue;
            GetResult copy = await clerk.GetAsync(id.Queue.Keys.Aside(id.Sequence, id.Subscription), cancellationToken);
            if (copy.Found) yield return StreamRecord.Decode(id.Sequence, copy.Value.Span);
        }
    }

    private async IAsyncEnumerable<StreamRecord> ReadWaitingAsync(
        OwedEvents owed, InboxView handled, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        (_, QueuePosition delivered, QueuePosition end) = await owed.Queue.Log.ReadPositionsAsync(cancellationToken);
        long after = handled.States.SelectMany(handled.RangesOf).Where(one => one.Range.Subscription == owed.Subscription)
            .Select(static one => one.Range.Last.Sequence).Append(delivered.Sequence).Append(_backlog.Tails[owed.Queue]).Max();
        while (after < end.Sequence)
        {
            StreamPage page = await owed.Queue.Log.ReadStreamAsync(owed.Part.Record.Stream, after, end.Sequence, cancellationToken);
            foreach (StreamRecord record in page.Records) yield return record;
            after = page.Through;
        }
    }
}
