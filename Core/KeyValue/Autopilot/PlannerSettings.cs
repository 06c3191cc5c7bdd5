namespace Quorleans.KeyValue.Autopilot;

/// <summary>The planner's target and times. The shorter times shrink with a small <paramref name="DeadMs"/>.</summary>
/// <param name="Voters">The number of voters to which a group grows: 1, 3 or 5.</param>
/// <param name="DeadMs">The silence after which a node is dead.</param>
internal sealed record PlannerSettings(int Voters, long DeadMs)
{
    /// <summary>The number of the first group that the planner creates. Lower numbers stay free for the command <c>join</c>.</summary>
    public const int FirstGid = 101;

    /// <summary>The number of shards that a group has at least, which limits the number of groups.</summary>
    public const int LeastShardsPerGroup = 2;

    /// <summary>The number of departed nodes that may still return. Beyond it, the oldest one is removed for good.</summary>
    public const int MostDeparted = 16;

    /// <summary>The time for which a request to stop waits for others. Without it, a stop of all nodes would begin to copy data.</summary>
    public const long GatherMs = 2_000;

    /// <summary>The silence after which a node's request to stop expires, and the node does not delay a stop of all others.</summary>
    public const long AbsentMs = 5_000;

    /// <summary>The time for which a learner must have followed its leader before it gets a vote.</summary>
    public long PromoteMs => Math.Min(10_000, DeadMs / 6);

    /// <summary>
    /// The time for which a node that was silent gets nothing new, and for which nodes must be steady before leaders move.
    /// </summary>
    public long SuspectMs => Math.Min(30_000, DeadMs / 2);

    /// <summary>The time without a change of the nodes, and without a manual change, before replicas or shards move for balance.</summary>
    public long CalmMs => Math.Min(60_000, DeadMs);

    /// <summary>The longest pause between two surveys over which the planner trusts its earlier observations.</summary>
    public long LongestGapMs => Math.Min(30_000, DeadMs / 2);

    /// <summary>The pause between two surveys while there is nothing to do.</summary>
    public long IdleMs => Math.Min(5_000, DeadMs / 10);
}
