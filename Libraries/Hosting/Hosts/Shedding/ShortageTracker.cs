using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting.Shedding;

/// <summary>Sums samples up. Work moves through a cluster in waves, so an overloaded process also has samples without waiting.</summary>
internal sealed class ShortageTracker
{
    private const int MemoryMs = 2000;

    // A low limit can end the waiting for seconds, although the peak goes on.
    private const int EpisodeGapMs = 5000;
    private const double ShareMemoryMs = 500;

    private readonly long[] _seenUntilMs = new long[(int)Shortage.Memory + 1];
    private long _episodeUntilMs;

    /// <summary>The shortage of the last two seconds.</summary>
    public Shortage Recent { get; private set; }

    /// <summary>The time since which a resource has been short again and again.</summary>
    public long SinceMs { get; private set; }

    /// <summary>The share of the recent time in which a resource was short, from 0 to 1.</summary>
    public double Share { get; private set; }

    /// <summary>Takes a sample that stands for the last <paramref name="lastedMs"/>.</summary>
    public void Add(Shortage found, long lastedMs, long nowMs)
    {
        double weight = 1 - Math.Exp(-lastedMs / ShareMemoryMs);
        Share += weight * ((found == Shortage.None ? 0 : 1) - Share);

        // A healthy process also waits now and then, as for the garbage collector.
        if (found != Shortage.None && Share >= 0.25)
        {
            if (nowMs >= _episodeUntilMs) SinceMs = nowMs;
            _episodeUntilMs = nowMs + EpisodeGapMs;
            _seenUntilMs[(int)found] = nowMs + MemoryMs;
        }

        Recent = Shortage.Memory;
        while (Recent != Shortage.None && _seenUntilMs[(int)Recent] <= nowMs) Recent--;
    }
}
