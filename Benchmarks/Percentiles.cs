namespace Quorleans.Benchmarks;

/// <summary>Percentiles of few numbers, exactly.</summary>
internal static class Percentiles
{
    /// <summary>A percentile of numbers; 0 if there are none. Between two numbers, as the median of an even count is, it is their mean.</summary>
    /// <param name="numbers">In any order.</param>
    /// <param name="percentile">From 0 to 100.</param>
    public static double Of(IEnumerable<double> numbers, double percentile)
    {
        double[] sorted = [.. numbers.Order()];
        double rank = sorted.Length * percentile / 100;
        return sorted.Length == 0 ? 0 : (At(Math.Ceiling(rank) - 1) + At(Math.Floor(rank))) / 2;

        double At(double index) => sorted[Math.Clamp((int)index, 0, sorted.Length - 1)];
    }

    /// <summary>The median of the ratios within rounds. The medians of both sides may be from rounds with different speeds.</summary>
    public static double MedianRatio(IEnumerable<double> rates, IEnumerable<double> others) =>
        Of(rates.Zip(others, static (rate, other) => other > 0 ? rate / other : 0), 50);
}
