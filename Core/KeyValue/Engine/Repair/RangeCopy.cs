using Quorleans.KeyValue.Runs;

namespace Quorleans.KeyValue.Engine;

/// <summary>
/// A replica's copy of a key range of a shard, as of a revision (<c>u</c> and <c>bytes</c> as in <see cref="KeyValueCodec"/>):
/// <code>
/// question = u shard  u revision  bytes from  bytes to
/// copy     = u revision  bytes end  u count  (bytes from  bytes to)*  fact*
/// fact     = bytes key  u version  (0 bytes value | 1 | 2)                  an item, a mark, an unknown value
/// </code>
/// </summary>
/// <param name="Revision">The shard's current revision on that replica.</param>
/// <param name="End">The key before which the copy ends.</param>
/// <param name="Holes">The ranges in which facts may be missing or outdated, ordered and disjoint.</param>
/// <param name="Facts">The newest fact of each key, in key order. A key with only later facts has version 0 and no value.</param>
internal sealed record RangeCopy(long Revision, byte[] End, List<KeyRange> Holes, List<KeyFact> Facts)
{
    private const int Item = 0, Mark = 1, Unknown = 2;

    public static Comparer<byte[]> KeyOrder { get; } = Comparer<byte[]>.Create(static (left, right) => left.SequenceCompareTo(right));

    public static byte[] EncodeQuestion(int shard, long revision, KeyRange range)
    {
        var writer = new PayloadWriter();
        writer.Varint((long)shard);
        writer.Varint(revision);
        Write(writer, range);
        return writer.ToArray();
    }

    public static (int Shard, long Revision, KeyRange Range)? DecodeQuestion(ReadOnlySpan<byte> bytes, int shardCount)
    {
        var reader = new PayloadReader(bytes);
        (int shard, long revision, KeyRange range) = ((int)reader.Varint(shardCount - 1), reader.Varint(), ReadRange(ref reader));
        return reader.AtEnd && !range.To.IsEmpty ? (shard, revision, range) : null;
    }

    /// <returns>Null if the bytes are malformed.</returns>
    public static RangeCopy? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new PayloadReader(bytes);
        var copy = new RangeCopy(reader.Varint(), reader.Bytes().ToArray(), [], []);
        for (long i = reader.Varint(); i > 0 && !reader.Failed; i--) copy.Holes.Add(ReadRange(ref reader));
        while (reader.Remaining > 0 && !reader.Failed)
        {
            (byte[] key, long version, long kind) = (reader.Bytes().ToArray(), reader.Varint(), reader.Varint(Unknown));
            copy.Facts.Add(new KeyFact(key, version, kind == Mark, kind == Item ? reader.Bytes().ToArray() : null));
        }

        return reader.AtEnd ? copy : null;
    }

    /// <summary>The fact with the higher version. Of two equal ones, that with the value.</summary>
    public static KeyFact Newer(KeyFact? known, KeyFact other) =>
        known is null || other.Version > known.Version || (other.Version == known.Version && known.Value is null) ? other : known;

    /// <summary>Adds a range that begins at or after all others, and joins it to the last if they touch or the list is full.</summary>
    public static void Append(List<KeyRange> ranges, KeyRange range, int most = int.MaxValue)
    {
        if (range.IsEmpty) return;
        if (ranges is not [.., var last] || (ranges.Count < most && last.To.Span.SequenceCompareTo(range.From.Span) < 0)) ranges.Add(range);
        else if (!last.Contains(range)) ranges[^1] = new KeyRange(last.From, range.To);
    }

    public bool HasHoleAt(byte[] key) => Holes.Exists(hole => hole.Contains(key));

    public byte[] Encode()
    {
        var writer = new PayloadWriter();
        writer.Varint(Revision);
        writer.Bytes(End);
        writer.Varint((long)Holes.Count);
        foreach (KeyRange hole in Holes) Write(writer, hole);
        foreach (KeyFact fact in Facts)
        {
            writer.Bytes(fact.Key);
            writer.Varint(fact.Version);
            writer.Byte((byte)(fact.IsMark ? Mark : fact.Value is null ? Unknown : Item));
            if (fact.Value is { } value) writer.Bytes(value);
        }

        return writer.ToArray();
    }

    private static KeyRange ReadRange(ref PayloadReader reader) => new(reader.Bytes().ToArray(), reader.Bytes().ToArray());

    private static void Write(PayloadWriter writer, KeyRange range)
    {
        writer.Bytes(range.From.Span);
        writer.Bytes(range.To.Span);
    }
}
