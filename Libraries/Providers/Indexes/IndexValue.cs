using System.Globalization;
using System.Numerics;
using System.Security.Cryptography;
using System.Text;

namespace Quorleans.Providers.Indexes;

/// <summary>
/// Encodes indexed values as ASCII text whose byte order is the order of the values. The text has no braces, and no character below
/// <c>!</c>. It is stored and never changes.
/// </summary>
internal static class IndexValue
{
    /// <summary>Longer texts are cut here, and end with their hash.</summary>
    public const int MaxTextBytes = 256;

    private const ulong Sign = 1UL << 63;

    private static readonly Type[] Others =
        [typeof(Guid), typeof(GrainId), typeof(DateTimeOffset), typeof(DateOnly), typeof(TimeOnly), typeof(TimeSpan)];

    /// <summary>The name of a type of values. An index with another name here is another index.</summary>
    /// <exception cref="NotSupportedException">The type cannot be indexed.</exception>
    public static string NameOf(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type.IsEnum) type = type.GetEnumUnderlyingType();
        return Type.GetTypeCode(type) >= TypeCode.Boolean || Others.Contains(type)
            ? type.Name
            : throw new NotSupportedException($"An index cannot have values of type {type}. Convert them to text, a number, bool, "
                + "an enum, Guid, GrainId, DateTime, DateTimeOffset, DateOnly, TimeOnly or TimeSpan, or a value tuple of these.");
    }

    /// <summary>Encodes a value. Equal values get the same text.</summary>
    public static string Encode(object value) => value switch
    {
        string text => Text(text),
        GrainId grain => Text(grain.ToString()),
        Guid id => id.ToString("N"),
        Enum member => Encode(Convert.ChangeType(member, member.GetTypeCode(), CultureInfo.InvariantCulture)),
        ulong number => Hex(number),
        float number => Real(number),
        double number => Real(number),
        decimal number => Exact(number),
        DateTime time => Whole((IsInZone(time) ? time.ToUniversalTime() : time).Ticks),
        DateTimeOffset time => Whole(time.UtcTicks),
        DateOnly day => Whole(day.DayNumber),
        TimeOnly time => Whole(time.Ticks),
        TimeSpan time => Whole(time.Ticks),
        _ => Whole(Convert.ToInt64(value, CultureInfo.InvariantCulture)),
    };

    /// <summary>Encodes a bound of a range.</summary>
    /// <exception cref="ArgumentException">The value is a text whose encoding does not keep its order.</exception>
    public static string EncodeBound(object value) =>
        value is string or GrainId && Encoding.UTF8.GetByteCount(value.ToString()!) > MaxTextBytes
            ? throw new ArgumentException($"A bound or a prefix has at most {MaxTextBytes} bytes in UTF-8. Shorten it.", nameof(value))
            : Encode(value);

    /// <summary>Rounds an encoded time near the first or the last one. Earlier versions shifted these by the local zone.</summary>
    public static string WithoutZoneOfExtremes(string time) =>
        string.CompareOrdinal(time, Whole(TimeSpan.TicksPerDay)) < 0 ? Whole(0)
        : string.CompareOrdinal(time, Whole(DateTime.MaxValue.Ticks - TimeSpan.TicksPerDay)) > 0 ? Whole(DateTime.MaxValue.Ticks)
        : time;

    // The first and the last time are the same in all zones.
    private static bool IsInZone(DateTime time) =>
        time.Kind == DateTimeKind.Local && time != DateTime.MinValue && time != DateTime.MaxValue;

    private static string Text(string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        StringBuilder encoded = new(Math.Min(bytes.Length, MaxTextBytes) + 8);
        foreach (byte next in bytes.AsSpan(0, Math.Min(bytes.Length, MaxTextBytes)))
        {
            // The escape characters are the lowest and the highest character of the result, which keeps the order.
            if (next is > (byte)'!' and < (byte)'z') encoded.Append((char)next);
            else encoded.Append(CultureInfo.InvariantCulture, $"{(next <= '!' ? '!' : 'z')}{next:X2}");
        }

        if (bytes.Length > MaxTextBytes) encoded.Append(Convert.ToHexString(SHA256.HashData(bytes)));
        return encoded.ToString();
    }

    private static string Hex(ulong number) => number.ToString("X16", CultureInfo.InvariantCulture);

    private static string Whole(long number) => Hex((ulong)number ^ Sign);

    // As in double.CompareTo, NaN is the lowest value, and both zeros are equal.
    private static string Real(double number)
    {
        if (double.IsNaN(number)) return Hex(0);
        ulong bits = number == 0 ? 0 : BitConverter.DoubleToUInt64Bits(number);
        return Hex(number < 0 ? ~bits : bits | Sign);
    }

    // 1.5 and 1.50 must be equal, so each number is scaled to 28 decimal places. The result is below 2^190.
    private static string Exact(decimal number)
    {
        int[] bits = decimal.GetBits(number);
        BigInteger digits = new(new decimal(bits[0], bits[1], bits[2], number < 0, 0));
        BigInteger scaled = digits * BigInteger.Pow(10, 28 - number.Scale);
        return Convert.ToHexString((scaled + (BigInteger.One << 191)).ToByteArray(isUnsigned: true, isBigEndian: true));
    }
}
