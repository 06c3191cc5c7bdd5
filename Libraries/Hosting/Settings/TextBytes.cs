using System.ComponentModel;
using System.Text;

namespace Quorleans.Hosting;

/// <summary>Reads text files in the encodings that editors and shells write.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TextBytes
{
    /// <summary>The text in UTF-8 without a byte order mark. UTF-16 and UTF-32 are recognized by theirs, and UTF-16 that begins with an ASCII character also without one.</summary>
    /// <param name="bytes">The file's content.</param>
    public static ReadOnlyMemory<byte> ToUtf8(ReadOnlyMemory<byte> bytes)
    {
        ReadOnlySpan<byte> text = bytes.Span;
        return text switch
        {
            [0xEF, 0xBB, 0xBF, ..] => bytes[3..],
            [0xFF, 0xFE, 0, 0, ..] => Convert(Encoding.UTF32, text[4..]),
            [0, 0, 0xFE, 0xFF, ..] => Convert(new UTF32Encoding(bigEndian: true, byteOrderMark: false), text[4..]),
            [0xFF, 0xFE, ..] => Convert(Encoding.Unicode, text[2..]),
            [0xFE, 0xFF, ..] => Convert(Encoding.BigEndianUnicode, text[2..]),
            [not 0, 0, not 0, 0, ..] => Convert(Encoding.Unicode, text),
            [0, not 0, 0, not 0, ..] => Convert(Encoding.BigEndianUnicode, text),
            _ => bytes,
        };
    }

    private static byte[] Convert(Encoding from, ReadOnlySpan<byte> text) => Encoding.UTF8.GetBytes(from.GetString(text));
}
