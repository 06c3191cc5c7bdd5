namespace Quorleans.Benchmarks.Scale;

/// <summary>Chooses the rates to offer a cluster: a higher one after it has kept up, and a lower one after it has fallen behind.</summary>
/// <param name="firstRate">A rate near the capacity.</param>
internal sealed class CapacitySearch(double firstRate)
{
    // A rate far above the capacity would leave a backlog and a full heap, which slow the next trials.
    private const double FirstStep = 1.2, Step = 1.07, LeastRate = 10;
    private bool _hasFallenBehind;

    /// <summary>The rate of the next trial.</summary>
    public double Rate { get; private set; } = firstRate;

    /// <summary>The highest rate that the cluster has kept up with in this round; 0 if even the least one is too high.</summary>
    /// <remarks>It is null until the cluster has fallen behind once, and has then kept up in this round.</remarks>
    public double? Capacity { get; private set; }

    public void BeginRound() => Capacity = null;

    /// <summary>Takes the result of a trial at <see cref="Rate"/>.</summary>
    public void Record(bool keptUp)
    {
        if (keptUp)
        {
            if (_hasFallenBehind) Capacity = Math.Max(Capacity ?? 0, Rate);
            Rate *= _hasFallenBehind ? Step : FirstStep;
            return;
        }

        _hasFallenBehind = true;
        if (Rate <= LeastRate) Capacity ??= 0;
        Rate = Math.Max(LeastRate, Rate / Step);
    }
}
