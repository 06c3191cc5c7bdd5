using Quorleans.Raft;
using static Quorleans.KeyValue.Store.CachedResult;

namespace Quorleans.KeyValue.Store;

/// <summary>One write that a shard has not executed yet. It hides the differences between the kinds of writes from the shard.</summary>
/// <remarks>
/// Call <see cref="CheckLocks"/>, <see cref="Plan"/> and <see cref="Run"/> in this order. Only the last one changes keys, so the shard
/// can refuse the write until then.
/// </remarks>
internal ref struct ShardWrite
{
    private readonly KeySpace _keys;
    private readonly KeyValueLimits _limits;
    private readonly ClientId _client;
    private readonly WriteOperationView _write;
    private readonly IGroupCommit? _group;
    private readonly CommitStep _step;
    private WriteKind _kind;
    private TransactionPlan _plan;

    // The transaction that the plan refers to. A commit takes it from the shard's prepared transactions.
    private ReadOnlySpan<byte> _body;

    public ShardWrite(KeySpace keys, KeyValueLimits limits, ClientId client, scoped in WriteOperationView write, IGroupCommit? group)
    {
        _keys = keys;
        _limits = limits;
        _client = client;
        _write = write;
        _group = group;
        _body = write.Value;
        _kind = KindOf(write.Kind);
        if (_kind == WriteKind.Step)
            Invariant.Check(CommitStep.Read(write.Operation, out _step) is null, "a committed step of a transaction is malformed");
    }

    private enum WriteKind
    {
        /// <summary>One operation whose result is only a status and a version, such as a put.</summary>
        Plain,

        /// <summary>One operation whose result has a value, which needs room in the session.</summary>
        ReturnsValue,

        /// <summary>A transaction within this shard.</summary>
        Transaction,

        /// <summary>A one-phase commit over several shards of this group.</summary>
        GroupTransaction,

        /// <summary>A step of a two-phase commit.</summary>
        Step,

        /// <summary>A <see cref="CommitPhase.TryPrepare"/> that has met a lock. It fails instead of waiting.</summary>
        LockedOut,
    }

    /// <summary>The step of a two-phase commit. Other writes have the phase <see cref="CommitPhase.None"/>.</summary>
    public readonly CommitStep Step => _step;

    /// <summary>Whether the write only finishes a transaction, which even a fenced client may do.</summary>
    public readonly bool FollowsDecision => _step.Phase > CommitPhase.Decide;

    /// <summary>Whether <see cref="Run"/> executes <see cref="Step"/>.</summary>
    public readonly bool TakesStep => _kind == WriteKind.Step && _plan.Problem == OperationStatus.None;

    /// <summary>False for a step whose record would exceed the limit of the shard's transactions.</summary>
    public readonly bool FitsTransactionTable =>
        _write.Kind != OperationKind.CommitStep || _keys.Locks.Table?.HasRoomFor(_step.Phase) != false;

    private readonly TransactionExecutor Executor => new(_keys, _limits);

    private readonly CommitParticipant Participant => new(_keys, _limits);

    /// <summary>Returns the description of a lock for which the write must wait; null if it can get its result at once.</summary>
    public byte[]? CheckLocks()
    {
        if (_keys.Locks.FindLock(_write, _step, _keys.Expiry) is not { } holder) return null;
        switch (_step.Phase)
        {
            case CommitPhase.Decide when Participant.IsAborted(_step):
                // An aborted transaction touches no key.
                return null;
            case CommitPhase.TryPrepare:
                _kind = WriteKind.LockedOut;
                return null;
            default:
                return holder;
        }
    }

    /// <summary>Finds the outcome of the comparisons, and the size of the result.</summary>
    public void Plan() => _plan = _kind switch
    {
        WriteKind.ReturnsValue => Executor.Plan(_write.Operation),
        WriteKind.Transaction => Executor.Plan(_body),
        WriteKind.GroupTransaction when _group is not null => _group.Plan(_client, _body),
        WriteKind.Step => Participant.Plan(_step, ref _body),
        _ => default,
    };

    /// <summary>Whether a session can keep the planned result beside its others.</summary>
    public bool FitsSession(in Session session) =>
        session.Count < _limits.MaxSessionResults && Executor.Fits(_body, ref _plan, _limits.MaxSessionResultBytes - session.BodyBytes);

    /// <summary>Executes the plan.</summary>
    /// <param name="version">The cluster version of the group that logged the write.</param>
    public readonly CachedResult Run(int version)
    {
        if (_plan.Problem != OperationStatus.None) return Done(_plan.Problem, 0);
        return _kind switch
        {
            WriteKind.Transaction => Executor.Run(_body, _plan),
            WriteKind.GroupTransaction => _group?.Run(_client, _body, _plan) ?? IGroupCommit.Decline(_keys.Items.Id),
            WriteKind.Step => Participant.Take(_step, _body, _plan, _client, version),
            WriteKind.LockedOut => Done(OperationStatus.NotFound, 0),
            _ => RunOperation(),
        };
    }

    private static WriteKind KindOf(OperationKind kind) => kind switch
    {
        OperationKind.Transaction => WriteKind.Transaction,
        OperationKind.GroupTransaction => WriteKind.GroupTransaction,
        OperationKind.CommitStep => WriteKind.Step,
        _ => OperationTable.Of(kind).ReturnsValue ? WriteKind.ReturnsValue : WriteKind.Plain,
    };

    private readonly CachedResult RunOperation()
    {
        OperationReply reply = _keys.Execute(_write.Operation, _limits.MaxValueBytes);
        bool returnsValue = reply.Status == OperationStatus.Ok && _kind == WriteKind.ReturnsValue;
        return new CachedResult(0, reply.Version, 0, reply.Status, returnsValue ? reply.Value.ToArray() : null);
    }
}
