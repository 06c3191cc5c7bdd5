using System.Collections;
using System.Data;
using System.Data.Common;
using System.Globalization;
using System.Numerics;
using System.Text;
using static System.FormattableString;

namespace Quorleans.Sql;

/// <summary>A parameter of a statement.</summary>
/// <remarks>
/// The driver converts a parameter to the type of the column beside it, which cuts fractions and ignores time zones. Such values are
/// written into the statement with their own type. A string's own text appears only in the copy that is planned and not run.
/// </remarks>
/// <param name="Name">Its name in the statement that runs.</param>
/// <param name="Parameter">The application's parameter.</param>
internal sealed record Argument(string Name, DbParameter Parameter)
{
    /// <summary>Its value, or the items of a list.</summary>
    public object?[] Values { get; } = Parameter.Value is ICollection list and not byte[] ? [.. list] : [Parameter.Value];

    /// <summary>Whether it must be written into the statement. The driver ends a string at a NUL character.</summary>
    public bool IsInline => IsConverted || (Values.Any(HasNul) && Values.All(static value => value is null or string or char));

    /// <summary>Whether the driver would convert it with a loss.</summary>
    public bool IsConverted =>
        Values.Any(static value => value is not null) && Values.All(static value => value is null or decimal or double or float or DateTime
            or DateTimeOffset or TimeSpan or > (ulong)long.MaxValue) && Parameter.DbType is not (DbType.Date or DbType.Time);

    /// <summary>Whether it may stand for an enum, which Dapper passes as a number.</summary>
    public bool IsInteger => Values is [_, ..] && Values.All(static value => NumberOf(value) is not null);

    public bool IsLocalTime => IsInline && Values.Any(static value => value is DateTime { Kind: DateTimeKind.Local });

    /// <summary>Gives the tokens of a statement their parameters.</summary>
    public static void Assign(SqlText text, IReadOnlyList<DbParameter> parameters)
    {
        (int position, Dictionary<DbParameter, Argument> arguments) = (0, []);
        foreach (SqlText.Token token in text.Tokens)
        {
            if (token.Written is not [('$' or '@' or '?') and var sign, .. var name] || (name == "" && sign != '?')) continue;
            int number = name == "" ? position + 1 : sign != '@' && int.TryParse(name, CultureInfo.InvariantCulture, out int n) ? n : 0;
            (position, name) = (Math.Max(position, number), number > 0 ? Invariant($"{number}") : name);

            // For the engine, @Delta is an absolute value. It stays one in a statement that writes the parameter as $delta.
            DbParameter? found = Find(name, StringComparison.Ordinal)
                ?? (sign == '@' && text.Names($"${name}") ? null : Find(name, StringComparison.OrdinalIgnoreCase));
            if (sign != '@' && parameters.All(static one => string.IsNullOrEmpty(one.ParameterName)))
            {
                found = text.Tokens.FirstOrDefault(other => other.Argument?.Name == name)?.Argument!.Parameter
                    ?? parameters.ElementAtOrDefault(number > 0 ? number - 1 : arguments.Count);
            }

            if (found is null) continue;
            token.Argument = arguments.GetValueOrDefault(found) ?? (arguments[found] = new(number > 0 ? $"_{name}" : name, found));
        }

        DbParameter? Find(string name, StringComparison comparison) =>
            parameters.FirstOrDefault(one => name.Equals(one.ParameterName?.TrimStart('@', '$'), comparison));
    }

    /// <summary>The number of an integer or an enum; null for other values.</summary>
    public static decimal? NumberOf(object? value) => Convert.GetTypeCode(value) is >= TypeCode.SByte and <= TypeCode.UInt64
        ? Convert.ToDecimal(value, CultureInfo.InvariantCulture)
        : null;

    /// <summary>A value in the SQL that runs. A string is in hexadecimal digits.</summary>
    public static string InlineOf(object? value) =>
        value is string or char ? $"decode(unhex('{Convert.ToHexString(Encoding.UTF8.GetBytes($"{value}"))}'))" : LiteralOf(value);

    /// <summary>A value in SQL.</summary>
    public static string LiteralOf(object? value) => value switch
    {
        null or DBNull => "null",
        byte[] => "(''::blob)",
        bool truth => truth ? "true" : "false",
        decimal number => Invariant($"('{number}'::decimal({Invariant($"{number}").Count(char.IsAsciiDigit)}, {number.Scale}))"),

        // A float is stored with its shortest digits, and its column is a DOUBLE of these.
        double or float => Invariant($"('{value:R}'::double)"),
        DateTime { Kind: DateTimeKind.Local } time => LiteralOf(new DateTimeOffset(time.ToUniversalTime())),
        DateTime time => Invariant($"('{time:yyyy-MM-dd HH:mm:ss.ffffff}'::timestamp)"),
        DateTimeOffset time => Invariant($"('{time.UtcDateTime:yyyy-MM-dd HH:mm:ss.ffffff}Z'::timestamptz)"),
        DateOnly day => Invariant($"('{day:O}'::date)"),
        TimeOnly time => Invariant($"('{time:HH:mm:ss.ffffff}'::time)"),
        TimeSpan span => $"('{Engine.IntervalOf(span)}'::interval)",
        BigInteger number => Invariant($"({number})"),
        _ when NumberOf(value) is { } number => Invariant($"({number})"),
        _ => Engine.Text(Invariant($"{value}").Replace('\0', ' ')),
    };

    /// <summary>Its value in SQL, with a function for the value or for each item.</summary>
    public string Write(Func<object?, string> literal) =>
        Parameter.Value is ICollection and not byte[] ? $"[{string.Join(", ", Values.Select(literal))}]" : literal(Values[0]);

    private static bool HasNul(object? value) => value is '\0' || (value is string text && text.Contains('\0'));
}
