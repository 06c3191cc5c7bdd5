using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

/// <summary>The input of one map task: a part of a large file, or several small files.</summary>
/// <param name="Ranges">The parts, in order.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record InputSplit(IReadOnlyList<FileRange> Ranges)
{
    /// <summary>Its length in bytes.</summary>
    public long Bytes { get; } = Ranges.Sum(static range => range.Bytes);
}
