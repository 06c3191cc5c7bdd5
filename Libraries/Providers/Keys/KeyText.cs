using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Quorleans.Providers.Keys;

/// <summary>
/// Writes names that Orleans or the application chose into keys of the store. Names may hold any byte and have any length; keys have a syntax and a limit.
/// </summary>
/// <remarks>
/// <c>{</c> and <c>}</c> delimit a key's tag, which decides its shard; <c>/</c> separates the key's parts; <c>#</c> begins a hash. These four, <c>%</c>, spaces,
/// control characters and all bytes beyond ASCII are written as <c>%</c> and two hexadecimal digits.
/// </remarks>
internal static class KeyText
{
    /// <summary>Escaped names up to this length are written out; longer ones are replaced by a hash.</summary>
    public const int MaxPlainBytes = 1024;

    private static readonly SearchValues<byte> Plain = SearchValues.Create(
        "!\"$&'()*+,-.0123456789:;<=>?@ABCDEFGHIJKLMNOPQRSTUVWXYZ[\\]^_`abcdefghijklmnopqrstuvwxyz|~"u8);

    /// <summary>Appends a name, escaped.</summary>
    /// <param name="key">The key that is being written.</param>
    /// <param name="name">The name.</param>
    public static void Append(ArrayBufferWriter<byte> key, ReadOnlySpan<byte> name)
    {
        while (!name.IsEmpty)
        {
            int plain = name.IndexOfAnyExcept(Plain);
            if (plain < 0) plain = name.Length;
            key.Write(name[..plain]);
            name = name[plain..];
            if (name.IsEmpty) return;
            Span<byte> escaped = key.GetSpan(3);
            escaped[0] = (byte)'%';
            WriteHex(escaped[1..], name[0]);
            key.Advance(3);
            name = name[1..];
        }
    }

    /// <summary>Reverses <see cref="Append"/>.</summary>
    /// <param name="escaped">A part of a key.</param>
    public static byte[] Unescape(ReadOnlySpan<byte> escaped)
    {
        byte[] name = escaped.ToArray();
        if (!escaped.Contains((byte)'%')) return name;
        int length = 0;
        for (int at = 0; at < escaped.Length; at++)
        {
            if (escaped[at..] is [(byte)'%', _, _, ..]
                && byte.TryParse(escaped.Slice(at + 1, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out byte value))
                (name[length++], at) = (value, at + 2);
            else name[length++] = escaped[at];
        }

        return name[..length];
    }

    /// <summary>A name, escaped, or its hash when that would be long.</summary>
    /// <param name="name">The name.</param>
    public static byte[] Escape(string name)
    {
        ArrayBufferWriter<byte> escaped = new(Math.Max(16, name.Length));
        Append(escaped, Encoding.UTF8.GetBytes(name));
        return Shorten(escaped.WrittenSpan);
    }

    /// <summary>A part of a key as it is, or <c>#</c> and its SHA-256 when it is longer than <see cref="MaxPlainBytes"/>.</summary>
    /// <param name="escaped">The part, escaped.</param>
    public static byte[] Shorten(ReadOnlySpan<byte> escaped)
    {
        if (escaped.Length <= MaxPlainBytes) return escaped.ToArray();
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(escaped, hash);
        byte[] text = new byte[1 + 2 * hash.Length];
        text[0] = (byte)'#';
        WriteHex(text.AsSpan(1), hash);
        return text;
    }

    /// <summary>Writes bytes as hexadecimal digits, two each.</summary>
    /// <param name="text">The target.</param>
    /// <param name="bytes">The bytes.</param>
    public static void WriteHex(Span<byte> text, params ReadOnlySpan<byte> bytes)
    {
        for (int i = 0; i < bytes.Length; i++)
        {
            text[2 * i] = "0123456789ABCDEF"u8[bytes[i] >> 4];
            text[2 * i + 1] = "0123456789ABCDEF"u8[bytes[i] & 15];
        }
    }
}
