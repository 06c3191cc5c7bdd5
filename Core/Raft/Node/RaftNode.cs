using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>
/// A node: its write-ahead log and its replicas of any number of groups. All members may be called on any thread. They only post events to
/// <see cref="NodeLoop"/>, which does the work and has exclusive access to the log.
/// </summary>
public sealed partial class RaftNode : IAsyncDisposable
{
    internal const string TooMuchPending = "Too many requests are waiting for their outcome.";

    private readonly ConcurrentDictionary<string, ReplicaPort> _ports;
    private readonly ConcurrentDictionary<string, ReplicaPort>.AlternateLookup<ReadOnlySpan<char>> _portsByName;
    private readonly NodeInbox _inbox;
    private readonly Func<ReplicaPort, ReadOnlyMemory<byte>, ReadWitness?, Outcome?> _queryAtOnce;
    private readonly INodeScheduler _scheduler;
    private readonly ILogger _logger;
    private readonly ReplicaLedger _ledger;
    private readonly Action<string> _stop;
    private readonly Action _close;
    private readonly Task _ended;
    private readonly TurnClock _clock;
    private ITimer? _timer;
    private uint _referrals;
    private int _disposed;
    private Action<ReplicaState>? _roleChanged;

    private RaftNode(
        RaftNodeOptions options, NodeLoop loop, NodeInbox inbox, ConcurrentDictionary<string, ReplicaPort> ports, Admission admission, TrafficStatistics traffic,
        INodeScheduler scheduler, ILogger logger, ReplicaLedger ledger)
    {
        (Options, _inbox, _ports, _scheduler, _logger, _ledger) = (options, inbox, ports, scheduler, logger, ledger);
        (Load, Traffic, Statistics) = (new LoadStatistics(admission), traffic, loop.Log.Statistics);
        (_stop, _close, _ended, Failed) = (loop.Stop, loop.Dispose, loop.Ended, loop.Failed);
        (Memory, _queryAtOnce) = (loop.Memory, loop.TryQueryAtOnce);
        _clock = loop.Clock;
        _portsByName = ports.GetAlternateLookup<ReadOnlySpan<char>>();
        loop.RoleChanged = state => _roleChanged?.Invoke(state);
        loop.MembersChanged = state => MembersChanged?.Invoke(state);
        loop.ClusterChanged = () => ClusterChanged?.Invoke();
    }

    /// <summary>
    /// Raised on the node's loop when a replica has another role, leader or configuration, or the membership table has applied an entry.
    /// Handlers must be quick.
    /// </summary>
    internal event Action? ClusterChanged;

    /// <summary>Raised on the node's loop when a replica has applied a configuration. Handlers must be quick.</summary>
    internal event Action<ReplicaState>? MembersChanged;

    /// <summary>The options that the node was started with.</summary>
    public RaftNodeOptions Options { get; }

    /// <summary>The log's counters and latencies.</summary>
    public LogStatistics Statistics { get; }

    /// <summary>Counts the messages to other nodes.</summary>
    public TrafficStatistics Traffic { get; }

    /// <summary>Counts clients' pending and refused batches.</summary>
    public LoadStatistics Load { get; }

    /// <summary>The memory budget and its use.</summary>
    public NodeMemory Memory { get; }

    /// <inheritdoc cref="NodeLoop.CpuWaits"/>
    internal CpuWaits? CpuWaits { get; private set; }

    /// <inheritdoc cref="AdaptiveTimeout.IsStarved"/>
    /// <remarks>Only for reports, because the loop may change it meanwhile.</remarks>
    internal bool IsStarved => _clock.AdaptiveTimeout.IsStarved;

    /// <summary>The least time for which this node's followers currently wait for a silent leader. Only for reports, too.</summary>
    internal long CurrentElectionMs => _clock.SilenceTicks * Options.Raft.TickMilliseconds;

    /// <summary>The part of <see cref="CurrentElectionMs"/> beyond the configured timeout. Any thread may time its retries by it.</summary>
    internal long ExtensionMs => (_clock.SilenceTicks - _clock.ElectionTicks) * Options.Raft.TickMilliseconds;

    /// <summary>Called on the node's loop when a replica's role, term or leader has changed. Must be quick.</summary>
    public Action<ReplicaState>? RoleChanged
    {
        get => _roleChanged;
        set => _roleChanged = value;
    }

    /// <summary>
    /// Completes with the reason when the node's log or disk has failed. The node then serves no requests. It does not complete when the node is
    /// stopped.
    /// </summary>
    public Task<string> Failed { get; }

    /// <summary>The reason why the node has stopped for good; null while it runs.</summary>
    public string? StopReason => _inbox.StopReason;

