using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;
using Quorleans.Raft.Tests.Node;
using Quorleans.Simulation;
using Xunit;

namespace Quorleans.Raft.Tests.Parts;

public sealed class SnapshotterTests : IDisposable
{
    private readonly FakeNode _node = new(voters: 1);
    private readonly SimulatedDisk _disk = new(seed: 1);
    private readonly ManualLogExecutor _executor = new();
    private readonly WriteAheadLog _log;
    private readonly SnapshotCatalog _catalog;
    private readonly SnapshotSchedule _schedule;
    private readonly Snapshotter _snapshotter;

    public SnapshotterTests()
    {
        _log = WriteAheadLog.Open(_disk, new WalOptions { NodeId = _node.Options.NodeId, SegmentBytes = 64 << 10 }, _executor, out _);
        LogGroup group = _log.OpenGroup(FakeNode.Group, _node.Core.Self, _node.Members);
        ApplyFirstEntry(group);
        Compactor compactor = new(disk: null, _node.Meter, _node, _node.Jobs, _node, _node.Clock, _node.Logger);
        _catalog = new(new SnapshotStore(_disk), _log, group, _node);
        _schedule = new(_catalog, _node.Health, _node.Meter, compactor, _node, _node.Jobs, _node.Clock, _node.Options);
        _snapshotter = new(_node.Core, new ListMachine(), _schedule, _catalog, _node.Meter, compactor, _node, _node.Logger);
    }

    private int Files => _disk.List().Count(SnapshotStore.IsSnapshot);

    public void Dispose() => _log.Dispose();

    [Fact]
    public void Snapshot_WaitsForARequest_AndForAFreeSlotOfTheNode()
    {
        _snapshotter.BeginIfDue();
        Assert.False(_node.HasWork);

        Assert.True(_schedule.Request());
        _node.Jobs.Snapshots = 2;
        _snapshotter.BeginIfDue();
        Assert.False(_node.HasWork);

        _node.Jobs.Snapshots = 1;
        _snapshotter.BeginIfDue();
        Assert.Equal(2, _node.Jobs.Snapshots);
        _node.Work().Run();
        Assert.Equal((1, 1, _node.Core.Applied), (_node.Jobs.Snapshots, Files, _node.Core.Snapshot!.Index));
    }

    [Fact]
    public void SnapshotOfAFailedReplica_IsDeleted_AndFreesItsSlot()
    {
        _schedule.Request();
        _snapshotter.BeginIfDue();
        Completion written = _node.Work();
        Assert.Equal(1, Files);

        written.Cancel("The replica has failed.");
        Assert.Equal((0, 0, null), (_node.Jobs.Snapshots, Files, _node.Core.Snapshot));
    }

    [Fact]
    public void OldSnapshot_IsNeeded_UntilTheLogNamesTheNewOneDurably()
    {
        for (int i = 0; i < 2; i++)
        {
            _schedule.Renew();
            _snapshotter.BeginIfDue();
            _node.Work().Run();
        }

        Assert.Equal([false, false], _catalog.Snapshots.Select(_catalog.IsReplacedDurably));
        _log.TryFlush();
        _executor.RunAll();
        Assert.Equal([true, false], _catalog.Snapshots.Select(_catalog.IsReplacedDurably));
    }

    /// <summary>Lets the only voter elect itself, and commit the entry of its term.</summary>
    private void ApplyFirstEntry(LogGroup group)
    {
        (RaftCore core, RaftOutput output) = (_node.Core, new());
        for (int tick = 0; tick < 100; tick++)
        {
            core.Tick();
            core.TakeOutput(output);
            if (output.HardState is { } state) _log.SetHardState(group, state);
            if (output.AppendTo >= output.AppendFrom) _log.AppendEntries(group, core.Log.Range(output.AppendFrom, output.AppendTo));
            if (output.Token is { } token) core.OnAppended(token);
            if (output.ApplyTo >= output.ApplyFrom) core.OnApplied(output.ApplyTo);
        }
    }
}
