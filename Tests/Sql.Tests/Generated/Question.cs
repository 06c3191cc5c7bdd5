using System.Globalization;
using System.Text.RegularExpressions;

namespace Quorleans.Sql.Tests;

/// <summary>A generated query on one position of a <see cref="Sample{T}"/>, with the answer of LINQ. It returns one text.</summary>
internal sealed class Question<T> where T : notnull
{
    private static readonly IComparer<T> Order = StringComparer.Ordinal as IComparer<T> ?? Comparer<T>.Default;
    private static readonly (string Sql, Func<Sample<T>, IEnumerable<T>> Values)[] Positions =
    [
        ("Plain", static s => [s.Plain]), ("Added", static s => [s.Added]), ("Computed", static s => [s.Computed]),
        ("Nested.Item", static s => [s.Nested.Item]), ("Maybe.Item", static s => s.Maybe is { } some ? [some.Item] : []),
        ("unnest(Items)", static s => s.Items), ("unnest(Changed.Front)", static s => s.Changed.Front),
        ("unnest(map_keys(Pairs))", static s => s.Pairs.Keys), ("unnest(map_values(Pairs))", static s => s.Pairs.Values),
    ];

    private static readonly (string Sql, Func<int, bool> Holds)[] Operators =
    [
        ("<", static c => c < 0), ("<=", static c => c <= 0), (">", static c => c > 0), (">=", static c => c >= 0),
        ("=", static c => c == 0), ("<>", static c => c != 0),
    ];

    private readonly Domain<T> _domain;
    private readonly string _query;
    private readonly T _a, _b;
    private readonly char _sign;

    public Question(Domain<T> domain, Sample<T>[] states, Func<T> next, Random random, bool hasParameters)
    {
        (Position, Func<Sample<T>, IEnumerable<T>> values) = random.Pick(Positions);
        (_domain, _a, _b, _sign) = (domain, next(), next(), hasParameters ? random.Pick('@', '$') : default);
        (int Key, T X)[] rows =
            [.. states.SelectMany((state, key) => values(state).Where(static x => x is not null).Select(x => (key, x)))];
        (int Key, T X)[] sorted = [.. rows.OrderBy(static row => row.X, Order)];
        (string sign, Func<int, bool> holds) = random.Pick(Operators);
        Parameters = new() { ["a"] = AsParameter(_a), ["b"] = AsParameter(_b), ["c"] = domain.Between?.Invoke(_a) };

        // The engine's greatest takes one day for more than 36 hours, so the manual asks for whole days there.
        string first = !hasParameters && _a is TimeSpan span ? $"interval '{Engine.IntervalOf(span)}'" : "{a}";
        (_query, IEnumerable<int> expected) = random.Next(14) switch
        {
            0 => Where($"{{a}} {sign} x", x => holds(Order.Compare(_a, x))),
            1 => Where("x between {a} and {b}", x => Order.Compare(x, _a) >= 0 && Order.Compare(x, _b) <= 0),
            2 => Where("x in ({a}, {b})", x => x.Equals(_a) || x.Equals(_b)),
            3 => Where("x = (select max(x) from v)", x => x.Equals(sorted[^1].X)),
            4 => Where("x = (select list_min(list(x)) from v)", x => x.Equals(sorted[0].X)),
            5 => ("select string_agg(k) from (select k from v order by x, k)", sorted.Select(static row => row.Key)),
            6 => ("select string_agg(k order by x desc, k desc) from v", sorted.Select(static row => row.Key).Reverse()),
            7 => ("select string_agg(n order by x) from (select x, count(*) n from v group by x)",
                sorted.CountBy(static row => row.X).Select(static group => group.Value)),
            8 => ($"select string_agg(n order by g) from (select x {sign} {{a}} g, count(*) n from v group by x {sign} {{a}})",
                rows.CountBy(row => holds(Order.Compare(row.X, _a))).OrderBy(static g => g.Key).Select(static g => g.Value)),
            9 => Where($"greatest(x, {first}) {sign} {{b}}", x => holds(Order.Compare(Order.Compare(x, _a) > 0 ? x : _a, _b))),
            10 => ("select count(*)::varchar from v one join v two on one.x < two.x",
                [rows.Sum(one => rows.Count(two => Order.Compare(one.X, two.X) < 0))]),
            11 when _a is Access flags => Where("has_flag(x, {a})", x => ((Access)(object)x).HasFlag(flags)),
            11 or 12 when hasParameters && domain.Between is not null =>
                Where($"x {sign} {_sign}c", x => holds(CompareWithBetween(x, sign))),
            _ => Where($"x {sign} {{a}}", x => holds(Order.Compare(x, _a))),
        };
        Expected = string.Join(',', expected);

        (string, IEnumerable<int>) Where(string sql, Func<T, bool> test) =>
            ($"select string_agg(k order by k) from v where {sql}", rows.Where(row => test(row.X)).Select(static row => row.Key));

        object AsParameter(T value) =>
            value is Enum && Position != "Computed" && random.Next(2) == 0 ? $"{value}" : domain.Parameter(value);
    }