    /// <summary>The groups with a replica on this node.</summary>
    public IEnumerable<GroupId> Groups => _ports.Values.Select(static port => port.Group);

    /// <summary>The loop, which a simulator runs on its own thread.</summary>
    internal IThreadPoolWorkItem Loop => _inbox.Loop;

    /// <summary>Opens a node's log, loads its replicas, and starts its clock.</summary>
    /// <param name="disk">The node's data directory, locked by the caller.</param>
    /// <param name="transport">Delivers messages to other nodes.</param>
    /// <param name="machines">Creates the state machine of a group.</param>
    /// <param name="logger">Receives reports of failures.</param>
    /// <param name="scheduler">Runs the node's work; null for <see cref="NodeThreads"/>. The node disposes it.</param>
    /// <exception cref="NodeDirectoryException">The files were written by a newer program, or do not fit into memory.</exception>
    /// <exception cref="LogCorruptException">The log is damaged at or before an acknowledged entry. The node does not start.</exception>
    /// <exception cref="DiskException">The disk failed.</exception>
    public static RaftNode Start(RaftNodeOptions options, IDisk disk, IRaftTransport transport, Func<GroupId, IStateMachine> machines, ILogger logger, INodeScheduler? scheduler = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(machines);
        scheduler ??= new NodeThreads(options.Node);
        options = options.FitTo(disk.TotalBytes);
        WriteAheadLog? log = null;
        // A host whose state machines have files passes the disk that they use.
        WatchedDisk watched = disk as WatchedDisk ?? new WatchedDisk(disk);
        RecoveryMemory memory = new(options, disk);
        try
        {
            WalOptions wal = new()
            {
                NodeId = options.NodeId, Time = options.Time, SegmentBytes = options.LogSegmentBytes, BeforeReplay = memory.RequireFreeHeap,
                LargestEntryBytes = options.Raft.MaxEntryBytes + LogEntry.Overhead,
            };
            log = WriteAheadLog.Open(watched, wal, scheduler, out LogRecovery recovery);
            if (recovery.Corruption is { NewerFormat: > 0 } newer) throw Newer(disk, newer.File, $"has format {newer.NewerFormat}; this program knows up to {WriteAheadLog.Format}");
            if (recovery.Corruption is { } corruption) throw new LogCorruptException(corruption);

            NodeInbox inbox = new(scheduler);
            ConcurrentDictionary<string, ReplicaPort> ports = new(StringComparer.Ordinal);
            Admission admission = new(options.MaxSubmissions, options.MaxSubmissionBytes, node: null);
            TrafficStatistics traffic = new();
            ReplicaLedger ledger = ReplicaLedger.Read(watched);
            NodeLoop loop = new(options, inbox, ports, admission, traffic, transport, scheduler, logger, machines, watched, log, ledger);
            inbox.Loop = loop;
            loop.Recover(disk, recovery, memory);
            RaftNode node = new(options, loop, inbox, ports, admission, traffic, scheduler, logger, ledger);
            TimeSpan tick = TimeSpan.FromMilliseconds(options.Raft.TickMilliseconds);
            if (!loop.TryStartClock()) node._timer = options.Time.CreateTimer(_ => inbox.Tick(), null, tick, tick);
            node.CpuWaits = loop.CpuWaits;
            return node;
        }
        catch (Exception e)
        {
            log?.Dispose();
            scheduler.DisposeAsync().AsTask().GetAwaiter().GetResult(); // it has no work yet
            if (e is OutOfMemoryException shortage) throw memory.Explain(shortage);
            throw;
        }
    }

    internal static NodeDirectoryException Newer(IDisk disk, string file, string what) => new(
        NodeDirectoryError.NewerFormat, disk.Path, $"'{Path.Combine(disk.Path, file)}' {what}. Use the newer program that wrote it; nothing was changed.");

    /// <summary>Stops at once, like a crash: nothing is flushed, sent or transferred. Waiting callers get an error.</summary>
    /// <param name="reason">The error message for these callers.</param>
    public void Kill(string reason)
    {
        _stop(reason);
        _timer?.Dispose();
        _inbox.Schedule();
    }

    /// <summary>
    /// Stops the node. All acknowledged writes are already durable, so nothing must be flushed. The host transfers leaderships beforehand.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0) return;
        Kill($"Node {Options.Node} is stopped.");
        await _ended.ConfigureAwait(false);
        // When its threads have ended, nothing uses the disk, and the directory may be unlocked.
        await _scheduler.DisposeAsync().ConfigureAwait(false);
        _close();
    }
}
