using Quorleans.Raft;

namespace Quorleans.Simulation;

/// <summary>The content of a packet.</summary>
public enum PacketKind
{
    /// <summary>A Raft request.</summary>
    RaftRequest,

    /// <summary>The answer to one.</summary>
    RaftReply,

    /// <summary>A batch of a Clerk.</summary>
    ClientRequest,

    /// <summary>The answer to one.</summary>
    ClientReply,

    /// <summary>A node's sign of life, or its answer.</summary>
    Pulse,
}

/// <summary>One packet. Requests and their answers are separate packets.</summary>
/// <param name="Kind">Its content.</param>
/// <param name="From">The sending process.</param>
/// <param name="To">The receiving process.</param>
/// <param name="Group">The group that it concerns.</param>
/// <param name="Message">The kind of Raft request, also in its answer; default for clients' packets.</param>
/// <param name="Bytes">Its encoded size.</param>
/// <param name="Sent">The time when the request was sent, also in its answer, in microseconds.</param>
public readonly record struct Packet(PacketKind Kind, string From, string To, string Group, MessageKind Message, ReadOnlyMemory<byte> Bytes, long Sent);

/// <summary>The fate of a packet.</summary>
/// <param name="DelayUs">The time until it arrives, in microseconds; negative: it is lost.</param>
/// <param name="AgainUs">The time until a second copy arrives; negative: there is none.</param>
/// <param name="ReportUs">If it is lost, the time until the caller learns it; negative: never, so the caller's own timers must detect it.</param>
public readonly record struct Fate(long DelayUs, long AgainUs = -1, long ReportUs = -1)
{
    /// <summary>Lost without a word.</summary>
    public static Fate Lost => new(-1);

    /// <summary>Lost, and who asked learns that it may be.</summary>
    /// <param name="afterUs">When, from now, in microseconds.</param>
    public static Fate LostAndReported(long afterUs) => new(-1, ReportUs: afterUs);
}
