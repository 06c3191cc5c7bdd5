using Quorleans.KeyValue.Store;

namespace Quorleans.KeyValue.Engine;

/// <summary>A shard's live items in sum, as its manifest records them.</summary>
/// <param name="Keys">Their number.</param>
/// <param name="Bytes">The bytes of their keys and values.</param>
/// <param name="Hash">The sum of their hashes.</param>
internal readonly record struct ItemSums(long Keys, long Bytes, UInt128 Hash)
{
    /// <summary>Reads a shard's sums. The time depends on the number of its sessions.</summary>
    public static ItemSums Of(Shard shard) => new(shard.Keys, shard.Bytes, shard.Items.Digest);

    /// <inheritdoc/>
    public override string ToString() => $"{Keys} keys of {Bytes} bytes with the hash {Hash:x32}";
}
