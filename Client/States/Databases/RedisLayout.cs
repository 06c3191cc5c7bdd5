using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Quorleans.Client.States.Databases;

/// <summary>Reads the keys and members that Orleans' Redis providers write.</summary>
/// <remarks>
/// A state is the hash <c>SERVICE/state/TYPE/KEY/NAME</c>. Nothing in it is escaped, so further slashes may belong to the key or the name.
/// With <c>UseGetRedisKeyIgnoringGrainType</c> a key has no name, and the end of a grain's key <c>a/b</c> looks like one.
/// The reminders are the members of the sorted set <c>SERVICE/reminders</c>.
/// </remarks>
/// <param name="stateNames">The names that the user has given for keys with further slashes.</param>
internal sealed class RedisLayout(IEnumerable<string> stateNames)
{
    /// <summary>The text after the service in a state's key.</summary>
    public const string States = "/state/";

    /// <summary>The text after the service in the key of its reminders.</summary>
    public const string Reminders = "/reminders";

    private const int MostNamesAsked = 20, MostNamesOfType = 16;
    private const string WithoutNames = "If the provider has its own GetStorageKey or UseGetRedisKeyIgnoringGrainType, "
        + "use MigrateFrom for the states, and --only reminders here";

    private readonly SortedDictionary<string, SortedSet<string>> _assumedNames = new(StringComparer.Ordinal);
    private readonly string[] _names = [.. stateNames.Append(DatabaseSource.Subscriptions).Distinct()];
    private readonly SortedSet<string> _unclearNames = new(StringComparer.Ordinal);
    private string? _unclearKey;

    /// <summary>Lists the state names that were taken from the keys and not from the user; null if there are none.</summary>
    public string? Remark => _assumedNames.Count == 0 ? null : "the ends of the Redis keys were taken as state names: "
        + string.Join("; ", _assumedNames.Select(static type =>
            $"{string.Join(", ", type.Value.Select(GrainText.Quote))} for {GrainText.Escape(type.Key)}"))
        + $". {WithoutNames}";

    /// <summary>Reads a member of the set of reminders: the JSON texts of hash, grain, name, ETag, start and period.</summary>
    /// <returns>Null if it is none.</returns>
    public static ReminderEntry? ReminderOf(byte[] member)
    {
        try
        {
            byte[] list = [(byte)'[', .. member, (byte)']'];
            return JsonSerializer.Deserialize<string?[]>(list) is [_, { } id, { } name, _, { } start, { } period]
                && GrainId.TryParse(id, out GrainId grain)
                && DateTime.TryParse(start, CultureInfo.InvariantCulture, DateTimeStyles.RoundtripKind, out DateTime startAt)
                && TimeSpan.TryParse(period, CultureInfo.InvariantCulture, out TimeSpan time)
                    ? new ReminderEntry { GrainId = grain, ReminderName = name, StartAt = startAt, Period = time }
                    : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>The service of a key; null if the key is not one of these providers.</summary>
    public static string? ServiceOf(string key) => key.IndexOf(States, StringComparison.Ordinal) is >= 0 and int end ? key[..end]
        : key.EndsWith(Reminders, StringComparison.Ordinal) ? key[..^Reminders.Length] : null;

    /// <summary>The states that have a key. With several fitting names, the grains of all of them read it.</summary>
    /// <param name="key">The key after <see cref="States"/>.</param>
    /// <returns>None if the key is unclear; <see cref="RequireClear"/> then throws.</returns>
    /// <exception cref="ClientException">The key has another form, or its type has too many names.</exception>
    public List<(GrainId Grain, string Name)> StatesOf(ReadOnlySpan<byte> key)
    {
        int first = key.IndexOf((byte)'/'), last = key.LastIndexOf((byte)'/');
        if (first <= 0 || last == first)
            throw ClientException.Usage($"the Redis key that ends with {TextEscaper.Quote(key, 100)} has no state name. {WithoutNames}");

        GrainType type = new(key[..first].ToArray());
        ReadOnlySpan<byte> rest = key[(first + 1)..];
        string lastPart = Encoding.UTF8.GetString(key[(last + 1)..]);
        List<(GrainId, string)> states = [];
        bool hasOneSlash = rest.Count((byte)'/') == 1;
        if (hasOneSlash && !_names.Contains(lastPart)) Assume(type.ToString()!, lastPart);
        foreach (string name in hasOneSlash ? [lastPart] : _names)
        {
            byte[] end = Encoding.UTF8.GetBytes("/" + name);
            if (rest.EndsWith(end)) states.Add((new GrainId(type, new IdSpan(rest[..^end.Length].ToArray())), name));
        }

        if (states.Count > 0) return states;
        _unclearKey ??= TextEscaper.Quote(key, 100);
        if (_unclearNames.Count < MostNamesAsked) _unclearNames.Add(lastPart);
        return states;
    }

    /// <summary>Asks for the names of all states whose keys were unclear.</summary>
    /// <exception cref="ClientException">There were some.</exception>
    public void RequireClear()
    {
        if (_unclearKey is null) return;
        throw ClientException.Usage($"a key such as {_unclearKey} does not show where the grain's key ends and the state's name begins. "
            + $"If the names have no slash, add "
                + $"{string.Join(' ', _unclearNames.Select(static name => GrainText.Option("--state", name)))}; "
            + "otherwise give --state the whole name. A grain type with a slash needs MigrateFrom. " + WithoutNames);
    }

    // A grain class has few states, but many keys.
    private void Assume(string type, string name)
    {
        if (!_assumedNames.TryGetValue(type, out SortedSet<string>? names)) _assumedNames[type] = names = new(StringComparer.Ordinal);
        if (!names.Add(name) || names.Count <= MostNamesOfType) return;
        throw ClientException.Usage($"the Redis keys of the grain type {GrainText.Quote(type)} end with more than {MostNamesOfType} "
            + $"names, such as {GrainText.Quote(name)}, so these may be parts of the grains' keys. {WithoutNames}. "
            + "If they are the names of states, give each one with --state");
    }
}
