using System.Buffers;
using System.Globalization;
using System.Text;

namespace Quorleans.MapReduce;

/// <summary>Rewrites valid JSON for readers that do not parse it.</summary>
internal static class JsonText
{
    private const int UnitBytes = 6;

    /// <summary>Resolves the escapes of all strings. Half of a surrogate pair becomes U+FFFD.</summary>
    public static ReadOnlySpan<byte> Unescape(ReadOnlySpan<byte> json, ArrayBufferWriter<byte> to)
    {
        if (!json.Contains((byte)'\\')) return json;
        to.ResetWrittenCount();
        while (json.IndexOf((byte)'\\') is >= 0 and int at && at + 1 < json.Length)
        {
            to.Write(json[..at]);
            json = json[at..];
            if (UnitOf(json) is { } unit)
            {
                json = json[UnitBytes..];
                if (UnitOf(json) is { } low && Rune.TryCreate(unit, low, out Rune rune)) json = json[UnitBytes..];
                else if (!Rune.TryCreate(unit, out rune)) rune = Rune.ReplacementChar;
                to.Advance(rune.EncodeToUtf8(to.GetSpan(rune.Utf8SequenceLength)));
            }
            else
            {
                int control = "bfnrt"u8.IndexOf(json[1]);
                to.Write(control < 0 ? json.Slice(1, 1) : "\b\f\n\r\t"u8.Slice(control, 1));
                json = json[2..];
            }
        }

        to.Write(json);
        return to.WrittenSpan;
    }

    /// <summary>Removes line breaks and the indentation after them. JSON allows no line break in a string, so no value changes.</summary>
    public static ReadOnlySpan<byte> JoinLines(ReadOnlySpan<byte> json, ArrayBufferWriter<byte> to)
    {
        if (!json.ContainsAny((byte)'\r', (byte)'\n')) return json;
        to.ResetWrittenCount();
        while (json.IndexOfAny((byte)'\r', (byte)'\n') is >= 0 and int end)
        {
            to.Write(json[..end]);
            json = json[end..].TrimStart(" \t\r\n"u8);
        }

        to.Write(json);
        return to.WrittenSpan;
    }

    // The UTF-16 code unit of an escape such as \u00e9 at the beginning of a text.
    private static char? UnitOf(ReadOnlySpan<byte> text) =>
        text.Length >= UnitBytes && text.StartsWith("\\u"u8)
        && ushort.TryParse(text[2..UnitBytes], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ushort unit)
            ? (char)unit
            : null;
}
