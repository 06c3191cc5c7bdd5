using Quorleans.Raft.Node;
using Quorleans.Simulation;
using Xunit;

namespace Quorleans.Raft.Tests.Node;

/// <summary>A full disk refuses clients' writes. Votes, deletions and reads go on, also after a restart.</summary>
public sealed class FullDiskTests
{
    [Fact]
    public void CommandsOfOneTurn_LeaveTheRoomThatIsKeptForVotes()
    {
        SoloNode solo = new(["g1"], static options => options with { LogSegmentBytes = 256 << 10, SnapshotThresholdBytes = 32 << 20 });
        solo.Disk.Capacity = solo.Disk.UsedBytes;
        while (!solo.State("g1").DiskFull)
        {
            solo.Put("g1", 8000);
            solo.Tick();
        }

        Task<Outcome>[] burst = [.. Enumerable.Range(0, 60).Select(_ => solo.Node.ProposeAsync("g1", 1, new byte[8000]))];
        solo.Tick(1000);
        Assert.DoesNotContain(burst, static outcome => !outcome.IsCompleted);
        Assert.Contains(burst, static outcome => VirtualTrio.StatusOf(outcome) != OutcomeStatus.Ok);
        Assert.Equal(OutcomeStatus.DiskFull, solo.Put("g1", 8000));
        Task<Outcome> urgent = solo.Node.ProposeAsync("g1", 1, new byte[100], isUrgent: true);
        solo.Settle();
        Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(urgent));
    }

    // A disk of six segments, a hundredth of a real one: the data that is alive takes 30 kB.
    [Fact]
    public void ASmallDisk_LastsForManyWrites_WhileLittleIsAlive()
    {
        SoloNode solo = NodeOnSmallDisk();
        for (int i = 0; i < 1000; i++) Assert.Equal(OutcomeStatus.Ok, PutRepeatedly(solo, 6000));
    }

    [Fact]
    public void AFullDisk_TakesWritesAgain_AfterDeletions()
    {
        SoloNode solo = NodeOnSmallDisk();
        FaultyMachine machine = solo.Machines["g1"];
        OutcomeStatus? last = OutcomeStatus.Ok;
        while (last == OutcomeStatus.Ok)
        {
            machine.SnapshotBytes += 6000;
            last = PutRepeatedly(solo, 6000);
        }

        Assert.Equal(OutcomeStatus.DiskFull, last);
        Assert.InRange(machine.SnapshotBytes, 300_000, 1_000_000); // about half of the disk
        solo.Tick(3000);
        Assert.Equal(OutcomeStatus.DiskFull, PutRepeatedly(solo, 6000));
        Assert.Equal(OutcomeStatus.Ok, solo.Read("g1"));

        machine.SnapshotBytes = 30_000;
        // The last attempt to write a snapshot has failed, and yet a write after the deletion waits for the next one.
        Assert.Equal(OutcomeStatus.Ok, solo.Propose("g1", FaultyMachine.Deletion));
        for (int i = 0; i < 500; i++) Assert.Equal(OutcomeStatus.Ok, PutRepeatedly(solo, 6000));
    }

    [Fact]
    public void DeletionsBeforeADiskIsFull_MakeSpaceToo()
    {
        SoloNode solo = NodeOnSmallDisk();
        FaultyMachine machine = solo.Machines["g1"];
        machine.SnapshotBytes = 150_000;
        for (int i = 0; i < 100; i++) Assert.Equal(OutcomeStatus.Ok, PutRepeatedly(solo, 6000));
        machine.SnapshotBytes = 30_000;
        Assert.Equal(OutcomeStatus.Ok, solo.Propose("g1", FaultyMachine.Deletion));
        for (int i = 0; i < 500; i++) Assert.Equal(OutcomeStatus.Ok, PutRepeatedly(solo, 6000));
    }

    // The idle group's entries keep all segments in use, and the free segment is too small for the entry.
    [Theory]
    [InlineData(0)]
    [InlineData(400_000)]
    public void OldSegments_AreFreed_IfOnlyTheLargestEntryHasNoRoom(int freeBytes)
    {
        const int entryBytes = 400_000;
        SoloNode solo = NodeOnSmallDisk(entryBytes);
        solo.Disk.Capacity = long.MaxValue;
        while (solo.Segments < 8) Assert.Equal(OutcomeStatus.Ok, PutRepeatedly(solo, 6000));
        solo.Tick(100);
        solo.Disk.Capacity = solo.Disk.UsedBytes + freeBytes;
        solo.Pass(TimeSpan.FromSeconds(1));
        Assert.True(solo.State("g1") is { DiskFull: true, DiskExhausted: false });

        solo.Tick(300);
        Assert.False(solo.State("g1").DiskFull);
        Assert.Equal(OutcomeStatus.Ok, solo.Put("g1", entryBytes));
    }

    [Fact]
    public void DiskThatIsTooSmallForTheLargestEntry_RefusesIt_AndRests()
    {
        const int entryBytes = 2_000_000;
        SoloNode solo = NodeOnSmallDisk(entryBytes);
        for (int i = 0; i < 300; i++) Assert.Equal(OutcomeStatus.Ok, PutRepeatedly(solo, 6000));
        Assert.Equal(OutcomeStatus.DiskFull, PutRepeatedly(solo, entryBytes));
        solo.Tick(300);
        long operations = solo.Disk.Operations;
        solo.Tick(1000);
        Assert.Equal(operations, solo.Disk.Operations);
    }

    [Fact]
    public void FollowerWithAFullDisk_IsSentLittle_AndCatchesUpWhenThereIsSpace()
    {
        VirtualTrio trio = new();
        string leader = trio.AwaitLeader();
        string follower = VirtualTrio.Names.First(name => name != leader);
        trio.Disk(follower).Capacity = 0;
        for (int i = 0; i < 200; i++) Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(trio.Propose(leader, new byte[32 << 10])));
        trio.Tick(100);
        trio.CarriedBytes.Clear();
        trio.Tick(1000);
        Assert.True(trio.State(follower).DiskFull);
        Assert.InRange(trio.CarriedBytes[follower], 0, 2 << 20);
        Assert.Equal(leader, trio.State(follower).Leader);

        trio.Disk(follower).Capacity = long.MaxValue;
        trio.Tick(1000);
        Assert.Equal(trio.State(leader).Applied, trio.State(follower).Applied);
    }

    // The log's segments still have room, as they have after a restart. Further writes would make the state too large for any snapshot.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void WritesAfterADeletion_WaitForTheSnapshotThatFitsNow(bool leaderHasSpace)
    {
        VirtualTrio trio = new(configure: static options => options with { LogSegmentBytes = 8 << 20, SnapshotThresholdBytes = 1 << 20 });
        string leader = trio.AwaitLeader();
        string[] full = [.. VirtualTrio.Names.Where(name => name != leader || !leaderHasSpace)];
        foreach (string name in VirtualTrio.Names) trio.Machine(name).DeletesAll = true;
        Write(40);
        trio.Tick(100);
        foreach (string name in full) trio.Disk(name).Capacity = trio.Disk(name).UsedBytes + (256 << 10);
        Write(40);
        trio.Tick(2000);

        Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(trio.Propose(leader, ListMachine.Deletion)));
        LogIndex deletion = trio.State(leader).Last;
        trio.Tick(10);
        for (int i = 0; i < 20; i++) _ = trio.Propose(leader, new byte[32 << 10]);
        trio.Tick(2000);
        Assert.All(full, name => Assert.True(trio.State(name).Snapshot >= deletion, $"{name} has no snapshot of the deletion."));
        Write(1);

        void Write(int count)
        {
            for (int i = 0; i < count; i++) Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(trio.Propose(leader, new byte[32 << 10])));
        }
    }

    [Fact]
    public void LeaderWithAFullDisk_HandsOverToAMemberThatHasSpace()
    {
        VirtualTrio trio = new();
        string leader = trio.AwaitLeader();
        string full = VirtualTrio.Names.First(name => name != leader);
        trio.Disk(leader).Capacity = 0;
        trio.Disk(full).Capacity = 0;
        while (VirtualTrio.StatusOf(trio.Propose(leader, new byte[32 << 10])) == OutcomeStatus.Ok) { }
        trio.Tick(500);
        string next = trio.Leader()!;
        Assert.DoesNotContain(next, new[] { leader, full });
    }

    [Fact]
    public void LeaderWithAFullDisk_HandsOver_AlsoWhileClientsDelete()
    {
        VirtualTrio trio = new(configure: static options => options with { LogSegmentBytes = 4 << 20 });
        string leader = trio.AwaitLeader();
        trio.Disk(leader).Capacity = trio.Disk(leader).UsedBytes; // another program has taken the rest
        while (VirtualTrio.StatusOf(trio.Propose(leader, new byte[32 << 10])) == OutcomeStatus.Ok) { }
        for (int i = 0; i < 20 && trio.Leader() == leader; i++)
        {
            Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(trio.Propose(leader, ListMachine.Deletion)));
            trio.Tick(15);
        }

        string next = trio.AwaitLeader();
        Assert.NotEqual(leader, next);
        Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(trio.Propose(next, new byte[32 << 10])));
    }

    [Fact]
    public void FollowerWithAFullDisk_KeepsRoomForTheVotesOfAllGroups()
    {
        const int groups = 8;
        VirtualTrio trio = new(groups: groups, configure: static options => options with { LogSegmentBytes = 4 << 20 });
        string leader = trio.AwaitLeader();
        trio.Tick(100);
        string[] names = [.. Enumerable.Range(1, groups).Select(static i => $"g{i}")];
        foreach (string group in names)
            foreach (string name in VirtualTrio.Names) _ = trio[name].TransferLeadershipAsync(group, leader);
        trio.Tick(100);
        Assert.All(names, group => Assert.Equal(RaftRole.Leader, trio.State(leader, group).Role));

        string full = VirtualTrio.Names.First(name => name != leader), other = VirtualTrio.Names.Last(name => name != leader);
        trio.Disk(full).Capacity = trio.Disk(full).UsedBytes;
        for (int i = 0; i < 400; i++) Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(trio.Propose(leader, new byte[32 << 10])));
        trio.Tick(100);
        Assert.True(trio.State(full).Last < trio.State(leader).Last);

        // The two others elect a leader for each group, and each of them needs both votes.
        trio.Crash(leader);
        trio.Tick(500);
        Assert.All(names, group => Assert.Contains(new[] { full, other }, name => trio.State(name, group).Role == RaftRole.Leader));
    }

    [Fact]
    public void FullDisk_StillElectsALeaderAfterARestart()
    {
        VirtualTrio trio = new(configure: static options => options with { LogSegmentBytes = 4 << 20 });
        string leader = trio.AwaitLeader();
        foreach (string name in VirtualTrio.Names) trio.Disk(name).Capacity = trio.Disk(name).UsedBytes + (2 << 20);
        while (VirtualTrio.StatusOf(trio.Propose(leader, new byte[256 << 10])) == OutcomeStatus.Ok) { }
        for (int round = 0; round < 3; round++)
        {
            foreach (string name in VirtualTrio.Names)
            {
                (SimulatedDisk disk, Guid id) = (trio.Disk(name), trio.NodeId(name));
                trio.Crash(name);
                disk.Restart(UnsyncedFate.Kept);
                trio.Start(name, disk, id);
            }

            leader = trio.AwaitLeader();
            trio.Tick(200);
            Task<Outcome> read = trio[trio.AwaitLeader()].QueryAsync(VirtualTrio.Group, 1, new byte[1]);
            trio.Tick(100);
            Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(read));
        }
    }

    private static SoloNode NodeOnSmallDisk(int entryBytes = 80 << 10)
    {
        SoloNode solo = new(["g1", "ctl"], options => options with
        {
            LogSegmentBytes = 160 << 10, SnapshotThresholdBytes = 320 << 10, Raft = options.Raft with { MaxEntryBytes = entryBytes },
        });
        solo.Machines["g1"].SnapshotBytes = 30_000;
        solo.Disk.Capacity = 1_000_000;
        return solo;
    }

    // As a client does, which comes back after a refusal.
    private static OutcomeStatus? PutRepeatedly(SoloNode solo, int bytes)
    {
        OutcomeStatus? status = solo.Put("g1", bytes);
        for (int i = 0; i < 300 && status == OutcomeStatus.Busy; i++)
        {
            solo.Tick(10);
            status = solo.Put("g1", bytes);
        }

        return status;
    }
}
