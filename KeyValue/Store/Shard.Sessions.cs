using System.Runtime.CompilerServices;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

internal sealed partial class Shard
{
    private readonly SessionTable _sessions;

    /// <summary>The number of clients with a session.</summary>
    public int SessionCount => _sessions.Count;

    /// <summary>The number of cached results in all sessions.</summary>
    public int Results { get; private set; }

    /// <summary>
    /// Applies a write exactly once (dissertation §6.3, with a session for each client and shard). A completed write is not repeated: its answer is
    /// returned again. An acknowledged write, one past its deadline, or one over a limit is refused.
    /// </summary>
    /// <param name="client">The sender.</param>
    /// <param name="operation">The write.</param>
    /// <param name="nowMs">The entry's log time.</param>
    /// <param name="limits">The cluster's limits.</param>
    /// <param name="version">The cluster version of the group that logged the write.</param>
    /// <returns>Its status and version, and the results of a completed transaction.</returns>
    public CachedResult Apply(ClientId client, in WriteOperationView operation, long nowMs, KeyValueLimits limits, int version)
    {
        _timeMs = nowMs;
        if (operation.Kind == OperationKind.PassTime)
        {
            var reader = new PayloadReader(operation.Value);
            PassTime(nowMs, TimePassed.Read(ref reader), (int)operation.Number);
            return default;
        }

        if (operation.Kind == OperationKind.Fence) return Fence(operation.Value);
        ref Session session = ref _sessions.FindForUpdate(client);
        bool isNew = Unsafe.IsNullRef(in session);
        if (!isNew)
        {
            if (operation.Sequence <= session.Floor) return Done(OperationStatus.Stale, 0);
            if (operation.Floor > session.Floor) RaiseFloor(client, ref session, operation.Floor);
            if (session.TryGet(operation.Sequence, out CachedResult before)) return before;
        }

        long deadline = operation.DeadlineMs == 0 ? Session.NoDeadline : operation.DeadlineMs;
        if (nowMs > deadline)
        {
            // The result would still be stored, so its absence proves that the operation was not executed.
            bool wouldBeHere = deadline >= nowMs - limits.ResultRetentionMs;
            return Done(wouldBeHere ? OperationStatus.DeadlinePassed : OperationStatus.Stale, 0);
        }

        bool isLocked = false;
        CommitStep step = default;
        bool isStep = operation.Kind == OperationKind.CommitStep;
        if (isStep) Invariant.Check(CommitStep.Read(operation.Operation, out step) is null, "a committed step of a transaction is malformed");
        // A write from before the fence has returned its result above. The steps after a decision only finish a transaction.
        if (step.Phase <= CommitPhase.Decide && IsFenced(client)) return Done(OperationStatus.Evicted, 0);
        if (FindLock(operation, step) is { } held && !(step.Phase == CommitPhase.Decide && IsAborted(step)))
        {
            if (step.Phase != CommitPhase.TryPrepare) return Done(OperationStatus.Busy, 0) with { Body = held };
            isLocked = true;
        }

        bool isTransaction = operation.Kind == OperationKind.Transaction;
        ReadOnlySpan<byte> body = operation.Value;
        TransactionPlan plan = isLocked ? default
            : isStep ? Plan(step, ref body, limits)
            : isTransaction ? Plan(operation.Value, limits)
            : OperationTable.Of(operation.Kind).ReturnsValue ? Plan(operation.Operation, limits)
            : default;
        if (isStep && Transactions?.HasRoomFor(step.Phase) == false) return Done(OperationStatus.Busy, 0);
        if (isNew)
        {
            if (_sessions.Count - Fences >= limits.MaxSessionsPerShard) return Done(OperationStatus.Busy, 0);
            session = ref AddSession(client, operation.Floor);
        }
        else if (session.Count >= limits.MaxSessionResults || !HasRoom(session, body, ref plan, limits))
        {
            return Done(OperationStatus.Busy, 0);
        }

        CachedResult done = plan.Problem != OperationStatus.None ? Done(plan.Problem, 0)
            : isLocked ? Done(OperationStatus.NotFound, 0)
            : isStep ? Take(step, body, plan, limits, client, version)
            : isTransaction ? Run(operation.Value, plan, limits)
            : Execute(operation, limits);
        CachedResult result = done with { Sequence = operation.Sequence, DeadlineMs = deadline };
        bool later = deadline > session.LatestDeadlineMs;
        if (later) Digest -= session.Hash(client);
        session.Add(_sessions.Owner, result);
        if (later) Digest += session.Hash(client);
        Digest += StrongHash.OfResult(client, result);
        Results++;
        _bodyBytes += result.BodyBytes;
        return result;
    }

