namespace Quorleans.Benchmarks.Scale;

/// <summary>An entry of a cluster's list of events, which tells a failover from a planned move of a leader.</summary>
/// <param name="TimeMs">The time in milliseconds since 1970.</param>
/// <param name="Kind">The kind, as in docs/events.md.</param>
/// <param name="Level">The level, which is <c>info</c> for a planned change.</param>
/// <param name="Text">The sentence that describes it.</param>
internal sealed record ScaleEvent(long TimeMs, string Kind, string Level, string Text)
{
    public DateTimeOffset Time => DateTimeOffset.FromUnixTimeMilliseconds(TimeMs);

    /// <summary>Whether a replica had given up its leader.</summary>
    public bool IsFailover => Kind == "leader" && Level != "info";

    /// <summary>Whether the event reports a leader, or a step of the autopilot, which may have moved one.</summary>
    public bool ConcernsLeaders => Kind is "leader" or "autopilot";
}
