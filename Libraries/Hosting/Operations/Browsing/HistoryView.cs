using Microsoft.AspNetCore.Http;
using Quorleans.Archive;
using Quorleans.Providers.States;

namespace Quorleans.Hosting.Browsing;

/// <summary>The writes of a grain's states from the archive, the difference between two, and the command that restores one.</summary>
internal sealed class HistoryView(Visit visit, ArchiveReader archive, Place place, GrainId grain)
{
    private const int RowDifferences = 4, MostDifferences = 200, RowValueBytes = 160, ValueBytes = 1_000, MostRowBytes = 1 << 20;
    private readonly string? _state = visit.Name("state");
    private readonly long? _before = visit.Number("before"), _first = visit.Number("from"), _second = visit.Number("to");
    private readonly bool _showsAll = visit.Text("since") == "start";

    private long SinceMs => _showsAll ? 0 : visit.Now.AddDays(-1).ToUnixTimeMilliseconds();

    private Address Here =>
        place.To("history", grain).WithName("state", _state).With("since", _showsAll ? "start" : null).With("before", _before);

    public static async Task<View> ShowAsync(Visit visit, ArchiveAccess archive, Func<Task<ClusterOverview>>? assess)
    {
        Place place = await Place.OfAsync(visit);
        GrainId grain = await place.FindGrainAsync(visit);
        Task<Html?> warning = WarnAsync(assess, visit.Stop);
        View view = await archive.ReadAsync(reader => new HistoryView(visit, reader, place, grain).CreateAsync(), visit.Stop)
            ?? new View("", Show.Note("A history needs an archive, and this process has no setting for one. "
                + "Set Orleans:Quorleans:Archive in an application's silos, or --archive in the server."));
        Html? above = await warning;
        return view with
        {
            Title = $"History of {place.NameOf(grain)}", Trail = $"{place.Trail} › {place.LinkTo(grain)}", Body = $"{above}{view.Body}",
        };
    }

    private static async Task<Html?> WarnAsync(Func<Task<ClusterOverview>>? assess, CancellationToken cancellationToken)
    {
        if (assess is null) return null;
        ClusterOverview cluster = await assess().WaitAsync(cancellationToken);
        if (ArchiveAlarms.Find(cluster) is not { } alarm) return null;
        string effect = ArchiveAlarms.StatusOf(cluster.Nodes) is { IsForeign: true }
            ? "This is the history of another store. A restore would bring that store's data into this one."
            : "This history may lack the newest changes.";
        return Show.Warning($"{effect}\n{alarm.Text}");
    }

    // A rounded time would name the restore point before the write.
    private static string TimeOf(StateVersion version) => (version.IsEarlier ? "before " : "") + TimeRange.FormatExactly(version.TimeMs);

    private static bool IsKnown(StateVersion? version) => version is not { Content: null, Bytes: not null };

    private static string SizeOf(StateVersion? version) => version?.Bytes is { } bytes ? Show.Size(bytes) : "cleared";

    private Html Compare(StateVersion? before, StateVersion after, int most, int valueBytes)
    {
        if (!IsKnown(before) || !IsKnown(after))
            return Show.Note($"Too large to compare here: {(before is null ? "new" : SizeOf(before))}, then {SizeOf(after)}.");
        StateDifference[] found = [.. StateDifference.Find(before?.Content, after.Content, place.ShapeOf(after.Name)).Take(most + 1)];
        if (found.Length == 0) return $"<span class=\"soft\">No difference.</span>";
        return $"<ul class=\"changes\">{found.Take(most).Select(Line)}{(found.Length > most ? Html.Of($"<li>and more</li>") : null)}</ul>";

        Html Line(StateDifference one)
        {
            Html? path = one.Path.Length == 0 ? null : Html.Of($"<span class=\"name\">{Value(one.Path)}:</span> ");
            return one.Focus() switch
            {
                { Before: { } old, After: { } now } => Html.Of($"<li>{path}<del>{Value(old)}</del> → <ins>{Value(now)}</ins></li>"),
                { Before: { } old } => Html.Of($"<li>{path}<del class=\"alone\">{Value(old)}</del></li>"),
                _ => Html.Of($"<li>{path}<ins class=\"alone\">{Value(one.After!)}</ins></li>"),
            };
        }

        string Value(string json) => Show.Preview(json, valueBytes);
    }

    private IAsyncEnumerable<StateVersion> Read(bool withParts) =>
        new StateHistory(archive, place.Scope, grain) { OnlyRecordOf = withParts ? null : _state }.ReadAsync(SinceMs, visit.Stop)
            .Where(version => version.Name == (_state ?? version.Name));

