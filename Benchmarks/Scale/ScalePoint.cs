using static System.FormattableString;

namespace Quorleans.Benchmarks.Scale;

/// <summary>The rounds of a row in one cluster.</summary>
/// <param name="Trial">The cluster.</param>
/// <param name="Row">The load.</param>
/// <param name="Rates">The operations a second in each round.</param>
internal sealed record ScalePoint(ScaleTrial Trial, ScaleRow Row, double[] Rates)
{
    public double Rate => Rates.Average();

    public string Range => Invariant($"{Rate:F0} a second ({Rates.Min():F0} to {Rates.Max():F0})");
}

/// <summary>A row of one cluster, against that of another cluster at the same time.</summary>
/// <param name="Point">The larger cluster, or today's build.</param>
/// <param name="Reference">The cluster of the smallest size, or the baseline.</param>
internal sealed record ScaleGain(ScalePoint Point, ScalePoint Reference)
{
    public const double WidestRange = 1.25;

    public double Gain => Point.Rate / Reference.Rate;

    public double Lowest => OfRounds.Min();

    public double Highest => OfRounds.Max();

    /// <summary>Whether the gains of the rounds differ by at most a quarter.</summary>
    public bool IsUsable => Lowest > 0 && double.IsFinite(Highest) && Highest <= WidestRange * Lowest;

    private IEnumerable<double> OfRounds => Point.Rates.Zip(Reference.Rates, static (rate, reference) => rate / reference);
}
