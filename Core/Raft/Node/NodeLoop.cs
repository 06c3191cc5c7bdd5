using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>
/// Owns a node's log and replicas. It runs in turns, which never overlap. A turn handles events, steps the replicas with work, passes their writes to
/// the log as one batch, sends messages, applies entries and answers clients. The log is not synchronized, so no other class has a reference to it.
/// Other threads reach the loop through <see cref="NodeInbox"/>.
/// </summary>
/// <remarks>
/// A turn ends after <see cref="TurnClock.TurnLimit"/> even if entries or reads are left, and the next turn continues with them. Clients
/// therefore cannot delay heartbeats, votes or the log's next batch. Scans (<see cref="IStateMachine.Detach"/>) and work with snapshot
/// files run on other threads.
/// </remarks>
internal sealed partial class NodeLoop : IThreadPoolWorkItem, IPulseHost, IDisposable
{
    private const int MaximumEventsPerTurn = 4096;
    private const int MaximumBriefTurns = 3;
    private const string Remedy = "Repair the disk, then start the node again.";

    private readonly NodeInbox _inbox;
    private readonly ConcurrentDictionary<string, ReplicaPort> _ports;
    private readonly IRaftTransport _transport;
    private readonly INodeScheduler _scheduler;
    private readonly ILogger _logger;
    private readonly Func<GroupId, IStateMachine> _machines;
    private readonly Admission _admission;
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<string> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<Replica> _dirty = [];
    private readonly List<Replica> _unfinished = [];
    private readonly Queue<(long Batch, TaskCompletionSource Waiter)> _durableWaiters = new();
    private Replica[] _replicas = []; // in the order of their creation, because a turn must not depend on hash codes
    private int _claimedBytes;
    private bool _isAbandoned;

