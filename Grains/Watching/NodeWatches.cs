using System.Buffers.Binary;
using System.Collections.Concurrent;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Watching;

/// <summary>
/// Delivers changes from a node's replicas to waiting clients. <see cref="WatchDesk"/> makes all decisions. The node's event loop only adds changes
/// to a queue. Other threads process them, so that clients do not delay writes.
/// </summary>
internal sealed class NodeWatches : IThreadPoolWorkItem, IDisposable
{
    private const int MaxWaitMs = 20_000;

    // Without waiting requests, changes are processed in portions. All replicas reach this size together, so a larger portion would delay writes.
    private const int MaxQueuedBytes = 256 << 10;
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(200);

    // An empty batch of reads. Its answer proves that the replica has applied every write that was acknowledged before.
    private static readonly byte[] NoReads = [KeyValueCodec.ReadBatch, KeyValueCodec.FirstVersion, 0];

    private static readonly TimeSpan LockPause = TimeSpan.FromMilliseconds(5), MostLockWait = TimeSpan.FromSeconds(1);
    private readonly ConcurrentQueue<StoreChanges> _queue = new();
    private readonly Lock _lock = new();
    private readonly WatchDesk _desk;
    private readonly Dictionary<long, Caller> _callers = []; // by channel
    private readonly ConcurrentDictionary<GroupRef, Place> _places = new();
    private readonly int _shardCount;
    private readonly long _drainAt;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private RaftNode? _raft;
    private long _queuedBytes;
    private long _allowedBytes = long.MaxValue;
    private long _lookedAt = long.MinValue;
    private int _waiting;
    private int _isScheduled;
    private uint _turn;
    private bool _isTimed;
    private bool _isEnded;

