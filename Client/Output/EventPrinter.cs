using System.Globalization;
using Quorleans.Hosting;
using static System.FormattableString;

namespace Quorleans.Client;

/// <summary>Prints each event of a series of lists once. Notes go to standard error, so that a pipe gets only events.</summary>
internal sealed class EventPrinter(ClientOutput output, TimeZoneInfo zone, bool isJson)
{
    private const int MostRemembered = 200_000;
    private readonly HashSet<string> _seen = [];
    private IReadOnlyList<string> _missing = [];
    private bool _hasFailed;

    /// <summary>Prints the end of the first list; all of it if the limit is 0.</summary>
    public void WritePast(EventList list, int limit)
    {
        int omitted = limit == 0 ? 0 : Math.Max(0, list.Events.Count - limit);
        if (omitted > 0) output.Error.WriteLine(Invariant($"older events: {omitted}; --limit 0 shows all"));
        if (list.Events.Count == 0) output.Error.WriteLine("no events");
        _seen.UnionWith(list.Events.Take(omitted).SelectMany(static change => change.Records));
        WriteNew(list);
    }

    /// <summary>Prints the events that no earlier list had.</summary>
    public void WriteNew(EventList list)
    {
        foreach (ListedEvent change in list.Events.Where(change => !change.Records.Any(_seen.Contains)))
        {
            if (isJson) WriteJson(change);
            else WriteText(change);
        }

        if (_seen.Count > MostRemembered) _seen.Clear();
        _seen.UnionWith(list.Events.SelectMany(static change => change.Records));
        if (list.Missing.Except(_missing).Any())
            output.Error.WriteLine($"warning: no list from {string.Join(", ", list.Missing)} (not up, or older than 0.9)");
        _missing = list.Missing;
        _hasFailed = false;
    }

    /// <summary>Prints the first of a series of failures to get a list.</summary>
    public void WriteFailure(string error)
    {
        if (!_hasFailed) output.Error.WriteLine($"warning: {error.TrimEnd('.')}; still trying");
        _hasFailed = true;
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
