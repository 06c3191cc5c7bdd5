namespace Quorleans.Raft;

/// <summary>
/// The time for which a node's replicas wait for a silent member. It grows when a member was slow instead of dead, and returns to the
/// election timeout when that has not happened for a while. It only delays elections, so neither safety nor leases depend on it.
/// </summary>
/// <remarks>All groups of a node share it, because they share its processors and its network.</remarks>
/// <param name="electionTicks">The timeout of a calm node.</param>
internal sealed class Patience(int electionTicks)
{
    // With the default timeout, a node waits for at least 2.2 s at the bound, and is calm again after 20 s.
    private const int MostTimeouts = 8, CalmAfterTimeouts = 72, Margin = 3;

    // A new process is slow while it compiles its code. Patience from its first 10 s ends then, so that it delays no later failover.
    private const int StartTimeouts = 36;

    // With a fiftieth of a core, one garbage collection stops a leader for 3 to 6 s. A new leader would be as slow as the old one.
    private const int StarvedFactor = 3;
    private long _calmAt;
    private long _lacksCpuUntil;

    /// <summary>The node's ticks since its start.</summary>
    public long Now { get; private set; }

    /// <summary>The number of election timeouts for which to wait.</summary>
    public int Timeouts { get; private set; } = 1;

    /// <summary>The same for a leader that waits for its followers, and for a follower that waits for its leader.</summary>
    public int SilenceTimeouts => Factor * Timeouts;

    /// <summary>Whether the node waits beyond the bound. Lost messages lead to the bound, too, so it must also lack CPU time.</summary>
    public bool IsStarved => Now < _lacksCpuUntil && Timeouts == MostTimeouts && Now >= StartedAt;

    private long StartedAt => (long)StartTimeouts * electionTicks;

    private long CalmTicks => (long)CalmAfterTimeouts * electionTicks;

    private int Factor => IsStarved ? StarvedFactor : 1;

    /// <param name="ticks">The ticks since the last call.</param>
    /// <param name="lacksCpu">Whether this node has recently had to wait for a processor, again and again.</param>
    public void Advance(int ticks, bool lacksCpu)
    {
        Now += ticks;
        // A starved node with little to do may wake in time for a while, although its next garbage collection takes as long.
        if (lacksCpu) _lacksCpuUntil = Now + (StarvedFactor * CalmTicks);
        if (Now >= _calmAt) Timeouts = 1;
    }

    /// <summary>Notes that a member has proved to be alive after a silence.</summary>
    public void OnSilenceEnded(long ticks)
    {
        // A far longer silence was an outage, which no timeout would have outlasted.
        if (ticks < electionTicks || ticks > 2L * Factor * MostTimeouts * electionTicks) return;
        Timeouts = (int)Math.Clamp(Margin * ticks / electionTicks, Timeouts, MostTimeouts);
        _calmAt = Now < StartedAt ? StartedAt : Now + (Factor * CalmTicks);
    }
}