    public string Position { get; }

    public string Expected { get; }

    public Dictionary<string, object?> Parameters { get; }

    /// <summary>The expression of <c>x</c> that an error has named, or null.</summary>
    public string? Advice { get; private set; }

    public string Sql => $"with v as (select k, {Advice ?? "x"} as x from (select _key k, {Position} x from {_domain.Table}) "
        + $"where x is not null) {_query.Replace("{a}", Write("a", _a)).Replace("{b}", Write("b", _b))}";

    private bool IsText => _a is Version || (_a is not Enum && Position is "Computed" or "unnest(map_keys(Pairs))");

    /// <summary>Changes the query as an error says.</summary>
    /// <returns>False if the error is not allowed here, or names no expression.</returns>
    public bool Follow(string error)
    {
        // A wide decimal column has no room for a value with a longer fraction than any stored one.
        if (_a is decimal && Advice is null && error.Contains("would round from", StringComparison.Ordinal))
        {
            Advice = "x::decimal(38, 6)";
            return true;
        }

        bool isUnnamed = _a is Enum && !(Enum.IsDefined(typeof(T), _a) && Enum.IsDefined(typeof(T), _b));
        if (Advice is not null || !(isUnnamed || IsText)) return false;
        Match named = Regex.Match(error, @"(?<=; use ).*?(?= for )|enum_number\(x\)");
        Advice = named.Success ? named.Value : null;

        // These texts are in order, so only the engine objects to them.
        if (Regex.IsMatch(error, "Cannot (compare|mix|combine) .*VARCHAR"))
            Advice ??= _a switch { bool => "x::boolean", Guid => "x::uuid", DateOnly => "x::date", _ => null };
        if (_a is Enum) (Parameters["a"], Parameters["b"]) = (_a, _b);
        return Advice is not null;
    }

    public override string ToString() => $"{Sql} with {Literal(_a)}, {Literal(_b)}";

    // The parameter c lies between a and the next value. A date equals each time of its day, but is ordered as its midnight.
    // A date that is held as text always counts as its midnight, with a warning.
    private int CompareWithBetween(T x, string sign)
    {
        int order = Order.Compare(x, _a);
        bool comparesDays = x is DateOnly && !IsText && sign is "=" or "<>";
        if (comparesDays) return order;
        return order > 0 ? 1 : -1;
    }

    private string Literal(T value) => _domain.Literal?.Invoke(value) ?? string.Create(CultureInfo.InvariantCulture, $"({value})");

    private string Write(string name, T value)
    {
        bool isNumber = value is Enum && (Advice is not null || (Position == "Computed" && value is not Size));
        string sql = _sign != default ? $"{_sign}{name}" : isNumber ? $"({value:D})" : Literal(value);
        return value is Version && Advice is not null ? $"version_number({sql})" : sql;
    }
}
