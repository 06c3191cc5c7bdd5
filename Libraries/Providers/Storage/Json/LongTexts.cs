using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Quorleans.Providers.Storage.Json;

/// <summary>
/// Replaces the long strings of a record by random placeholders, and converts them straight from UTF-8. Json.NET's reader would take up
/// to six times their size for its buffers, and that of System.Text.Json leaves a copy in the shared pool.
/// </summary>
internal sealed class LongTexts
{
    /// <summary>Bytes of the shortest string that is replaced.</summary>
    public const int LeastBytes = 1 << 20;

    // A placeholder is Base64 without padding, because the member may be a byte array.
    private const int PlaceholderBytes = 18, PlaceholderLength = 24, PieceLength = 4096;
    private readonly Dictionary<string, ReadOnlyMemory<byte>> _tokens = new(StringComparer.Ordinal);

    /// <summary>Replaces the long strings of a record.</summary>
    /// <returns>Null if it has none.</returns>
    public static LongTexts? TakeFrom(ref ReadOnlyMemory<byte> json)
    {
        if (json.Length < LeastBytes) return null;
        (LongTexts texts, ArrayBufferWriter<byte> rest, int copied) = (new(), new(), 0);
        Utf8JsonReader reader = new(json.Span, new JsonReaderOptions { MaxDepth = StateJsonSerializer.MaxDepth });
        try
        {
            while (reader.Read())
            {
                if (reader is not { TokenType: JsonTokenType.String, ValueSpan.Length: >= LeastBytes } || !IsExact(reader.ValueSpan))
                    continue;
                (int start, int end) = ((int)reader.TokenStartIndex, (int)reader.BytesConsumed);
                string placeholder = Convert.ToBase64String(RandomNumberGenerator.GetBytes(PlaceholderBytes));
                texts._tokens.Add(placeholder, json[(start + 1)..(end - 1)]);
                rest.Write(json.Span[copied..start]);
                rest.Write(Encoding.ASCII.GetBytes($"\"{placeholder}\""));
                copied = end;
            }
        }
        catch (JsonException)
        {
            // Json.NET accepts more than the standard, and reports the remaining errors.
            return null;
        }

        if (copied == 0) return null;
        rest.Write(json.Span[copied..]);
        json = rest.WrittenMemory;
        return texts;
    }

    /// <summary>The string that a value stands for; null if the value is no placeholder.</summary>
    /// <param name="value">The value.</param>
    /// <param name="known">Strings of which an equal one is returned in place of a new one.</param>
    public string? FindText(string value, IEnumerable<string>? known)
    {
        if (value.Length != PlaceholderLength || !_tokens.TryGetValue(value, out ReadOnlyMemory<byte> token)) return null;
        Span<char> piece = stackalloc char[PieceLength];
        int length = 0;
        for (ReadOnlySpan<byte> rest = token.Span; !rest.IsEmpty;) length += Decode(ref rest, piece);
        return known?.FirstOrDefault(text => text.Length == length && AreEqual(token.Span, text))
            ?? string.Create(length, token.Span, static (text, rest) => Decode(ref rest, text));
    }

    /// <summary>The bytes that a value stands for; null if the value is no placeholder.</summary>
    /// <exception cref="FormatException">The string is not Base64.</exception>
    public byte[]? FindBytes(byte[]? value)
    {
        if (value is not { Length: PlaceholderBytes }) return null;
        string placeholder = Convert.ToBase64String(value);
        if (!_tokens.TryGetValue(placeholder, out ReadOnlyMemory<byte> token)) return null;

        // Other programs escape slashes and plus signs.
        if (!Base64.IsValid(token.Span, out int length)) return Convert.FromBase64String(FindText(placeholder, null)!);
        byte[] bytes = new byte[length];
        Base64.DecodeFromUtf8(token.Span, bytes, out _, out _);
        return bytes;
    }

    // Json.NET replaces invalid bytes and escaped halves of surrogate pairs.
    private static bool IsExact(ReadOnlySpan<byte> text) => Utf8.IsValid(text) && text.IndexOf("\\ud"u8) < 0 && text.IndexOf("\\uD"u8) < 0;

    private static bool AreEqual(ReadOnlySpan<byte> token, ReadOnlySpan<char> text)
    {
        Span<char> piece = stackalloc char[PieceLength];
        for (int count; !token.IsEmpty; text = text[count..])
            if (!text.StartsWith(piece[..(count = Decode(ref token, piece))])) return false;
        return true;
    }

    /// <summary>Converts the beginning of a valid JSON string without its quotes.</summary>
    /// <returns>The number of characters.</returns>
    private static int Decode(ref ReadOnlySpan<byte> rest, scoped Span<char> text)
    {
        int count = 0;
        while (count < text.Length && !rest.IsEmpty)
        {
            int read, written = 1;
            if (rest is [(byte)'\\', var kind, ..])
            {
                read = kind == 'u' ? 6 : 2;
                text[count] = kind == 'u'
                    ? (char)ushort.Parse(rest[2..6], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)
                    : "bfnrt"u8.IndexOf(kind) is >= 0 and int control ? "\b\f\n\r\t"[control] : (char)kind;
            }
            else
            {
                ReadOnlySpan<byte> run = rest[..Math.Min(rest.Length, PieceLength)];
                if (run.IndexOf((byte)'\\') is >= 0 and int escape) run = run[..escape];
                Utf8.ToUtf16(run, text[count..], out read, out written, isFinalBlock: false);

                // A surrogate pair does not fit.
                if (written == 0) break;
            }

            rest = rest[read..];
            count += written;
        }

        return count;
    }
}
