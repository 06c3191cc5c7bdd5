using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>Raft messages of several groups, each as in a <see cref="RaftFrame"/>. The sender must not change the bytes, because Orleans does not copy them.</summary>
/// <param name="bytes">The encoded messages.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("Quorleans.RaftFrames")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RaftFrames(byte[][] bytes)
{
    /// <summary>The encoded messages.</summary>
    [Id(0)]
    public byte[][] Bytes { get; } = bytes;
}
