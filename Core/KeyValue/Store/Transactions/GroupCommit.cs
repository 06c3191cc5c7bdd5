using static Quorleans.KeyValue.Store.CachedResult;

namespace Quorleans.KeyValue.Store;

/// <summary>Executes the <see cref="GroupTransaction"/>s of a batch, one at a time. <see cref="Shard"/> does that exactly once.</summary>
/// <remarks>
/// The destination of a move replays the operations of one shard, without the others. So no shard that is being exported takes part.
/// </remarks>
internal sealed class GroupCommit(ShardFunction shards, KeyValueLimits limits) : IGroupCommit
{
    private readonly List<Shard> _used = [];
    private readonly List<(Shard Shard, int Start, int End, bool NeedsPlan)> _steps = [];
    private readonly ResultBatchBuilder _results = new();
    private readonly PayloadWriter _part = new();
    private readonly QueueAppender _queues = new(shards);
    private StoreState? _state;
    private int _operation;
    private long _nowMs;
    private long? _declined;

    /// <summary>Begins a batch, before any of its <paramref name="count"/> admitted operations has changed the state.</summary>
    public void Begin(StoreState state, ReadOnlySpan<byte> payload, int count, long nowMs)
    {
        (_state, _nowMs) = (state, nowMs);
        _queues.Number(state, payload, count, needs: null);
    }

    /// <summary>Selects an operation by its position in the batch.</summary>
    /// <returns>Null if its shard moves.</returns>
    public GroupCommit? At(int operation, int home)
    {
        _operation = operation;
        return _state!.Phases[home] == ShardPhase.Serving ? this : null;
    }

    /// <summary>Ends the batch, so that a replaced state does not stay in memory.</summary>
    public void End()
    {
        _state = null;
        _used.Clear();
        _steps.Clear();
    }

    /// <summary>Selects the branch, and checks that all its operations can be executed. Changes no shard.</summary>
    public TransactionPlan Plan(ClientId client, ReadOnlySpan<byte> value)
    {
        ReadOnlySpan<byte> body = GroupTransaction.BodyOf(value);
        _used.Clear();
        _steps.Clear();
        _declined = null;
        TransactionPlan plan = new() { Holds = true, IsExact = true };
        TransactionReader reader = new(body);
        for (int left = reader.Count(); left > 0; left--)
        {
            reader.ReadCompare(out TransactionCompareView compare);
            if (Use(compare.Key, client, body) is not { } shard) return plan;
            long version = shard.KeySpace.Read(compare.Key, compare.Target == CompareTarget.Value, out ReadOnlySpan<byte> stored);
            plan.Holds &= compare.Holds(version, stored);
        }

        for (int left = plan.Holds ? 0 : reader.Count(); left > 0; left--) reader.ReadStep(out _);
        (plan.Count, plan.Start) = (reader.Count(), reader.Position);
        for (int i = 0; i < plan.Count; i++)
        {
            int start = reader.Position;
            reader.ReadStep(out OperationView step);
            if (Use(step.Key, client, body) is not { } shard) return plan;
            _steps.Add((shard, start, reader.Position, OperationTable.Of(step.Kind) is { MayFail: true } or { UsesValue: true }));
        }

        foreach (Shard shard in _used)
        {
            TransactionPlan part = PlanPart(shard, body);
            if (part.Problem != OperationStatus.None) return plan with { Problem = part.Problem, ResultBytes = 0 };
            plan.ResultBytes += part.ResultBytes;
        }

        // In a two-phase commit each shard may return this much.
        if (plan.ResultBytes > limits.MaxTransactionResultBodyBytes) (_declined, plan.ResultBytes) = (0, 0);
        return plan;
    }

    /// <inheritdoc/>
    public CachedResult Run(ClientId client, ReadOnlySpan<byte> value, in TransactionPlan plan)
    {
        if (_declined is { } reason) return Done(OperationStatus.NotFound, reason);
        _results.Begin(plan.Count);
        TransactionReader reader = new(GroupTransaction.BodyOf(value), plan.Start);
        RoutedSteps routed = new(value);
        for (int i = 0; i < plan.Count; i++)
        {
            reader.ReadStep(out OperationView step);
            KeySpace keys = _steps[i].Shard.KeySpace;
            if (plan.Holds && routed.Index < i) routed.MoveNext();
            if (routed.Index == i && _queues.TryAppend(_state!, _operation, routed, keys, client)) _results.Add(OperationStatus.Ok, 0);
            else _results.Add(step.Kind, keys.Execute(step, limits.MaxValueBytes));
        }

        foreach (Shard shard in _used) shard.Items.SealTail();
        return Done(plan.Holds ? OperationStatus.Ok : OperationStatus.CompareFailed, 0) with { Body = _results.ToArray() };
    }

    /// <summary>Returns the shard of a key; null if the transaction must be declined.</summary>
    private Shard? Use(ReadOnlySpan<byte> key, ClientId client, ReadOnlySpan<byte> body)
    {
        int id = shards.Of(key).Value;
        Shard shard = _state!.Shards[id];
        if (_used.Contains(shard)) return shard;
        if (_state.Phases[id] != ShardPhase.Serving) _declined = GroupTransaction.Unavailable + id;
        else if (shard.Sessions.IsFenced(client)) _declined = 0;
        else if (shard.KeySpace.Locks.FindLockOf(body, shard.Expiry) is not null) _declined = GroupTransaction.Locked;
        if (_declined is not null) return null;
        shard.KeySpace.TimeMs = _nowMs;
        _used.Add(shard);
        return shard;
    }

    private TransactionPlan PlanPart(Shard shard, ReadOnlySpan<byte> body)
    {
        (int count, bool needsPlan) = (0, false);
        foreach (var step in _steps)
            if (step.Shard == shard) (count, needsPlan) = (count + 1, needsPlan || step.NeedsPlan);
        if (!needsPlan) return new TransactionPlan { ResultBytes = TransactionExecutor.ResultBytes(0, count) };
        _part.Clear();
        foreach (var step in _steps)
            if (step.Shard == shard) _part.Raw(body[step.Start..step.End]);
        TransactionPlan plan = new() { Holds = true, Count = count };
        new TransactionExecutor(shard.KeySpace, limits).Rehearse(_part.Written, ref plan);
        return plan;
    }
}
