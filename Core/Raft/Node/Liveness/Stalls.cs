namespace Quorleans.Raft.Node;

/// <summary>
/// Remembers that a node's loop has run late, as in a garbage collection or at a container's CPU limit. The other nodes usually have the
/// same program, limit and load, so this node then waits longer for them, before the first needless election (decision 0068).
/// </summary>
/// <param name="electionTicks">The configured election timeout.</param>
internal sealed class Stalls(int electionTicks)
{
    // With the default options, a stall of 40 ms counts. That is well above the resolution of timers.
    private const int StallsInTimeout = 7;

    // The longest stall of a loaded process is about ten times its usual one, and a message meets the stalls of two processes.
    private const int TicksPerStalledTick = 16;

    // The bound and the memory are those of the adaptive timeout: 2.2 s and 20 s.
    private const int LongestTimeouts = 8, RememberedTimeouts = 72;
    private readonly int _leastTicks = Math.Max(2, electionTicks / StallsInTimeout);
    private long _forgetsAt;

    /// <summary>The ticks by which this node waits longer for a silent member whose process has not ended.</summary>
    public int ExtensionTicks { get; private set; }

    /// <summary>Called in each turn.</summary>
    /// <param name="now">The node's ticks since its start.</param>
    /// <param name="lateTicks">The longest time by which the loop or its thread has run late since the last call.</param>
    public void Advance(long now, int lateTicks)
    {
        if (now >= _forgetsAt) ExtensionTicks = 0;
        if (lateTicks < _leastTicks) return;
        long wanted = Math.Min((long)TicksPerStalledTick * lateTicks, (long)LongestTimeouts * electionTicks);
        ExtensionTicks = Math.Max(ExtensionTicks, (int)wanted);
        _forgetsAt = now + ((long)RememberedTimeouts * electionTicks);
    }
}
