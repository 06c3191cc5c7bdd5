using System.Text.Json;

namespace Quorleans.Client.States.Databases;

/// <summary>Finds the grains of the rows that Orleans' ADO.NET provider writes, and asks the user for everything that a row
/// lacks.</summary>
/// <remarks>
/// A row has the state's name, but no grain type: all grains with one key share the row of a name. A string key that looks like a
/// hexadecimal number is stored as that number, without its case and its leading zeros.
/// </remarks>
internal sealed class SqlLayout
{
    private const int MostAsked = 30;
    private static readonly StateMap Subscriptions = new(DatabaseSource.Subscriptions, "pubsubrendezvous", StateMap.String, 0);
    private readonly StateMap[] _maps;
    private readonly ILookup<(KeyForm, SqlKey), string> _listed;
    private readonly Dictionary<StateMap, string> _classes = [];
    private readonly SortedDictionary<(string Name, string Class), SortedSet<KeyForm>> _unmapped = [];

    /// <summary>Prepares the reading.</summary>
    /// <param name="maps">The values of <c>--map</c>.</param>
    /// <param name="stringKeys">String keys in their exact spelling. Only those that look like numbers are kept in memory.</param>
    public SqlLayout(IReadOnlyList<StateMap> maps, IEnumerable<string> stringKeys)
    {
        _maps = [.. maps.Any(static map => map.Rows == Subscriptions.Rows) ? maps.Distinct() : maps.Distinct().Append(Subscriptions)];
        _listed = stringKeys.Where(static key => key.Length > 0 && SqlKey.OfNumberLike(key) is not null).Distinct()
            .ToLookup(static key => SqlKey.OfNumberLike(key)!.Value);
    }

    /// <summary>The grains that read a row.</summary>
    /// <param name="name">The state's name.</param>
    /// <param name="key">The key's columns.</param>
    /// <param name="hash">The key's hash.</param>
    /// <param name="content">The serialized state; null if it is cleared.</param>
    /// <returns>None if the row is skipped, or if it has no map; <see cref="RequireMapped"/> throws in the second case.</returns>
    /// <exception cref="ClientException">The row contradicts its maps.</exception>
    public IReadOnlyList<GrainId> GrainsOf(string name, SqlKey key, int hash, byte[]? content)
    {
        KeyForm[] forms = key.FormOf(hash) is { } proven ? [proven] : key.Forms();
        string? stateClass = content is null ? null : ClassOf(content) ?? "";
        string exact = $"{name}@{stateClass}";

        // A cleared row has lost its class, and is cleared for the grains of all classes.
        StateMap[] maps = Array.FindAll(_maps, map => content is null ? map.Rows == name || map.IsForClassOf(name) : map.Rows == exact);
        if (maps.Length == 0) maps = Array.FindAll(_maps, map => map.Rows == name);
        if (maps.Length == 0) return Unmapped(name, stateClass, forms[0]);
        if (Array.TrueForAll(maps, static map => map.Type is null)) return [];
        if (name.Contains('`'))
        {
            throw ClientException.Usage($"Orleans shortens state names with generic types, so {GrainText.Quote(name)} may not be the "
                + $"application's name. Add {GrainText.Option("--map", name + "=skip")}, and use MigrateFrom for these states");
        }

        // Singletons often have the key 0 or Guid.Empty. For any other key, the first form that fits is the most likely one.
        bool isZero = content is not null && forms.Length > 1 && key == new SqlKey(0, 0, null);
        if (isZero && maps.Any(static map => map.Keys == StateMap.Guid)
            && maps.Any(map => map.KeysOf(key, KeyForm.Integer, _listed[(KeyForm.Integer, key)]).Any()))
        {
            throw ClientException.Usage($"a state {GrainText.Quote(name)} has the key 0, and its hash does not show whether that is a "
                + "number or an empty Guid. Tell the maps apart by STATE@CLASS, or use MigrateFrom for these states");
        }

        foreach (KeyForm form in forms)
        {
            (StateMap Map, string Key)[] found =
                [.. maps.SelectMany(map => map.KeysOf(key, form, _listed[(form, key)]), static (map, one) => (map, one))];
            if (found.Length == 0) continue;
            foreach ((StateMap map, _) in found) RequireOneClass(map, name, stateClass);
            return [.. found.Select(static one => new GrainId(GrainType.Create(one.Map.Type!), IdSpan.Create(one.Key))).Distinct()];
        }

        // The grains of the maps have no state in a cleared row of another key, so nothing is lost.
        return content is null ? [] : throw Misfit(name, key, forms[0], maps);
    }

