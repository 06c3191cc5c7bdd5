using System.Buffers;
using System.Text.Json;
using Quorleans.KeyValue;
using ZstdSharp;

namespace Quorleans.Archive;

/// <summary>A compressed block that is not stored yet.</summary>
/// <param name="Info">Its description.</param>
/// <param name="Bytes">One frame of Zstandard.</param>
internal sealed record Block(BlockInfo Info, byte[] Bytes)
{
    public static Block Of(int firstShard, int lastShard, ReadOnlySpan<byte> content, byte[]? firstKey = null)
    {
        byte[] bytes = Compress(content);
        return new Block(new BlockInfo(firstShard, lastShard, bytes.Length + ObjectSeal.TagBytes, firstKey), bytes);
    }

    public static Block Of(IEnumerable<Cut> cuts) =>
        Of(BlockInfo.OfCuts, BlockInfo.OfCuts, JsonSerializer.SerializeToUtf8Bytes(cuts, OwnJson.Web));

    public static byte[] Compress(ReadOnlySpan<byte> content)
    {
        using Compressor zstd = new(level: 1);
        using IMemoryOwner<byte> buffer = MemoryPool<byte>.Shared.Rent(Compressor.GetCompressBound(content.Length));
        int length = zstd.Wrap(content, buffer.Memory.Span);
        return buffer.Memory[..length].ToArray();
    }

    public static byte[] Decompress(ReadOnlySpan<byte> frame)
    {
        using Decompressor zstd = new();
        byte[] content = GC.AllocateUninitializedArray<byte>(checked((int)Decompressor.GetDecompressedSize(frame)));
        zstd.Unwrap(frame, content);
        return content;
    }
}

/// <summary>Collects changes in the order of their shards. Small shards share a block, because it compresses better.</summary>
/// <param name="isSorted">Whether the keys of each shard come in order. Readers can then skip blocks.</param>
internal sealed class BlockBuilder(bool isSorted = false)
{
    private const int SharedBytes = 16 << 10, FullBytes = 256 << 10;
    private readonly PayloadWriter _open = new();
    private List<Block> _blocks = [];
    private byte[]? _firstKey;
    private int _firstShard, _lastShard;

    /// <summary>The stored bytes of the complete blocks.</summary>
    public long Bytes { get; private set; }

    public void Add(in Change change)
    {
        Continue(change.Shard);
        if (isSorted && _open.Length == 0) _firstKey = change.Key.ToArray();
        change.WriteTo(_open);
    }

    /// <summary>Adds changes that are encoded already.</summary>
    public void Add(int shard, ReadOnlySpan<byte> changes)
    {
        Continue(shard);
        _open.Raw(changes);
    }

    /// <summary>Returns all blocks, and begins again.</summary>
    public List<Block> Take()
    {
        Close();
        List<Block> blocks = _blocks;
        (_blocks, Bytes) = ([], 0);
        return blocks;
    }

    private void Continue(int shard)
    {
        if (_open.Length >= (shard == _lastShard ? FullBytes : SharedBytes)) Close();
        if (_open.Length == 0) _firstShard = shard;
        _lastShard = shard;
    }

    private void Close()
    {
        if (_open.Length == 0) return;
        _blocks.Add(Block.Of(_firstShard, _lastShard, _open.Written, _firstKey));
        Bytes += _blocks[^1].Info.Length;
        _open.Clear();
    }
}
