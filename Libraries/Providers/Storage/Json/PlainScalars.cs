using System.Buffers.Text;
using System.Globalization;
using System.Text.Json;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers.Storage.Json;

/// <summary>The types that <see cref="PlainScalars"/> converts. An enum counts as its number.</summary>
internal enum Scalar
{
    None, String, Boolean, SByte, Byte, Int16, UInt16, Int32, UInt32, Int64, UInt64, Single, Double, Decimal,
    Guid, TimeSpan, DateTime, DateTimeOffset, DateOnly, TimeOnly,
}

/// <summary>Converts the numbers, times and texts that have an exact form in JSON, with the results that Json.NET would have.</summary>
internal static class PlainScalars
{
    /// <summary>The characters of the longest decimal. Json.NET's reader may round the last of 29 digits.</summary>
    public const int MaxDecimalLength = 27;

    private const int Room = 40, DateLength = 10, ClockLength = 19, LongestClockLength = 27, LongestTimeLength = 16, OffsetLength = 6;

    private static CultureInfo Invariant => CultureInfo.InvariantCulture;

    public static Scalar Of(Type type) => type.IsEnum ? Of(Enum.GetUnderlyingType(type))
        : type.Assembly == typeof(int).Assembly && Enum.TryParse(type.Name, out Scalar scalar) ? scalar : Scalar.None;

    /// <summary>Writes a value. If it might be read back differently, it writes nothing and returns false.</summary>
    public static bool TryWrite(JsonOutput json, object value, Scalar scalar) => scalar switch
    {
        Scalar.String => TryWriteText(json, (string)value),
        Scalar.Boolean => Write(json, (bool)value ? "true" : "false"),
        Scalar.SByte => TryFormat<long>(json, (sbyte)value),
        Scalar.Byte => TryFormat<long>(json, (byte)value),
        Scalar.Int16 => TryFormat<long>(json, (short)value),
        Scalar.UInt16 => TryFormat<long>(json, (ushort)value),
        Scalar.Int32 => TryFormat<long>(json, (int)value),
        Scalar.UInt32 => TryFormat<long>(json, (uint)value),
        Scalar.Int64 => TryFormat(json, (long)value),
        Scalar.UInt64 => (ulong)value <= long.MaxValue && TryFormat(json, (long)(ulong)value),
        Scalar.Single => float.IsFinite((float)value) && TryWriteFraction(json, (float)value),
        Scalar.Double => double.IsFinite((double)value) && TryWriteFraction(json, (double)value),
        Scalar.Decimal => TryFormat(json, (decimal)value),
        Scalar.Guid => WriteQuoted(json, (Guid)value, "D"),
        Scalar.TimeSpan => WriteQuoted(json, (TimeSpan)value, "c"),
        Scalar.DateTime when value is DateTime { Kind: DateTimeKind.Local } local => TryWriteLocal(json, local),
        Scalar.DateTime => WriteQuoted(json, (DateTime)value, "O", LongestClockLength),
        Scalar.DateTimeOffset => WriteQuoted(json, (DateTimeOffset)value, "O", LongestClockLength),
        Scalar.DateOnly => WriteQuoted(json, (DateOnly)value, "O"),
        Scalar.TimeOnly => WriteQuoted(json, (TimeOnly)value, "O", LongestTimeLength),
        _ => false,
    };

    /// <summary>Writes a number that has at most <see cref="MaxDecimalLength"/> characters.</summary>
    public static bool TryFormat<T>(JsonOutput json, T number)
        where T : ISpanFormattable
    {
        Span<char> text = stackalloc char[MaxDecimalLength];
        return number.TryFormat(text, out int length, default, Invariant) && Write(json, text[..length]);
    }

    /// <summary>Converts the current token; returns null unless it has the form that a write gives it.</summary>
    public static object? TryRead(ref Utf8JsonReader json, PlainSlot slot) => json.TokenType switch
    {
        JsonTokenType.String when slot.Scalar == Scalar.String => json.GetString(),
        JsonTokenType.String when !json.ValueIsEscaped => ReadText(ref json, slot.Scalar),
        JsonTokenType.Number when ReadNumber(ref json, slot.Scalar) is { } number =>
            slot.Type.IsEnum ? Enum.ToObject(slot.Type, number) : number,
        JsonTokenType.True or JsonTokenType.False when slot.Scalar == Scalar.Boolean => json.GetBoolean(),
        _ => null,
    };

