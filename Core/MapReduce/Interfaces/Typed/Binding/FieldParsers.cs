using System.Buffers;
using System.ComponentModel;
using System.Globalization;
using System.Net;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Quorleans.MapReduce;

/// <summary>Converts the UTF-8 text of a field that is not empty.</summary>
internal delegate object? FieldParser(ReadOnlySpan<byte> text, ITaskContext task);

/// <summary>Reads single values from text, with the same result in every culture and time zone.</summary>
internal static partial class FieldParsers
{
    private const int MostQuotedBytes = 100;
    private const string MonthFirst = "warning: dates such as 01/02/2026 that were read with the month first, and could begin with the day";
    private const string NoYear = "warning: dates without a four-digit year, whose year or century was assumed";

    // A time with a zone becomes UTC, and not the worker's time. A time without a date does not get the worker's date.
    private const DateTimeStyles NeverLocal = DateTimeStyles.AdjustToUniversal | DateTimeStyles.NoCurrentDateDefault;

    private static CultureInfo Invariant => CultureInfo.InvariantCulture;

    /// <summary>Whether a type is one of .NET's numbers, dates and other single values.</summary>
    public static bool IsScalar(Type type) => type.IsEnum || (TypeFacts.IsOfFramework(type) && type.IsValueType && IsParsable(type));

    /// <summary>The parser of a type that is not <see cref="Nullable{T}"/>; null if the type has no form as text.</summary>
    public static FieldParser? For(Type type)
    {
        if (type == typeof(string)) return static (text, _) => Encoding.UTF8.GetString(text);
        if (type == typeof(int)) return static (text, _) => Number<int>(Whole(text), NumberStyles.Integer);
        if (type == typeof(long)) return static (text, _) => Number<long>(Whole(text), NumberStyles.Integer);
        if (type == typeof(double)) return static (text, _) => Number<double>(text, NumberStyles.Float);
        if (type == typeof(decimal)) return static (text, _) => Number<decimal>(text, NumberStyles.Float);
        if (type == typeof(DateOnly)) return static (text, task) => DateOnly.Parse(Date(text, task), Invariant);
        if (type == typeof(DateTime)) return static (text, task) => DateTime.Parse(Date(text, task), Invariant, NeverLocal);
        if (type == typeof(DateTimeOffset))
            return static (text, task) => DateTimeOffset.Parse(Date(text, task), Invariant, DateTimeStyles.AssumeUniversal);
        if (type == typeof(TimeSpan)) return static (text, _) => Duration(text);
        return ForRareType(type);
    }

    /// <summary>Whether a text holds no value of a type. Blanks are a value only for strings and characters.</summary>
    public static bool IsEmpty(ReadOnlySpan<byte> text, Type type)
    {
        if (type == typeof(string)) return false;
        if (type == typeof(char)) return text.IsEmpty;
        while (Rune.DecodeFromUtf8(text, out Rune rune, out int bytes) == OperationStatus.Done && Rune.IsWhiteSpace(rune))
            text = text[bytes..];
        return text.IsEmpty;
    }

    /// <summary>Whether an exception is one with which parsers refuse a text.</summary>
    public static bool IsRefusal(Exception e) =>
        e is ArgumentException or FormatException or NotSupportedException or OverflowException or JsonException;

    /// <summary>A field's text for a message.</summary>
    public static string Quote(ReadOnlySpan<byte> text) =>
        text.Length > MostQuotedBytes ? $"\"{Encoding.UTF8.GetString(text[..MostQuotedBytes])}…\"" : $"\"{Encoding.UTF8.GetString(text)}\"";

    // This is a method of its own, so that most jobs do not load the assemblies of these types.
    private static FieldParser? ForRareType(Type type)
    {
        if (type == typeof(BigInteger)) return static (text, _) => BigInteger.Parse(Encoding.UTF8.GetString(text), Invariant);
        if (type == typeof(IPAddress)) return static (text, _) => IPAddress.Parse(text);
        TypeConverter converter = TypeDescriptor.GetConverter(type);
        if (!converter.CanConvertFrom(typeof(string))) return null;
        if (converter.GetType() != typeof(EnumConverter) || type.IsDefined(typeof(FlagsAttribute), inherit: false))
            return (text, _) => Convert(converter, text);

        // The converter would combine the bits of "Red, Green" to a third member.
        return (text, _) => text.Contains((byte)',') ? throw new FormatException("it names several members") : Convert(converter, text);
    }

    private static bool IsParsable(Type type) => type.GetInterface(typeof(IParsable<>).Name) is not null && For(type) is not null;

    // pandas writes 2.0 if a column of integers has a gap. More zeros are refused, because 2.000 may be two thousand.
    private static ReadOnlySpan<byte> Whole(ReadOnlySpan<byte> text) => text.EndsWith(".0"u8) ? text[..^2] : text;

    // The converter is slower, and also knows hexadecimal numbers.
    private static object? Number<T>(ReadOnlySpan<byte> text, NumberStyles styles)
        where T : INumberBase<T> => T.TryParse(text, styles, Invariant, out T? number) ? number : Convert(typeof(T), text);

    private static object? Convert(Type type, ReadOnlySpan<byte> text) => Convert(TypeDescriptor.GetConverter(type), text);

    private static object? Convert(TypeConverter converter, ReadOnlySpan<byte> text) =>
        converter.ConvertFromString(null, Invariant, Encoding.UTF8.GetString(text));

    // .NET would read 23:00:00 as hours, but 25:00:00 as days.
    private static TimeSpan Duration(ReadOnlySpan<byte> text)
    {
        string duration = Encoding.UTF8.GetString(text).Trim();
        if (duration.Split(':') is [string first, string minutes, string seconds] && long.TryParse(first, Invariant, out long hours))
        {
            string sign = first.StartsWith('-') ? "-" : "";
            return TimeSpan.FromHours(hours) + TimeSpan.Parse($"{sign}0:{minutes}:{seconds}", Invariant);
        }

        return TimeSpan.Parse(duration, Invariant);
    }

    // .NET would read 01.02.2026 as 2 January.
    private static string Date(ReadOnlySpan<byte> text, ITaskContext task)
    {
        string date = Encoding.UTF8.GetString(text).Trim();
        if (date.IndexOf('.', StringComparison.Ordinal) is 1 or 2 && date.Split('.') is [_, { Length: 1 or 2 }, _, ..])
            throw new FormatException("the date may begin with the day; read it as a string");
        if (MayBeginWithDay(date)) task.Count(MonthFirst);
        if (!FullYear().IsMatch(date)) task.Count(NoYear);
        return date;
    }

    // Four digits, unless they are the fraction or the offset of a time. Without a year, .NET takes that of the worker's clock.
    [GeneratedRegex(@"(?<![0-9]|:[0-9]+[.,]|:.*[+-])[0-9]{4}")]
    private static partial Regex FullYear();

    private static bool MayBeginWithDay(ReadOnlySpan<char> date)
    {
        int first = date.IndexOfAny('/', '-');
        if (first is not (1 or 2)) return false;
        ReadOnlySpan<char> rest = date[(first + 1)..];
        if (!int.TryParse(date[..first], Invariant, out int month)) return false;
        if (!int.TryParse(rest[..Math.Max(0, rest.IndexOf(date[first]))], Invariant, out int day)) return false;
        return day <= 12 && day != month;
    }
}
