using System.Text;

namespace Quorleans.Raft.Node;

/// <summary>A node's sign of life to another node. It names no group, so its size is the same for any number of them.</summary>
/// <param name="From">The sending node.</param>
/// <param name="Digest">The fingerprints of the receiver's followers that the sender's leaders take to be quiet, combined by XOR.</param>
/// <param name="NodeTimeMs">The sender's ticks, in milliseconds. The log times of its groups advance with them.</param>
internal readonly record struct Pulse(string From, long Digest, long NodeTimeMs)
{
    private const byte Kind = 18;

    // It begins like a Raft message for a group without a name, which earlier programs refuse.
    internal byte[] Encode(Guid cluster)
    {
        MessageWriter writer = new(64);
        writer.Byte(MessageCodec.OldestVersion);
        writer.Byte(Kind);
        writer.Guid(cluster);
        writer.Byte(0);
        writer.Bytes(Encoding.UTF8.GetBytes(From));
        writer.Number(Digest);
        writer.Number(NodeTimeMs);
        return writer.ToArray();
    }

    internal static Pulse? Decode(Guid cluster, ReadOnlyMemory<byte> frame)
    {
        MessageReader reader = new(frame);
        if (reader.Byte() != MessageCodec.OldestVersion || reader.Byte() != Kind) return null;
        if (reader.Guid() != cluster || reader.Byte() != 0) return null;
        Pulse pulse = new(Encoding.UTF8.GetString(reader.Bytes().Span), reader.Number(), reader.Number());
        return !reader.Failed && reader.AtEnd ? pulse : null;
    }
}

/// <summary>The answer to a <see cref="Pulse"/>.</summary>
/// <param name="Agrees">Whether the receiver has the same digest. Its quiet followers have then handled the pulse as a heartbeat.</param>
/// <param name="PromiseMs">The duration of their promises (<see cref="ReadLease"/>).</param>
internal readonly record struct PulseReply(bool Agrees, long PromiseMs)
{
    internal byte[] Encode()
    {
        MessageWriter writer = new(4);
        writer.Flags(Agrees, false);
        writer.Number(PromiseMs);
        return writer.ToArray();
    }

    internal static PulseReply? Decode(ReadOnlyMemory<byte> frame)
    {
        MessageReader reader = new(frame);
        PulseReply reply = new(reader.Flags().First, reader.Number());
        return !reader.Failed && reader.AtEnd ? reply : null;
    }
}
