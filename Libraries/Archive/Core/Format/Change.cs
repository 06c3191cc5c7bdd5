using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>A change of a key. An item of a base is a put, whose revision is the key's version.</summary>
/// <param name="Shard">The key's shard.</param>
/// <param name="Kind">Put, Append, Delete or <see cref="TailRecord.Patch"/>.</param>
/// <param name="Revision">The shard's revision after the change.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The value, the appended bytes or the patch.</param>
/// <param name="EndMs">
/// The time at which the key of a put expires; 0 if it does not. A negative number is the shard's own time, which stops while the store
/// is down. A positive one is a calendar time, as format 1 has it.
/// </param>
internal readonly record struct Change(
    int Shard, ChangeKind Kind, long Revision, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long EndMs)
{
    private const byte HasOwnTime = 0x80;

    /// <summary>Reads the changes of a block. Keys and values are slices of it.</summary>
    public static IEnumerable<Change> ReadAll(byte[] block)
    {
        for (int at = 0; at < block.Length;) yield return Read(block, ref at);
    }

    /// <summary>Adds the change to a block.</summary>
    public void WriteTo(PayloadWriter block)
    {
        block.Varint((long)Shard);
        block.Byte((byte)((byte)Kind | (EndMs < 0 ? HasOwnTime : 0)));
        block.Varint(Revision);
        block.Varint(Math.Abs(EndMs));
        block.Bytes(Key.Span);
        block.Bytes(Value.Span);
    }

    private static Change Read(byte[] block, ref int at)
    {
        PayloadReader reader = new(block.AsSpan(at));
        (int shard, byte kind) = ((int)reader.Varint(ShardFunction.MaxShards), reader.Byte());
        (long revision, long endMs) = (reader.Varint(), reader.Varint());
        int key = reader.Bytes().Length, keyEnd = at + reader.Position, value = reader.Bytes().Length;
        if (kind >= HasOwnTime) (kind, endMs) = ((byte)(kind - HasOwnTime), -endMs);
        if (reader.Failed || (ChangeKind)kind is not (ChangeKind.Put or ChangeKind.Append or ChangeKind.Delete or TailRecord.Patch))
            throw new ArchiveException(ArchiveError.Unsupported,
                "A block of the archive has a change that this program cannot read. Upgrade it.");
        at += reader.Position;
        return new Change(shard, (ChangeKind)kind, revision, block.AsMemory(keyEnd - key, key), block.AsMemory(at - value, value), endMs);
    }
}
