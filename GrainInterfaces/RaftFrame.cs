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
    [Id(0)]
    private readonly byte[]? _beforeChecksum = bytes;

    [Id(2)]
    private uint? _checksum;

    // A torn frame loses its last fields, and would pass for one of an earlier version. Here the message is lost with its checksum.
    [Id(3)]
    private byte[]? _afterChecksum;

    /// <summary>The encoded message.</summary>
    public byte[] Bytes => _afterChecksum ?? _beforeChecksum ?? [];

    /// <summary>
    /// The AppendEntries requests of further groups for the same node, or the responses to them; null for a single message. A node of an
    /// earlier version ignores them, so its response has none.
    /// </summary>
    [Id(1)]
    public byte[][]? Others { get; init; }

    /// <summary>Whether the sender computes and checks checksums. Versions before 0.9 do neither.</summary>
    internal bool HasChecksum => _checksum is not null;

    /// <summary>Whether the frame has changed on its way.</summary>
    internal bool IsDamaged => HasChecksum ? _checksum != ComputeChecksum() : _beforeChecksum is null;

    /// <summary>Creates a frame with a checksum.</summary>
    /// <param name="receiverChecks">Whether the receiver has sent a checksum itself. An earlier version finds no message then.</param>
    internal static RaftFrame Checked(byte[] bytes, byte[][]? others, bool receiverChecks)
    {
        RaftFrame frame = receiverChecks ? new(null!) { Others = others, _afterChecksum = bytes } : new(bytes) { Others = others };
        frame._checksum = frame.ComputeChecksum();
        return frame;
    }

    private uint ComputeChecksum()
    {
        uint checksum = Crc32C.Append(0, Bytes);
        foreach (byte[] other in Others ?? []) checksum = Crc32C.Append(checksum, other);
        return checksum;
    }
}