    /// <summary>Whether the maps leave out all rows of a name.</summary>
    public bool Skips(string name) =>
        _maps.Where(map => map.Rows == name || map.IsForClassOf(name)).ToArray() is [_, ..] maps
            && maps.All(static map => map.Type is null);

    /// <summary>Asks for the maps of all rows that had none.</summary>
    /// <exception cref="ClientException">There were some.</exception>
    public void RequireMapped()
    {
        if (_unmapped.Count == 0) return;
        IEnumerable<string> flags = _unmapped.Select(rows =>
        {
            (string name, string stateClass) = rows.Key;
            bool isShared = _unmapped.Keys.Count(other => other.Name == name) > 1 || _maps.Any(map => map.IsForClassOf(name));
            string keys = rows.Value.Count > 1 || rows.Value.Min == KeyForm.Text ? StateMap.String
                : rows.Value.Min == KeyForm.Guid ? StateMap.Guid : StateMap.Integer;
            return GrainText.Option("--map", $"{name}{(isShared ? "@" + stateClass : "")}=TYPE:{keys}");
        });
        throw ClientException.Usage($"Orleans' table does not say which grain type a state belongs to. Add {string.Join(' ', flags)}, "
            + "with the grain type for TYPE (cart for the class CartGrain), and check the kind of key against the grain's interface");
    }

    // Orleans' JSON serializer begins a state with its $id and its $type.
    private static string? ClassOf(byte[] content)
    {
        try
        {
            Utf8JsonReader json = new(content);
            if (!json.Read() || json.TokenType != JsonTokenType.StartObject) return null;
            while (json.Read() && json.TokenType == JsonTokenType.PropertyName && json.ValueSpan is [(byte)'$', ..])
            {
                bool isType = json.ValueTextEquals("$type"u8);
                if (!json.Read() || json.TokenType != JsonTokenType.String) return null;
                if (!isType) continue;
                string type = json.GetString()!;
                return type.IndexOf(',', type.LastIndexOf(']') + 1) is >= 0 and int assembly ? type[..assembly] : type;
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // Another serializer has written it.
        }

        return null;
    }

    private static ClientException Misfit(string name, SqlKey key, KeyForm form, StateMap[] maps)
    {
        string row = $"a state {GrainText.Quote(name)} has the key {GrainText.Quote(key.Spell(form))}";
        return ClientException.Usage(form != KeyForm.Text && Array.Find(maps, static map => map.Keys == StateMap.String) is { } strings
            ? $"{row}, which Orleans has stored as a number, without its case and leading zeros. If it is a string key of "
                + $"{GrainText.Quote(strings.Type!)}, list it in --keys FILE, or write lower or upper in place of string (lower8 for eight "
                + "digits). If it belongs to another grain type, add a --map for that"
            : $"{row}, which is no "
                + $"{string.Join(" or ", maps.Where(static map => map.Type is not null).Select(static map => map.Keys).Distinct())} "
                + "key; correct its --map, or add one for another grain type with this state name");
    }

    private GrainId[] Unmapped(string name, string? stateClass, KeyForm form)
    {
        // A cleared row alone is no reason to ask: its grain reads nothing from either provider.
        if (stateClass is null) return [];
        (string, string) rows = (name, stateClass);
        if (!_unmapped.TryGetValue(rows, out SortedSet<KeyForm>? forms) && _unmapped.Count < MostAsked) _unmapped[rows] = forms = [];
        forms?.Add(form);
        return [];
    }

    // Every Grain<T> uses the name "state". Two classes under one map are most likely two grain types. A binary state names no class.
    private void RequireOneClass(StateMap map, string name, string? stateClass)
    {
        if (string.IsNullOrEmpty(stateClass) || _classes.TryAdd(map, stateClass) || _classes[map] == stateClass) return;
        throw ClientException.Usage($"the states {GrainText.Quote(name)} have several classes, which may belong to several grain types. "
            + $"Replace their --map by one for each class: {GrainText.Option("--map", $"{name}@{_classes[map]}=TYPE:{map.Keys}")} "
            + GrainText.Option("--map", $"{name}@{stateClass}=TYPE:{map.Keys}"));
    }
}
