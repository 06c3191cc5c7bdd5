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
    private readonly int _leastTicks = Math.Max(2, electionTicks / StallsInTimeout);
    private long _forgetsAt;

    /// <summary>The ticks by which this node waits longer for a silent member whose process has not ended.</summary>
    public int ExtensionTicks { get; private set; }

    /// <summary>Called in each turn.</summary>
    /// <param name="timeout">The node's adaptive timeout, whose clock, bound and memory apply.</param>
    /// <param name="lateTicks">The longest time by which the loop or its thread has run late since the last call.</param>
    public void Advance(AdaptiveTimeout timeout, int lateTicks)
    {
        if (timeout.Now >= _forgetsAt) ExtensionTicks = 0;
        if (lateTicks < _leastTicks) return;
        long wanted = Math.Min((long)TicksPerStalledTick * lateTicks, (long)AdaptiveTimeout.LargestMultiplier * electionTicks);
        ExtensionTicks = Math.Max(ExtensionTicks, (int)wanted);
        _forgetsAt = timeout.ForgetsAt;
    }
}
