using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>
/// A message between coordinator, trackers and clients in Quorleans' own encoding (<c>Quorleans.MapReduce.Jobs.JobCodec</c>). The encoding does not depend on
/// Orleans, and the store's journal and the pipes to workers use it, too. The sender must not change the bytes, because Orleans does not copy them.
/// </summary>
/// <param name="bytes">The encoded message.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("Quorleans.JobFrame")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class JobFrame(byte[] bytes)
{
    /// <summary>The encoded message.</summary>
    [Id(0)]
    public byte[] Bytes { get; } = bytes;
}
