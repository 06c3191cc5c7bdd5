using System.Globalization;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using static System.FormattableString;

namespace Quorleans.Client;

/// <summary>Prints each event of a series of lists once. Notes go to standard error, so that a pipe gets only events.</summary>
/// <remarks>
/// Only a node whose leader has timed out records an election as a failover. Until its record arrives, the election looks like a handover.
/// So a handover waits for one more list, and is printed again if a still later list shows that it was a failover.
/// </remarks>
internal sealed class EventPrinter(ClientOutput output, TimeZoneInfo zone, bool isJson)
{
    private const int MostRemembered = 200_000;
    private readonly HashSet<string> _seen = [], _seenFailovers = [];
    private HashSet<string> _listedHandovers = [];
    private IReadOnlyList<string> _missing = [];
    private bool _hasFailed;

    /// <summary>Prints the end of the first list; all of it if the limit is 0.</summary>
    public void WritePast(EventList list, int limit)
    {
        int omitted = limit == 0 ? 0 : Math.Max(0, list.Events.Count - limit);
        if (omitted > 0) output.Error.WriteLine(Invariant($"older events: {omitted}; --limit 0 shows all"));
        if (list.Events.Count == 0) output.Error.WriteLine("no events");
        foreach (ListedEvent change in list.Events.Skip(omitted)) Write(change);
        Remember(list.Events);
        WriteMissing(list);
    }

    /// <summary>Prints the events that no earlier list had.</summary>
    public void WriteNew(EventList list)
    {
        ListedEvent[] ready = [.. list.Events.Where(change => !MustWait(change))];
        _listedHandovers = [.. list.Events.Where(LooksLikeHandover).SelectMany(static change => change.Records)];
        foreach (ListedEvent change in ready.Where(IsNew)) Write(change);
        Remember(ready);
        WriteMissing(list);
        _hasFailed = false;
    }

    /// <summary>Prints the first of a series of failures to get a list.</summary>
    public void WriteFailure(string error)
    {
        if (!_hasFailed) output.Error.WriteLine($"warning: {error.TrimEnd('.')}; still trying");
        _hasFailed = true;
    }

    private static bool LooksLikeHandover(ListedEvent change) => change is { Kind: EventKinds.Leader, DurationMs: null };

    private static bool IsFailover(ListedEvent change) => change is { Kind: EventKinds.Leader, DurationMs: not null };

    private bool MustWait(ListedEvent change) => LooksLikeHandover(change) && IsNew(change) && !_listedHandovers.Overlaps(change.Records);

    private bool IsNew(ListedEvent change) => !(IsFailover(change) ? _seenFailovers : _seen).Overlaps(change.Records);

    private void Remember(IReadOnlyList<ListedEvent> events)
    {
        if (_seen.Count > MostRemembered)
        {
            _seen.Clear();
            _seenFailovers.Clear();
        }

        _seen.UnionWith(events.SelectMany(static change => change.Records));
        _seenFailovers.UnionWith(events.Where(IsFailover).SelectMany(static change => change.Records));
    }

    private void WriteMissing(EventList list)
    {
        if (list.Missing.Except(_missing).Any())
            output.Error.WriteLine($"warning: no list from {string.Join(", ", list.Missing)} (not up, or older than 0.9)");
        _missing = list.Missing;
    }

    private void Write(ListedEvent change)
    {
        if (isJson) WriteJson(change);
        else WriteText(change);
    }

    private void WriteText(ListedEvent change)
    {
        DateTimeOffset time = TimeZoneInfo.ConvertTime(DateTimeOffset.FromUnixTimeMilliseconds(change.TimeMs), zone);
        output.WriteWrapped(Invariant($"{time:yyyy-MM-dd HH:mm:ss}  {change.Level,-7}  "), change.Text);
    }

    private void WriteJson(ListedEvent change) => output.WriteJson(line =>
    {
        DateTimeOffset time = DateTimeOffset.FromUnixTimeMilliseconds(change.TimeMs);
        line.WriteString("time", time.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture));
        line.WriteNumber("timeMs", change.TimeMs);
        line.WriteString("kind", change.Kind);
        line.WriteString("level", change.Level);
        line.WriteString("text", change.Text);
        if (change.Node is { } node) line.WriteString("node", node);
        if (change.Group is { } group) line.WriteString("group", group);
        if (change.Shard is { } shard) line.WriteNumber("shard", shard);
        if (change.Alarm is { } alarm) line.WriteString("alarm", alarm);
        if (change.DurationMs is { } durationMs) line.WriteNumber("durationMs", durationMs);
        line.WriteStartArray("seenBy");
        foreach (string observer in change.SeenBy) line.WriteStringValue(observer);
        line.WriteEndArray();
    });
}
