using System.Diagnostics;

namespace Quorleans.Benchmarks.Carts;

/// <summary>The clock of an open loop, which makes calls whether or not the earlier ones have ended.</summary>
internal sealed class Pace
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(5);
    private readonly long _start = Stopwatch.GetTimestamp();

    /// <summary>The seconds since the creation of this clock.</summary>
    public double Now => Stopwatch.GetElapsedTime(_start).TotalSeconds;

    /// <summary>Begins calls at a rate. Each is told when it was due, so that a late generator cannot hide a wait.</summary>
    public async Task OfferAsync(double perSecond, double seconds, Action<double> begin, CancellationToken cancellationToken)
    {
        double began = Now;
        int count = (int)(perSecond * seconds);
        for (int i = 0; i < count; i++)
        {
            double due = began + (i / perSecond);
            while (Now < due) await Task.Delay(Step, cancellationToken);
            begin(due);
        }
    }
}
