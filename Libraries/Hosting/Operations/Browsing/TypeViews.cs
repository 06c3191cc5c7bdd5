using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Providers;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.States;

namespace Quorleans.Hosting.Browsing;

/// <summary>The grain types, and the grains of one type: all of them, by key, or by an index. Nothing is counted.</summary>
internal static class TypeViews
{
    private const int MostTypes = 1_000, PreviewBytes = 140, MostPreviewedBytes = 16 << 10;

    public static async Task<View> ListTypesAsync(Visit visit)
    {
        List<Place> places = await visit.Catalog.ScopesAsync(default, visit.Stop)
            .SelectMany(scope => visit.Catalog.TypesAsync(scope, visit.Stop).Select(type => new Place(scope, type)))
            .Take(MostTypes).ToListAsync(visit.Stop);
        IEnumerable<Html> scopes = places.GroupBy(static place => place.Scope).Select(static scope => Show.Section(
            $"Service {Show.Name(scope.Key.ServiceId)}" + (scope.Key.KeyPrefix is "" ? "" : $", prefix {Show.Name(scope.Key.KeyPrefix)}"),
            $"<ul class=\"types\">{scope.Select(static place => Html.Of($"<li>{Show.Link(place.To("type"), place.Name)}</li>"))}</ul>"));
        Html? note = places.Count switch
        {
            0 => Show.Note("No grain state is stored."),
            MostTypes => Show.Note("There may be more types. The command “quorleans grains types” lists all."),
            _ => null,
        };
        return new View("Grains", $"{scopes}{note}");
    }

    public static async Task<View> ShowTypeAsync(Visit visit)
    {
        Place place = await Place.OfAsync(visit);
        Task<StoredIndex[]> reading = StoredIndex.ListAsync(visit.Store, place.Scope, place.Type, visit.Stop);
        Html result = visit.Text("index") is null ? await ListAsync(visit, place) : await LookUpAsync(visit, place, await reading);
        string label = place.Names.FormOf(place.Type) == KeyForm.Decimal ? "Key" : "Key, or its beginning";
        Html search = Show.Form(place.To("type"), "Search", Show.Field(label, "search", visit.Text("search")));
        IEnumerable<Html> lookups = (await reading).Select(index => Show.Form(
            To(place, index), "Look up",
            Show.Field($"Index {Show.Name(index.Name)} ({index.ValueType})", "value", IsAsked(visit, index) ? visit.Text("value") : null),
            Show.Field("up to (optional)", "last", IsAsked(visit, index) ? visit.Text("last") : null)));
        return new View(place.Name, $"<section>{search}{lookups}</section>{result}") { Trail = Show.Link(new Address("grains"), "Grains") };
    }

    private static Address To(Place place, StoredIndex index) =>
        place.To("type").WithName("index", index.Name).WithName("state", index.StateName).With("revision", index.Version);

    private static bool IsAsked(Visit visit, StoredIndex index) => index.Name == visit.Name("index")
        && index.StateName == (visit.Name("state") ?? index.StateName) && index.Version == (visit.Number("revision") ?? index.Version);

    private static async Task<Html> ListAsync(Visit visit, Place place)
    {
        string search = visit.Text("search") ?? "";
        byte[] from = StateCatalog.ReadToken(place.Scope, place.Type, visit.Text("from"))
            ?? throw new ArgumentException("The address has no position of this list.");
        (GrainId meant, byte[] start, GrainId[] others) = ReadSearch(place, search);
        List<Html?[]> rows = [];
        foreach (GrainId grain in from.Length == 0 ? others : []) rows.AddRange(await ReadRowsAsync(visit, place, grain, null));
        (Address? next, long bytes) = (null, 0);
        await foreach (StateEntry entry in visit.Catalog.SearchAsync(place.Scope, place.Type, start, from, Visit.PageRows + 1, visit.Stop))
        {
            if (rows.Count >= Visit.PageRows || bytes > Visit.PageBytes)
            {
                next = place.To("type").With("search", visit.Text("search")).With("from", StateCatalog.TokenOf(entry));
                break;
            }

            rows.Add(RowOf(place, entry));
            bytes += entry.Record.Content.Length;
        }

        // A deleted grain is in no list, but it has a history.
        Html? deleted = rows.Count > 0 || search.Length == 0 ? null : Show.Next(place.To("history", meant), "Look for it in the archive");
        return Show.Section("States", $"{TableOf(rows, "No state was found.")}{Show.Next(next)}{deleted}");
    }

