using System.Globalization;

namespace Quorleans.MapReduce;

/// <summary>The application's arguments, by name. They are fixed for the whole job and may be read by all its tasks.</summary>
public sealed class JobArguments
{
    private readonly Dictionary<string, string> _values;
    private readonly HashSet<string> _asked = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();

    /// <summary>Creates arguments from names and values. Names are case-sensitive.</summary>
    /// <param name="values">The arguments; empty by default.</param>
    public JobArguments(IEnumerable<KeyValuePair<string, string>>? values = null) =>
        _values = new Dictionary<string, string>(values ?? [], StringComparer.Ordinal);

    /// <summary>All arguments.</summary>
    public IReadOnlyDictionary<string, string> All => _values;

    /// <summary>The arguments that the application has not read so far, sorted. They may be misspelt.</summary>
    public IReadOnlyList<string> Unknown
    {
        get
        {
            lock (_lock) return [.. _values.Keys.Where(name => !_asked.Contains(name)).Order(StringComparer.Ordinal)];
        }
    }

    /// <summary>An argument, or null when it was not given.</summary>
    public string? Find(string name)
    {
        lock (_lock) _asked.Add(name);
        return _values.GetValueOrDefault(name);
    }

    /// <summary>A required argument.</summary>
    /// <exception cref="JobArgumentException">It was not given.</exception>
    public string Require(string name) =>
        Find(name) ?? throw new JobArgumentException($"the application needs the argument {name}: --arg {name}=VALUE");

    /// <summary>Reads a whole number within inclusive bounds. Returns <paramref name="otherwise"/> if the argument was not given.</summary>
    /// <exception cref="JobArgumentException">It is not such a number.</exception>
    public int Number(string name, int otherwise, int minimum = 0, int maximum = int.MaxValue)
    {
        if (Find(name) is not { } text) return otherwise;
        if (int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int number) && number >= minimum && number <= maximum) return number;
        throw new JobArgumentException(string.Create(CultureInfo.InvariantCulture, $"the argument {name} must be a whole number from {minimum} to {maximum}; \"{text}\" is not"));
    }

    /// <summary>Reads <c>true</c> or <c>false</c>. Returns false if the argument was not given.</summary>
    /// <exception cref="JobArgumentException">It is neither.</exception>
    public bool Flag(string name) => Find(name) switch
    {
        null or "false" => false,
        "true" => true,
        { } text => throw new JobArgumentException($"the argument {name} must be true or false; \"{text}\" is not"),
    };
}
