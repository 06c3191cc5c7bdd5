using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

/// <summary>A part of a file: all records that begin in it.</summary>
/// <param name="Path">The file's full path.</param>
/// <param name="Start">The first byte.</param>
/// <param name="End">The end, exclusive.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record FileRange(string Path, long Start, long End)
{
    /// <summary>The file's state when the job was planned; null if it is unknown, as in plans on disk. The reader then compares with the state at the beginning of this part.</summary>
    internal InputState? State { get; init; }

    /// <summary>The file's mark when the job was planned. Plans on disk have it in place of the state.</summary>
    internal InputMark? Mark { get; init; }

    /// <summary>Its length in bytes.</summary>
    public long Bytes => End - Start;
}