    // Returns the grain that a search names, the beginning of the stored keys that fit, and the grains that fit without that beginning.
    private static (GrainId Meant, byte[] Start, GrainId[] Others) ReadSearch(Place place, string search)
    {
        (GrainName name, KeyForm? form) = (GrainName.Parse(place.Type, search, null), place.Names.FormOf(place.Type));
        GrainId[] grains = form is { } known ? name.In(known) : [.. name.Readings.Select(static one => one.Grain)];
        byte[] start = name.In(form ?? KeyForm.Stored)[^1].Key.AsSpan().ToArray();
        if (search.Length > 0 && search.All(static letter => char.IsAsciiHexDigit(letter) || letter is '-' or 'x'))
        {
            // The first hexadecimal digits of an integer say nothing about its decimal ones, so only extensions may follow.
            if (form == KeyForm.Decimal) start = [.. start, (byte)'+'];
            if (form == KeyForm.Guid) start = Encoding.ASCII.GetBytes(search.Replace("-", "", StringComparison.Ordinal).ToLowerInvariant());
        }

        return (name.In(form ?? KeyForm.Guid)[^1], start, [.. grains.Where(grain => !grain.Key.AsSpan().StartsWith(start))]);
    }

    private static async Task<Html> LookUpAsync(Visit visit, Place place, StoredIndex[] indexes)
    {
        StoredIndex index = Array.Find(indexes, one => IsAsked(visit, one)) ?? throw new ArgumentException("The type has no such index.");
        (string value, string? last) = (visit.Text("value") ?? "", visit.Text("last"));
        IEnumerable<StateIndexes> providers = visit.Services.GetServices<IndexedProvider>()
            .Select(provider => visit.Services.GetRequiredKeyedService<StateIndexes>(provider.Name));
        GrainPage<GrainId> page;
        try
        {
            page = await index.FindAsync(
                visit.Store, providers, (value, last is [_, ..] ? last : value), Visit.PageRows, visit.Text("from"), visit.Stop);
        }
        catch (Exception e) when (e is ArgumentException or IndexNotReadyException)
        {
            return Show.Warning(e.Message);
        }

        Html?[][][] rows = await Task.WhenAll(page.Items.Select(grain => ReadRowsAsync(visit, place, grain, index.StateName)));
        Address? next =
            page.Continuation is { } token ? To(place, index).With("value", value).With("last", last).With("from", token) : null;
        return Show.Section(
            $"Found by {Show.Name(index.Name)}",
            $"{TableOf(rows.SelectMany(static some => some), "No grain was found.")}{Show.Next(next)}");
    }

    private static async Task<Html?[][]> ReadRowsAsync(Visit visit, Place place, GrainId grain, string? name) =>
        await GrainViews.ListStates(visit, place, grain, name).Take(Visit.PageRows).Select(entry => RowOf(place, entry))
            .ToArrayAsync(visit.Stop);

    private static Html TableOf(IEnumerable<Html?[]> rows, string ifEmpty) =>
        Show.Table(["Key", "State", "Size", "Version", "Content"], rows, ifEmpty);

    private static Html?[] RowOf(Place place, StateEntry entry) =>
    [
        place.LinkTo(entry.Grain), Html.Of($"{Show.Name(entry.Name)}"), Show.Cell(entry.Record.Exists ? Show.Size(entry.Bytes) : "cleared"),
        Show.Cell(entry.Version), PreviewOf(place, entry),
    ];

    private static Html? PreviewOf(Place place, StateEntry entry)
    {
        if (entry.Damage is not null) return $"<span class=\"bad\">damaged</span>";
        if (!entry.Record.Exists) return null;
        if (entry.Record.IsInParts || entry.Bytes > MostPreviewedBytes) return $"<span class=\"soft\">large</span>";
        if (!StateText.IsJson(entry.Record.Content.Span)) return $"<span class=\"soft\">not JSON</span>";
        string json = Encoding.UTF8.GetString(PlainState.Of(entry.Record.Content, place.ShapeOf(entry.Name)));
        return $"<code class=\"soft\">{Show.Preview(json, PreviewBytes)}</code>";
    }
}
