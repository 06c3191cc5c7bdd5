using SharpCompress.Compressors.Xz;

namespace Quorleans.MapReduce.Engine;

/// <summary>One stream of an xz file. The library verifies each block, but not that all blocks of the index were there.</summary>
internal sealed class XzMember(Stream file) : ReadOnlyStream
{
    private readonly XZStream _blocks = new(file);
    private ulong _bytes;

    public override int Read(Span<byte> buffer)
    {
        if (buffer.IsEmpty) return 0;
        int read = _blocks.Read(buffer);
        _bytes += (ulong)read;
        if (read == 0 && _blocks.Index.Records.Aggregate(0UL, static (sum, block) => sum + block.UncompressedSize) != _bytes)
            throw new InvalidDataException("the blocks differ from the index");
        return read;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) _blocks.Dispose();
        base.Dispose(disposing);
    }
}
