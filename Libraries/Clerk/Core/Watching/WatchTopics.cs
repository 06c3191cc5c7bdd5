using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>All watches of the same keys, which share the events.</summary>
/// <param name="range">The keys.</param>
internal sealed class WatchTopic(KeyRange range)
{
    public KeyRange Range => range;

    /// <summary>Watches that have every change up to the highest revision read.</summary>
    public HashSet<WatchMember> Members { get; } = [];

    /// <summary>Watches that are still at other revisions.</summary>
    public HashSet<WatchMember> Joiners { get; } = [];

    public List<WatchEvent> Pending { get; } = [];

    public bool IsEmpty => Members.Count + Joiners.Count == 0;
}

/// <summary>
/// Finds the topics of a changed key. Single keys and prefixes are found by their bytes in constant time; other ranges are searched one by one.
/// </summary>
internal sealed class WatchTopics
{
    private readonly Dictionary<ReadOnlyMemory<byte>, WatchTopic> _keys = new(KeyComparer.Instance);
    private readonly SortedList<int, Dictionary<ReadOnlyMemory<byte>, WatchTopic>> _prefixes = [];
    private readonly List<WatchTopic> _others = [];

    public int Count { get; private set; }

    /// <summary>Finds the topic of a range, or adds it.</summary>
    public WatchTopic Get(KeyRange range)
    {
        if (DictionaryOf(range, isNew: true) is not { } topics)
        {
            foreach (WatchTopic other in _others)
                if (other.Range.Contains(range) && range.Contains(other.Range)) return other;
            WatchTopic added = new(range);
            _others.Add(added);
            Count++;
            return added;
        }

        if (topics.TryGetValue(range.From, out WatchTopic? topic)) return topic;
        topics.Add(range.From, topic = new WatchTopic(range));
        Count++;
        return topic;
    }

    /// <summary>Removes a topic without watches.</summary>
    public void Remove(WatchTopic topic)
    {
        if (DictionaryOf(topic.Range, isNew: false) is not { } topics) _others.Remove(topic);
        else topics.Remove(topic.Range.From);
        Count--;
    }

    /// <summary>Finds the topics of a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="found">Receives the topics.</param>
    public void Find(ReadOnlySpan<byte> key, List<WatchTopic> found)
    {
        if (_keys.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out WatchTopic? exact)) found.Add(exact);
        foreach ((int length, Dictionary<ReadOnlyMemory<byte>, WatchTopic> topics) in _prefixes)
        {
            if (length > key.Length) break;
            if (topics.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key[..length], out WatchTopic? topic)) found.Add(topic);
        }

        foreach (WatchTopic other in _others)
            if (other.Range.Contains(key)) found.Add(other);
    }

    /// <summary>Adds all watched ranges to a list.</summary>
    public void AddRanges(List<KeyRange> ranges)
    {
        foreach (WatchTopic topic in _keys.Values) ranges.Add(topic.Range);
        foreach (Dictionary<ReadOnlyMemory<byte>, WatchTopic> topics in _prefixes.Values)
            foreach (WatchTopic topic in topics.Values) ranges.Add(topic.Range);
        foreach (WatchTopic topic in _others) ranges.Add(topic.Range);
    }

    private Dictionary<ReadOnlyMemory<byte>, WatchTopic>? DictionaryOf(KeyRange range, bool isNew)
    {
        if (range.IsKey) return _keys;
        if (!range.IsPrefix) return null;
        if (!_prefixes.TryGetValue(range.From.Length, out Dictionary<ReadOnlyMemory<byte>, WatchTopic>? topics) && isNew)
            _prefixes.Add(range.From.Length, topics = new(KeyComparer.Instance));
        return topics;
    }
}
