namespace Quorleans.Raft.Node;

/// <summary>Time as the replicas see it. The loop advances it at the beginning of each turn.</summary>
internal sealed class TurnClock(RaftOptions options, TimeProvider time)
{
    /// <summary>A turn ends after this time, even if entries or reads are left.</summary>
    internal static readonly TimeSpan TurnLimit = TimeSpan.FromMilliseconds(2);

    private readonly Stalls _stalls = new(options.ElectionTicks);

    /// <summary>The number of ticks since the start.</summary>
    internal long Ticks => AdaptiveTimeout.Now;

    internal AdaptiveTimeout AdaptiveTimeout { get; } = new(options.ElectionTicks);

    /// <summary>The ticks by which messages may be late because of this process's thread pool, or of <see cref="Stalls"/>.</summary>
    internal int ExtensionTicks { get; private set; }

    /// <summary>The least ticks for which a follower waits for a silent leader whose process has not ended.</summary>
    internal long SilenceTicks => ((long)AdaptiveTimeout.SilenceMultiplier * ElectionTicks) + ExtensionTicks;

    /// <summary>The timestamp at which this turn began.</summary>
    internal long TurnStarted { get; private set; }

    /// <summary>Whether this turn has used up its time. Each turn does at least one piece of work.</summary>
    internal bool IsTurnOver => time.GetElapsedTime(TurnStarted) >= TurnLimit;

    /// <summary>The configured election timeout, which <see cref="AdaptiveTimeout"/> does not change.</summary>
    internal int ElectionTicks => options.ElectionTicks;

    internal int HeartbeatTicks => options.HeartbeatTicks;

    internal void BeginTurn() => TurnStarted = time.GetTimestamp();

    internal void Advance(int ticks, bool lacksCpu = false) => AdaptiveTimeout.Advance(ticks, lacksCpu);

    /// <param name="congestionMs">The result of <see cref="Congestion.ReadExtensionMs"/>.</param>
    /// <param name="lateTicks">The longest time by which the loop or its thread has run late since the last call.</param>
    /// <param name="cpuCores">The result of <see cref="Congestion.ReadCpuCores"/>.</param>
    internal void Extend(long congestionMs, int lateTicks, double cpuCores)
    {
        _stalls.Advance(AdaptiveTimeout, lateTicks);

        // The adaptive timeout may have grown for the same stalls, and the two must not add up.
        int wantedTicks = Math.Max(_stalls.ExtensionTicks, ExtensionForLimit(cpuCores));
        int stallTicks = wantedTicks - ((AdaptiveTimeout.SilenceMultiplier - 1) * ElectionTicks);
        ExtensionTicks = Math.Max((int)(congestionMs / options.TickMilliseconds), stallTicks);
    }

    internal long TickAfter(long ms) => Ticks + (ms / options.TickMilliseconds);

    internal long MsSince(long tick) => (Ticks - tick) * options.TickMilliseconds;

    /// <summary>
    /// With a quarter of a core, a garbage collection takes four times as long, and so does the wait for a silent member. The first stall
    /// of a peak may precede all other signs of load, so this extension applies to an idle node, too (decision 0068).
    /// </summary>
    private int ExtensionForLimit(double cpuCores)
    {
        double addedTimeouts = Math.Clamp((1 / cpuCores) - 1, 0, AdaptiveTimeout.LargestMultiplier);
        return (int)(addedTimeouts * ElectionTicks);
    }
}
