namespace Quorleans.Hosting;

/// <summary>
/// Options of the autopilot, which repairs, grows and balances the cluster without commands. Give all nodes the same: those of the node
/// that leads the group <c>members</c> apply.
/// </summary>
public sealed record AutopilotOptions
{
    private static readonly TimeSpan LeastUntilDead = TimeSpan.FromSeconds(10), MostUntilDead = TimeSpan.FromDays(30);

    /// <summary>
    /// True switches it on in any cluster; <c>quorleans autopilot pause</c> still pauses it. False switches it off. Default: null, it is
    /// on in clusters that began with version 0.4 or later, except embedded ones, and after <c>quorleans autopilot resume</c>.
    /// </summary>
    public bool? Enabled { get; set; }

    /// <summary>
    /// The number of voters to which each group grows: 1, 3 or 5. A lower number removes no voter that works. Default: 3.
    /// </summary>
    public int Voters { get; set; } = 3;

    /// <summary>
    /// The time after which the replicas of a silent node are replaced, from 10 seconds to 30 days. It should exceed the longest restart of
    /// a node. Only time in which the cluster has a majority counts. Default: 5 minutes.
    /// </summary>
    public TimeSpan TimeUntilDead { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>The first wrong option, without a full stop; null if there is none.</summary>
    internal string? FindProblem() =>
        Voters is not (1 or 3 or 5) ? FormattableString.Invariant($"the autopilot's Voters is {Voters}; it must be 1, 3 or 5")
        : TimeUntilDead < LeastUntilDead || TimeUntilDead > MostUntilDead
            ? $"the autopilot's TimeUntilDead is {TimeUntilDead}; it must be 10 seconds to 30 days, such as 00:05:00"
            : null;
}
