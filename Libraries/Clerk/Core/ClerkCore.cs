using System.ComponentModel;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// The Clerk as a pure state machine, without clock, task, thread or randomness. A driver (the Orleans adapter or a
/// simulator) reports events, calls <see cref="Advance"/>, executes the <see cref="Effects"/>, and calls
/// <see cref="Advance"/> again at <see cref="NextWakeMs"/> or after the next event. Not thread-safe.
/// <code>
/// Submit(op) ─▶ shard ─▶ its group's queue ─▶ attempt in flight ─▶ done
///                 ▲              ▲                  │ refused as a whole, or lost: back to the front of the queue
///                 │              └──────────────────┤
///                 │   parked until its shard is     │ refused by itself (its shard moves): parked, the others continue
///                 └── tried again     ◀─────────────┘
/// </code>
/// Every replica group has its own queues, leader and log time. A group without a leader therefore delays its own shards only. The Clerk learns the owners of
/// shards from refusals and from the shard controller. A wrong owner costs one extra message: the group itself
/// decides, when it applies a write or reads a key, whether it serves the shard.
/// </summary>
/// <remarks>
/// <para><b>When an operation certainly did not happen.</b> An attempt is open from its sending until a replica answers that it did nothing: as a whole
/// (not the leader, busy…), or for the one operation (shard not here, not now), unless that may be the answer to a second copy. While no attempt
/// is open, none has taken or will take effect in any group, because every attempt is one message to one replica of one group, and each was
/// answered. Otherwise only the log can prove it, by <see cref="OperationStatus.DeadlinePassed"/>. This answer is valid from any group
/// and for any attempt, because
/// (1) all open attempts have the same deadline D. It is in the log time of the first attempt's group, and changes only while none is open;
/// (2) a shard has one owner at a time, and only the owner applies its writes, from activation to freeze;
/// (3) log time never goes back within a group, and at the activation it is not before that of the freeze at the source. So it never goes back along
/// the shard's owners;
/// (4) the shard's sessions move with it. A group that answers so serves the shard at a log time T after D. By (2) and (3), whatever is applied later, there or by
/// a later owner, is applied after D, too, and refused. Whatever was applied earlier, there or by an earlier owner, left its result in the session. By (4) the session
/// is here. It keeps the result until the client acknowledges it (then no caller waits for this answer) or its retention is over (then the answer is
/// <see cref="OperationStatus.Stale"/>: unknown).</para>
/// <para>The difference between the groups' clocks does not matter for this. If the new owner's clock is ahead by more than
/// the deadline's slack, an operation of unknown outcome may be refused early, and certainly did not happen. An operation without an open attempt gets a
/// deadline in the new group's time.</para>
/// <para><b>Attempts are sent</b> only to a replica that has proved that it leads (see <see cref="LeaderLocator"/>). The group's log time is
/// known from then on.</para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class ClerkCore
{
    // A fence keeps its place before the other operations while its group has no quorum.
    private const int FenceTimeoutMs = 24 * 60 * 60 * 1000;

    private readonly ClerkOptions _options;
    private readonly KeyValueLimits _limits;
    private readonly ClientId _client;
    private readonly ShardState[] _shards;
    private readonly List<GroupState> _groups = [];
    private readonly GroupState _firstGroup;
    private readonly GroupState _noGroup;
    private readonly GroupState? _controller;
    private readonly OperationHeap _deadlines = new(byDeadline: true);
    private readonly OperationHeap _parked = new(byDeadline: false);
    private readonly BatchSender _sender;
    private readonly ShardMapTracker _maps;
    private readonly TransactionCoordinator _transactions;
    private readonly byte[] _probePayload;
    private readonly int _timeoutMs;
    private readonly int _attemptTimeoutMs;
    private readonly int _probeTimeoutMs;
    private readonly int _suspectAfterMs;
    private readonly int _minBackOffMs;
    private readonly int _maxBackOffMs;
    private SplitMix64 _random;
    private long _lastSequence;
    private GroupState? _described;
    private string? _description;

    /// <summary>Creates a Clerk's core.</summary>
    /// <param name="options">The options. They are read only here.</param>
    /// <param name="client">An id that no other Clerk has or ever had.</param>
    /// <param name="seed">The seed for the jitter of pauses.</param>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public ClerkCore(ClerkOptions options, ClientId client, ulong seed)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        if (client.IsNone) throw new ArgumentException("The client id must not be 0. Use 128 random bits.", nameof(client));
        _options = options;
        _limits = options.Limits;
        _client = client;
        _random = new SplitMix64(seed);
        _timeoutMs = Milliseconds(options.OperationTimeout);
        _attemptTimeoutMs = Milliseconds(options.AttemptTimeout);
        _probeTimeoutMs = Math.Max(1, _attemptTimeoutMs / 4);
        _suspectAfterMs = Milliseconds(options.SuspectAfter);
        _minBackOffMs = Milliseconds(options.MinBackOff);
        _maxBackOffMs = Milliseconds(options.MaxBackOff);
        _firstGroup = NewGroup(GidOf(options.Group), options.Group, options.Nodes);
        _groups.Add(_firstGroup);
        _noGroup = NewGroup(0, "no group", options.Nodes);
        if (options.Controller is { } controller) _controller = NewGroup(0, controller, options.Nodes);
        _shards = new ShardState[options.Shards.ShardCount];
        for (int i = 0; i < _shards.Length; i++) _shards[i] = new ShardState(new ShardId(i), _firstGroup);
        _sender = new BatchSender(this, options, _shards.Length);
        _maps = new ShardMapTracker(this, options, _shards, _controller);
        _transactions = new TransactionCoordinator(this, options, _shards);
        _probePayload = _sender.EmptyRead();
    }

    /// <summary>The work to do. The driver executes and clears it, or replaces it with <see cref="SwapEffects"/>.</summary>
    public ClerkEffects Effects { get; private set; } = new();

    /// <summary>The latest time for the next call of <see cref="Advance"/>, in milliseconds; <see cref="long.MaxValue"/> if none is needed.</summary>
    public long NextWakeMs { get; private set; } = long.MaxValue;

    /// <summary>The number of operations without a result.</summary>
    public int Outstanding { get; private set; }

    /// <summary>The bytes of their keys and values.</summary>
    public long OutstandingBytes { get; private set; }

    /// <summary>The client's id in the replicas' session tables.</summary>
    public ClientId Client => _client;

    /// <summary>The node of <see cref="ClerkOptions.Group"/>'s leader as far as known, or null.</summary>
    public string? LeaderNode => _firstGroup.Locator.Leader?.Node;

    /// <summary>The node that last proved to lead the group of a shard; null if none is known.</summary>
    internal string? LeaderOf(ShardId shard) => _shards[shard.Value].Group.Locator.Leader?.Node;

    /// <summary>The number of the group that serves a shard, as far as known.</summary>
    internal int GroupOf(ShardId shard) => _shards[shard.Value].Group.Gid;

    /// <summary>The number of the newest configuration received from the controller; -1 before the first.</summary>
    public long ConfigurationNumber => _maps.Map?.Number ?? -1;

    /// <summary>The id of the newest attempt. Ids rise in the order of sending.</summary>
    internal long LastAttempt { get; private set; }

    internal List<GroupState> Groups => _groups;

    /// <summary>Whether operations wait for shards without a known owner.</summary>
    internal bool HasUnroutedWork => _noGroup.HasWork;

    internal long NextAttempt() => ++LastAttempt;

    /// <summary>Takes the effects and replaces them with an empty list.</summary>
    /// <param name="empty">An empty list.</param>
    /// <returns>The effects.</returns>
    public ClerkEffects SwapEffects(ClerkEffects empty)
    {
        ClerkEffects filled = Effects;
        Effects = empty;
        return filled;
    }

    /// <summary>Submits an operation. An invalid one is completed at once; others are sent by the next <see cref="Advance"/>.</summary>
    /// <param name="operation">A new operation.</param>
    /// <param name="nowMs">The current time.</param>
    public void Submit(ClerkOperation operation, long nowMs)
    {
        ArgumentNullException.ThrowIfNull(operation);
        if (operation.State != OperationState.New) throw new ArgumentException("An operation is submitted once.", nameof(operation));
        if (!Accept(operation)) return;
        ShardState shard = FirstShardOf(operation);
        if (!AcceptLoad(operation, shard, nowMs)) return;
        Outstanding++;
        OutstandingBytes += operation.Bytes;
        operation.TimeoutMs = TimeoutOf(operation);
        operation.DeadlineMs = nowMs + operation.TimeoutMs;
        _deadlines.Add(operation);
        if (operation.Scan is not null)
        {
            Begin(operation, nowMs);
            return;
        }

        if (operation.IsShared || _transactions.CanEnqueue(operation, nowMs)) _transactions.Begin(operation, nowMs);
        else Route(operation, shard, nowMs);
    }

    private void Route(ClerkOperation operation, ShardState shard, long nowMs)
    {
        operation.Shard = shard;
        if (!operation.IsRead)
        {
            operation.Sequence = ++_lastSequence;
            shard.Session.Add(operation);
        }

        if (operation.Kind == OperationKind.Fence) shard.OpenFences++;
        if (shard.NotBeforeMs > nowMs) ParkUntil(operation, shard.NotBeforeMs);
        else EnqueueBehindFences(operation, nowMs);
    }

    // Until the fence is applied, the evicted silo could still change a key that this operation reads or writes. So could a
    // write that has timed out, until the session's floor has passed it.
    private void EnqueueBehindFences(ClerkOperation operation, long nowMs)
    {
        bool isFenced = operation.Shard is { OpenFences: > 0 };
        if (operation.Kind == OperationKind.Fence || (!isFenced && operation.Shard?.Session.WouldOvertake(operation) != true))
        {
            Enqueue(operation);
            return;
        }

        operation.LastProblem = isFenced ? "its shard has not fenced an evicted silo yet" : "an earlier write of its key may still arrive";
        ParkUntil(operation, nowMs + LockPause(++operation.Refusals));
    }

    /// <summary>Ends an operation without reporting it. An attempt in flight may still take effect.</summary>
    /// <param name="operation">A submitted operation; ignored if it is complete.</param>
    public void Cancel(ClerkOperation operation)
    {
        ArgumentNullException.ThrowIfNull(operation);
        if (operation.State is OperationState.New or OperationState.Done) return;
        Leave(operation);
    }

    /// <summary>Ends all operations when the Clerk is disposed.</summary>
    public void Close()
    {
        FailAll(ClerkError.Disposed, "The Clerk was disposed.");
        NextWakeMs = long.MaxValue;
    }

    private void FailAll(ClerkError error, string message)
    {
        while (_deadlines.Count > 0) Fail(_deadlines.Peek(), error, message);
    }

    /// <summary>Handles timeouts and sends whatever can be sent.</summary>
    /// <param name="nowMs">The current time; never less than before.</param>
    public void Advance(long nowMs)
    {
        _described = null;
        Expire(nowMs);
        Unpark(nowMs);
        foreach (GroupState group in _groups)
        {
            RefuseLate(group, group.Writes, nowMs);
            RefuseLate(group, group.Reads, nowMs);
        }

        _transactions.Advance(nowMs);
        foreach (GroupState group in _groups)
        {
            GiveUpLateAttempts(group, nowMs);
            FreeSilentSlots(group, nowMs);
            ResendOldest(group, group.Writes, nowMs);
            ResendOldest(group, group.Reads, nowMs);
        }

        if (_mustReroute) Reroute(nowMs);
        _maps.AskController(nowMs);
        long next = Math.Min(_deadlines.NextMs, _parked.NextMs);
        _sender.BeginCalls(nowMs);
        foreach (GroupState group in _groups)
        {
            FindLeader(group, nowMs);
            _sender.Flush(group, group.Writes, nowMs);
            _sender.Flush(group, group.Reads, nowMs);
            next = Math.Min(next, NextTimeOf(group));
        }

        _sender.EndCalls();
        NextWakeMs = Math.Max(nowMs + 1, Math.Min(Math.Min(next, _transactions.ForgetAtMs), _maps.NextControllerTime()));
    }

    internal static int Milliseconds(TimeSpan time) => (int)time.TotalMilliseconds;

    private int Pause(int failures)
    {
        int pause = failures > 20 ? _maxBackOffMs : (int)Math.Min((long)_minBackOffMs << Math.Max(0, failures - 1), _maxBackOffMs);
        return Math.Max(1, (int)(pause * (0.5 + _random.NextDouble())));
    }

    // A shard's move is complete within milliseconds, unless a group has a problem. The first retries are therefore quick, and later ones
    // increasingly rare.
    private int ShardPause(int refusals) => Pause(Math.Max(1, refusals - (DoubtAfterRefusals - 1)));

    private void Expire(long nowMs)
    {
        while (_deadlines.NextMs <= nowMs) FailByDeadline(_deadlines.Peek(), nowMs);
    }

    private void Unpark(long nowMs)
    {
        while (_parked.NextMs <= nowMs)
        {
            ClerkOperation operation = _parked.Peek();
            _parked.Remove(operation);
            if (operation.Gather is not null) Split(operation, nowMs);
            else if (operation.Run is { } run) _transactions.BeginRound(run, nowMs);
            else if (operation is ScanPart part && IsOutdated(part)) Dissolve(part, nowMs);
            else EnqueueBehindFences(operation, nowMs);
        }
    }

    // Most locks last for two round trips.
    internal int LockPause(int refusals) => 1 + (int)(_random.NextDouble() * (1 << Math.Min(refusals, 6)));

    /// <summary>Submits one request of a transaction. The limits of outstanding operations do not refuse it.</summary>
    internal void SubmitPart(TransactionPart part, ShardState shard, long deadlineMs, long nowMs)
    {
        part.Bytes = Math.Max(part.Bytes, part.Key.Length + part.Value.Length);
        Outstanding++;
        OutstandingBytes += part.Bytes;
        (part.DeadlineMs, part.TimeoutMs) = (deadlineMs, part.Whole?.Whole.TimeoutMs ?? _timeoutMs);
        _deadlines.Add(part);
        Route(part, shard, nowMs);
    }
}
