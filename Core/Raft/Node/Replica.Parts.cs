using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

// The replica's parts. Each gets only parts that were created before it, so they cannot call each other in a circle. None knows the replica
// or the loop: a part returns its decision, and the replica acts on it.
internal sealed partial class Replica
{
    private readonly IDiskState? _disk;
    private readonly ReplicaLogger _logger;
    private readonly ColdReads _coldReads;
    private readonly WritePrefetcher _writePrefetcher;
    private readonly ReplicaIo _io;
    private readonly Snapshotter _snapshotter;
    private readonly SnapshotSender _sender;
    private readonly SnapshotAssembler _assembler;
    private readonly SnapshotInstaller _installer;
    private readonly CatchUpWatch _catchUp;
    private readonly ChunkReceiver _chunks;
    private readonly RepairClient _repairClient;
    private readonly RepairServer _repairServer;
    private readonly DamageHandover _damageHandover;
    private readonly SnapshotPurger _purger;
    private readonly FollowerShortages _shortages;
    private readonly DiskQuota _diskQuota;
    private readonly MemoryQuota _memoryQuota;
    private readonly CheckupSender _checkups;
    private readonly SlowDiskHandover _slowDiskHandover;

    internal Replica(
        NodeLoop node, RaftCore core, LogGroup log, IStateMachine machine, string? snapshotFile, long snapshotBytes, Admission admission)
        : base(node.Options, core.Group, core.Self, machine, admission)
    {
        (_node, Core, LogGroup, Machine, _disk, _applyTo) = (node, core, log, machine, machine.Disk, core.Applied);
        (RaftNodeOptions options, TurnClock clock, NodeMemory memory, NodeJobs jobs) = (node.Options, node.Clock, node.Memory, node.Jobs);
        INodeSpace space = node;
        _elapsedTo = _tickedTo = clock.Ticks;
        _io = new(this, node);
        _logger = new(node.Logger, core.Group, options.Node);
        Health = new(core, options.Node);

        DiskMeter = new(core, _disk, Health, memory);
        Compactor = new(_disk, DiskMeter, space, jobs, _io, clock, _logger);
        Scrubs = new(_disk, DiskMeter, clock, options);
        Prefetcher = new(core, Health, DiskMeter, memory, jobs, _io, clock);
        _writePrefetcher = new(_disk, Health, DiskMeter, memory, _io);
        _coldReads = new(_disk, DiskMeter, _io);

        Catalog = new(node.Snapshots, node.Log, log, _io);
        Snapshots = new(Catalog, Health, DiskMeter, Compactor, space, jobs, clock, options);
        _snapshotter = new(core, machine, Snapshots, Catalog, DiskMeter, Compactor, _io, _logger);
        _sender = new(core, Health, Catalog, Snapshots, _io, _io, _logger, options.SnapshotChunkBytes);
        _assembler = new(machine, Catalog, memory, _io);
        _installer = new(core, machine, _assembler, Catalog, Health, DiskMeter, Compactor);
        _catchUp = new(core, Health, DiskMeter, space, clock);
        _chunks = new(core, _assembler, _installer, _catchUp, _requests, _io, clock, _logger);

        _repairClient = new(core, _io, clock);
        _repairServer = new(core, _disk, Health, Catalog, Snapshots, _io, clock, options);
        SnapshotPuller puller = new(core, _disk, Health, Catalog, _installer, _repairClient, _io, clock, _logger);
        Repairer = new(core, _disk, Health, Catalog, Snapshots, Compactor, _repairClient, puller, _io, clock, _logger);
        _damageHandover = new(core, Health, clock);
        _purger = new(core, Catalog, _sender, _repairServer, space);

        _shortages = new(core, clock);
        MemoryMeter = new(core, machine, Health, DiskMeter, memory);
        _diskQuota = new(core, DiskMeter, _shortages, space, clock);
        _memoryQuota = new(core, machine, MemoryMeter, DiskMeter, Snapshots, Compactor, _shortages, memory, jobs);

        Peers = new(core);
        _checkups = new(core, Peers, Health, _diskQuota, node.DiskHealth, node.Watchdog, _io);
        Guard = new(core, Peers, _checkups, clock, options.Node);
        _slowDiskHandover = new(core, _checkups, node.DiskHealth, node.Watchdog, clock, _logger);
        Lease = new(core, options, node.Started);
        Quiet = new(core, node.Pulses.Links, clock, options.Raft.TickMilliseconds);

        _disk?.Start(_io);
        if (core.Snapshot is { } snapshot && snapshotFile is not null)
            Catalog.AddRecovered(new SnapshotFile(snapshot.Index, snapshotFile, _disk?.RetainFiles()), snapshotBytes);
    }

    internal ReplicaHealth Health { get; }

    internal DiskMeter DiskMeter { get; }

    internal MemoryMeter MemoryMeter { get; }

    internal Compactor Compactor { get; }

    internal ScrubSchedule Scrubs { get; }

    internal Prefetcher Prefetcher { get; }

    internal SnapshotCatalog Catalog { get; }

    internal SnapshotSchedule Snapshots { get; }

    internal Repairer Repairer { get; }

    internal PeerRecords Peers { get; }

    internal RollbackGuard Guard { get; }

    internal ReadLease Lease { get; }

    internal Quiescence Quiet { get; }

    /// <summary>Deletes the files of a removed replica.</summary>
    /// <returns>False while work on another thread uses one of them.</returns>
    internal bool TryDeleteFiles()
    {
        if (_sender.IsBusy || _assembler.IsBusy || Snapshots.IsBusy || !Repairer.TryEnd()) return false;
        _assembler.DropReceived();
        _sender.CloseSending();
        Catalog.RemoveAll();
        _disk?.Close();
        return true;
    }

    /// <summary>Closes all files. Called after the last work on other threads.</summary>
    internal void CloseFiles()
    {
        _assembler.CloseReceiver();
        Repairer.CloseFiles();
        _sender.CloseSending();
    }
}
