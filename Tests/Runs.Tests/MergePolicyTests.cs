using CsCheck;
using Quorleans.Simulation;
using static Quorleans.Runs.Tests.Fixture;

namespace Quorleans.Runs.Tests;

public sealed class MergePolicyTests
{
    [Theory]
    [InlineData(new long[] { 1000 }, 0, 0)]
    [InlineData(new long[] { 20, 20, 20, 1000 }, 0, 0)]
    [InlineData(new long[] { 20, 20, 20, 20, 80, 1000 }, 0, 4)]
    [InlineData(new long[] { 300, 20, 20, 2, 20, 20, 2000 }, 1, 5)]
    [InlineData(new long[] { 20, 20, 100, 20, 20, 1000 }, 0, 0)]
    [InlineData(new long[] { 499, 1000 }, 0, 0)]
    [InlineData(new long[] { 999, 1000 }, 0, 0)]
    [InlineData(new long[] { 100, 900, 1000 }, 0, 3)]
    public void Plan_FollowsTheTiers(long[] lengths, int start, int count) =>
        Assert.Equal(
            count == 0 ? null : new MergePlan(start, count, count == lengths.Length),
            MergePolicy.Choose([.. lengths.Select(Shape)], lengths.Sum()));

    [Fact]
    public void Overwrites_CauseAWholeMerge_EarlierThanNewKeys()
    {
        RunShape[] runs = [Shape(100), Shape(400), Shape(1000)];

        Assert.Null(MergePolicy.Choose(runs, liveBytes: 1450));
        Assert.Equal(new MergePlan(0, 3, IsWhole: true), MergePolicy.Choose(runs, liveBytes: 1400));
    }

    [Fact]
    public void Deletions_CauseAWholeMerge_UnlessItIsPostponed()
    {
        RunShape[] runs = [new(50, 40, 10, 50), Shape(1460)];

        Assert.Null(MergePolicy.Choose(runs, liveBytes: 1001));
        Assert.Equal(new MergePlan(0, 2, IsWhole: true), MergePolicy.Choose(runs, liveBytes: 1000));
        Assert.Null(MergePolicy.Choose(runs, liveBytes: 1000, allowsWhole: false));
    }

    [Fact]
    public void Merge_RefusesToDropMarks_AboveOtherRuns()
    {
        using RunStore store = Store(new SimulatedDisk(1));
        Run[] runs = Write(store, Mixed(9, after: 9), Mixed(9));

        Assert.Throws<ArgumentException>(() => new RunMerge("g1", runs, new MergePlan(0, 1, IsWhole: true)));
        RunInfo merged = Merge(runs, new MergePlan(0, 2, IsWhole: true))[0].Info;
        Assert.Equal((0L, 18L, 7L, 0L), (merged.AfterRevision, merged.LastRevision, merged.Items, merged.Marks));
    }

    [Theory]
    [InlineData(0, "e f, c d, a b", 1)]
    [InlineData(0, "b0 c, a b", 1)]
    [InlineData(0, "b c, a b", 2)]
    [InlineData(0, "a f, e f, c d, a b", 2)]
    [InlineData(0, "e f, a d, a b", 3)]
    [InlineData(127, "c d, a bb", 1)]
    [InlineData(128, "b e, a c", 2)] // the bounds are cut off, and equal
    public void OldestRuns_CountAsOne_IfTheyFollowEachOtherInKeyOrder(int prefix, string keys, int depth)
    {
        using RunStore store = Store(new SimulatedDisk(1));
        Entries[] runs = [.. keys.Split(", ").Select(run => Items(run.Split(' ').Select(key => new string('k', prefix) + key)))];

        Assert.Equal(depth, MergePolicy.DepthOf(Write(store, runs)));
        Assert.Equal(runs.Length, MergePolicy.DepthOf(Write(store, RunFormat.Plain, runs)));
    }

    [Fact]
    public void OrderedRuns_CountAgain_WhenMergesAreFarBehind()
    {
        using RunStore store = Store(new SimulatedDisk(1));
        Entries[] runs = [.. Enumerable.Range(0, (2 * MergePolicy.MaxCopiedRuns) + 30).Reverse().Select(static i => Items([$"{i:d4}"]))];

        Assert.Equal(31, MergePolicy.DepthOf(Write(store, runs)));
    }

    [Fact]
    public void IdleShard_LeavesASharedFile_WhenTheRestIsDead()
    {
        using RunStore store = Store(new SimulatedDisk(1), new RunOptions());
        Run[] written = Write(store, RunFormat.Plain, Mixed(4), Mixed(5000)), idle = written[..1];
        Assert.Null(MergePolicy.Choose(idle, idle[0].Info.Bytes));

        written[1].Release();
        MergePlan plan = Assert.NotNull(MergePolicy.Choose(idle, idle[0].Info.Bytes));
        Assert.Null(MergePolicy.Choose(Merge(idle, plan), idle[0].Info.Bytes));
    }

    [Fact]
    public void Plans_EndWithFewRuns_ForAnySizes() =>
        Gen.Select(Gen.Int[0, 40].Select(bits => (1L << bits) - 1).Array[1, 60], Gen.Long[0, 1L << 42], Gen.Bool).Sample(
            (lengths, live, allowsWhole) =>
            {
                List<RunShape> runs = [.. lengths.Select(Shape)];
                for (int merges = 0; MergePolicy.Choose([.. runs], live, allowsWhole) is { } plan; merges++)
                {
                    Assert.True(merges < lengths.Length && (!plan.IsWhole || (allowsWhole && plan.Count == runs.Count)));
                    Apply(runs, plan, long.MaxValue);
                }

                Assert.InRange(runs.Count, 1, MergePolicy.MaxRuns);
            },
            iter: 500, threads: 1);

    /// <summary>A shard of 10 GB in 64 gets half a megabyte from each checkpoint. The log adds one more byte for each byte.</summary>
    [Fact]
    public void Overwrites_WriteAtMostSevenBytesForEachByte_WithTenGigabytes()
    {
        const long Live = 10_000_000_000 / 64, Checkpoint = (32 << 20) / 64, Checkpoints = 3000;
        List<RunShape> runs = [Shape(Live)];
        long written = 0;
        for (int i = 0; i < Checkpoints; i++)
        {
            runs.Insert(0, Shape(Checkpoint));
            written += Checkpoint;
            while (MergePolicy.Choose([.. runs], Live) is { } plan) written += Apply(runs, plan, Live);
            Assert.True(runs.Sum(run => run.Length) <= 1.5 * Live);
        }

        Assert.InRange((double)written / (Checkpoints * Checkpoint), 1, 7);
    }

    private static Entries Items(IEnumerable<string> keys) =>
        new(keys.ToDictionary(static key => key, static _ => new Entry("v", 1)), StringComparer.Ordinal);

    private static RunShape Shape(long length) => new(length, length, 0, length);

    private static long Apply(List<RunShape> runs, MergePlan plan, long maxLength)
    {
        long length = Math.Min(maxLength, runs.GetRange(plan.Start, plan.Count).Sum(run => run.Length));
        runs.RemoveRange(plan.Start, plan.Count);
        runs.Insert(plan.Start, Shape(length));
        return length;
    }
}