    internal NodeLoop(
        RaftNodeOptions options, NodeInbox inbox, ConcurrentDictionary<string, ReplicaPort> ports, Admission admission, TrafficStatistics traffic, IRaftTransport transport,
        INodeScheduler scheduler, ILogger logger, Func<GroupId, IStateMachine> machines, WatchedDisk disk, WriteAheadLog log,
        ReplicaLedger ledger)
    {
        (Options, _inbox, _ports, _admission, _transport) = (options, inbox, ports, admission, transport);
        (_scheduler, _logger, _machines, Log, _ledger) = (scheduler, logger, machines, log, ledger);
        Snapshots = new SnapshotStore(disk);
        DiskHealth = new DiskHealth(disk, options.Raft.TickMilliseconds);
        Clock = new TurnClock(options.Raft, options.Time);
        Watchdog = new DiskWatchdog(Clock);
        Memory = new NodeMemory(options);
        Pulses = new NodePulses(this, options, Clock, transport, inbox);
        Requests = new PeerRequests(options, Clock, transport, inbox, traffic);
        Started = LeaseTime;
        if (options.MaxGather > TimeSpan.Zero) _gatherTimer = options.Time.CreateTimer(OnGathered, null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        log.Completed = _ => OnLogCompleted();
    }

    internal RaftNodeOptions Options { get; }

    internal WriteAheadLog Log { get; }

    internal SnapshotStore Snapshots { get; }

    internal NodeJobs Jobs { get; } = new();

    internal NodePulses Pulses { get; }

    internal PeerRequests Requests { get; }

    internal ILogger Logger => _logger;

    /// <summary>Called when a replica's role, term or leader has changed.</summary>
    internal Action<ReplicaState>? RoleChanged { get; set; }

    /// <summary>Raises <see cref="RaftNode.MembersChanged"/>.</summary>
    internal Action<ReplicaState>? MembersChanged { get; set; }

    /// <summary>Raises <see cref="RaftNode.ClusterChanged"/>.</summary>
    internal Action? ClusterChanged { get; set; }

    /// <summary>Completes when the last turn has ended and every caller was answered.</summary>
    internal Task Ended => _ended.Task;

    /// <summary>Completes with the reason when the log or the disk has failed; never when the node is stopped.</summary>
    internal Task<string> Failed => _failed.Task;

    /// <summary>
    /// Whether a snapshot did not fit on the disk, and the next one may. Clients' writes wait for it, even if the log has room: they would make the state
    /// larger again and take the last space, and no snapshot would ever fit.
    /// </summary>
    internal bool AwaitsSmallerSnapshot =>
        Jobs.SnapshotHasFailed && Array.Exists(_replicas, static replica => replica.Snapshots.RetriesSnapshot);

    internal bool IsTurnOver => Clock.IsTurnOver;

    ReadOnlySpan<Replica> IPulseHost.Replicas => _replicas;

    /// <summary>The part of a replica that only the loop may use. Nothing else converts a port: so only turns reach a replica.</summary>
    private static Replica Open(ReplicaPort port) => (Replica)port;

    Replica IPulseHost.Open(ReplicaPort port) => Open(port);

    /// <summary>Describes a replica, also a failed one.</summary>
#pragma warning disable CA1822 // Not static, because only a turn has the loop.
    internal ReplicaState Describe(ReplicaPort port) => Open(port).Describe();
#pragma warning restore CA1822

    /// <summary>Finds a replica. A simulator inspects it between turns.</summary>
    internal Replica? Find(string group) => _ports.GetValueOrDefault(group) as Replica;

    void IThreadPoolWorkItem.Execute()
    {
        do
        {
            do TurnOrStop();
            while (HasWork);
            PlanNextTick();
            _inbox.Release();
        }
        while (HasWork && _inbox.TryClaim());
    }

    /// <summary>
    /// Called on the log's thread when a batch is durable. If the loop is free, it runs on this thread, which is faster than waking another
    /// one. No turn begins here while the next batch waits, because this thread must write it.
    /// </summary>
    private void OnLogCompleted()
    {
        _inbox.SetLogCompleted();
        if (_inbox.TryClaim()) RunBriefly(isLogThread: true);
    }

    /// <summary>
    /// Runs a turn on a thread that has other work afterwards. The caller has claimed the loop. After a short turn, the thread also handles the events
    /// that have arrived meanwhile, which is faster than waking another thread for them.
    /// </summary>
    internal void RunBriefly(bool isLogThread)
    {
        long started = Options.Time.GetTimestamp();
        int turns = 0;
        do TurnOrStop();
        while (HasWork && ++turns < MaximumBriefTurns && Options.Time.GetElapsedTime(started) < TurnClock.TurnLimit
            && !(isLogThread && Log.IsInFlight));
        if (HasWork)
        {
            _inbox.HandOver();
            return;
        }

        PlanNextTick();
        _inbox.Release();
        if (HasWork) _inbox.Schedule();
    }

    /// <summary>
    /// Answers a read between two turns, on the caller's thread. That thread may belong to a grain, so it must not run a turn, which sends
    /// messages and answers other callers. No event or tick may be waiting: the replica is then in the state that a turn would find.
    /// </summary>
    internal Outcome? TryQueryAtOnce(ReplicaPort port, ReadOnlyMemory<byte> payload, ReadWitness? witness)
    {
        if (!_inbox.TryClaim()) return null;
        try
        {
            if (HasWork || _isAbandoned || _loopClock?.HasTicks == true) return null;
            using EventLoop.Scope turn = EventLoop.Enter();
            return Open(port).TryAnswerAtOnce(payload, witness);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A turn repeats the read, and handles the failure.
            return null;
        }
        finally
        {
            _inbox.Release();
            if (HasWork) _inbox.Schedule();
        }
    }

    private bool HasWork => !_inbox.IsEmpty || _unfinished.Count > 0 || _hasMoreToEvict || (_inbox.StopReason is not null && !_isAbandoned);

    private void TurnOrStop()
    {
        try
        {
            using EventLoop.Scope turn = EventLoop.Enter();
            Turn();
        }
        catch (Exception e)
        {
            // Guard handles exceptions of a single replica. Any other exception may leave an incomplete batch, so the log accepts nothing more.
            LogNodeFailed(_logger, Options.Node, e);
            FailNode($"Node {Options.Node} stopped: {e.Message}");
            if (_isAbandoned) _ended.TrySetResult();
        }
    }

    /// <remarks>
    /// Finished syncs come first, because they commit entries. Events precede the timers' work, so that a waiting heartbeat prevents an
    /// election. The log gets its batch before messages leave and entries are applied, so that the disk works meanwhile.
    /// </remarks>
    private void Turn()
    {
        if (_inbox.StopReason is { } stopped)
        {
            AbandonAll(stopped);
            return;
        }

        Clock.BeginTurn();
        _claimedBytes = 0;
        if (_inbox.TakeLogCompleted())
        {
            _durableAt = Clock.TurnStarted;
            OnDurable();
            if (_inbox.StopReason is { } failed)
            {
                AbandonAll(failed);
                return;
            }
        }

        int ticks = CountTicks();
        foreach (Replica replica in _unfinished) MarkDirty(replica);
        _unfinished.Clear();
        for (int i = 0; i < MaximumEventsPerTurn && (i == 0 || !IsTurnOver) && _inbox.TryTake(out NodeEvent? next); i++) next.Run(this);

        WatchMemory();
        LimitChanges();
        BeginMerges();
        if (ticks > 0) Tick(ticks);
        for (int i = 0; i < _dirty.Count; i++)
            if (_dirty[i].IsBehind) Tick(_dirty[i], stalled: false, full: false);
        ForEachDirty(static replica => replica.TakeOutput());
        // The log is shared. A replica that fails in the middle of its records would damage the batch of all groups, so an exception here stops the
        // node.
        foreach (Replica replica in _dirty) replica.Write();
        if (ticks > 0) RewriteLaggards();
        Flush();
        if (ticks > 0) SealIfIdle();
        ForEachDirty(static replica => replica.Send());
        Requests.Flush();
        ForEachDirty(static replica => replica.Finish());
        foreach (Replica replica in _dirty)
        {
            replica.IsDirty = false;
            if (replica.HasUnfinishedWork) _unfinished.Add(replica);
            Plan(replica);
        }

        _dirty.Clear();
        TrimCaches();
    }

    private void OnDurable()
    {
        if (Log.Failure is { } failure)
        {
            FailNode($"The log of node {Options.Node} failed: {failure.Message}");
            return;
        }

        long durable = Log.DurableSequence;
        while (_durableWaiters.TryPeek(out (long Batch, TaskCompletionSource Waiter) next) && next.Batch <= durable) _durableWaiters.Dequeue().Waiter.SetResult();
        foreach (Replica replica in _replicas)
            if (replica.AwaitsDurability) Guard(replica, static (r, batch) => r.OnDurable(batch), durable);
    }

    /// <summary>
    /// Writes live entries of idle groups again at the log's end, so that they do not keep old segments in use. Called after the replicas have
    /// written their records. Before that, a core may have truncated entries that the log still contains. The entries of a failed replica are kept in
    /// the same way.
    /// </summary>
    private void RewriteLaggards()
    {
        // While the disk is slow, the pending batch must not grow at each tick.
        if (Log.PendingBytes >= Options.LogSegmentBytes) return;
        foreach (Laggard laggard in Log.Laggards())
            if (Find(laggard.Group.Id.Name) is { } replica && replica.LogGroup == laggard.Group) replica.Rewrite(laggard.First, laggard.Last);
    }

    /// <summary>
    /// Reserves space in the log for entries, considering all reservations of this turn. The log cannot count them itself, because they are written
    /// at the end of the turn.
    /// </summary>
    /// <param name="bytes">Their encoded size.</param>
    /// <param name="isUrgent">Whether they may use the space that is reserved for the cluster's own commands and for deletions.</param>
    /// <param name="isReplicated">Whether another member, the leader, has accepted them.</param>
    internal bool TryClaimRoom(int bytes, bool isUrgent, bool isReplicated = false)
    {
        if (!isUrgent && AwaitsSmallerSnapshot) return false;
        bool follows = isReplicated && !isUrgent;
        bool hasRoom = follows ? Log.CanFollow(bytes, _claimedBytes) : Log.CanAppend(bytes, isUrgent, _claimedBytes);
        if (!hasRoom) return false;
        _claimedBytes += bytes;
        return true;
    }

    /// <summary>Runs an event of a replica.</summary>
    internal void Handle(ReplicaEvent next)
    {
        Replica replica = Open(next.Port);
        if (replica.Failure is { } failure) next.Abandon(replica, failure);
        else Guard(replica, static (r, work) => work.Run(r), next);
    }

    void IPulseHost.Guard<T>(Replica replica, Action<Replica, T> action, T argument) => Guard(replica, action, argument);

    private void Guard<T>(Replica replica, Action<Replica, T> action, T argument)
    {
        replica.Elapse();
        Attempt(replica, action, argument);
        MarkDirty(replica);
    }

    /// <summary>Calls a replica. An exception stops that replica only.</summary>
    private void Attempt<T>(Replica replica, Action<Replica, T> action, T argument)
    {
        try
        {
            action(replica, argument);
        }
        catch (Exception e)
        {
            Fail(replica, e);
        }
    }

    private void MarkDirty(Replica replica)
    {
        if (replica.IsDirty) return;
        replica.IsDirty = true;
        _dirty.Add(replica);
    }

    private void ForEachDirty(Action<Replica> action)
    {
        foreach (Replica replica in _dirty)
        {
            if (replica.Failure is not null) continue;
            try
            {
                action(replica);
            }
            catch (Exception e)
            {
                Fail(replica, e);
            }
        }
    }

    private void Fail(Replica replica, Exception reason)
    {
        LogReplicaFailed(_logger, replica.Core.Group, Options.Node, reason, replica.Describe());
        string cause = reason is OutOfMemoryException
            ? $"the process ran out of memory, of which the store used {NodeMemory.Mebibytes(Memory.UsedBytes)}. Restart it with more."
            : reason.Message;
        replica.Fail($"Replica {replica.Core.Group} on {Options.Node} stopped: {cause}");
    }

    internal void OnRoleChanged(Replica replica) => RoleChanged?.Invoke(replica.Describe());

    /// <summary>Runs file I/O on another thread. Its result, or the event for its exception, is posted to the loop.</summary>
    /// <param name="work">The work.</param>
    /// <param name="failed">Creates the event for an exception.</param>
    /// <param name="writes">Whether a failure of the disk stops the node; see <see cref="StopIfDiskFailed"/>.</param>
    internal void RunAside(Func<CancellationToken, ReplicaEvent> work, Func<Exception, ReplicaEvent> failed, bool writes = true) =>
        _scheduler.RunAside(Posting(work, failed, writes));

    private Action Posting(Func<CancellationToken, ReplicaEvent> work, Func<Exception, ReplicaEvent> failed, bool writes)
    {
        CancellationToken cancel = _stopping.Token;
        return () =>
        {
            ReplicaEvent result;
            try
            {
                result = work(cancel);
            }
            catch (Exception e)
            {
                if (writes) StopIfDiskFailed(e);
                result = failed(e);
            }

            _inbox.Post(result);
        };
    }

    /// <summary>Deletes a snapshot's file on another thread, because deleting a file of gigabytes takes long. May be called on any thread.</summary>
    internal void DeleteAside(Action delete)
    {
        Interlocked.Increment(ref _deletionsUnderWay);
        _scheduler.RunAside(() =>
        {
            try
            {
                delete();
            }
            catch (DiskException)
            {
                // The file only takes space, and the next start deletes it.
            }

            Log.OnSpaceFreed();
            Interlocked.Decrement(ref _deletionsUnderWay);
        });
    }

    /// <summary>Runs a long read on another thread.</summary>
    internal void RunRead(Action read) => _scheduler.RunRead(read);

    /// <summary>
    /// Stops the node after a failed write or sync of a snapshot. A second sync could succeed although data or directory entries are lost. The node
    /// continues if the disk is full, or if a file cannot be opened, renamed or deleted, because the next attempt uses
    /// another file.
    /// </summary>
    private void StopIfDiskFailed(Exception reason)
    {
        bool mayRetry = reason is DiskFullException or FileUnavailableException;
        if (reason is not DiskException || mayRetry) return;
        LogNodeFailed(_logger, Options.Node, reason);
        FailNode($"The disk of node {Options.Node} failed: {reason.Message}");
        _inbox.Schedule();
    }

    private void FailNode(string reason)
    {
        Stop($"{reason} {Remedy}");
        _failed.TrySetResult(reason);
    }

    /// <summary>Marks the node as stopped. May be called on any thread. The loop answers all callers in its next turn.</summary>
    internal void Stop(string reason)
    {
        if (!_inbox.TryStop(reason)) return;
        _gatherTimer?.Dispose();
        _stopping.Cancel();
    }

    private void AbandonAll(string reason)
    {
        _isAbandoned = true;
        _ = TakeTicks();
        _inbox.TakeLogCompleted();
        _unfinished.Clear();
        _hasMoreToEvict = false;
        Options.Heap?.Remove(Memory);
        foreach (Replica replica in _replicas)
        {
            replica.LastState ??= replica.Describe() with { Failure = replica.Failure ?? reason };
            replica.Fail(reason);
        }

        foreach (TaskCompletionSource noted in _noting) noted.TrySetException(new RaftRefusedException(reason));
        _noting.Clear();
        while (_durableWaiters.TryDequeue(out (long Batch, TaskCompletionSource Waiter) next)) next.Waiter.TrySetException(new RaftRefusedException(reason));
        while (_inbox.TryTake(out NodeEvent? next)) next.Abandon(reason);
        _ended.TrySetResult();
    }

    /// <summary>Closes the files. Called after the last turn and the last work on other threads.</summary>
    public void Dispose()
    {
        foreach (Replica replica in _replicas) replica.CloseFiles();
        foreach ((_, Replica replica) in _retired) replica.CloseFiles();
        Log.Dispose();
        _stopping.Dispose();
    }

    [LoggerMessage(1, LogLevel.Critical, "Replica {Group} on {Node} stopped for good: {State}")]
    private static partial void LogReplicaFailed(ILogger logger, GroupId group, string node, Exception reason, ReplicaState state);

    [LoggerMessage(3, LogLevel.Critical, "Node {Node} stopped for good.")]
    private static partial void LogNodeFailed(ILogger logger, string node, Exception reason);
}
