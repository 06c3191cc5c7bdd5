using System.Text.Json;
using static System.FormattableString;

namespace Quorleans.Processes.Tests.TypedJobs;

/// <summary>A value as C#, as the field of a table, and as JSON.</summary>
/// <param name="Code">Null if the record must be refused.</param>
/// <param name="Json">Null if the field is missing.</param>
internal sealed record Sample(string? Code, string Text, string? Json)
{
    public static Sample Raw(string? code, string json) => new(code, json, json);

    public static Sample Quoted(string? code, string text) => new(code, text, JsonSerializer.Serialize(text));
}

/// <summary>The type of a generated member.</summary>
/// <param name="Default">A constant other than zero, if the type has constants.</param>
internal sealed record FieldType(string Name, Func<Random, Sample> Next, string? Default = null, bool CanBeKey = true)
{
    /// <summary>Whether it is a reference type other than <c>string</c>.</summary>
    public bool IsObject { get; init; }

    // The lists are short, so that keys repeat, and have equal values that differ.
    public static FieldType[] Scalars { get; } =
    [
        Quoted("string", "\"none\"", Literal, "Tea", "tea", " ", "a,b;c", "5\" pipe", "two\nlines", "İıß😀", "null", "[1]"),
        Quoted("char", "'d'", static text => $"'{text}'", "a", "é", ","),
        Quoted("DayOfWeek", "DayOfWeek.Friday", static text => $"Enum.Parse<DayOfWeek>(\"{text}\", true)", "Sunday", "FRIDAY", "5"),
        Quoted("Guid", null, static text => $"new Guid(\"{text}\")", $"{Guid.Empty}", "00ff00aa-0000-4000-8000-0000000000ff"),
        Number("bool", "", "true", "false"),
        Number("byte", "", "7", "0", "255"),
        Number("short", "", "7", "-1", "-32768"),
        Number("int", "", "7", "0", "-1", "2147483647", "-2147483648"),
        Number("long", "L", "7", "0", "1700000000", "-9223372036854775808", "9007199254740993"),
        Number("ulong", "UL", "7", "18446744073709551615"),
        Number("float", "f", "0.1", "0", "-0.0", "3.4e38"),
        Number("double", "d", "0.1", "0", "-0.0", "1.234", "5e-324", "-1e308"),
        Number("decimal", "m", "1.0", "1.00", "1", "0", "-0.00", "-1.234", "79228162514264337593543950335"),
        new("decimal", static random => AnyDecimal(random), "2.50m"),
        Time("DateOnly", ("2026, 1, 31", "2026-01-31"), ("2026, 1, 31", "01/31/2026"), ("9999, 12, 31", "9999-12-31")),
        Time("TimeOnly", ("0, 0", "00:00"), ("23, 59, 1, 500", "23:59:01.5")),
        Time("TimeSpan", ("1, 2, 3, 4", "1.02:03:04"), ("0, -5, 0", "-00:05:00")),
        Time(
            "DateTime", ("2026, 3, 1, 2, 0, 0, DateTimeKind.Utc", "2026-03-01T02:00:00Z"), ("2026, 3, 1, 2, 0, 0", "2026-03-01 02:00"),
            ("2026, 3, 1, 2, 0, 0, DateTimeKind.Utc", "2026-02-28T21:00:00-05:00"), ("2026, 3, 8, 2, 30, 0", "2026-03-08T02:30:00")),
        Time(
            "DateTimeOffset", ("2026, 3, 1, 2, 0, 0, TimeSpan.Zero", "2026-03-01T02:00:00"),
            ("2026, 2, 28, 21, 0, 0, TimeSpan.FromHours(-5)", "2026-02-28T21:00:00-05:00"),
            ("2026, 12, 31, 23, 0, 0, TimeSpan.Zero", "2026-12-31T23:00:00Z")),
    ];

    /// <summary>A collection of this type.</summary>
    public FieldType InCollection(Random random)
    {
        string name = random.Pick($"List<{Name}>", $"{Name}[]", $"IReadOnlyList<{Name}>", $"Dictionary<string, {Name}>");
        bool hasKeys = name == $"Dictionary<string, {Name}>";
        return new FieldType(name, next => Collection(name, hasKeys, next), CanBeKey: false) { IsObject = true };
    }

    private Sample Collection(string name, bool hasKeys, Random random)
    {
        Sample[] items = [.. Enumerable.Range(0, random.Next(3)).Select(_ => Next(random))];
        string code = string.Join(", ", items.Select((item, i) => hasKeys ? $"[\"k{i}\"] = {item.Code}" : item.Code));
        string json = string.Join(",", items.Select((item, i) => hasKeys ? $"\"k{i}\":{item.Json}" : item.Json));
        Sample whole = hasKeys ? Sample.Raw($"new {name} {{ {code} }}", $"{{{json}}}") : Sample.Raw($"[{code}]", $"[{json}]");
        return items.Any(static item => item.Code is null) ? whole with { Code = null } : whole;
    }

    private static string Literal(string text) => JsonSerializer.Serialize(text);

    private static Sample AnyDecimal(Random random)
    {
        decimal number = new(random.Next(), random.Next(), random.Next(), random.OneIn(2), (byte)random.Next(29));
        return Sample.Raw(Invariant($"{number}m"), Invariant($"{number}"));
    }

    private static FieldType Quoted(string name, string? constant, Func<string, string> code, params string[] texts) =>
        Of(name, constant, [.. texts.Select(text => Sample.Quoted(code(text), text))]);

    private static FieldType Number(string name, string suffix, params string[] texts) => Of(
        name, texts[0] + suffix, [Sample.Quoted(texts[0] + suffix, texts[0]), .. texts.Select(text => Sample.Raw(text + suffix, text))]);

    private static FieldType Time(string name, params (string Arguments, string Text)[] times) =>
        Of(name, null, [.. times.Select(time => Sample.Quoted($"new {name}({time.Arguments})", time.Text))]);

    private static FieldType Of(string name, string? constant, Sample[] samples) => new(name, random => random.Pick(samples), constant);
}

internal static class Choices
{
    public static T Pick<T>(this Random random, params T[] choices) => choices[random.Next(choices.Length)];

    public static bool OneIn(this Random random, int cases) => random.Next(cases) == 0;

    public static T[] Shuffled<T>(this Random random, IEnumerable<T> items) => [.. items.OrderBy(_ => random.Next())];
}
