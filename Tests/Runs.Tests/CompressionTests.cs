using Quorleans.Simulation;
using static Quorleans.Runs.Tests.Fixture;

namespace Quorleans.Runs.Tests;

public sealed class CompressionTests
{
    [Theory]
    [InlineData(1000)]
    [InlineData(20_000)]
    public void Text_Shrinks_AndRandomValuesStayAsTheyAre(int valueBytes)
    {
        var disk = new SimulatedDisk(1);
        using RunStore store = Store(disk, new RunOptions());
        Random random = new(1);
        (Entries text, Entries noise) = (Empty(), Empty());
        byte[] value = new byte[valueBytes];
        for (int i = 0; i < 20; i++)
        {
            random.NextBytes(value);
            (text[$"key{i}"], noise[$"key{i}"]) = (new Entry($"{i}".PadRight(valueBytes), i + 1), new Entry(Text(value), i + 1));
        }

        Run[] runs = Write(store, text, noise);
        Assert.InRange(runs[0].Info.Length, 1, runs[0].Info.Bytes / 10);
        Assert.True(disk.ReadAll(runs[1].Info.File).AsSpan().IndexOf(value) > 0);
        AssertSame(text, Drain(RunCursor.Forward([runs[0]])));
        AssertSame(noise, Drain(RunCursor.Forward([runs[1]])));
    }

    [Fact]
    public void Content_IsRefused_IfCutOffOrOfAnotherLength()
    {
        using var compressor = new BlockCompressor();
        Assert.True(compressor.TryCompress(new byte[100], out ReadOnlySpan<byte> result));
        byte[] stored = result.ToArray();
        PooledBytes buffer = default;
        foreach (byte[] bad in (byte[][])[[], stored[..1], stored[..^1], [99, .. stored[1..]], [101, .. stored[1..]]])
            Assert.False(BlockCompressor.TryExpand(bad, ref buffer, out _));
        Assert.True(BlockCompressor.TryExpand(stored, ref buffer, out ArraySegment<byte> content));
        Assert.Equal(new byte[100], content.ToArray());
    }

    [Fact]
    public void StepsOfMergeAndScrub_CountExpandedBytes()
    {
        using RunStore store = Store(new SimulatedDisk(1), new RunOptions());
        Entries entries = Empty();
        for (int i = 0; i < 10; i++) entries[$"key{i}"] = new Entry(new string('v', 100_000), i + 1);
        Run[] runs = Write(store, entries);
        using var merge = new RunMerge("g1", runs, new MergePlan(0, 1, IsWhole: true));
        using var scrub = new RunScrub(runs[0]);

        Assert.Null(merge.Step(200_000));
        Assert.False(scrub.Step(200_000));
    }
}
