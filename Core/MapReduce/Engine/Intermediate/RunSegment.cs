using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

/// <summary>The position of one partition's sorted pairs in a run.</summary>
/// <param name="Offset">The first byte.</param>
/// <param name="Bytes">The number of bytes.</param>
/// <param name="Pairs">The number of pairs.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct RunSegment(long Offset, long Bytes, long Pairs);
