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
    private long _calmAt;

    /// <summary>The node's ticks since its start.</summary>
    public long Now { get; private set; }

    /// <summary>The number of election timeouts for which to wait.</summary>
    public int Timeouts { get; private set; } = 1;

    public void Advance(int ticks)
    {
        Now += ticks;
        if (Now >= _calmAt) Timeouts = 1;
    }

    /// <summary>Notes that a member has proved to be alive after a silence.</summary>
    public void OnSilenceEnded(long ticks)
    {
        // A far longer silence was an outage, which no timeout would have outlasted.
        if (ticks < electionTicks || ticks > 2L * MostTimeouts * electionTicks) return;
        Timeouts = (int)Math.Clamp(Margin * ticks / electionTicks, Timeouts, MostTimeouts);
        long startedAt = (long)StartTimeouts * electionTicks;
        _calmAt = Now < startedAt ? startedAt : Now + ((long)CalmAfterTimeouts * electionTicks);
    }
}