    private async Task<View> CreateAsync()
    {
        if (archive.Listing.Bases.Count == 0)
            return new View("", Show.Note("The archive has no restore point until its first base is complete."));
        Dictionary<string, StateVersion> latest = [];
        Queue<Write> rows = new();
        (Write? chosen, StateVersion? first, bool hasOlder, bool isOvertaken) = (null, null, false, false);
        await foreach (StateVersion whole in Read(withParts: false))
        {
            StateVersion version = whole.Bytes > MostRowBytes ? whole with { Content = null } : whole;
            Write write = new(latest.GetValueOrDefault(version.Name), version);
            latest[version.Name] = version;
            if (version.Version == _first) first = version;
            bool isListed = !(version.Version >= _before);
            if (_second is null ? isListed : version.Version == _second) (chosen, isOvertaken) = (write, false);
            else isOvertaken |= chosen?.After is { } earlier && earlier.Name == version.Name && earlier.TimeMs == version.TimeMs;
            if (isListed) rows.Enqueue(write);
            hasOlder |= rows.Count > Visit.PageRows && rows.TryDequeue(out _);
        }

        Html timeline = ShowTimeline([.. rows.Reverse()], chosen?.After, hasOlder);
        if (chosen is null && _second is null) return new View("", timeline);
        if (chosen is null || (_first is not null && first is null))
        {
            Html missing = Show.Warning("The history has no such version. It may be older than the part that was read.");
            return new View("", $"{missing}{timeline}") { Status = StatusCodes.Status404NotFound };
        }

        Html details = await ShowVersionAsync(_first is null ? chosen : chosen with { Before = first }, isOvertaken);
        string order = _second is null ? "" : "first";
        return new View("", $"<div class=\"beside\"><div>{timeline}</div><div class=\"{order}\">{details}</div></div>");
    }

    private Html ShowTimeline(Write[] rows, StateVersion? chosen, bool hasOlder)
    {
        IEnumerable<Html> items = rows.Select(row => Html.Of($"""
            <li{(row.After.Version == chosen?.Version ? Html.Of($" aria-current=\"true\"") : null)}>
            {Show.Link(Here.With("to", row.After.Version), TimeOf(row.After))}
            <span class="soft">{Show.Name(row.After.Name)} · version {row.After.Version} · {SizeOf(row.After)}</span>
            <div>{Compare(row.Before, row.After, RowDifferences, RowValueBytes)}</div></li>
            """));
        Html? more = hasOlder ? Show.Next(Here.With("before", rows[^1].After.Version), "Older changes")
            : _showsAll ? null
            : Show.Next(Here.With("since", "start"), "Read the whole archive");
        Html? none = rows.Length > 0 ? null : Show.Note($"The archive has no write of this state{(_showsAll ? "" : " in the last day")}.");
        return Show.Section("Changes", $"<ol class=\"timeline\">{items}</ol>{none}{more}");
    }

    private async Task<Html> ShowVersionAsync(Write write, bool isOvertaken)
    {
        (StateVersion? before, StateVersion after) = write;
        bool fits = after.Bytes is not > ValueTree.MostBytes && before?.Bytes is not > ValueTree.MostBytes;
        if (fits && !(IsKnown(before) && IsKnown(after))
            && await StateHistory.FindPairAsync(Read(withParts: true), before?.Version, after.Version) is var (one, other))
            (before, after) = (one, other);

        Html form = Show.Form(
            Here, "Compare", Show.Field("From version", "from", FormattableString.Invariant($"{before?.Version}")),
            Show.Field("To version", "to", FormattableString.Invariant($"{after.Version}")));
        Html tree = after.Content is { } content
            ? new ValueTree(Here.With("from", _first).With("to", after.Version), place, after.Name).OfState(visit, content, isWhole: true)
            : Show.Note(IsKnown(after) ? "The state was cleared." : "It is too large to show. “quorleans grains history” compares it.");
        return $"{Show.Section("Difference", $"{form}<div id=\"difference\">{Compare(before, after, MostDifferences, ValueBytes)}</div>")}"
            + $"{Show.Section(FormattableString.Invariant($"Version {after.Version}"), tree)}"
            + $"{Show.Section("Restore this version", ShowRestore(after, isOvertaken))}";
    }

    // A command restores a point in time. For an overtaken version it would write another value, or remove the state.
    private Html ShowRestore(StateVersion version, bool isOvertaken)
    {
        if (isOvertaken)
            return Show.Note("It was replaced before the next restore point, so it cannot be restored. Choose an earlier or later one.");
        if (RestoreCommand.For(place.Names, place.Scope, grain, version.TimeMs) is not { } command)
        {
            return Show.Note("The name of the type or the service has a slash, or characters that shells read differently, so there is no "
                + $"command to copy. The time for “quorleans archive restore --at” is {TimeRange.FormatExactly(version.TimeMs)}.");
        }

        string providers = place.Scope.KeyPrefix.Length == 0 ? "all storage providers" : "the provider with this prefix";
        return $"""
            <pre id="command">{command}</pre>
            <p><button type="button" id="copy">Copy</button> <span id="copied" role="status"></span></p>
            {Show.Note($"It previews the restore of this grain's reminders, and of its states in {providers}. Add --yes to write them.")}
            """;
    }

    /// <summary>A version, and the one to compare it with; null if the state did not exist.</summary>
    private sealed record Write(StateVersion? Before, StateVersion After);
}
