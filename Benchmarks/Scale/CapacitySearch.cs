namespace Quorleans.Benchmarks.Scale;

/// <summary>Finds the highest rate that a cluster keeps up with, several times.</summary>
/// <param name="keepsUp">Offers a rate for a while, and judges the result.</param>
/// <param name="firstRate">A rate near the capacity.</param>
internal sealed class CapacitySearch(Func<double, Task<bool>> keepsUp, double firstRate)
{
    // A rate far above the capacity would leave a backlog and a full heap, which slow the next trials.
    private const double FirstStep = 1.2, Step = 1.07, LeastRate = 10;
    private double? _passed;

    /// <summary>Raises the rate until the cluster falls behind, and lowers it until the cluster keeps up again.</summary>
    /// <returns>That rate; 0 if there is none.</returns>
    public async Task<double> RunRoundAsync()
    {
        double step = _passed is null ? FirstStep : Step;
        double rate = _passed * step ?? firstRate;
        while (await keepsUp(rate)) rate *= step;
        do rate /= Step;
        while (rate >= LeastRate && !await keepsUp(rate));
        _passed = rate;
        return rate >= LeastRate ? rate : 0;
    }
}
