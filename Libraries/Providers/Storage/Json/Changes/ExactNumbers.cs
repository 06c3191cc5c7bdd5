using System.Globalization;
using System.Text;

namespace Quorleans.Providers.Storage.Json.Changes;

/// <summary>Decides whether a type holds a stored number. It does if a write would store the same number again.</summary>
internal static class ExactNumbers
{
    private const int FloatDigits = 6, DoubleDigits = 15;

    private static CultureInfo Invariant => CultureInfo.InvariantCulture;

    public static bool IsNumber(TypeCode type) => type is >= TypeCode.SByte and <= TypeCode.Decimal;

    /// <summary>Whether a number is read exactly from this text.</summary>
    public static bool Fits(ReadOnlySpan<byte> text, TypeCode type)
    {
        if (type < TypeCode.Single)
        {
            return long.TryParse(text, NumberStyles.AllowLeadingSign, Invariant, out long number)
                ? IsInRange(number, type)
                : type == TypeCode.UInt64 && ulong.TryParse(text, NumberStyles.None, Invariant, out _);
        }

        if (type == TypeCode.Double) return double.TryParse(text, Invariant, out double read) && Fits(text, read);
        int digits = type == TypeCode.Single ? FloatDigits : PlainScalars.MaxDecimalLength;
        return (text.Length <= digits && !text.ContainsAny("eE"u8)) || Convert(Encoding.UTF8.GetString(text), type) is not null;
    }

    /// <summary>Whether a double is exactly the text that it was read from.</summary>
    public static bool Fits(ReadOnlySpan<byte> text, double read)
    {
        if (text.Length <= DoubleDigits && !text.ContainsAny("eE"u8)) return true;
        Span<byte> own = stackalloc byte[32];
        return (read.TryFormat(own, out int length, default, Invariant) && text.SequenceEqual(own[..length]))
            || Convert(Encoding.UTF8.GetString(text), TypeCode.Double) is not null;
    }

    /// <summary>The text that a type has for a number, such as 20 for 20.00; null if the type lacks the number.</summary>
    public static string? Convert(string text, TypeCode type) =>
        Nearest(text, type) is { } own && (own == text || Normalize(own) == Normalize(text)) ? own : null;

    /// <summary>The nearest number of a type with fractions, if only digits after the point change; otherwise null.</summary>
    public static string? Round(string text, TypeCode type) => type >= TypeCode.Single && Nearest(text, type) is { } own
        && decimal.TryParse(text, NumberStyles.Float, Invariant, out decimal stored)
        && decimal.TryParse(own, NumberStyles.Float, Invariant, out decimal read) && Math.Abs(stored - read) < 1 ? own : null;

    private static string? Nearest(string text, TypeCode type)
    {
        const NumberStyles Any = NumberStyles.Float;
        return type switch
        {
            TypeCode.Single => float.TryParse(text, Any, Invariant, out float number) ? number.ToString(Invariant) : null,
            TypeCode.Double => double.TryParse(text, Any, Invariant, out double number) ? number.ToString(Invariant) : null,
            TypeCode.Decimal => decimal.TryParse(text, Any, Invariant, out decimal number) ? number.ToString(Invariant) : null,
            _ => Int128.TryParse(text, Any, Invariant, out Int128 number) && IsInRange(number, type) ? number.ToString(Invariant) : null,
        };
    }

    private static bool IsInRange(Int128 number, TypeCode type) => type switch
    {
        TypeCode.SByte => number == (sbyte)number,
        TypeCode.Byte => number == (byte)number,
        TypeCode.Int16 => number == (short)number,
        TypeCode.UInt16 => number == (ushort)number,
        TypeCode.Int32 => number == (int)number,
        TypeCode.UInt32 => number == (uint)number,
        TypeCode.Int64 => number == (long)number,
        _ => number == (ulong)number,
    };

    // 120.0 and 1.2E+2 both become ("12", 1). Parsing never changes the sign.
    private static (string Digits, double Exponent) Normalize(string text)
    {
        string[] parts = text.Trim().TrimStart('-', '+').Split('e', 'E'), halves = parts[0].Split('.');
        string all = string.Concat(halves), digits = all.TrimEnd('0');
        double exponent = (parts is [_, var power] ? double.Parse(power, Invariant) : 0) + halves[0].Length - digits.Length;
        return digits.Length == 0 ? ("", 0) : (digits.TrimStart('0'), exponent);
    }
}
