using Quorleans.Raft.Node;
using Quorleans.Simulation;
using Xunit;

namespace Quorleans.Raft.Tests.Node;

/// <summary>How often a node takes snapshots, and which entries its log keeps for followers.</summary>
public sealed class SnapshotPaceTests
{
    private const int WriteBytes = 8 << 10;

    [Fact]
    public void AfterARestart_TheNextSnapshotWaitsForALogAsLongAsTheLastSnapshot()
    {
        VirtualTrio trio = new(configure: static options => options with { SnapshotThresholdBytes = 64 << 10 });
        string leader = trio.AwaitLeader(), follower = Other(leader);
        for (int i = 0; i < 70; i++) Write(trio, leader);
        (SimulatedDisk disk, Guid id) = (trio.Disk(follower), trio.NodeId(follower));
        LogIndex snapshot = trio.State(follower).Snapshot;
        Assert.InRange(trio.State(follower).LogBytes, 64 << 10, snapshot.Value * WriteBytes / 2);
        trio.Crash(follower);
        disk.Restart(UnsyncedFate.Kept);
        trio.Start(follower, disk, id);
        trio.Tick(10);
        for (int i = 0; i < 20; i++) Write(trio, leader);
        trio.Tick(10);
        Assert.Equal((trio.State(leader).Applied, snapshot), (trio.State(follower).Applied, trio.State(follower).Snapshot));
    }

    [Fact]
    public void FollowerThatNeedsASnapshot_CatchesUp_WhileClientsWrite()
    {
        const int ChunkBytes = 32 << 10;
        VirtualTrio trio = SnapshotTransferTests.Trio(static options => options with { SnapshotChunkBytes = ChunkBytes });
        string leader = trio.AwaitLeader(), follower = Other(leader);
        (SimulatedDisk disk, Guid id) = SnapshotTransferTests.StopAndWrite(trio, leader, follower);
        int chunks = 0;
        trio.LosesChunk = _ => ++chunks % 2 == 0; // one chunk for each write
        trio.Start(follower, disk, id);
        for (int i = 0; i < 40; i++)
        {
            Write(trio, leader);
            trio.Tick(trio.Raft.HeartbeatTicks + 1);
        }

        Assert.Equal(trio.State(leader).Applied, trio.State(follower).Applied);
    }

    [Theory]
    [InlineData(7, 0, false)]
    [InlineData(9, 0, true)]
    [InlineData(9, 1, false)]
    public void ALongLog_LeavesTheMemory_OnlyWhenItsGroupIsIdle(int mebibytes, int laterWritesPerSecond, bool isDropped)
    {
        const int EntryBytes = 32 << 10;
        SoloNode solo = new(["g1"], static options => options with { SnapshotThresholdBytes = 32 << 20, LogSegmentBytes = 4 << 20 });
        for (int bytes = 0; bytes < mebibytes << 20; bytes += EntryBytes) Assert.Equal(OutcomeStatus.Ok, solo.Put("g1", EntryBytes));
        for (int seconds = 0; seconds < 62; seconds++)
        {
            for (int i = 0; i < laterWritesPerSecond; i++) solo.Put("g1", EntryBytes);
            solo.Tick(100);
        }

        ReplicaState state = solo.State("g1");
        Assert.Equal(isDropped ? state.Last.Next : new LogIndex(1), state.First);
    }

    private static void Write(VirtualTrio trio, string leader) => Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(trio.Propose(leader, new byte[WriteBytes])));

    private static string Other(string leader) => VirtualTrio.Names.First(name => name != leader);
}
