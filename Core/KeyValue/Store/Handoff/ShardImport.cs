namespace Quorleans.KeyValue.Store;

/// <summary>A shard that is being copied to this group: replicated, but invisible to clients.</summary>
/// <param name="shard">The part received so far.</param>
internal sealed class ShardImport(Shard shard)
{
    /// <summary>Whether the store keeps the items in files. It is not replicated, and only decides how they are allocated.</summary>
    public bool MayBeEvicted { get; set; }

    /// <summary>The part received so far.</summary>
    public Shard Shard { get; set; } = shard;

    /// <summary>The number of the next chunk.</summary>
    public long NextChunk { get; set; }

    /// <summary>The start of the next chunk, in the source's format.</summary>
    public byte[] Position { get; set; } = [];

    /// <summary>Whether all chunks were received.</summary>
    public bool IsCopied { get; set; }

    /// <summary>The number of operations received since the start of the copy.</summary>
    public long Through { get; set; }

    /// <summary>The key of an incomplete value that spans chunks; null if there is none.</summary>
    public byte[]? PartKey { get; set; }

    /// <summary>That value. Only its first <see cref="PartLength"/> bytes were received, and they are not written again.</summary>
    public byte[] PartValue { get; set; } = [];

    /// <summary>The number of bytes of it that were received.</summary>
    public int PartLength { get; set; }

    /// <summary>Its version.</summary>
    public long PartVersion { get; set; }

    /// <summary>A copy of the import, for reading.</summary>
    public ShardImport Clone() => new(Shard.Clone())
    {
        NextChunk = NextChunk, Position = Position, IsCopied = IsCopied, Through = Through,
        PartKey = PartKey, PartValue = PartValue, PartLength = PartLength, PartVersion = PartVersion,
    };
}
