using Quorleans.GrainInterfaces;
using static System.FormattableString;

namespace Quorleans.Hosting;

/// <summary>Merges the nodes' lists. Records of different nodes are one event if they give a subject the same state in a row.</summary>
internal static class EventMerger
{
    private const long TimelyMs = 5000;

    /// <summary>Returns the events, oldest first. Each has the time of its earliest record.</summary>
    public static ListedEvent[] Merge(IReadOnlyDictionary<string, ClusterEvent[]> lists)
    {
        IEnumerable<Record> records = lists.SelectMany(static list => list.Value.Select(change => new Record(list.Key, change)))
            .OrderBy(static record => record.Change.TimeMs).ThenBy(static record => record.Observer, StringComparer.Ordinal);
        List<List<Record>> events = [];
        Dictionary<(string Subject, bool IsNotice), List<Record>> newest = [];
        foreach (Record record in records)
        {
            // One node's notice of flapping must not separate the other nodes' records of the same change.
            (string, bool) key = (record.Change.Subject, record.Change.Kind == EventKinds.Flapping);
            if (!newest.TryGetValue(key, out List<Record>? same) || !Confirms(record, same))
            {
                same = [];
                newest[key] = same;
                events.Add(same);
            }

            same.Add(record);
        }

        HashSet<(string Subject, string? State)> elections = [];
        return [.. events.Select(same => Describe(same, IsOnlyAView(same[0].Change, elections)))];
    }

    private static bool Confirms(Record record, List<Record> earlier)
    {
        ClusterEvent first = earlier[0].Change;
        if (earlier.Exists(other => other.Observer == record.Observer)) return false;
        if (first.Kind == EventKinds.Flapping) return record.Change.TimeMs - first.TimeMs < FlapDamper.CalmMs;
        return first.Kind == record.Change.Kind && first.State == record.Change.State;
    }

    // A node that is cut off records that the others and their leaders are gone. Later it finds a leader that was there all the time.
    private static bool IsOnlyAView(ClusterEvent change, HashSet<(string Subject, string? State)> elections) => change.Kind switch
    {
        EventKinds.NodeDown or EventKinds.NoLeader => true,
        EventKinds.Leader => !elections.Add((change.Subject, change.State)),
        _ => false,
    };

    private static ListedEvent Describe(List<Record> same, bool namesObservers)
    {
        // After an outage, a node that has just started may win the election. Only the survivors know how long the outage was.
        // A node that learns of the event much later has measured only its own absence.
        ClusterEvent first = same[0].Change;
        ClusterEvent best = same.Select(static record => record.Change)
            .FirstOrDefault(change => change.DurationMs is not null && change.TimeMs - first.TimeMs <= TimelyMs, first);
        string[] observers = [.. same.Select(static record => record.Observer).Order(NameOrder.Instance)];
        string text = namesObservers ? $"{best.Text.TrimEnd('.')} (seen by {string.Join(", ", observers)})." : best.Text;
        return new ListedEvent(
            first.TimeMs, best.Kind, best.Level, text, best.Node, best.Group, best.Shard, best.Alarm, best.DurationMs, observers,
            [.. same.Select(static record => record.Id)]);
    }

    private sealed record Record(string Observer, ClusterEvent Change)
    {
        public string Id => Invariant($"{Observer}/{Change.TimeMs}/{Change.Kind}/{Change.Subject}");
    }
}
