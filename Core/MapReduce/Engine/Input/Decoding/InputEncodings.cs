using System.ComponentModel;
using System.Globalization;
using System.Text;

namespace Quorleans.MapReduce.Engine;

/// <summary>Finds the encodings of texts.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class InputEncodings
{
    private static readonly Dictionary<string, string> OtherNames = new(StringComparer.OrdinalIgnoreCase)
    {
        ["utf8"] = "utf-8", ["latin-1"] = "iso-8859-1", ["latin1"] = "iso-8859-1", ["utf16"] = "utf-16", ["utf-16le"] = "utf-16", ["utf16le"] = "utf-16", ["utf16be"] = "utf-16BE",
        ["utf-32le"] = "utf-32", ["mac-roman"] = "macintosh", ["ansi"] = "windows-1252", ["sjis"] = "shift_jis", ["gbk"] = "gb2312",
    };

    /// <summary>Whether there is an encoding of that name: a registered one such as <c>windows-1252</c>, or the number of a code page.</summary>
    public static bool IsKnown(string name) => Find(name, DecoderFallback.ReplacementFallback) is not null;

    /// <summary>The encoding with a handler for invalid bytes; null if the name is unknown.</summary>
    internal static Encoding? Find(string name, DecoderFallback invalid)
    {
        name = OtherNames.GetValueOrDefault(name, name);
        bool hasPrefix = name.StartsWith("cp", StringComparison.OrdinalIgnoreCase);
        try
        {
            if (int.TryParse(hasPrefix ? name[2..] : name, NumberStyles.None, CultureInfo.InvariantCulture, out int page))
                return CodePagesEncodingProvider.Instance.GetEncoding(page, EncoderFallback.ReplacementFallback, invalid) ?? Encoding.GetEncoding(page, EncoderFallback.ReplacementFallback, invalid);
            return CodePagesEncodingProvider.Instance.GetEncoding(name, EncoderFallback.ReplacementFallback, invalid) ?? Encoding.GetEncoding(name, EncoderFallback.ReplacementFallback, invalid);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }

    /// <summary>The encoding that a byte-order mark at the beginning of a text stands for; null: there is no mark.</summary>
    internal static (string Name, int Bytes)? OfMark(ReadOnlySpan<byte> head)
    {
        if (head.StartsWith((ReadOnlySpan<byte>)[0xEF, 0xBB, 0xBF])) return ("utf-8", 3);
        if (head.StartsWith((ReadOnlySpan<byte>)[0xFF, 0xFE, 0, 0])) return ("utf-32", 4);
        if (head.StartsWith((ReadOnlySpan<byte>)[0, 0, 0xFE, 0xFF])) return ("utf-32BE", 4);
        if (head.StartsWith((ReadOnlySpan<byte>)[0xFF, 0xFE])) return ("utf-16", 2);
        if (head.StartsWith((ReadOnlySpan<byte>)[0xFE, 0xFF])) return ("utf-16BE", 2);
        return null;
    }

    /// <summary>The encoding that text without a mark seems to have, by its zero bytes and their places; null: it has few.</summary>
    /// <remarks>In UTF-16, spaces and line ends have a zero byte in any script. The letters of most alphabets have a high byte below 16 in the same place.</remarks>
    internal static string? OfZeros(ReadOnlySpan<byte> head)
    {
        const int fewest = 8;
        const int fewestForLow = 16;
        const int mostForAZero = 200;
        const byte highest = 0x0F;
        if (head.Length < fewest || head.Count((byte)0) * mostForAZero < head.Length) return null;
        Span<int> zeros = stackalloc int[4], low = stackalloc int[4];
        zeros.Clear();
        low.Clear();
        for (int i = 0; i < head.Length; i++)
        {
            if (head[i] == 0) zeros[i & 3]++;
            if (head[i] <= highest) low[i & 3]++;
        }

        int each = head.Length / 4;
        bool Many(int count) => count * 2 > each;
        bool Few(int count) => count * 20 < each + 20;
        // The zeros decide first, because line ends and TABs are low in the other places. A few bytes with a single zero prove nothing.
        return Guess(zeros, zeros) ?? (head.Length >= fewestForLow && head.Count((byte)0) > 1 ? Guess(low, zeros) : null);

        string? Guess(Span<int> high, Span<int> none) => (Many(high[0]), Many(high[1]), Many(high[2]), Many(high[3])) switch
        {
            (false, true, true, true) when Few(none[0]) => "utf-32",
            (true, true, true, false) when Few(none[3]) => "utf-32BE",
            (false, true, false, true) when Few(none[0] + none[2]) => "utf-16",
            (true, false, true, false) when Few(none[1] + none[3]) => "utf-16BE",
            _ => null,
        };
    }
}
