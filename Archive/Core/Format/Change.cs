using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>A change of a key. An item of a base is a put, whose revision is the key's version.</summary>
/// <param name="Shard">The key's shard.</param>
/// <param name="Kind">Put, Append or Delete.</param>
/// <param name="Revision">The shard's revision after the change.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The value, or the appended bytes.</param>
/// <param name="EndMs">The calendar time at which the key of a put expires; 0 if it does not.</param>
internal readonly record struct Change(
    int Shard, ChangeKind Kind, long Revision, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long EndMs)
{
    /// <summary>Reads the changes of a block. Keys and values are slices of it.</summary>
    public static IEnumerable<Change> ReadAll(byte[] block)
    {
        for (int at = 0; at < block.Length;) yield return Read(block, ref at);
    }

    /// <summary>Adds the change to a block.</summary>
    public void WriteTo(PayloadWriter block)
    {
        block.Varint((long)Shard);
        block.Byte((byte)Kind);
        block.Varint(Revision);
        block.Varint(EndMs);
        block.Bytes(Key.Span);
        block.Bytes(Value.Span);
    }

    private static Change Read(byte[] block, ref int at)
    {
        PayloadReader reader = new(block.AsSpan(at));
        (int shard, byte kind) = ((int)reader.Varint(ShardFunction.MaxShards), reader.Byte());
        (long revision, long endMs) = (reader.Varint(), reader.Varint());
        int key = reader.Bytes().Length, keyEnd = at + reader.Position, value = reader.Bytes().Length;
        if (reader.Failed) throw new ArchiveException("A block of the archive has a change that this program cannot read.");
        at += reader.Position;
        return new Change(shard, (ChangeKind)kind, revision, block.AsMemory(keyEnd - key, key), block.AsMemory(at - value, value), endMs);
    }
}
