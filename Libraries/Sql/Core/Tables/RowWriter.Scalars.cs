using System.Buffers.Text;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.RegularExpressions;
using Quorleans.Providers.States;

namespace Quorleans.Sql;

// Numbers are written in quotes, because the engine reads others through floating point.
internal sealed partial class RowWriter
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    private static bool IsInteger(ReadOnlySpan<byte> text) => Utf8Parser.TryParse(text, out long _, out int read) && read == text.Length;

    private static bool IsUuid(ReadOnlySpan<byte> text) => Utf8Parser.TryParse(text, out Guid _, out int read) && read == text.Length;

    private static void CheckUnicode(ReadOnlySpan<byte> text)
    {
        if (text.Contains((byte)'\\') && (text.IndexOf("\\ud"u8) >= 0 || text.IndexOf("\\uD"u8) >= 0)) _ = Layout.Unescape(text);
    }

    [GeneratedRegex(@"^-?([0-9]+(\.[0-9]+)?([eE][-+]?[0-9]+)?|NaN|Infinity)\z")]
    private static partial Regex Number();

    private bool TryWriteNumber(JsonElement value, Column column, Declared type)
    {
        if (type.IsEnum && value.TryGetDecimal(out decimal number)) return TryWriteEnum(number, column, _table.Enums.Of(type));
        ReadOnlySpan<byte> digits = JsonMarshal.GetRawUtf8Value(value);

        // The member has become a string since the record was written.
        if (type.Form != Form.Text) return TryWriteNumber(digits, column, type);
        column.Texts.Add(digits, type);
        return column.Accepts(Form.Text) && WriteQuoted(digits);
    }

    private bool TryWriteEnum(decimal number, Column column, EnumType type)
    {
        column.Texts.Add(type);
        return column.Accepts(Form.Text) && WriteQuoted(type.Add(number));
    }

    // Converters and the keys of dictionaries store the name.
    private bool TryWriteEnum(ReadOnlySpan<byte> name, Column column, Declared type) =>
        type.IsEnum && _table.Enums.Of(type) is var known && known.Parse(Layout.Unescape(name)) is { } number
        && TryWriteEnum(number, column, known);

    private bool TryWriteNumber(ReadOnlySpan<byte> number, Column column, Declared type)
    {
        if (type.Form == Form.Double || number.ContainsAnyInRange((byte)'A', (byte)'z'))
            return column.Accepts(Form.Double) && WriteQuoted(number);
        int point = number.IndexOf((byte)'.');
        column.Fit((point < 0 ? number.Length : point) - (number[0] == '-' ? 1 : 0), point < 0 ? 0 : number.Length - point - 1);
        Form form = type.Form == Form.Decimal || point >= 0 ? Form.Decimal : IsInteger(number) ? Form.Integer : Form.LargeInteger;
        if (type.Form == Form.Integer && point >= 0 && _source != RowSource.Class) column.Misfits++;
        return column.Accepts(form) && WriteQuoted(number);
    }

    private bool TryWriteText(JsonElement value, Column column, Declared type)
    {
        const int clock = 11;
        ReadOnlySpan<byte> text = JsonMarshal.GetRawUtf8Value(value)[1..^1];
        CheckUnicode(text);
        if (type.Form != Form.Text) text = WithPlainSigns(text);
        if (TryWriteEnum(text, column, type)) return true;
        if ((type.Form & Form.Numbers) != 0 && Number().IsMatch(Encoding.UTF8.GetString(text))) return TryWriteNumber(text, column, type);
        if (type.Form == Form.Interval && TimeSpan.TryParseExact(value.GetString(), "c", Invariant, out TimeSpan span))
            return column.Accepts(Form.Interval) && WriteText(Engine.IntervalOf(span));

        Form form = type.Form switch
        {
            Form.Uuid when IsUuid(text) => Form.Uuid,
            Form.Date when DateOnly.TryParseExact(value.GetString(), "O", Invariant, default, out _) => Form.Date,
            Form.Time when TimeOnly.TryParseExact(value.GetString(), ["HH:mm", "HH:mm:ss.FFFFFFF"], Invariant, default, out _) => Form.Time,
            Form.None or Form.Instant or Form.Timestamp
                when text.Length > clock + 7 && text[clock + 5] == ':' && value.TryGetDateTime(out DateTime time) =>
                time.Kind == DateTimeKind.Unspecified ? Form.Timestamp : Form.Instant,
            _ => Form.Text,
        };
        bool fits = form == type.Form || type.Form is Form.None or >= Form.List || (type.Form, form) is (Form.Timestamp, Form.Instant);
        if (!fits && _source != RowSource.Class) column.Misfits++;
        if (form == Form.Text) column.Texts.Add(text, type);
        return column.Accepts(form) && WriteQuoted(text);
    }

    // System.Text.Json escapes plus signs and quotes by their numbers, which would hide a time's offset or the members of a key.
    private static ReadOnlySpan<byte> WithPlainSigns(ReadOnlySpan<byte> escaped) => escaped.IndexOf("\\u002"u8) < 0
        ? escaped
        : JsonEncodedText.Encode(Layout.Unescape(escaped), JavaScriptEncoder.UnsafeRelaxedJsonEscaping).EncodedUtf8Bytes;

    private bool WriteText(string text) => WriteEscaped(Encoding.UTF8.GetBytes(text));

    private bool WriteEscaped(ReadOnlySpan<byte> text) =>
        WriteQuoted(JavaScriptEncoder.UnsafeRelaxedJsonEscaping.FindFirstCharacterToEncodeUtf8(text) < 0
            ? text
            : JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping).EncodedUtf8Bytes);

    private bool WriteQuoted(ReadOnlySpan<byte> text)
    {
        Span<byte> quoted = _row.GetSpan(text.Length + 2);
        quoted[0] = quoted[text.Length + 1] = (byte)'"';
        text.CopyTo(quoted[1..]);
        _row.Advance(text.Length + 2);
        return true;
    }

    private bool WriteRaw(ReadOnlySpan<byte> json)
    {
        _row.Add(json);
        return true;
    }
}
