using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>An open file. Positioned reads and writes may run concurrently. Methods throw <see cref="DiskException"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IDiskFile : IDisposable
{
    /// <summary>The name under which the file was opened.</summary>
    string Name { get; }

    /// <summary>Its length in bytes.</summary>
    long Length { get; }

    /// <summary>Reads until the span is full or the file ends.</summary>
    /// <param name="offset">The position in the file.</param>
    /// <param name="destination">Receives the bytes.</param>
    /// <returns>The number of bytes read.</returns>
    int Read(long offset, Span<byte> destination);

    /// <summary>Writes all bytes. The file grows if necessary.</summary>
    /// <param name="offset">The position in the file.</param>
    /// <param name="source">The bytes.</param>
    void Write(long offset, ReadOnlySpan<byte> source);

    /// <summary>Makes written bytes durable (fdatasync). Never retry a failed sync.</summary>
    void Sync();

    /// <summary>Shortens the file and frees the space after its new end. An implementation that cannot do this does nothing.</summary>
    /// <param name="length">The new length in bytes.</param>
    void Truncate(long length) { }
}
