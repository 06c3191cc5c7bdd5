using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Xunit;

namespace Quorleans.Simulation.Tests;

// Disks that the data itself fills.
public sealed partial class EngineTests
{
    private const long Capacity = 3_000_000;
    private const int LongValueBytes = 4 * ValueBytes;

    public static TheoryData<int, ulong> FullClusters => new(
        Enumerable.Range(1, 8).Select(static seed => (3, (ulong)seed)).Prepend((1, 1UL)));

    [Theory]
    [MemberData(nameof(FullClusters))]
    public void DiskThatIsMostlyData_RefusesWrites_AndTakesThemAgainAfterDeletions(int nodes, ulong seed)
    {
        StartSmall(nodes, seed);
        foreach (SimulatedNode node in _cluster.Nodes) node.Disk.Capacity = Capacity;
        int count = Fill(Capacity, out string? refusal);
        Assert.Contains("no space left", refusal, StringComparison.Ordinal);
        Assert.InRange(count * LongValueBytes, Capacity * 70 / 100, Capacity);
        foreach (SimulatedNode node in _cluster.Nodes) node.Crash(UnsyncedFate.Random);
        _cluster.Start();

        // Too few for the usual rule, which merges a shard when a third of it is dead.
        Delete(count, step: 6);
        _world.RunFor(TimeSpan.FromSeconds(10));
        Write(count, count / 4);
        ReadAll();
        Settle();
    }

    [Fact]
    public void Merge_IsUndone_IfItsCheckpointFindsNoSpace()
    {
        StartSmall(nodes: 1);
        SimulatedNode node = Leader;
        int count = Fill(Capacity / 2, out _);
        Settle();
        _world.AfterEvent = () =>
        {
            if (FilesOf(node).Current!.MergedBytes < 10 * LongValueBytes) return;
            node.Disk.Capacity = node.Disk.List().Sum(node.Disk.LengthOf);
            _world.AfterEvent = null;
        };
        Delete(count, step: 2);
        Assert.Null(_world.AfterEvent);
        _world.RunFor(TimeSpan.FromSeconds(30));
        Write(count, count / 4);
        ReadAll();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void OneSmallDisk_DoesNotStopTheGroup_AndItsReplicaCatchesUpWithMoreSpace(bool isLeader)
    {
        StartSmall();
        SimulatedNode small = isLeader ? Leader : Follower;
        small.Disk.Capacity = Capacity / 2;
        Fill(Capacity, out string? refusal, retries: 3);
        Assert.Null(refusal);
        Assert.NotSame(small, Leader);
        small.Disk.Capacity = 10 * Capacity;
        Settle();
    }

    [Fact]
    public void TwoSmallDisksOfFive_DoNotStopTheGroup_AlthoughOneLeads()
    {
        StartSmall(nodes: 5);
        foreach (SimulatedNode node in (SimulatedNode[])[Leader, Follower]) node.Disk.Capacity = Capacity / 4;
        Fill(Capacity / 2, out string? refusal, retries: 5);
        Assert.Null(refusal);
    }

    [Fact]
    public void TwoSmallFollowers_StopTheWrites_WhileTheyCanStillDelete()
    {
        StartSmall();
        foreach (SimulatedNode node in _cluster.Nodes.Where(node => node != Leader).ToArray()) node.Disk.Capacity = Capacity;
        int count = Fill(Capacity, out string? refusal);
        Assert.Contains("which has a replica of g1, has no space left", refusal, StringComparison.Ordinal);
        Delete(count, step: 6);
        _world.RunFor(TimeSpan.FromSeconds(10));
        Write(count, count / 4);
        Settle();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void FollowerWithoutSpaceForWhatItMissed_AsksForARebuild_OnlyIfThatWouldFit(bool wouldFit)
    {
        StartSmall();
        int count = Fill(Capacity / 2, out _);
        Settle();
        SimulatedNode away = Follower;
        away.Crash(UnsyncedFate.Kept);
        away.Disk.Capacity = away.Disk.List().Sum(away.Disk.LengthOf) + (Capacity / 8);
        Delete(count, step: 1);
        Fill(wouldFit ? Capacity / 3 : Capacity, out _);
        Assert.True(_cluster.Start(away));
        _world.RunFor(TimeSpan.FromSeconds(20));
        Assert.Null(Failure());
        _world.RunFor(TimeSpan.FromSeconds(60));
        if (wouldFit) Assert.Contains("They fit without this replica's outdated files", Failure(), StringComparison.Ordinal);
        else Assert.Null(Failure());

        away.Disk.Capacity = 10 * Capacity;
        Settle();
        Assert.Null(Failure());

        string? Failure() => away.ReplicaOf("g1")!.Describe().Failure;
    }

    // The log may keep one segment more on one node than on another. A real segment is a much smaller part of its disk, too.
    private void StartSmall(int nodes = 3, ulong seed = 1) =>
        Start(nodes, seed: seed, shards: 16, segmentBytes: 64 << 10, retainedBytes: LogBytes);

    /// <summary>Writes long values until they have a size, or one is refused.</summary>
    /// <returns>Their number.</returns>
    private int Fill(long bytes, out string? refusal, int retries = 0)
    {
        refusal = null;
        int count = 0;
        while (count < bytes / LongValueBytes)
        {
            string value = $"{++_writes}".PadRight(LongValueBytes);
            refusal = Try(new(OperationKind.Put, Encoding.ASCII.GetBytes($"k{count}"), Encoding.ASCII.GetBytes(value))).ErrorMessage;
            if (refusal is null) _values[$"k{count++}"] = value;
            else if (retries-- == 0) break;
            else _world.RunFor(TimeSpan.FromSeconds(2));
        }

        return count;
    }

    private void Delete(int count, int step)
    {
        for (int i = 0; i < count; i += step)
        {
            Run([new ClerkOperation(OperationKind.Delete, Encoding.ASCII.GetBytes($"k{i}"))]);
            _values.Remove($"k{i}");
        }
    }
}
