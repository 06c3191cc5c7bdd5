using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;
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
    public void DeletedData_IsMerged_IfOnlyTheLargestEntryHasNoRoom()
    {
        const int entryBytes = 600_000;
        StartSmall(nodes: 1, entryBytes: entryBytes);
        Delete(Fill(Capacity, out _), step: 6);
        Settle();
        Leader.Disk.Capacity = Leader.Disk.UsedBytes + entryBytes - (Capacity / 100);
        Assert.True(Leader.ReplicaOf("g1")!.Describe() is { DiskFull: true, DiskExhausted: false });

        _world.RunFor(TimeSpan.FromSeconds(10));
        Assert.False(Leader.ReplicaOf("g1")!.Describe().DiskFull);
        ReadAll();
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

    [Fact]
    public void FollowerThatFreesSpaceForEver_DoesNotStopAMajorityWithRoom()
    {
        StartSmall();
        Fill(Capacity / 2, out _);
        Settle();
        SimulatedNode small = Follower;
        small.Disk.Capacity = small.Disk.List().Sum(small.Disk.LengthOf) + (Capacity / 50);
        ClerkOptions options = new() { Nodes = [Leader.Name], Shards = ShardFunction.HashTag(16) };
        SimulatedClerk other = new(_world, _cluster.Network, "c2", options);
        bool deletes = true;
        DeleteAgain();
        _world.RunFor(TimeSpan.FromSeconds(2));
        Write(0, 10);
        deletes = false;
        small.Disk.Capacity = 10 * Capacity;
        Settle();
        ReadAll();

        void DeleteAgain()
        {
            if (deletes) other.Submit(new ClerkOperation(OperationKind.Delete, "absent"u8.ToArray()), _ => DeleteAgain());
        }
    }

    [Fact]
    public void FollowerThatAsksForARebuild_IsRebuiltOnTheSameDisk()
    {
        SimulatedNode away = ReturnWithLittleSpace(missedBytes: Capacity / 3);
        Assert.True(_world.RunUntil(() => away.ReplicaOf("g1")!.Describe().Failure is not null, 2 * Limit));
        MemberId old = away.Core("g1")!.Self;

        // The autopilot's steps for a damaged replica.
        Change(new MembershipChange { Add = [], Promote = [], Remove = [old], Expected = default });
        Change(new MembershipChange { Add = [new NewMember(away.Name, away.NodeId)], Promote = [], Remove = [], Expected = default });
        MemberId learner = Assert.Single(Leader.Core("g1")!.Membership.Learners).Id;
        Assert.True(_world.RunUntil(() => away.Core("g1") is { } core && core.Applied == Leader.Core("g1")!.Log.LastIndex, Limit));
        Change(new MembershipChange { Add = [], Promote = [learner], Remove = [], Expected = default });
        Settle();
        Assert.Equal((learner, null), (away.Core("g1")!.Self, away.ReplicaOf("g1")!.Describe().Failure));
        Assert.Equal(3, Leader.Core("g1")!.Membership.Voters.Length);
    }

    [Fact]
    public void FollowerWithoutAnyFreeSpace_KeepsItsVote()
    {
        SimulatedNode away = ReturnWithLittleSpace(missedBytes: Capacity / 3);
        _world.RunFor(TimeSpan.FromSeconds(10));

        // Whatever its own checkpoints and merges free is taken, too.
        _world.AfterEvent = () => away.Disk.Capacity = away.Disk.UsedBytes;
        _world.RunFor(TimeSpan.FromSeconds(70));
        _world.AfterEvent = null;
        Assert.Null(away.ReplicaOf("g1")!.Describe().Failure);
        away.Disk.Capacity = 10 * Capacity;
        Settle();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void FollowerWithoutSpaceForWhatItMissed_AsksForARebuild_OnlyIfThatWouldFit(bool wouldFit)
    {
        SimulatedNode away = ReturnWithLittleSpace(missedBytes: wouldFit ? Capacity / 3 : Capacity);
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

    private void Change(MembershipChange change)
    {
        Task<MembershipOutcome> asked =
            Leader.Raft!.ChangeMembershipAsync("g1", change with { Expected = Leader.Core("g1")!.Membership.Index });
        Assert.True(_world.RunUntil(() => asked.IsCompleted, Limit));
        Assert.True(asked.Result.IsDone, asked.Result.Error);
    }

    /// <summary>Replaces all data while a follower is away, and starts that follower with a nearly full disk.</summary>
    private SimulatedNode ReturnWithLittleSpace(long missedBytes)
    {
        StartSmall();
        int count = Fill(Capacity / 2, out _);
        Settle();
        SimulatedNode away = Follower;
        away.Crash(UnsyncedFate.Kept);
        away.Disk.Capacity = away.Disk.List().Sum(away.Disk.LengthOf) + (Capacity / 8);
        Delete(count, step: 1);
        Fill(missedBytes, out _);
        Assert.True(_cluster.Start(away));
        return away;
    }

    // The log may keep one segment more on one node than on another. A real segment is a much smaller part of its disk, too.
    private void StartSmall(int nodes = 3, ulong seed = 1, int entryBytes = 32 << 10) =>
        Start(nodes, seed: seed, shards: 16, segmentBytes: 64 << 10, retainedBytes: LogBytes, entryBytes: entryBytes);

    /// <summary>Writes long values until they have a size, or one is refused.</summary>
    /// <returns>Their number.</returns>
    private int Fill(long bytes, out string? refusal, int retries = 0)
    {
        refusal = null;
        int count = 0;
        while (count < bytes / LongValueBytes)
        {
            string value = Filler.Text(++_writes, LongValueBytes);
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
