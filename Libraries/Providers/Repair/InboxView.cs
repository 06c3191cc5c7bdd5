using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Outbox;

namespace Quorleans.Providers.Repair;

/// <summary>The ranges that some inboxes have, or have had at any of several times.</summary>
internal sealed class InboxView
{
    // By the key of a state's record, and then by the name of a stream.
    private readonly Dictionary<string, Dictionary<string, List<HandledRange>>> _states = [];

    /// <summary>The keys of the records of the states that have an inbox.</summary>
    public IEnumerable<string> States => _states.Keys;

    /// <summary>The keys of the inboxes of the states whose keys have a prefix.</summary>
    public static KeyRange RangeOf(ReadOnlySpan<byte> states) =>
        KeyRange.OfPrefix([.. KeyFamilies.Inboxes.Prefix, .. states[KeyFamilies.States.Prefix.Length..]]);

    /// <summary>Adds the ranges of the wanted streams.</summary>
    public async Task AddAsync(IAsyncEnumerable<ScanItem> inboxes, Func<string, bool> isWanted)
    {
        await foreach (ScanItem item in inboxes)
        {
            string key = IndexKeys.Text(item.Key);
            int slash = key.LastIndexOf('/');
            string stream = key[(slash + 1)..];
            if (!isWanted(stream)) continue;
            string state = KeyFamilies.States.Name + key[KeyFamilies.Inboxes.Name.Length..slash];
            foreach (HandledRange range in InboxRanges.Decode(item.Value.Span).All) Add(state, stream, range);
        }
    }

    /// <summary>Adds a range, which replaces its shorter forms.</summary>
    public void Add(string state, string stream, HandledRange range)
    {
        _states.TryAdd(state, []);
        _states[state].TryAdd(stream, []);
        List<HandledRange> ranges = _states[state][stream];
        ranges.RemoveAll(old => old with { Last = range.Last } == range && !old.Last.IsAfter(range.Last));
        ranges.Add(range);
    }

    public IEnumerable<(string Stream, HandledRange Range)> RangesOf(string state) =>
        from stream in _states.GetValueOrDefault(state) ?? []
        from range in stream.Value
        select (stream.Key, range);

    /// <summary>The sequence number of the last event that any of the states has handled through a subscription; 0 for none.</summary>
    public long LastSequenceOf(Guid subscription) => States.SelectMany(RangesOf)
        .Where(one => one.Range.Subscription == subscription).Max(static one => (long?)one.Range.Last.Sequence) ?? 0;

    /// <summary>The subscriptions through which a state has handled an event.</summary>
    public IEnumerable<Guid> HandlersOf(string state, string stream, EventPosition position) =>
        new InboxRanges(queue: 0, [.. _states.GetValueOrDefault(state)?.GetValueOrDefault(stream) ?? []]).HandlersOf(position);
}
