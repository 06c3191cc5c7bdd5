using SharpCompress.Compressors.Xz;

namespace Quorleans.MapReduce.Engine;

/// <summary>The bytes of one stream of an xz file, as the library gets them: they end with that stream's footer.</summary>
/// <remarks>
/// The library would go on to the next stream itself. But it takes a damaged header for the file's end, and silently drops the rest.
/// </remarks>
internal sealed class XzMember : ReadOnlyStream
{
    private readonly Stream _file;
    private XZStream? _decoder;

    private XzMember(Stream file) => _file = file;

    public override long Position
    {
        get => _file.Position;
        set => throw new NotSupportedException();
    }

    private bool HasEnded => _decoder?.Footer is not null;

    /// <summary>Decompresses the stream that begins at the file's position.</summary>
    public static Stream Open(Stream file)
    {
        XzMember member = new(file);
        return member._decoder = new XZStream(member);
    }

    public override int Read(Span<byte> buffer) => HasEnded ? 0 : _file.Read(buffer);

    public override int ReadByte() => HasEnded ? -1 : _file.ReadByte();
}
