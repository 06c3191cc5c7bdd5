using Quorleans.Benchmarks.Scale;

namespace Quorleans.Benchmarks.Overload;

/// <summary>The results of one store at one offered load. Each round has new processes, and finds their capacity anew.</summary>
/// <param name="Rounds">The results, in ascending order of their share of the capacity.</param>
internal sealed record LoadRounds(LoadPoint[] Rounds)
{
    public string Store => Median.Store;

    public double Times => Median.Times;

    public LoadPoint Median => Rounds[Rounds.Length / 2];

    /// <summary>The median of the rounds' capacities.</summary>
    public double Capacity => Rounds.Select(static round => round.Capacity).Order().ElementAt(Rounds.Length / 2);

    /// <summary>The longest p99 of all rounds; null if a round had no success.</summary>
    public double? WorstP99Seconds =>
        Rounds.Any(static round => round.P99Seconds is null) ? null : Rounds.Max(static round => round.P99Seconds);

    /// <summary>The longest recovery of all rounds; null if a round did not recover in time.</summary>
    public int? WorstRecoverySeconds =>
        Rounds.Any(static round => round.RecoverySeconds is null) ? null : Rounds.Max(static round => round.RecoverySeconds);

    /// <summary>Whether the shares of the rounds differ by at most a quarter.</summary>
    public bool Agree => Rounds[0].Share > 0 && Rounds[^1].Share <= ScaleGain.WidestRange * Rounds[0].Share;

    /// <summary>Groups the points by store and load, with the lowest load first.</summary>
    public static List<LoadRounds> Of(IEnumerable<LoadPoint> points) =>
    [
        .. points.OrderBy(static point => (point.Store, point.Times, point.Share))
            .GroupBy(static point => (point.Store, point.Times), static (_, rounds) => new LoadRounds([.. rounds])),
    ];
}