    /// <summary>Continues to remove sessions and results that no retry can need, in client order.</summary>
    /// <param name="after">The last client examined; none at the beginning. Updated.</param>
    /// <param name="cutoffMs">Log time minus the retention.</param>
    /// <param name="budget">The number of elements to examine, reduced by the number examined.</param>
    /// <returns>Whether the end of the shard was reached.</returns>
    public bool Sweep(ref ClientId after, long cutoffMs, ref int budget)
    {
        Transactions?.DropLate(TransactionTable.Aborted, cutoffMs);
        Transactions?.DropLate(TransactionTable.Results, cutoffMs);
        if (Transactions is { IsEmpty: true }) Transactions = null;
        while (budget > 0)
        {
            SessionTable.Cursor cursor = _sessions.SeekAfter(after);
            // Fences come last, and do not expire.
            if (cursor.IsEnd || cursor.Session.Floor == Session.FenceFloor) return true;
            ref readonly Session session = ref cursor.Session;
            after = cursor.Client;
            budget -= 1 + session.Count / 16;
            if (session.IsOver(cutoffMs)) RemoveSession(after, session);
            else if (session.HasExpired(cutoffMs)) DropExpired(after, cutoffMs);
        }

        return false;
    }

    /// <summary>The part of <see cref="Digest"/> that belongs to the items. The time depends on the number of sessions.</summary>
    public UInt128 SumItemHashes()
    {
        UInt128 sum = Digest;
        for (SessionTable.Cursor cursor = _sessions.SeekAfter(default); !cursor.IsEnd; cursor.MoveNext())
        {
            sum -= cursor.Session.Hash(cursor.Client);
            foreach (ref readonly CachedResult result in cursor.Session.Results) sum -= StrongHash.OfResult(cursor.Client, result);
        }

        return sum;
    }

    /// <summary>Finds a client's session for reading.</summary>
    /// <returns>The session, or a null reference. Valid until the next change.</returns>
    public ref readonly Session FindSession(ClientId client) => ref _sessions.Find(client);

    /// <summary>Starts reading the sessions after a client, in client order. Without a client, it starts at the beginning.</summary>
    public SessionTable.Cursor SeekSessionsAfter(ClientId client) => _sessions.SeekAfter(client);

    private CachedResult Execute(in WriteOperationView operation, KeyValueLimits limits)
    {
        OperationReply reply = ExecuteOnKey(operation.Operation, limits.MaxValueBytes);
        bool returnsValue = reply.Status == OperationStatus.Ok && OperationTable.Of(operation.Kind).ReturnsValue;
        return new CachedResult(0, reply.Version, 0, reply.Status, returnsValue ? reply.Value.ToArray() : null);
    }

    /// <summary>
    /// Whether the session has space for an operation's results. All replicas must decide the same, so an estimate above the limit is replaced by the
    /// exact size.
    /// </summary>
    private bool HasRoom(in Session session, ReadOnlySpan<byte> body, ref TransactionPlan plan, KeyValueLimits limits)
    {
        long room = limits.MaxSessionResultBytes - session.BodyBytes;
        if (plan.ResultBytes > room && !plan.IsExact) Rehearse(body, ref plan, limits);
        return plan.ResultBytes <= room;
    }

    private ref Session AddSession(ClientId client, long floor)
    {
        ref Session session = ref _sessions.GetOrAdd(client, out _);
        session = new Session(floor, 0);
        Digest += session.Hash(client);
        return ref session;
    }

    private void RaiseFloor(ClientId client, ref Session session, long floor)
    {
        Digest -= session.Hash(client);
        int acknowledged = session.RaiseFloor(floor);
        foreach (ref readonly CachedResult result in session.Results[..acknowledged]) Digest -= StrongHash.OfResult(client, result);
        _bodyBytes -= session.BodyBytes;
        session.DropFirst(acknowledged);
        _bodyBytes += session.BodyBytes;
        Results -= acknowledged;
        Digest += session.Hash(client);
    }

    private void DropExpired(ClientId client, long cutoffMs)
    {
        ref Session session = ref _sessions.FindForUpdate(client);
        int before = session.Count;
        _bodyBytes -= session.BodyBytes;
        Digest -= session.DropExpired(client, cutoffMs);
        _bodyBytes += session.BodyBytes;
        Results -= before - session.Count;
    }

    private void RemoveSession(ClientId client, in Session session)
    {
        Digest -= session.Hash(client);
        foreach (ref readonly CachedResult result in session.Results) Digest -= StrongHash.OfResult(client, result);
        Results -= session.Count;
        _bodyBytes -= session.BodyBytes;
        _sessions.Remove(client);
    }
}
