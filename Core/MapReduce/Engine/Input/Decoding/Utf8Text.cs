using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace Quorleans.MapReduce.Engine;

/// <summary>Checks of UTF-8.</summary>
internal static class Utf8Text
{
    private const int BlockBytes = 128 * 1024;

    /// <summary>Whether text is valid; its last character may be truncated.</summary>
    public static bool IsValid(ReadOnlySpan<byte> text) => IsValid(text, out _);

    /// <summary>Whether text is valid.</summary>
    /// <param name="text">The text.</param>
    /// <param name="cutBytes">The number of bytes of the last character, if it is truncated.</param>
    public static bool IsValid(ReadOnlySpan<byte> text, out int cutBytes)
    {
        cutBytes = CutBytes(text);
        return Utf8.IsValid(text[..^cutBytes]);
    }

    /// <summary>Whether all of a stream is valid.</summary>
    public static bool IsValid(Stream text)
    {
        byte[] block = ArrayPool<byte>.Shared.Rent(BlockBytes);
        try
        {
            for (int kept = 0; ;)
            {
                int read = text.Read(block.AsSpan(kept));
                ReadOnlySpan<byte> all = block.AsSpan(0, kept + read);
                int cut = read == 0 ? 0 : CutBytes(all);
                if (!Utf8.IsValid(all[..^cut])) return false;
                if (read == 0) return true;
                all[^cut..].CopyTo(block);
                kept = cut;
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(block);
        }
    }

    /// <summary>The number of invalid bytes.</summary>
    /// <param name="text">Whole characters.</param>
    /// <param name="first">The offset of the first one; -1 if there is none.</param>
    public static int CountInvalid(ReadOnlySpan<byte> text, out int first)
    {
        first = -1;
        if (Utf8.IsValid(text)) return 0;
        int count = 0;
        for (int at = 0; at < text.Length;)
        {
            if (Rune.DecodeFromUtf8(text[at..], out _, out int length) != OperationStatus.Done)
            {
                if (count == 0) first = at;
                count += length;
            }

            at += length;
        }

        return count;
    }

    // The bytes at the end of a block that begin a character and do not complete it.
    private static int CutBytes(ReadOnlySpan<byte> text)
    {
        for (int back = 1; back <= Math.Min(3, text.Length); back++)
        {
            byte b = text[^back];
            if (b < 0x80) return 0;
            if (b >= 0xC0) return back < (b >= 0xF0 ? 4 : b >= 0xE0 ? 3 : 2) ? back : 0;
        }

        return 0;
    }
}
