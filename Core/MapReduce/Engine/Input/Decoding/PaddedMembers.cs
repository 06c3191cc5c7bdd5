namespace Quorleans.MapReduce.Engine;

/// <summary>Decompresses files of one or several members, each of which zeros may follow. The libraries' classes end after the first member, or do not allow the zeros.</summary>
/// <param name="file">The file.</param>
/// <param name="open">Creates a stream that decompresses one member, and reads nothing behind it.</param>
internal sealed class PaddedMembers(Stream file, Func<Stream, Stream> open) : ReadOnlyStream
{
    // A whole member never needs a byte behind the file's end. The xz library would ask for it forever in an uncompressed chunk.
    private readonly PeekedStream _file = new(file) { ThrowsAtEnd = true };
    private Stream? _member;

    public override int Read(Span<byte> buffer)
    {
        while (true)
        {
            _member ??= open(_file);
            int read = _member.Read(buffer);
            if (read > 0 || buffer.IsEmpty) return read;
            while (_file.Peek(1) is [0]) _file.ReadByte();
            if (_file.Peek(1).IsEmpty) return 0;
            _member = null;
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) _file.Dispose();
        base.Dispose(disposing);
    }
}