    /// <param name="shardCount">The cluster's number of shards.</param>
    /// <param name="windowBytes">The maximum size of the recent changes that the node keeps.</param>
    /// <param name="time">The clock.</param>
    /// <param name="findNode">Returns a node that hosts a shard, according to the shard controller's map.</param>
    public NodeWatches(int shardCount, long windowBytes, TimeProvider time, Func<ShardId, string?> findNode)
    {
        (_shardCount, _drainAt, _time) = (shardCount, Math.Min(windowBytes / 8, MaxQueuedBytes), time);
        _desk = new WatchDesk(shardCount, windowBytes) { FindNode = findNode };
        _timer = time.CreateTimer(static state => _ = ((NodeWatches)state!).OnTimerAsync(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>See <see cref="WatchReply.History"/>.</summary>
    public required long History { get; init; }

    /// <summary>Returns <see cref="WatchReply.ClusterVersion"/>.</summary>
    public required Func<int> ClusterVersion { get; init; }

    /// <summary>The node's replicas, or null while the node is not open.</summary>
    public RaftNode? Raft
    {
        set => Volatile.Write(ref _raft, value);
    }

    /// <summary>The size of the recent changes in bytes.</summary>
    public long WindowBytes => _desk.Bytes;

    /// <summary>Derives <see cref="History"/> from a cluster's id, which changes with a recovery. 0 would mean unknown.</summary>
    /// <remarks>Tokens contain the result, so the formula must not change.</remarks>
    public static long HistoryOf(Guid cluster)
    {
        byte[] id = cluster.ToByteArray(bigEndian: true);
        return (BinaryPrimitives.ReadInt64BigEndian(id) ^ BinaryPrimitives.ReadInt64BigEndian(id.AsSpan(sizeof(long)))) | 1;
    }

    /// <summary>Receives the changes of an entry. Called on the node's event loop.</summary>
    public void Take(StoreChanges changes)
    {
        _queue.Enqueue(changes);
        long bytes = Interlocked.Add(ref _queuedBytes, changes.Bytes);
        // The addition is a memory barrier. Either this thread sees the waiting request, or the thread that adds the request sees the changes.
        if (Volatile.Read(ref _waiting) > 0 || bytes > _drainAt) Schedule();
    }

    /// <summary>
    /// Shrinks the window in a tight heap. Changes cannot be read again, so the window keeps its size while the caches can still shrink.
    /// </summary>
    public void FitInto(HeapAllowance allowance)
    {
        long bytes = allowance.Shortage is null ? long.MaxValue : allowance.Bytes / 4;
        if (Interlocked.Exchange(ref _allowedBytes, bytes) != bytes) Schedule();
    }

    /// <summary>Answers a client's request when there are changes, or after its wait time.</summary>
    public async Task<WatchReply> AskAsync(long channel, int waitMs, byte[] payload)
    {
        ValidationError error = ChangesRequest.Read(payload, _shardCount, out ChangesRequest? request);
        if (error.IsError) return new WatchReply([], error.Message);
        await LookAsync().ConfigureAwait(false);
        IReadOnlyList<ShardHeads> heads = await ReadHeadsAsync(request!).ConfigureAwait(false);
        try
        {
            if (heads.Any(static head => head.IsPartial)) await ReadAheadAsync(request!, heads).ConfigureAwait(false);
            return await AnswerAsync(channel, waitMs, request!, heads).ConfigureAwait(false);
        }
        finally
        {
            foreach (ShardHeads head in heads) head.Release();
        }
    }

    /// <summary>
    /// Answers the archive at once, with lifetimes. It also does so after <see cref="Dispose"/>, for a silo's last writes.
    /// </summary>
    /// <returns>Null if the request is malformed.</returns>
    public async Task<byte[]?> ReadAsync(byte[] payload)
    {
        if (ChangesRequest.Read(payload, _shardCount, out ChangesRequest? request).IsError) return null;
        request!.WantsLifetimes = true;
        await LookAsync().ConfigureAwait(false);
        lock (_lock)
        {
            Drain();
            EndDue();
            return _desk.Answer(request, [], isFinal: true);
        }
    }

    // A read that may wait for the disk holds no lock, and gets a thread of its own, because the pool belongs to the application.
    private Task ReadAheadAsync(ChangesRequest request, IReadOnlyList<ShardHeads> heads) => Task.Factory.StartNew(
        () => StatePage.ReadAhead(request, heads, Interlocked.Increment(ref _turn)),
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private async Task<WatchReply> AnswerAsync(long channel, int waitMs, ChangesRequest request, IReadOnlyList<ShardHeads> heads)
    {
        Caller caller;
        lock (_lock)
        {
            if (_isEnded) return new WatchReply([], "The node stops.");
            Drain();
            if (_desk.Answer(request, heads, isFinal: waitMs <= 0) is { } answer) return ReplyWith(answer);
            if (_callers.TryGetValue(channel, out Caller? earlier)) Dismiss(earlier);
            caller = new Caller(channel, _desk.Wait(request));
            if (caller.Wait.Tag is List<Caller> others) others.Add(caller);
            else caller.Wait.Tag = new List<Caller> { caller };
            _callers[channel] = caller;
            Interlocked.Exchange(ref _waiting, _desk.Waiting);
            if (!_isTimed) _isTimed = _timer.Change(LookInterval, LookInterval);
        }

        if (!_queue.IsEmpty) Schedule();
        await ((Task)caller.Task).WaitAsync(TimeSpan.FromMilliseconds(Math.Min(waitMs, MaxWaitMs)), _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!caller.Task.IsCompleted)
            lock (_lock) End(caller.Wait);
        return ReplyWith(await caller.Task.ConfigureAwait(false));
    }

    /// <summary>Processes the queued changes, and answers the requests that waited for them.</summary>
    void IThreadPoolWorkItem.Execute()
    {
        lock (_lock)
        {
            // Cleared inside the lock, so that at most one thread of the pool waits for it.
            Interlocked.Exchange(ref _isScheduled, 0);
            Drain();
            EndDue();
        }
    }

    /// <summary>Answers all waiting requests, and refuses later ones.</summary>
    public void Dispose()
    {
        _timer.Dispose();
        lock (_lock)
        {
            _isEnded = true;
            foreach (Caller caller in _callers.Values.ToArray()) End(caller.Wait);
        }
    }

    private void Schedule()
    {
        if (Interlocked.Exchange(ref _isScheduled, 1) == 0) ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    private void Drain()
    {
        _desk.LimitWindow(Volatile.Read(ref _allowedBytes));
        while (_queue.TryDequeue(out StoreChanges? changes))
        {
            Interlocked.Add(ref _queuedBytes, -changes.Bytes);
            _desk.Take(changes);
        }
    }

    private void EndDue()
    {
        foreach (WaitingRequest wait in _desk.Due) End(wait);
        _desk.Due.Clear();
        Interlocked.Exchange(ref _waiting, _desk.Waiting);
    }

    private void End(WaitingRequest wait)
    {
        if (wait.Tag is not List<Caller> callers) return;
        wait.Tag = null;
        byte[] answer = _desk.End(wait);
        foreach (Caller caller in callers)
        {
            if (_callers.GetValueOrDefault(caller.Channel) == caller) _callers.Remove(caller.Channel);
            caller.SetResult(answer);
        }
    }

    /// <summary>Answers a request that was replaced by a later one. Other clients may wait for the same changes.</summary>
    private void Dismiss(Caller caller)
    {
        if (caller.Wait.Tag is not List<Caller> { Count: > 1 } callers)
        {
            End(caller.Wait);
            return;
        }

        callers.Remove(caller);
        _callers.Remove(caller.Channel);
        caller.SetResult(ChangesAnswerBuilder.Nothing);
    }

    private async Task OnTimerAsync()
    {
        try
        {
            await LookAsync().ConfigureAwait(false);
            lock (_lock)
            {
                EndDue();
                if (_desk.Waiting > 0) return;
                _isTimed = false;
                _timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            }
        }
        catch (ObjectDisposedException)
        {
            // The node is stopping.
        }
    }

    /// <summary>
    /// Updates the leaders of the groups. Clients are sent to the leader, which applies changes first, and away from replicas that were removed from
    /// their group.
    /// </summary>
    private async Task LookAsync()
    {
        if (Volatile.Read(ref _raft) is not { } raft) return;
        long now = _time.GetTimestamp(), last = Volatile.Read(ref _lookedAt);
        if (last != long.MinValue && _time.GetElapsedTime(last, now) < LookInterval / 2) return;
        Volatile.Write(ref _lookedAt, now);
        HashSet<GroupRef> gone = [.. _places.Keys];
        foreach (GroupId group in raft.Groups)
        {
            if (!GroupNames.TryParse(group.Name, out int gid)) continue;
            GroupRef self = new(gid, group.Incarnation);
            ReplicaState? state = await raft.GetStateAsync(group.Name).ConfigureAwait(false);
            bool isSound = state is { Failure: null, IsMember: true };
            _places[self] = new Place(isSound && state!.IsLeader, isSound ? state!.Leader : null);
            gone.Remove(self);
        }

        foreach (GroupRef group in gone) _places[group] = default;
        lock (_lock)
        {
            foreach ((GroupRef group, Place place) in _places) _desk.SetLeader(group, place.Leads, place.Leader);
            EndDue();
        }

        foreach (GroupRef group in gone) _places.TryRemove(group, out _);
    }

    /// <summary>Reads the current revisions of shards at which a watch begins. The reads are linearizable.</summary>
    private async Task<IReadOnlyList<ShardHeads>> ReadHeadsAsync(ChangesRequest request)
    {
        if (Volatile.Read(ref _raft) is not { } raft) return [];
        Dictionary<GroupRef, bool> needed = [];
        foreach (ShardPosition position in request.Positions)
        {
            if (position.Kind == PositionKind.After) continue;
            GroupRef owner = OwnerOf(position.Shard);
            foreach ((GroupRef group, Place place) in _places)
            {
                // A replica that has not applied anything since its start has not reported its shards yet.
                if ((!owner.IsNone && owner != group) || !(place.Leads || (position.AnyReplica && place.Leader is not null))) continue;
                needed[group] = needed.GetValueOrDefault(group) || position.Kind == PositionKind.State;
            }
        }

        if (needed.Count == 0) return [];
        ShardHeads?[] heads = await Task.WhenAll(needed.Select(
            group => ReadHeadsAsync(raft, group.Key, new HeadReader(request, withState: group.Value)))).ConfigureAwait(false);
        return [.. heads.OfType<ShardHeads>()];
    }

    /// <summary>Reads the revisions of one replica. If locks last longer than <see cref="MostLockWait"/>, the client asks again.</summary>
    private async Task<ShardHeads?> ReadHeadsAsync(RaftNode raft, GroupRef group, HeadReader reader)
    {
        string name = GroupNames.Of(group.Gid);
        try
        {
            Outcome outcome = await raft.QueryAsync(name, group.Incarnation, NoReads, onFollower: true, isUrgent: true).ConfigureAwait(false);
            if (outcome.Status != OutcomeStatus.Ok) return null;
            long start = _time.GetTimestamp();
            while (true)
            {
                bool isLast = _time.GetElapsedTime(start) >= MostLockWait;
                ShardHeads? heads = await raft.LookAsync(
                    name, (machine, _, _) => reader.TryRead((KeyValueStateMachine)machine, isLast)).ConfigureAwait(false);
                if (heads is not null) return heads;
                await Task.Delay(LockPause, _time).ConfigureAwait(false);
            }
        }
        catch (RaftRefusedException)
        {
            return null;
        }
    }

    private WatchReply ReplyWith(byte[] answer) => new(answer, null) { History = History, ClusterVersion = ClusterVersion() };

    private GroupRef OwnerOf(ShardId shard)
    {
        lock (_lock) return _desk.OwnerOf(shard);
    }

    private readonly record struct Place(bool Leads, string? Leader);

    private sealed class Caller(long channel, WaitingRequest wait) : TaskCompletionSource<byte[]>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Channel => channel;

        public WaitingRequest Wait => wait;
    }
}
