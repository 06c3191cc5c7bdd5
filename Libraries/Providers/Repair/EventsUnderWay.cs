using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.States;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Repair;

/// <summary>The facts that <see cref="RewoundEvents"/> needs. They are read before the restore writes anything, and never change.</summary>
internal sealed class EventsUnderWay
{
    private EventsUnderWay(SavedBacklog backlog, Dictionary<LetterId, SetAsideRecord> lettersNow)
    {
        Backlog = backlog;
        LettersNow = lettersNow;
        RecordsByStream = backlog.Records.ToLookup(static one => one.Queue.InboxNameOf(one.Record.Stream));
        LettersThenByGrain = backlog.Letters.ToLookup(static letter => letter.Subscriber);
    }

    /// <summary>The events that were under way at the restore point.</summary>
    public SavedBacklog Backlog { get; }

    /// <summary>Those in outboxes and queues, by the name that inboxes have for their stream.</summary>
    public ILookup<string, QueuedRecord> RecordsByStream { get; }

    /// <summary>Those that were dead letters.</summary>
    public ILookup<string, OwedEvents> LettersThenByGrain { get; }

    /// <summary>The present dead letters of the restored grains.</summary>
    public IReadOnlyDictionary<LetterId, SetAsideRecord> LettersNow { get; }

    /// <summary>The grains' inboxes for these streams at the restore point.</summary>
    public InboxView HandledThen { get; } = new();

    /// <summary>The same at any later time. Some of their states may have been deleted since.</summary>
    public InboxView HandledLater { get; } = new();

    /// <param name="clerk">A Clerk for system keys.</param>
    /// <param name="saved">The source of the restore.</param>
    public static async Task<EventsUnderWay> ReadAsync(
        IClerk clerk, SavedStore saved, RestoredGrains grains, CancellationToken cancellationToken)
    {
        SavedBacklog backlog = new(clerk, saved);
        Dictionary<LetterId, SetAsideRecord> letters = [];
        await foreach (StreamStore provider in StreamStore.ListAsync(clerk, TimeProvider.System, cancellationToken))
        {
            if (!provider.Name.StartsWith(StreamStore.NameOf(grains.ServiceId, provider: ""), StringComparison.Ordinal)) continue;
            await backlog.AddAsync(provider, cancellationToken);
            foreach (QueueOutbox queue in provider.Outboxes) await AddLettersAsync(queue);
        }

        EventsUnderWay events = new(backlog, letters);
        if (events.RecordsByStream.Count == 0) return events;
        foreach (KeyRange inboxes in grains.StatePrefixes.Select(static prefix => InboxView.RangeOf(prefix.Span)))
        {
            await AddInboxesAsync(events.HandledThen, saved.Read, inboxes);
            if (backlog.IsTrimmed) await AddInboxesAsync(events.HandledLater, saved.ReadLater, inboxes);
            await AddInboxesAsync(events.HandledLater, RangeReaders.Of(clerk), inboxes);
        }

        return events;

        async Task AddLettersAsync(QueueOutbox queue)
        {
            await foreach (SetAsideRecord letter in queue.Log.ListAsideAsync(long.MaxValue, cancellationToken))
            {
                if (!GrainId.TryParse(letter.Subscriber, out GrainId grain) || !grains.Includes(grain)) continue;
                letters[new LetterId(queue, letter.Sequence, letter.Subscription)] = letter with { Content = null, StackTrace = null };
            }
        }

        Task AddInboxesAsync(InboxView view, RangeReader read, KeyRange inboxes) =>
            view.AddAsync(read(inboxes, RangeReaders.All, cancellationToken), events.RecordsByStream.Contains);
    }

    /// <summary>The records that no inbox of the restored grains knows. Handlers without an inbox leave no trace.</summary>
    public QueuedRecord[] FindOfOthers()
    {
        HashSet<string> known = [.. HandledLater.States.SelectMany(HandledLater.RangesOf).Select(static one => one.Stream)];
        return [.. RecordsByStream.Where(stream => !known.Contains(stream.Key)).SelectMany(static stream => stream)];
    }
}

/// <summary>The grains of a restore.</summary>
/// <param name="StatePrefixes">The prefixes of the keys of their states.</param>
internal sealed record RestoredGrains(string ServiceId, IEnumerable<ReadOnlyMemory<byte>> StatePrefixes, Func<GrainId, bool> Includes);
