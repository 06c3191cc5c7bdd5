namespace Quorleans.Benchmarks.Scale;

/// <summary>The rounds of a row in one cluster.</summary>
/// <param name="Store">The storage.</param>
/// <param name="Row">The load.</param>
/// <param name="Nodes">The cluster's size.</param>
/// <param name="Rates">The operations a second in each round, in ascending order.</param>
internal sealed record ScalePoint(string Store, ScaleRow Row, int Nodes, double[] Rates)
{
    public const double WidestRange = 1.25;

    public double Rate => Rates[Rates.Length / 2];

    /// <summary>Whether the rounds differ by at most a quarter.</summary>
    public bool IsUsable => Rates[0] > 0 && Rates[^1] <= WidestRange * Rates[0];

    public string Range => FormattableString.Invariant($"{Rate:F0} a second ({Rates[0]:F0} to {Rates[^1]:F0})");
}