    private static object? ReadNumber(ref Utf8JsonReader json, Scalar scalar) => scalar switch
    {
        Scalar.SByte when json.TryGetSByte(out sbyte number) => number,
        Scalar.Byte when json.TryGetByte(out byte number) => number,
        Scalar.Int16 when json.TryGetInt16(out short number) => number,
        Scalar.UInt16 when json.TryGetUInt16(out ushort number) => number,
        Scalar.Int32 when json.TryGetInt32(out int number) => number,
        Scalar.UInt32 when json.TryGetUInt32(out uint number) => number,
        Scalar.Int64 when json.TryGetInt64(out long number) => number,
        Scalar.UInt64 when json.TryGetUInt64(out ulong number) && number <= long.MaxValue => number,
        Scalar.Decimal when json.ValueSpan is { Length: <= MaxDecimalLength } digits && !digits.ContainsAny("eE"u8)
            && json.TryGetDecimal(out decimal number) => number,
        Scalar.Double when json.ValueSpan.ContainsAny(".E"u8) && json.TryGetDouble(out double number) && double.IsFinite(number)
            && ExactNumbers.Fits(json.ValueSpan, number) => number,
        Scalar.Single when json.ValueSpan.ContainsAny(".E"u8) && json.TryGetDouble(out double number) && float.IsFinite((float)number)
            && ExactNumbers.Fits(json.ValueSpan, TypeCode.Single) => (float)number,
        _ => null,
    };

    private static object? ReadText(ref Utf8JsonReader json, Scalar scalar)
    {
        ReadOnlySpan<byte> text = json.ValueSpan;
        return scalar switch
        {
            Scalar.Guid when json.TryGetGuid(out Guid id) => id,
            Scalar.TimeSpan when Utf8Parser.TryParse(text, out TimeSpan span, out int used) && used == text.Length => span,
            Scalar.DateTime when IsClock(text.TrimEnd((byte)'Z')) && json.TryGetDateTime(out DateTime time) => time,
            Scalar.DateTime when HasOffset(text) && json.TryGetDateTimeOffset(out DateTimeOffset zoned) && !IsExtreme(zoned.DateTime) =>
                zoned.LocalDateTime,
            Scalar.DateTimeOffset when HasOffset(text) && json.TryGetDateTimeOffset(out DateTimeOffset zoned) => zoned,
            Scalar.DateOnly when text.Length == DateLength && json.TryGetDateTime(out DateTime day) => DateOnly.FromDateTime(day),
            Scalar.TimeOnly when TimeOnly.TryParseExact(json.GetString(), "HH:mm:ss.FFFFFFF", Invariant, default, out TimeOnly at) => at,
            _ => null,
        };
    }

    // A date, seconds, and at most seven digits of a fraction.
    private static bool IsClock(ReadOnlySpan<byte> clock) => clock.Length is >= ClockLength and <= LongestClockLength
        && clock[ClockLength - 3] == ':' && !clock[(ClockLength - 2)..].ContainsAny("+-Z"u8);

    private static bool HasOffset(ReadOnlySpan<byte> text) =>
        text is [.., (byte)'+' or (byte)'-', _, _, (byte)':', _, _] && IsClock(text[..^OffsetLength]);

    private static bool IsExtreme(DateTime time) => time.Year is 1 or 9999;

    // A time in the hour that the clocks skip is read as another one.
    private static bool TryWriteLocal(JsonOutput json, DateTime time) => !IsExtreme(time) && new DateTimeOffset(time) is var zoned
        && zoned.LocalDateTime == time && WriteQuoted(json, zoned, "O", LongestClockLength);

    private static bool TryWriteFraction<T>(JsonOutput json, T number)
        where T : ISpanFormattable
    {
        Span<char> text = stackalloc char[Room];
        number.TryFormat(text, out int length, default, Invariant);
        text = text[..length];

        // Json.NET reads a float as a double first. The two roundings change 7.038531E-26, but no number without an exponent.
        if (number is float single && text.Contains('E') && (float)double.Parse(text, Invariant) != single) return false;
        return Write(json, text) && (text.ContainsAny('.', 'E') || Write(json, ".0"));
    }

    // Json.NET omits the zeros at the end of a fraction of a second.
    private static bool WriteQuoted<T>(JsonOutput json, T value, string format, int endOfFraction = 0)
        where T : ISpanFormattable
    {
        Span<char> text = stackalloc char[Room];
        value.TryFormat(text, out int length, format, Invariant);
        json.Write('"');
        if (endOfFraction > 0) json.Write(text[..endOfFraction].TrimEnd('0').TrimEnd('.'));
        text[length++] = '"';
        return Write(json, text[endOfFraction..length]);
    }

    private static bool TryWriteText(JsonOutput json, string text)
    {
        // UTF-8 cannot hold half of a surrogate pair.
        for (ReadOnlySpan<char> rest = text; rest.IndexOfAnyInRange('\ud800', '\udfff') is >= 0 and int at; rest = rest[(at + 2)..])
            if (at + 1 == rest.Length || !char.IsSurrogatePair(rest[at], rest[at + 1])) return false;
        json.WriteText(text);
        return true;
    }

    private static bool Write(JsonOutput json, ReadOnlySpan<char> text)
    {
        json.Write(text);
        return true;
    }
}
