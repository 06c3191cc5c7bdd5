using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Quorleans;

/// <summary>
/// Renders stored bytes so that a terminal does not interpret them: control and formatting characters and bytes that are not UTF-8 come out
/// as escapes (<c>\n</c>, <c>\x1b</c>, <c>\u202e</c>). A backslash is doubled, so that the rendering is unambiguous.
/// </summary>
internal static partial class TextEscaper
{
    private const int ZeroWidthJoiner = 0x200D;

    /// <summary>Renders bytes in one line, or in several when line ends and tabs are kept.</summary>
    public static string Escape(ReadOnlySpan<byte> bytes, bool keepLines = false)
    {
        StringBuilder text = new(bytes.Length);
        while (!bytes.IsEmpty)
        {
            if (Rune.DecodeFromUtf8(bytes, out Rune rune, out int consumed) == OperationStatus.Done)
            {
                AppendRune(text, rune, keepLines);
            }
            else
            {
                for (int i = 0; i < consumed; i++) text.Append(CultureInfo.InvariantCulture, $"\\x{bytes[i]:x2}");
            }

            bytes = bytes[consumed..];
        }

        return text.ToString();
    }

    /// <summary>The bytes of a text as <see cref="Escape"/> renders them. A backslash that begins no escape stands for itself.</summary>
    public static byte[] Unescape(string text) => [.. Piece().Matches(text).SelectMany(static piece => piece.Value switch
    {
        ['\\', 'x', .. var digits] => Convert.FromHexString(digits),
        ['\\', 'u', .. var digits] => Encoding.UTF8.GetBytes($"{(char)Convert.ToInt32(digits, 16)}"),
        ['\\', var letter] => [(byte)(letter switch { 'n' => '\n', 't' => '\t', 'r' => '\r', _ => letter })],
        var plain => Encoding.UTF8.GetBytes(plain),
    })];

    /// <summary>Formats a key or value for a message: escaped, in quotes, shortened if it is long.</summary>
    public static string Quote(ReadOnlySpan<byte> bytes, int bytesMax = 64) =>
        bytes.Length <= bytesMax ? $"\"{Escape(bytes)}\"" : $"\"{Escape(bytes[..bytesMax])}…\" ({bytes.Length} bytes)";

    /// <summary>Renders valid JSON as equal JSON: the characters that a terminal would interpret become escapes of JSON.</summary>
    public static byte[] EscapeJson(ReadOnlySpan<byte> json)
    {
        StringBuilder text = new(json.Length);
        foreach (Rune rune in Encoding.UTF8.GetString(json).EnumerateRunes())
        {
            // Valid JSON has control characters of ASCII only as white space.
            if (rune.Value < 0x7F) text.Append((char)rune.Value);
            else if (IsHarmless(rune)) text.Append(rune);
            else foreach (char half in rune.ToString()) text.Append(CultureInfo.InvariantCulture, $"\\u{(int)half:x4}");
        }

        return Encoding.UTF8.GetBytes(text.ToString());
    }

    [GeneratedRegex(@"\\(?:x[0-9a-f]{2}|u[0-9a-f]{4}|[ntr\\])?|[^\\]+")]
    private static partial Regex Piece();

    private static bool IsHarmless(Rune rune) => rune.Value == ZeroWidthJoiner || Rune.GetUnicodeCategory(rune)
        is not (UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator
            or UnicodeCategory.ParagraphSeparator or UnicodeCategory.OtherNotAssigned or UnicodeCategory.PrivateUse);

    private static void AppendRune(StringBuilder text, Rune rune, bool keepLines)
    {
        switch (rune.Value)
        {
            case '\n': text.Append(keepLines ? "\n" : "\\n"); return;
            case '\t': text.Append(keepLines ? "\t" : "\\t"); return;
            case '\r': text.Append("\\r"); return;
            case '\\': text.Append("\\\\"); return;
        }

        if (IsHarmless(rune)) text.Append(rune);
        else if (rune.Value < 0x80) text.Append(CultureInfo.InvariantCulture, $"\\x{rune.Value:x2}");
        else text.Append(CultureInfo.InvariantCulture, $"\\u{rune.Value:x4}");
    }
}
