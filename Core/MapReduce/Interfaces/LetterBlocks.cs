using System.Buffers;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Text;

namespace Quorleans.MapReduce;

/// <summary>
/// Finds the bytes of a text that belong to words, 64 at a time: a bit for each. Words are runs of letters with the marks that combine with them. Blocks of
/// ASCII take a few instructions; others are decoded.
/// </summary>
/// <param name="text">UTF-8.</param>
internal ref struct LetterBlocks(ReadOnlySpan<byte> text)
{
    /// <summary>The length of a block in bytes.</summary>
    public const int Bytes = 64;

    private const int NonJoiner = 0x200C;
    private const int Joiner = 0x200D;
    private readonly ReadOnlySpan<byte> _text = text;

    // The number of bytes in this block that belong to the last character of the previous one.
    private int _carried;
    private bool _isInWord;

    /// <summary>The bits of a block. Call this once for each block, in their order.</summary>
    /// <param name="start">The offset of the block, a multiple of <see cref="Bytes"/>, less than the text's length.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong At(int start)
    {
        if (_text.Length - start >= Bytes)
        {
            ref byte from = ref Unsafe.Add(ref MemoryMarshal.GetReference(_text), start);
            ulong letters;
            bool isAscii;
            if (Vector512.IsHardwareAccelerated)
            {
                Vector512<byte> bytes = Vector512.LoadUnsafe(ref from);
                isAscii = bytes.ExtractMostSignificantBits() == 0;
                letters = Vector512.LessThan((bytes | Vector512.Create((byte)0x20)) - Vector512.Create((byte)'a'), Vector512.Create((byte)26)).ExtractMostSignificantBits();
            }
            else
            {
                Vector256<byte> low = Vector256.LoadUnsafe(ref from);
                Vector256<byte> high = Vector256.LoadUnsafe(ref from, 32);
                isAscii = (low | high).ExtractMostSignificantBits() == 0;
                letters = Letters(low) | ((ulong)Letters(high) << 32);
            }

            if (isAscii)
            {
                _isInWord = (long)letters < 0;
                return letters;
            }
        }

        return Decode(start);
    }

    private static uint Letters(Vector256<byte> bytes) =>
        Vector256.LessThan((bytes | Vector256.Create((byte)0x20)) - Vector256.Create((byte)'a'), Vector256.Create((byte)26)).ExtractMostSignificantBits();

    private ulong Decode(int start)
    {
        ReadOnlySpan<byte> rest = _text[start..];
        int length = Math.Min(rest.Length, Bytes);
        int at = _carried;
        ulong bits = _isInWord ? (1UL << at) - 1 : 0;
        while (at < length)
        {
            int bytes = 1;
            byte b = rest[at];
            if (b < 0x80) _isInWord = (uint)((b | 0x20) - 'a') < 26;
            else _isInWord = Rune.DecodeFromUtf8(rest[at..], out Rune rune, out bytes) == OperationStatus.Done && (Rune.IsLetter(rune) || (_isInWord && GoesOn(rune, rest[(at + bytes)..])));
            if (_isInWord) bits |= ((1UL << bytes) - 1) << at;
            at += bytes;
        }

        _carried = Math.Max(0, at - Bytes);
        return bits;
    }

    // Accents and vowel signs; also the invisible characters that join or part letters within a word, as in Hindi and Persian.
    private static bool GoesOn(Rune rune, ReadOnlySpan<byte> rest) => rune.Value is Joiner or NonJoiner
        ? Rune.DecodeFromUtf8(rest, out Rune next, out _) == OperationStatus.Done && (Rune.IsLetter(next) || IsMark(next))
        : IsMark(rune);

    private static bool IsMark(Rune rune) => Rune.GetUnicodeCategory(rune) is UnicodeCategory.NonSpacingMark or UnicodeCategory.SpacingCombiningMark or UnicodeCategory.EnclosingMark;
}
