using System.Buffers.Text;

namespace Quorleans.Sql;

/// <summary>Sees the texts of a column, and tells whether their alphabetical order is that of the values in C#.</summary>
internal sealed class TextOrder
{
    /// <summary>The collation of text with another order. It changes no result, but plans show it wherever the text is used.</summary>
    public const string Collation = "posix";

    private const string ByCase = "case x when 'First' then 1 when 'Second' then 2 end", AsInstant = "x::timestamptz";
    private EnumType? _enum;
    private string? _advice;
    private byte[]? _first;
    private bool _hasPlainText, _isMixed, _hasSeveralPatterns;

    public bool IsEmpty => _enum is null && _advice is null && !_hasPlainText;

    /// <summary>The enum that all texts belong to, or null.</summary>
    public EnumType? Enum => _isMixed || _hasPlainText || _advice is not null || _enum is { IsFull: true } ? null : _enum;

    /// <summary>An expression of <c>x</c> that has the right order; null if the column has it.</summary>
    public string? Advice => _enum is not null ? Enum is null ? ByCase : null : _hasPlainText ? null : _advice;

    /// <summary>Whether the texts differ only in digits at equal positions. They are then in order among themselves.</summary>
    public bool IsUniform => !_hasSeveralPatterns && _enum is null;

    /// <summary>Whether the column has dates as text, such as the keys of a dictionary or a computed property.</summary>
    /// <remarks>A computed property may have no declared type, so the first text decides. That only causes a warning.</remarks>
    public bool HasDays { get; private set; }

    public void Add(EnumType type) => _isMixed |= (_enum ??= type) != type;

    /// <summary>Notes a value that stays text.</summary>
    public void Add(ReadOnlySpan<byte> text, Declared type)
    {
        if (_hasPlainText) return;
        string? advice = AdviceFor(text, type);

        // If one time has a zone, those without count as UTC.
        (_hasPlainText, _advice) = (advice is null, _advice == AsInstant ? AsInstant : advice);
        if (_hasPlainText) HasDays = type.Form != Form.Text && HaveOnePattern("2000-01-01"u8, text);
        if (!_hasPlainText && !_hasSeveralPatterns) _hasSeveralPatterns = !HaveOnePattern(_first ??= text.ToArray(), text);
    }

    private static string? AdviceFor(ReadOnlySpan<byte> text, Declared type) => type.Form switch
    {
        _ when type.IsEnum => ByCase,
        Form.Integer => "x::hugeint",
        Form.Decimal => "x::decimal(38, 10)",
        Form.Double => "x::double",
        Form.Timestamp when text is not ([.., (byte)'Z'] or [.., (byte)'+' or (byte)'-', _, _, (byte)':', _, _]) => "x::timestamp",
        Form.Instant or Form.Timestamp => AsInstant,
        Form.Date when text.Contains((byte)'/') => "strptime(x, '%m/%d/%Y')",
        Form.Time => "x::time",
        Form.Interval => "timespan(x)",
        Form.Struct or Form.None when text is [(byte)'{', (byte)'\\', (byte)'"', ..] => "(x->>'Member')::bigint",
        Form.None => type.Type.Name switch
        {
            "System.Version" => "version_number(x)",
            "System.Int128" or "System.UInt128" or "System.Numerics.BigInteger" => "x::bignum",
            "System.Half" => "x::double",
            "System.TimeSpan" => "timespan(x)",
            "System.TimeOnly" => "x::time",

            // Without a catalog, only the text shows the type.
            "" when text.Count((byte)':') == 2 && Utf8Parser.TryParse(text, out TimeSpan _, out int read) && read == text.Length =>
                "timespan(x)",
            _ => null,
        },
        _ => null,
    };

    private static bool HaveOnePattern(ReadOnlySpan<byte> first, ReadOnlySpan<byte> text)
    {
        // A sign, an exponent, a month before the year, or another time zone changes the meaning of the digits.
        bool hasOffset = text is [.., (byte)'+' or (byte)'-', _, _, (byte)':', _, _];
        if (first.Length != text.Length || text is not [>= (byte)'0' and <= (byte)'9', ..] || text.ContainsAny("E/"u8)) return false;
        if (hasOffset && !first.EndsWith(text[^6..])) return false;
        for (int i = 0; i < text.Length; i++)
            if (first[i] != text[i] && !(char.IsAsciiDigit((char)first[i]) && char.IsAsciiDigit((char)text[i]))) return false;
        return true;
    }
}
