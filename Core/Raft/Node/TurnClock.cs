namespace Quorleans.Raft.Node;

/// <summary>Time as the replicas see it. The loop advances it at the beginning of each turn.</summary>
internal sealed class TurnClock(RaftOptions options, TimeProvider time)
{
    /// <summary>A turn ends after this time, even if entries or reads are left.</summary>
    internal static readonly TimeSpan TurnLimit = TimeSpan.FromMilliseconds(2);

    /// <summary>The number of ticks since the start.</summary>
    internal long Ticks => AdaptiveTimeout.Now;

    internal AdaptiveTimeout AdaptiveTimeout { get; } = new(options.ElectionTicks);

    /// <summary>The last result of <see cref="Congestion.ReadExtensionMs"/>, in ticks.</summary>
    internal int ExtensionTicks { get; set; }

    /// <summary>The timestamp at which this turn began.</summary>
    internal long TurnStarted { get; private set; }

    /// <summary>Whether this turn has used up its time. Each turn does at least one piece of work.</summary>
    internal bool IsTurnOver => time.GetElapsedTime(TurnStarted) >= TurnLimit;

    /// <summary>The configured election timeout, which <see cref="AdaptiveTimeout"/> does not change.</summary>
    internal int ElectionTicks => options.ElectionTicks;

    internal int HeartbeatTicks => options.HeartbeatTicks;

    internal void BeginTurn() => TurnStarted = time.GetTimestamp();

    internal void Advance(int ticks, bool lacksCpu = false) => AdaptiveTimeout.Advance(ticks, lacksCpu);

    internal long TickAfter(long ms) => Ticks + (ms / options.TickMilliseconds);

    internal long MsSince(long tick) => (Ticks - tick) * options.TickMilliseconds;
}
