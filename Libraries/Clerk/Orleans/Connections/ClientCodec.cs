using System.Buffers.Binary;
using System.Text;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;

namespace Quorleans.Clerk;

/// <summary>
/// The frames of a <see cref="ClientConnection"/>.
/// <code>
/// hello     00  cluster  node  [NAME:PASSWORD up to the end]                  names, each after its length; the user only with TLS
/// batch     01 of writes, 02 of reads, 03 of reads that a follower may answer,
///           or 05  u incarnation  u member  u term                            of reads with a witness
///           u incarnation  group  the batch up to the end                     the group's name after its length
/// question  04  ticket(8)                                                     for the late response to a batch
/// response  status  flags  u log time  u pause  [leader]  [error]  result     the texts if flags has 1 and 2; 4: forbidden; 8: one phase
/// ticket    ff  ticket(8)                                                     in place of a response that is late
/// </code>
/// The hello names the cluster by its name or its id. Numbers are LEB128, the tickets little-endian.
/// </summary>
internal static class ClientCodec
{
    private const byte HelloFrame = 0, Writes = 1, Reads = 2, ReadsOnFollower = 3, Question = 4, WitnessedReads = 5, Ticket = 0xff;
    private const byte HasLeader = 1, HasError = 2, IsForbidden = 4, HasOnePhase = 8;

    /// <summary>The first message of a client. Its response is not empty if the server is that node.</summary>
    public static byte[] Hello(string cluster, string node, string? credentials = null)
    {
        PayloadWriter writer = new(64);
        writer.Byte(HelloFrame);
        writer.Bytes(Encoding.UTF8.GetBytes(cluster));
        writer.Bytes(Encoding.UTF8.GetBytes(node));
        writer.Raw(Encoding.UTF8.GetBytes(credentials ?? ""));
        return writer.ToArray();
    }

    /// <summary>Encodes a batch.</summary>
    public static byte[] Encode(string group, SubmitRequest request)
    {
        PayloadWriter writer = new(group.Length + 16);
        if (request is { IsQuery: true, OnFollower: false, Witness: { } witness })
        {
            writer.Byte(WitnessedReads);
            writer.Varint(witness.Incarnation);
            writer.Varint(witness.Member);
            writer.Varint(witness.Term);
        }
        else writer.Byte(request.IsQuery ? request.OnFollower ? ReadsOnFollower : Reads : Writes);
        writer.Varint(request.Incarnation);
        writer.Bytes(Encoding.UTF8.GetBytes(group));
        byte[] frame = GC.AllocateUninitializedArray<byte>(writer.Length + request.Payload.Length);
        writer.Written.CopyTo(frame);
        request.Payload.CopyTo(frame, writer.Length);
        return frame;
    }

    /// <summary>Encodes the question for a late response.</summary>
    public static byte[] Ask(long ticket) => WithTicket(Question, ticket);

    /// <summary>Reads a batch.</summary>
    /// <returns>False for every other frame.</returns>
    public static bool TryRead(ReadOnlySpan<byte> frame, out string group, out SubmitRequest request)
    {
        PayloadReader reader = new(frame);
        byte kind = reader.Byte();
        (long, int, long)? witness = kind == WitnessedReads ? (reader.Varint(), (int)reader.Varint(int.MaxValue), reader.Varint()) : null;
        long incarnation = reader.Varint();
        group = Encoding.UTF8.GetString(reader.Bytes());
        request = new SubmitRequest(incarnation, kind != Writes, reader.Raw(reader.Remaining).ToArray())
        {
            OnFollower = kind == ReadsOnFollower, Witness = witness,
        };
        return !reader.Failed && kind is Writes or Reads or ReadsOnFollower or WitnessedReads;
    }

    /// <summary>Reads a question for a late response.</summary>
    public static bool TryReadQuestion(ReadOnlySpan<byte> frame, out long ticket) => TryReadTicket(frame, Question, out ticket);

    /// <summary>Reads a ticket in place of a response.</summary>
    public static bool TryReadLate(ReadOnlySpan<byte> frame, out long ticket) => TryReadTicket(frame, Ticket, out ticket);

    /// <summary>Encodes a response.</summary>
    public static byte[] Encode(SubmitReply reply)
    {
        PayloadWriter writer = new(reply.Result.Length + 32);
        writer.Byte((byte)reply.Status);
        writer.Byte((byte)((reply.LeaderHint is null ? 0 : HasLeader) | (reply.Error is null ? 0 : HasError)
            | (reply.IsForbidden ? IsForbidden : 0) | (reply.HasOnePhase ? HasOnePhase : 0)));
        writer.Varint(reply.LogTimeMs);
        writer.Varint(reply.RetryAfterMs);
        if (reply.LeaderHint is { } leader) writer.Bytes(Encoding.UTF8.GetBytes(leader));
        if (reply.Error is { } error) writer.Bytes(Encoding.UTF8.GetBytes(error));
        writer.Raw(reply.Result.Span);
        return writer.ToArray();
    }

    /// <summary>Encodes a ticket in place of a late response.</summary>
    public static byte[] Late(long ticket) => WithTicket(Ticket, ticket);

    /// <summary>Reads a response.</summary>
    /// <exception cref="InvalidDataException">It is malformed.</exception>
    public static SubmitReply Read(byte[] frame)
    {
        PayloadReader reader = new(frame);
        byte status = reader.Byte(), flags = reader.Byte();
        (long time, long pause) = (reader.Varint(), reader.Varint(int.MaxValue));
        string? leader = (flags & HasLeader) == 0 ? null : Encoding.UTF8.GetString(reader.Bytes());
        string? error = (flags & HasError) == 0 ? null : Encoding.UTF8.GetString(reader.Bytes());
        if (reader.Failed || status == Ticket) throw new InvalidDataException($"A response of {frame.Length} bytes is malformed.");
        return new SubmitReply((OutcomeStatus)status, frame.AsMemory(reader.Position))
        {
            LeaderHint = leader, LogTimeMs = time, Error = error, RetryAfterMs = (int)pause, IsForbidden = (flags & IsForbidden) != 0,
            HasOnePhase = (flags & HasOnePhase) != 0,
        };
    }

    private static bool TryReadTicket(ReadOnlySpan<byte> frame, byte kind, out long ticket)
    {
        bool has = frame.Length == 9 && frame[0] == kind;
        ticket = has ? BinaryPrimitives.ReadInt64LittleEndian(frame[1..]) : 0;
        return has;
    }

    private static byte[] WithTicket(byte kind, long ticket)
    {
        byte[] frame = new byte[9];
        frame[0] = kind;
        BinaryPrimitives.WriteInt64LittleEndian(frame.AsSpan(1), ticket);
        return frame;
    }
}
