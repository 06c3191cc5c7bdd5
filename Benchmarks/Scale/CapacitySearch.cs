namespace Quorleans.Benchmarks.Scale;

/// <summary>Steers the rate that a cluster is offered to the one at which its p99 is one second.</summary>
/// <remarks>
/// One long pause can decide whether a single trial stays below the limit. So each trial only corrects the rate, by as much as its p99 is
/// off, and the capacity is the mean of several corrected rates.
/// </remarks>
/// <param name="firstRate">A rate near the capacity.</param>
internal sealed class CapacitySearch(double firstRate)
{
    public const double LongestCallMs = 1000;

    // Near the capacity, the p99 of a trial grows with about the fifth power of the rate.
    private const double Power = 5;

    // A rate far above the capacity would leave a backlog and a full heap, which slow the next trials.
    private const double LargestStep = 1.2;
    private const double LeastRate = 10;
    private bool _hasKeptUp, _hasFallenBehind;

    /// <summary>The rate of the next trial.</summary>
    public double Rate { get; private set; } = Math.Max(LeastRate, firstRate);

    /// <summary>The capacity that the last trial suggests; 0 if even the least rate is too high.</summary>
    public double Estimate => Rate > LeastRate ? Rate : 0;

    /// <summary>Whether the search has passed the capacity, or can go no lower.</summary>
    public bool HasArrived => _hasFallenBehind && (_hasKeptUp || Rate <= LeastRate);

    /// <summary>Takes the result of a trial at <see cref="Rate"/>.</summary>
    public void Record(double p99Ms)
    {
        if (p99Ms < LongestCallMs) _hasKeptUp = true;
        else _hasFallenBehind = true;
        double step = Math.Clamp(Math.Pow(LongestCallMs / p99Ms, 1 / Power), 1 / LargestStep, LargestStep);
        Rate = Math.Max(LeastRate, Rate * step);
    }
}
