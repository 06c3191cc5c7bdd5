using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;
using Quorleans.Simulation;
using Xunit;

namespace Quorleans.Raft.Tests.Node;

/// <summary>A node with full memory refuses writes that add data. Reads, deletions and overwrites go on, also after a restart.</summary>
public sealed class FullMemoryTests
{
    private const int Budget = 4 << 20, Limit = 3 << 20, Value = 20_000;
    private readonly Dictionary<string, long> _budgets = new() { ["n1"] = Budget, ["n2"] = Budget, ["n3"] = Budget };
    private readonly Dictionary<string, long> _heaps = [];
    private readonly VirtualTrio _trio;
    private string _leader;

    public FullMemoryTests()
    {
        _trio = new VirtualTrio(configure: options => options with
        {
            MemoryBudgetBytes = _budgets[options.Node], HeapBytes = _heaps.GetValueOrDefault(options.Node, 1L << 30),
        });
        _leader = _trio.AwaitLeader();
    }

    private NodeMemory Memory => _trio[_leader].Memory;

    private string Follower => VirtualTrio.Names.First(name => name != _leader);

    [Fact]
    public void Writes_AreRefusedBeforeTheBudget_AndWorkAgainAfterADeletion()
    {
        Outcome refusal = Fill();
        Assert.Equal(OutcomeStatus.DiskFull, refusal.Status);
        Assert.Matches($"^Memory is full: node {_leader} holds 3 MiB of data, and its memory budget of 4 MiB", refusal.Error);
        Assert.InRange(Memory.DataBytes, Limit, Limit + Value);
        Assert.Equal((true, 1), (Memory.IsFull, Memory.Refused));
        Assert.Equal(OutcomeStatus.Ok, Read());
        DeleteAll();
        Assert.Equal(OutcomeStatus.Ok, Send(new byte[Value]).Status);
    }

    [Fact]
    public void Overwrites_GoOnForEver_WithinTheBudgetOfEveryNode()
    {
        Fill();
        for (int i = 0; i < 600; i++)
        {
            Assert.Equal(OutcomeStatus.Ok, Send(ListMachine.Overwrite(Value)).Status);
            Assert.All(VirtualTrio.Names, name => Assert.InRange(_trio[name].Memory.UsedBytes, Limit, Budget));
        }
    }

    [Fact]
    public void Writes_WaitForASnapshot_WhileDeletionsPass()
    {
        Fill();
        _trio.WithoutSnapshots.Add(_leader);
        Outcome last = Repeat(ListMachine.Overwrite(Value));
        Assert.Equal(OutcomeStatus.Busy, last.Status);
        Assert.InRange(Memory.UsedBytes, Limit, Budget + (3 * Value));
        Assert.Equal(OutcomeStatus.Ok, Send([ListMachine.Deletion]).Status);
        _trio.WithoutSnapshots.Clear();
        _trio.Tick(5);
        Assert.Equal(OutcomeStatus.Ok, Send(ListMachine.Overwrite(Value)).Status);
    }

    [Fact]
    public void WritesInProgress_CannotExceedTheLimitTogether()
    {
        while (Memory.DataBytes < Limit - (5 * Value)) Send(new byte[Value]);
        _trio.Hung.UnionWith(VirtualTrio.Names);
        for (int i = 0; i < 30; i++) _ = _trio.Propose(_leader, new byte[Value]);
        _trio.Hung.Clear();
        _trio.Tick(5);
        Assert.InRange(Memory.DataBytes, Limit, Limit + Value);
    }

    [Fact]
    public void CopiesOfTheCluster_StopEarly_AndLeaveRoomForClients()
    {
        Assert.Equal(OutcomeStatus.DiskFull, Repeat(new byte[Value], isUrgent: true).Status);
        Assert.InRange(Memory.DataBytes, Limit / 10 * 9, (Limit / 10 * 9) + Value);
        Assert.Equal(OutcomeStatus.Ok, Send(new byte[Value]).Status);
    }

    [Fact]
    public void FollowerWithLessMemory_StopsTheWrites_UntilKeysAreDeletedOrItIsDown()
    {
        string small = Follower;
        _budgets[small] = Budget / 4;
        Restart(small);
        Assert.Contains($"node {small}, which has a replica of g1,", Fill().Error, StringComparison.Ordinal);
        Assert.InRange(_trio[small].Memory.DataBytes, Limit / 4, Budget / 4);
        DeleteAll();
        Assert.Equal(OutcomeStatus.Ok, Send(new byte[Value]).Status);

        Fill();
        _trio.Crash(small);
        _trio.Tick(3 * _trio.Raft.ElectionTicks);
        Assert.Equal(OutcomeStatus.Ok, Send(new byte[Value]).Status);
    }

