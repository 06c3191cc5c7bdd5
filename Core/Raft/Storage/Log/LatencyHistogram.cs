using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>Counts durations in buckets that are about 19 % wide. One thread adds durations; any thread may read.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LatencyHistogram
{
    private static readonly LogLinearBuckets Buckets = new(bits: 2);
    private readonly long[] _buckets = new long[160];
    private long _count;
    private long _maximum;

    /// <summary>The number of durations.</summary>
    public long Count => Volatile.Read(ref _count);

    /// <summary>The longest duration in microseconds.</summary>
    public long MaximumMicroseconds => Volatile.Read(ref _maximum);

    /// <summary>A quantile in microseconds, rounded up to the end of its bucket; 0 if there are no durations.</summary>
    /// <param name="quantile">The share of durations at or below the result, from 0 to 1.</param>
    public double Quantile(double quantile)
    {
        long total = 0;
        foreach (ref long bucket in _buckets.AsSpan()) total += Volatile.Read(ref bucket);
        if (total == 0) return 0;
        long wanted = Math.Max(1, (long)Math.Ceiling(total * quantile));
        for (int i = 0; i < _buckets.Length; i++)
        {
            wanted -= Volatile.Read(ref _buckets[i]);
            if (wanted <= 0) return Math.Min(Buckets.LastOf(i) + 1, MaximumMicroseconds);
        }

        return MaximumMicroseconds;
    }

    /// <summary>Copies the durations that were added since an earlier copy; all of them without one.</summary>
    internal LatencyHistogram Since(LatencyHistogram? earlier)
    {
        LatencyHistogram rest = new() { _count = Count - (earlier?._count ?? 0), _maximum = MaximumMicroseconds };
        for (int i = 0; i < _buckets.Length; i++) rest._buckets[i] = Volatile.Read(ref _buckets[i]) - (earlier?._buckets[i] ?? 0);
        return rest;
    }

    internal void Add(TimeSpan duration)
    {
        long microseconds = Math.Max(0, (long)duration.TotalMicroseconds);
        ref long bucket = ref _buckets[Math.Min(Buckets.IndexOf(microseconds), _buckets.Length - 1)];
        Volatile.Write(ref bucket, bucket + 1);
        if (microseconds > _maximum) Volatile.Write(ref _maximum, microseconds);
        Volatile.Write(ref _count, _count + 1);
    }
}
