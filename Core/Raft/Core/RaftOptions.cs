namespace Quorleans.Raft;

/// <summary>Options of a group's core. Times are in ticks, because the core has no clock.</summary>
public sealed record RaftOptions
{
    private readonly int? _heartbeatTicks;

    /// <summary>Milliseconds between two calls of <see cref="RaftCore.Tick"/>, by which log time advances. Default: 10.</summary>
    public int TickMilliseconds { get; init; } = 10;

    /// <summary>
    /// The election timeout of a calm node, in ticks. A follower without a leader campaigns after a random time between this value and
    /// twice this value (paper §5.2). A leader steps down if no majority has responded for this time. Default: 28.
    /// </summary>
    /// <remarks>
    /// A node lengthens both times when a member that it took for dead responds after all: up to 8 times, and up to 24 times for a silent
    /// leader or majority if the node also lacks CPU time. It returns to this value after 72 timeouts without such a silence, or 216 if it
    /// lacks CPU time. A voter's loyalty to an active leader, and leases, always use the configured value.
    /// </remarks>
    public int ElectionTicks { get; init; } = 28;

    /// <summary>Ticks between a leader's heartbeats. Must be far below <see cref="ElectionTicks"/>. Default: 8, but at most a third of <see cref="ElectionTicks"/>.</summary>
    public int HeartbeatTicks
    {
        get => _heartbeatTicks ?? Math.Clamp(ElectionTicks / 3, 1, 8);
        init => _heartbeatTicks = value;
    }

    /// <summary>
    /// Ticks after which an unanswered AppendEntries or InstallSnapshot is sent again. The time is doubled up to three times while requests remain unanswered, because a follower with a hung disk
    /// keeps every copy in memory. Default: 25.
    /// </summary>
    /// <remarks>A node lengthens this time by up to 8 times, together with <see cref="ElectionTicks"/>.</remarks>
    public int RetransmitTicks { get; init; } = 25;

    /// <summary>The maximum payload of one entry in bytes. Default: 8 MiB.</summary>
    public int MaxEntryBytes { get; init; } = 8 << 20;

    /// <summary>The maximum bytes of entries in one AppendEntries; one entry always fits. Default: 1 MiB.</summary>
    public int MaxAppendBytes { get; init; } = 1 << 20;

    /// <summary>Whether the log pins long payloads. That shortens collections, but the gaps between them are never compacted.</summary>
    internal bool PinsPayloads { get; init; } = true;

    /// <summary>
    /// The maximum bytes of entries that a leader holds and has not applied. Above it, it refuses proposals as busy; urgent ones above twice as many. Default: 64 MiB.
    /// </summary>
    public long MaxPendingBytes { get; init; } = 64 << 20;

    /// <summary>
    /// The maximum number of entries that a leader holds and has not applied. Above it, it refuses proposals as busy, except urgent ones. Refused proposals do not wait in a queue,
    /// so this bounds the latency of accepted ones. Default: 16,384.
    /// </summary>
    public int MaxPendingEntries { get; init; } = 16_384;

    /// <summary>The maximum number of reads that wait for their read index; further ones are refused as busy. Each is a client's batch. Default: 16,384.</summary>
    public int MaxPendingReads { get; init; } = 16_384;

    /// <summary>The maximum number of concurrent rounds of read confirmation; further reads share the next round. Default: 2.</summary>
    public int MaxReadRounds { get; init; } = 2;

    /// <summary>The maximum number of voters, and of learners. More voters make a group slower, not safer. Default: 16.</summary>
    public int MaxMembers { get; init; } = 16;

    /// <summary>Checks that the options are consistent.</summary>
    /// <exception cref="ArgumentException">An option is invalid; the message names it.</exception>
    public void Validate()
    {
        Require(TickMilliseconds > 0, nameof(TickMilliseconds), "must be positive");
        Require(HeartbeatTicks > 0, nameof(HeartbeatTicks), "must be positive");
        Require(ElectionTicks >= 2 * HeartbeatTicks, nameof(ElectionTicks), "must be at least twice HeartbeatTicks");
        Require(RetransmitTicks > 0, nameof(RetransmitTicks), "must be positive");
        Require(MaxEntryBytes > 0, nameof(MaxEntryBytes), "must be positive");
        Require(MaxAppendBytes > 0, nameof(MaxAppendBytes), "must be positive");
        Require(MaxPendingBytes >= MaxEntryBytes, nameof(MaxPendingBytes), "must be at least MaxEntryBytes");
        Require(MaxPendingEntries > 0, nameof(MaxPendingEntries), "must be positive");
        Require(MaxPendingReads > 0, nameof(MaxPendingReads), "must be positive");
        Require(MaxReadRounds > 0, nameof(MaxReadRounds), "must be positive");
        Require(MaxMembers is > 0 and <= MembershipCodec.MaximumMembers, nameof(MaxMembers), $"must be between 1 and {MembershipCodec.MaximumMembers}");
    }

    private static void Require(bool condition, string name, string rule)
    {
        if (!condition) throw new ArgumentException($"RaftOptions.{name} {rule}.");
    }
}
