using System.Buffers.Binary;

namespace Quorleans.KeyValue;

/// <summary>Writes the difference of two values as a <see cref="ValuePatch"/>. Its work is linear in their lengths.</summary>
internal static class PatchEncoder
{
    private const int LeastCopyBytes = 8, LeastDifferences = 16, BytesForADifference = 256;

    /// <summary>Encodes a patch of a key's own value.</summary>
    /// <param name="old">The stored value.</param>
    /// <param name="next">The new value.</param>
    /// <param name="mostBytes">The size of the instructions above which a patch is not worth it.</param>
    /// <returns>Null if the values differ in too many bytes or places.</returns>
    public static byte[]? TryEncode(ReadOnlySpan<byte> old, ReadOnlySpan<byte> next, int mostBytes) =>
        TryEncode(old, next, mostBytes, sources: [], pieceBytes: int.MaxValue, start: 0);

    /// <summary>Encodes a patch that copies from other keys.</summary>
    /// <param name="old">Their values, one after the other.</param>
    /// <param name="next">The new value.</param>
    /// <param name="mostBytes">The size of the instructions above which a patch is not worth it.</param>
    /// <param name="sources">The keys; at most <see cref="ValuePatch.MostSources"/>. The patch names only those that it uses.</param>
    /// <param name="pieceBytes">The length of each value but the last.</param>
    /// <param name="start">The position in <paramref name="old"/> at which the new value probably begins.</param>
    public static byte[]? TryEncode(
        ReadOnlySpan<byte> old, ReadOnlySpan<byte> next, int mostBytes, byte[][] sources, int pieceBytes, int start)
    {
        PatchMatcher matcher = new(old, next, pieceBytes);
        PayloadWriter instructions = new(128);
        List<int> used = [];
        Renumbering renumbering = default;
        (int from, int to, int written) = (start, 0, 0);
        for (int differences = LeastDifferences + (next.Length / BytesForADifference); ; differences--)
        {
            if (differences == 0) return null;
            (int oldBytes, int nextBytes) = matcher.Match(from, to, renumbering);
            if (nextBytes >= LeastCopyBytes || (nextBytes > 0 && nextBytes == old.Length))
            {
                Insert(instructions, next[written..to]);
                if (!used.Contains(from / pieceBytes)) used.Add(from / pieceBytes);
                instructions.Varint(((long)oldBytes << 2) | ValuePatch.Copy);
                instructions.Varint(((long)(from % pieceBytes) << 2) | (uint)used.IndexOf(from / pieceBytes));
                written = to + nextBytes;
            }

            (from, to) = (from + oldBytes, to + nextBytes);
            int room = mostBytes - instructions.Length - (to - written);
            if (room < 0) return null;
            if (to == next.Length) break;
            if (matcher.Renumber(from, to, renumbering) is { } shifted)
            {
                renumbering = shifted;
                instructions.Varint(((long)shifted.Least << 2) | ValuePatch.Renumber);
                instructions.Varint((ulong)(uint)((shifted.Amount << 1) ^ (shifted.Amount >> 31)));
            }
            else if ((oldBytes == 0 || from % pieceBytes > 0) && !matcher.TryFindNext(ref from, ref to, room, renumbering))
            {
                break;
            }
        }

        if (instructions.Length + next.Length - written > mostBytes) return null;
        Insert(instructions, next[written..]);
        PayloadWriter patch = new(instructions.Length + 32);
        patch.Byte(ValuePatch.Format);
        patch.Varint((long)next.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(patch.Reserve(sizeof(uint)), Crc32C.Append(0, next));
        if (sources.Length == 0) used.Clear();
        patch.Varint((long)used.Count);
        foreach (int source in used) patch.Bytes(sources[source]);
        patch.Raw(instructions.Written);
        return patch.ToArray();
    }

    private static void Insert(PayloadWriter instructions, ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty) return;
        instructions.Varint(((long)bytes.Length << 2) | ValuePatch.Insert);
        instructions.Raw(bytes);
    }
}
