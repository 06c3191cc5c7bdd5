namespace Quorleans.Benchmarks.Overload;

/// <summary>The result of one offered load.</summary>
/// <param name="Store">The storage.</param>
/// <param name="Capacity">Its requests a second in a closed loop.</param>
/// <param name="Times">The offered rate, as a multiple of the capacity.</param>
/// <param name="Successes">The successes a second.</param>
/// <param name="P99Seconds">The 99th percentile of their latency; null without successes.</param>
/// <param name="Refused">The number of responses with 503.</param>
internal sealed record LoadPoint(string Store, double Capacity, double Times, double Successes, double? P99Seconds, int Refused)
{
    public bool IsPeak => Times > 1;

    /// <summary>The successes, as a share of the capacity.</summary>
    public double Share => Successes / Capacity;

    /// <summary>The seconds from the end of a peak to normal service; null if that did not return in time.</summary>
    public int? RecoverySeconds { get; init; }
}
