using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>
/// A Raft message in Quorleans' own versioned encoding (<c>Quorleans.Raft.MessageCodec</c>), which is the same for every transport and does not depend on a
/// serializer. The sender must not change the bytes, because Orleans does not copy them.
/// </summary>
/// <param name="bytes">The encoded message.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("Quorleans.RaftFrame")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RaftFrame(byte[] bytes)
{
    /// <summary>The encoded message.</summary>
    [Id(0)]
    public byte[] Bytes { get; } = bytes;

    /// <summary>
    /// The AppendEntries requests of further groups for the same node, or the responses to them; null for a single message. A node of an
    /// earlier version ignores them, so its response has none.
    /// </summary>
    [Id(1)]
    public byte[][]? Others { get; init; }
}
