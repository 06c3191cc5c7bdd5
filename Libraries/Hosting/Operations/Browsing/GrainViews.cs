using Microsoft.AspNetCore.Http;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Hosting.Browsing;

/// <summary>One grain: its states, its reminders, and its events in outboxes. The grain itself is never called.</summary>
internal static class GrainViews
{
    private const int MostTrees = 5, MostRows = 200;

    public static async Task<View> ShowAsync(Visit visit)
    {
        Place place = await Place.OfAsync(visit);
        GrainId grain = await place.FindGrainAsync(visit);
        Html[] parts = await Task.WhenAll(
            ShowStatesAsync(visit, place, grain), ShowRemindersAsync(visit, place, grain), ShowEventsAsync(visit, place, grain));
        return new View(place.NameOf(grain), $"<div class=\"beside\"><div>{parts[0]}</div><div>{parts[1]}{parts[2]}</div></div>")
        {
            Trail = place.Trail,
        };
    }

    /// <summary>Sends a state's bytes as a file.</summary>
    /// <returns>The view that says why there is none; null after the file.</returns>
    public static async Task<View?> DownloadAsync(Visit visit)
    {
        Place place = await Place.OfAsync(visit);
        StateKey key = place.Scope.StateOf(await place.FindGrainAsync(visit), visit.Name("state") ?? "");
        if ((await StoreOf(visit).ReadAsync(key, visit.Stop)).Content is not { } content)
            return new View("Not found", Show.Note("The state is missing or cleared.")) { Status = StatusCodes.Status404NotFound };
        await visit.SendFileAsync("state.bin", content);
        return null;
    }

    /// <summary>The states of a grain, or only that with a name.</summary>
    public static IAsyncEnumerable<StateEntry> ListStates(Visit visit, Place place, GrainId grain, string? name) =>
        visit.Catalog.ListAsync(place.Scope, grain, visit.Stop).Where(entry => entry.Name == (name ?? entry.Name))
            .Take(name is null ? MostRows : 1);

    private static StateStore StoreOf(Visit visit) => new(visit.Store, KeyValueLimits.Default, int.MaxValue);

    private static async Task<Html> ShowStatesAsync(Visit visit, Place place, GrainId grain)
    {
        List<Html> states = [];
        await foreach (StateEntry entry in ListStates(visit, place, grain, visit.Name("state")))
        {
            Address To(string view) => place.To(view, grain).WithName("state", entry.Name);
            (long version, Html body) = states.Count < MostTrees
                ? await ReadAsync(visit, entry, new ValueTree(To("grain"), place, entry.Name))
                : (entry.Version, Html.Of($"<p>{Show.Link(To("grain"), "Show this state")}</p>"));
            Html? download = entry is { Record.Exists: true, Damage: null } ? Html.Of($" · {Show.Link(To("download"), "Download")}") : null;
            states.Add(Show.Section(
                $"State “{Show.Name(entry.Name)}”",
                $"<p class=\"soft\">{Show.Size(entry.Bytes)} · version {version} · "
                + $"{Show.Link(To("history"), "History")}{download}</p>{body}"));
        }

        if (states.Count == MostRows) states.Add(Show.Note("There may be more states. The list of the grain's type has all."));
        if (states.Count > 0) return $"{states}";
        return Show.Section("States", $"{Show.Note("No state is stored.")}<p>{Show.Link(place.To("history", grain), "History")}</p>");
    }

    private static async Task<(long Version, Html Body)> ReadAsync(Visit visit, StateEntry entry, ValueTree tree)
    {
        const string lacksParts = "Parts of this state are missing, or a grain has just replaced it. Reload the page.";
        if (entry.Damage is { } damage) return (entry.Version, Html.Of($"{Show.Warning(damage)}{Show.Bytes(entry.Record.Content.Span)}"));
        if (!entry.Record.Exists) return (entry.Version, Show.Note("The state is cleared."));
        if (!entry.Record.IsInParts) return (entry.Version, tree.OfState(visit, entry.Record.Content, isWhole: true));
        if (entry.Bytes <= ValueTree.MostBytes)
        {
            (StateETag etag, ReadOnlyMemory<byte>? content, _) = await StoreOf(visit).ReadAsync(entry.Key, true, visit.Stop);
            return (etag.Version, content is { } whole ? tree.OfState(visit, whole, isWhole: true) : Show.Warning(lacksParts));
        }

        GetResult first = await visit.Store.GetAsync(entry.Key.Part(entry.Record.Write, 0), visit.Stop);
        if (!first.Found) return (entry.Version, Show.Warning(lacksParts));
        Html note = Show.Warning($"The state is large. This is its first {Show.Size(first.Value.Length)}, and the download has all of it.");
        return (entry.Version, Html.Of($"{note}{tree.OfState(visit, first.Value, isWhole: false)}"));
    }

    private static async Task<Html> ShowRemindersAsync(Visit visit, Place place, GrainId grain)
    {
        try
        {
            List<Html?[]> rows = await new ReminderCatalog(RangeReaders.Of(visit.Store))
                .ListAsync(new ScopeFilter(place.Scope.ServiceId, null), grain, visit.Stop).Take(MostRows)
                .Select(found => ReminderViews.CellsOf(found.Entry, visit)).ToListAsync(visit.Stop);
            return Show.Section("Reminders", $"{Show.Table(["Name", "Period", "Next"], rows, "None.")}{MoreThan(rows.Count)}");
        }
        catch (Providers.QuorleansStorageException e) when (e.Error == ClerkError.Invalid)
        {
            return Show.Section("Reminders", Show.Warning(e.Message));
        }
    }

    private static async Task<Html> ShowEventsAsync(Visit visit, Place place, GrainId grain)
    {
        byte[] tag = place.Scope.StateOf(grain, "").Tag;
        List<StreamStore> providers = await StreamStore.ListAsync(visit.Store, TimeProvider.System, visit.Stop).ToListAsync(visit.Stop);
        List<Html?[]>[] queues = await Task.WhenAll(providers.SelectMany(static provider => provider.Outboxes).Select(async outbox =>
            await outbox.ListAsync(tag, visit.Stop).SelectMany(RowsOf).Take(MostRows).ToListAsync(visit.Stop)));
        Html?[][] rows = [.. queues.SelectMany(static some => some).Take(MostRows)];
        return Show.Section(
            "Waiting events", $"{Show.Table(["Stream", "Sent", "Size"], rows, "None is in an outbox.")}{MoreThan(rows.Length)}");
    }

    private static IEnumerable<Html?[]> RowsOf(OutboxEntry entry) => entry.Records?.Select(static record => new Html?[]
    {
        Html.Of($"{Show.Name(record.Stream.Namespace.Span)}/{Show.Name(record.Stream.Key.Span)}"), Show.Cell(Show.Time(record.SentAt)),
        Show.Cell(Show.Size(record.Events.Length)),
    }) ?? [[Html.Of($"<span class=\"bad\">an unknown format</span>"), null, null]];

    private static Html? MoreThan(int rows) => rows < MostRows ? null : Show.Note($"These are the first {MostRows}.");
}