    [Fact]
    public void FollowerThatReturnsToMoreDataThanItsHeap_StaysBehind_AndStopsNothing()
    {
        string small = Follower;
        (SimulatedDisk disk, Guid id) = (_trio.Disk(small), _trio.NodeId(small));
        _trio.Crash(small);
        for (int i = 0; i < 50; i++) Send(new byte[Value]);
        (_budgets[small], _heaps[small]) = (200_000, 400_000);
        _trio.Start(small, disk, id);
        _trio.Tick(500);
        Assert.InRange(_trio[small].Memory.UsedBytes, 0, 400_000);
        Assert.True(_trio.State(small).Applied < _trio.State(_leader).Applied);
        Assert.Equal(OutcomeStatus.Ok, Send(new byte[Value]).Status);
    }

    [Fact]
    public void DataAboveALowerBudget_Opens_AndCanBeReadAndDeleted()
    {
        Fill();
        foreach (string name in VirtualTrio.Names) _budgets[name] = Budget / 4;
        Restart(VirtualTrio.Names);
        Assert.Equal(OutcomeStatus.Ok, Read());
        Assert.Equal(OutcomeStatus.Ok, Send(ListMachine.Overwrite(Value)).Status);
        Assert.Equal(OutcomeStatus.DiskFull, Send(new byte[Value]).Status);
        DeleteAll();
        Assert.Equal(OutcomeStatus.Ok, Send(new byte[Value]).Status);
    }

    [Theory]
    [InlineData(50, 1_500_000)] // the log fits, but not together with the data that it adds
    [InlineData(150, 2_000_000)] // the snapshot does not fit
    public void DataAboveTheHeap_DoesNotOpen_AndTheStartSaysWhatItNeeds(int values, long heap)
    {
        for (int i = 0; i < values; i++) Send(new byte[Value]);
        string name = Follower;
        (SimulatedDisk disk, Guid id) = (_trio.Disk(name), _trio.NodeId(name));
        _trio.Crash(name);
        _heaps[name] = heap;
        NodeDirectoryException refusal = Assert.Throws<NodeDirectoryException>(() => _trio.Start(name, disk, id));
        Assert.Equal(NodeDirectoryError.NotEnoughMemory, refusal.Error);

        string factor = refusal.Message.Split("Start the process with ")[1].Split(' ')[0];
        _heaps[name] = (long)(heap * double.Parse(factor, System.Globalization.CultureInfo.InvariantCulture));
        _trio.Start(name, disk, id);
        _trio.Tick(100);
        Assert.Equal(values, _trio.Machine(name).Count);
    }

    private Outcome Fill() => Repeat(new byte[Value]);

    /// <summary>Sends a command until it is refused.</summary>
    private Outcome Repeat(byte[] command, bool isUrgent = false)
    {
        for (int i = 0; i < 1000; i++)
            if (Send(command, isUrgent) is { Status: not OutcomeStatus.Ok } refusal) return refusal;
        throw new InvalidOperationException("No command was refused.");
    }

    private Outcome Send(byte[] command, bool isUrgent = false)
    {
        Task<Outcome> outcome = _trio[_leader].ProposeAsync(VirtualTrio.Group, 1, command, isUrgent: isUrgent);
        _trio.Tick();
        return VirtualTrio.ResultOf(outcome);
    }

    private OutcomeStatus? Read()
    {
        Task<Outcome> outcome = _trio[_leader].QueryAsync(VirtualTrio.Group, 1, new byte[1]);
        _trio.Tick();
        return VirtualTrio.StatusOf(outcome);
    }

    private void DeleteAll()
    {
        foreach (string name in VirtualTrio.Names) _trio.Machine(name).DeletesAll = true;
        Assert.Equal(OutcomeStatus.Ok, Send([ListMachine.Deletion]).Status);
        _trio.Tick(3 * _trio.Raft.HeartbeatTicks);
    }

    private void Restart(params string[] names)
    {
        (string Name, SimulatedDisk Disk, Guid Id)[] nodes = [.. names.Select(name => (name, _trio.Disk(name), _trio.NodeId(name)))];
        foreach (string name in names) _trio.Crash(name);
        foreach ((string name, SimulatedDisk disk, Guid id) in nodes) _trio.Start(name, disk, id);
        _leader = _trio.AwaitLeader();
        _trio.Tick(50);
    }
}
