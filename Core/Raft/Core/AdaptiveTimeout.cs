namespace Quorleans.Raft;

/// <summary>
/// A node's adaptive election timeout, as a multiple of <see cref="RaftOptions.ElectionTicks"/> (decision 0068). The multiplier grows
/// when a silent member turns out to be slow instead of dead. It returns to 1 when that has not happened for a while.
/// </summary>
/// <remarks>
/// All groups of a node share the timeout, because they share the node's CPUs and its network. It only delays elections and
/// retransmissions, so neither safety nor leases depend on it. The transcripts <c>adaptive-timeout*.txt</c> show its rules.
/// </remarks>
/// <param name="electionTicks">The configured election timeout, which a calm node uses.</param>
internal sealed class AdaptiveTimeout(int electionTicks)
{
    /// <summary>With the default options, a node at this multiplier waits for at least 2.2 s.</summary>
    public const int LargestMultiplier = 8;

    // With the default options, a node is calm again after 20 s.
    private const int CalmAfterTimeouts = 72, Margin = 3;

    // A new process is slow while it compiles its code. A timeout that grew in the first 10 s ends then, so it delays no later failover.
    private const int StartTimeouts = 36;

    // With a fiftieth of a core, one garbage collection stops a leader for 3 to 6 s. A new leader would be as slow as the old one.
    private const int StarvedFactor = 3;
    private long _calmAt;
    private long _lacksCpuUntil;

    /// <summary>The node's ticks since its start.</summary>
    public long Now { get; private set; }

    /// <summary>The multiplier for a failed election, a retransmission and a transfer of leadership: 1 to 8.</summary>
    public int Multiplier { get; private set; } = 1;

    /// <summary>The multiplier for a follower whose leader is silent, and for a leader whose followers are silent: 1 to 8, or 24.</summary>
    public int SilenceMultiplier => Starvation * Multiplier;

    /// <summary>
    /// Whether the node has reached the largest multiplier and lacks CPU time. Lost messages also lead to that multiplier, so it is not
    /// enough by itself.
    /// </summary>
    public bool IsStarved => Now < _lacksCpuUntil && Multiplier == LargestMultiplier && Now >= StartedAt;

    /// <summary>The time at which a node forgets a slowness that it meets now.</summary>
    public long ForgetsAt => Now < StartedAt ? StartedAt : Now + (Starvation * CalmTicks);

    private long StartedAt => (long)StartTimeouts * electionTicks;

    private long CalmTicks => (long)CalmAfterTimeouts * electionTicks;

    private int Starvation => IsStarved ? StarvedFactor : 1;

    /// <param name="ticks">The ticks since the last call.</param>
    /// <param name="lacksCpu">Whether this node has recently had to wait for a CPU, again and again.</param>
    public void Advance(int ticks, bool lacksCpu)
    {
        Now += ticks;
        // A starved node with little to do may wake in time for a while, although its next garbage collection takes as long.
        if (lacksCpu) _lacksCpuUntil = Now + (StarvedFactor * CalmTicks);
        if (Now >= _calmAt) Multiplier = 1;
    }

    /// <summary>Notes that a member has proved to be alive after a silence.</summary>
    public void OnSilenceEnded(long ticks)
    {
        // A far longer silence was an outage, which no timeout would have outlasted.
        bool wasOutage = ticks > 2L * Starvation * LargestMultiplier * electionTicks;
        if (ticks < electionTicks || wasOutage) return;
        Multiplier = (int)Math.Clamp(Margin * ticks / electionTicks, Multiplier, LargestMultiplier);
        _calmAt = ForgetsAt;
    }
}
