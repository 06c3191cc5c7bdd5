using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

/// <summary>
/// Sorted pairs, mostly in a file, with a segment of blocks for each partition. A block has a checksum, a length and pairs. The checksum also covers the
/// partition and the block's number, so that a misplaced block is noticed.
/// </summary>
/// <param name="Path">The file.</param>
/// <param name="Segments">One for each partition.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Run(string Path, IReadOnlyList<RunSegment> Segments)
{
    /// <summary>CRC-32C and length, 4 bytes each.</summary>
    internal const int BlockHeaderBytes = 8;

    /// <summary>A block is closed when it has at least this much; only a longer pair makes it larger than twice that.</summary>
    internal const int BlockBytes = 64 * 1024;

    /// <summary>The minimum size of a read, when memory is scarce: one block.</summary>
    internal const int LeastReadBytes = 128 * 1024;

    /// <summary>The maximum size of a read.</summary>
    internal const int MostReadBytes = 512 * 1024;

    /// <summary>The pairs, if they are in memory. Then there is no file, and a segment begins at the number of its first pair and has no bytes.</summary>
    internal HeldRun? Held { get; init; }

    /// <summary>Returns its memory, if it has any, when no reader is left.</summary>
    internal void Release() => Held?.Leave();

    /// <summary>The size of the file in bytes.</summary>
    public long Bytes { get; } = Segments.Sum(static segment => segment.Bytes);
}
