using System.Numerics;

namespace Quorleans.KeyValue.Runs;

/// <summary>The sizes of a run.</summary>
/// <param name="Length">Its length in its file.</param>
/// <param name="Bytes">The bytes of its keys and values.</param>
/// <param name="Marks">The number of its deletion marks.</param>
/// <param name="DiskBytes">Its length with its share of the dead runs in its file.</param>
internal readonly record struct RunShape(long Length, long Bytes, long Marks, long DiskBytes);

/// <summary>Adjacent runs to merge.</summary>
/// <param name="Start">The index of the newest of them, in a list that begins with the shard's newest run.</param>
/// <param name="Count">Their number.</param>
/// <param name="IsWhole">Whether the merge takes all runs and drops the deletion marks.</param>
internal readonly record struct MergePlan(int Start, int Count, bool IsWhole);

/// <summary>Chooses a shard's next merge, as a pure function of sizes. Following its plans always ends with no merge due.</summary>
internal static class MergePolicy
{
    /// <summary>The number of runs of one tier that are merged. Each tier's runs are four times as long as the last one's.</summary>
    public const int Fanout = 4;

    /// <summary>A merge is always due in a shard with more runs.</summary>
    public const int MaxRuns = 16;

    /// <summary>The number of runs in key order at which a shard is merged although it is still being copied.</summary>
    public const int MaxCopiedRuns = 128;

    /// <summary>Less dead space in a shared file is not worth a merge.</summary>
    private const long MinDeadBytes = 64 << 10;

    /// <inheritdoc cref="Choose(ReadOnlySpan{RunShape}, long, bool)"/>
    public static MergePlan? Choose(ReadOnlySpan<Run> runs, long liveBytes, bool allowsWhole = true)
    {
        var shapes = new RunShape[runs.Length];
        for (int i = 0; i < runs.Length; i++) shapes[i] = runs[i].Shape;
        return Choose(shapes, liveBytes, allowsWhole);
    }

    /// <summary>Chooses the next merge.</summary>
    /// <param name="runs">The shard's runs, the newest first.</param>
    /// <param name="liveBytes">The bytes of the shard's keys and values at its newest run.</param>
    /// <param name="allowsWhole">False while deletion marks must stay, or while the disk has no room for a copy of the shard.</param>
    /// <returns>Null if no merge is due.</returns>
    public static MergePlan? Choose(ReadOnlySpan<RunShape> runs, long liveBytes, bool allowsWhole = true)
    {
        if (runs.IsEmpty) return null;
        if (allowsWhole && NeedsWhole(runs, liveBytes)) return new MergePlan(0, runs.Length, IsWhole: true);
        return FullTier(runs[..^1]) ?? (runs.Length > MaxRuns ? Cheapest(runs[..^1]) : Straggler(runs));
    }

    /// <summary>The number of a shard's oldest runs that follow each other in key order, as the runs of a copy do.</summary>
    /// <param name="runs">The shard's runs, the newest first.</param>
    public static int CountOrdered(ReadOnlySpan<Run> runs)
    {
        int count = Math.Min(1, runs.Length);
        while (count < runs.Length && runs[^count].Info.Bounds.Precedes(runs[^(count + 1)].Info.Bounds)) count++;
        return count;
    }

    /// <summary>The number of runs that a read of one key may examine. Ordered runs count as one, unless merges are far behind.</summary>
    /// <param name="runs">The shard's runs, the newest first.</param>
    public static int DepthOf(ReadOnlySpan<Run> runs) =>
        runs.IsEmpty ? 0 : runs.Length - Math.Min(CountOrdered(runs), 2 * MaxCopiedRuns) + 1;

    private static bool NeedsWhole(ReadOnlySpan<RunShape> runs, long liveBytes)
    {
        if (runs is [{ Marks: 0 }]) return false;
        long length = 0, bytes = 0;
        foreach (RunShape run in runs)
        {
            length += run.Length;
            bytes += run.Bytes;
        }

        // Keys and values are compared, because the files of very small items are always longer than 1.5 times their live bytes.
        if (2 * bytes >= 3 * liveBytes) return true;

        // In a shard that only grows, a merge frees nothing. Waiting until the shard has doubled saves a quarter of all merging.
        bool onlyGrows = bytes - liveBytes < liveBytes / 16;
        long oldest = runs[^1].Length;
        return onlyGrows ? length >= 2 * oldest : 2 * length >= 3 * oldest;
    }

    /// <summary>Finds four runs of one tier with no larger run between them. Adjacent smaller runs are merged, too.</summary>
    private static MergePlan? FullTier(ReadOnlySpan<RunShape> runs)
    {
        MergePlan? best = null;
        int bestTier = int.MaxValue;
        for (int i = 0; i < runs.Length; i++)
        {
            int tier = TierOf(runs[i]), start = i, end = i, peers = 0;
            if (tier >= bestTier) continue;
            while (start > 0 && TierOf(runs[start - 1]) < tier) start--;
            for (; end < runs.Length && TierOf(runs[end]) <= tier; end++) peers += TierOf(runs[end]) == tier ? 1 : 0;
            if (peers >= Fanout) (best, bestTier) = (new MergePlan(start, end - start, IsWhole: false), tier);
        }

        return best;
    }

    private static MergePlan Cheapest(ReadOnlySpan<RunShape> runs)
    {
        (int Start, long Length) best = (0, long.MaxValue);
        for (int start = 0; start + Fanout <= runs.Length; start++)
        {
            long length = 0;
            foreach (RunShape run in runs.Slice(start, Fanout)) length += run.Length;
            if (length < best.Length) best = (start, length);
        }

        return new MergePlan(best.Start, Fanout, IsWhole: false);
    }

    /// <summary>Finds a run that keeps a mostly dead file, as an idle shard's run does. It moves to a file of its own.</summary>
    private static MergePlan? Straggler(ReadOnlySpan<RunShape> runs)
    {
        for (int i = 0; i < runs.Length; i++)
        {
            long dead = runs[i].DiskBytes - runs[i].Length;
            if (dead >= Math.Max(MinDeadBytes, 3 * runs[i].Length)) return new MergePlan(i, 1, IsWhole: false);
        }

        return null;
    }

    private static int TierOf(RunShape run) => BitOperations.Log2((ulong)run.Length) / 2;
}
