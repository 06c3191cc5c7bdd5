namespace Quorleans.KeyValue.Store;

/// <summary>
/// The hand-off of shards between groups (copy, catch up, freeze, activate, release) as rules on the replicated state. Each step checks the move, the
/// attempt and the shard's phase, so late, repeated and reordered steps have no effect.
/// </summary>
/// <param name="self">The group to which the state belongs.</param>
/// <param name="shardFunction">The cluster's shard function.</param>
/// <param name="limits">The cluster's limits.</param>
/// <param name="sizes">The maximum sizes of the steps.</param>
internal sealed partial class ShardHandoff(GroupRef self, ShardFunction shardFunction, KeyValueLimits limits, HandoffLimits sizes)
{
    /// <summary>The views from which this replica copies shards. Not replicated.</summary>
    private readonly ExportView?[] _views = new ExportView?[shardFunction.ShardCount];

    /// <summary>The attempts that destinations have reported as failed. Not replicated.</summary>
    private readonly int[] _failed = new int[shardFunction.ShardCount];

    /// <summary>The client id of operations that only advance time, and of the steps of tails.</summary>
    private static readonly ClientId TimeKeeper = new(1);

    /// <summary>The group to which the state belongs.</summary>
    public GroupRef Self { get; } = self;

    /// <summary>Returns the operations that destinations have not received yet, and that a checkpoint should move to disk.</summary>
    public UnstoredOperations[] BeginStoringBacklogs()
    {
        List<UnstoredOperations> unstored = [];
        foreach (ExportView? view in _views)
            if (view?.Operations.BeginStoring() is { } operations) unstored.Add(operations);
        return [.. unstored];
    }

    /// <summary>The stored items that the views keep on disk.</summary>
    public IEnumerable<StoredItems> ExportedItems
    {
        get
        {
            foreach (ExportView? view in _views)
                if (view?.Image.Cache.Stored is { } items) yield return items;
        }
    }

    /// <summary>The memory that only the views keep in use, and the highest <see cref="OperationBacklog.Fill"/>.</summary>
    public (long PinnedBytes, double Fill) MeasureViews()
    {
        (long pinned, double fill) = (0, 0);
        foreach (ExportView? view in _views)
        {
            if (view is null) continue;
            pinned += view.PinnedBytes + view.Operations.MemoryBytes;
            fill = Math.Max(fill, view.Operations.Fill);
        }

        return (pinned, fill);
    }

    /// <summary>Clears everything that is not replicated. Called when the state was replaced.</summary>
    public void Reset()
    {
        for (int i = 0; i < _views.Length; i++) DropView(i);
        Array.Clear(_failed);
    }

    private void DropView(int shard)
    {
        _views[shard]?.Dispose();
        _views[shard] = null;
    }

    /// <summary>Applies a step.</summary>
    /// <param name="state">The state.</param>
    /// <param name="command">The step, already validated.</param>
    /// <param name="index">The entry's index.</param>
    /// <param name="nowMs">The entry's log time.</param>
    public HandoffOutcome Apply(StoreState state, in HandoffCommand command, long index, long nowMs)
    {
        ShardMove move = command.Move;
        int shard = move.Shard.Value;
        if ((uint)shard >= (uint)state.Slots.Length) return HandoffOutcome.Ignored;
        bool isSource = command.Kind <= HandoffKind.Release;
        if (Self != (isSource ? move.From : move.To)) return HandoffOutcome.Ignored;

        ShardSlot slot = state.Slots[shard];
        switch (command.Kind)
        {
            case HandoffKind.ExportBegin:
                return BeginExport(state, slot, move, command.Attempt, index);
            case HandoffKind.ExportAbort:
                return AbortExport(state, slot, move);
            case HandoffKind.Freeze:
                return Freeze(state, slot, move, command.Attempt, index, nowMs);
            case HandoffKind.Release:
                return Release(state, slot, move);
            case HandoffKind.ImportBegin:
                return BeginImport(state, slot, command);
            case HandoffKind.ImportCancel:
                return CancelImport(state, slot, move);
            case HandoffKind.ActivateEmpty:
                return ActivateEmpty(state, slot, move);
            case HandoffKind.ImportChunk:
                return IsImporting(state, slot, command) ? TakeChunk(slot, command) : HandoffOutcome.Ignored;
            case HandoffKind.ImportDelta:
                return IsImporting(state, slot, command) ? TakeDelta(slot, command) : HandoffOutcome.Ignored;
            default:
                return IsImporting(state, slot, command) ? Activate(state, slot, command, nowMs) : HandoffOutcome.Ignored;
        }
    }

    /// <summary>Validates a step's content before it is logged.</summary>
    /// <param name="command">The step.</param>
    /// <returns>The error, or null.</returns>
    public string? Check(in HandoffCommand command) => Check(command, out _);

    /// <summary>Validates a step's content before it is logged.</summary>
    /// <param name="command">The step.</param>
    /// <param name="version">The cluster version that the content needs.</param>
    /// <returns>The error, or null.</returns>
    public string? Check(in HandoffCommand command, out int version)
    {
        version = ClusterFormats.First;
        if (command.Move.Shard.Value >= shardFunction.ShardCount)
            return $"Shard {command.Move.Shard} is not one of the {shardFunction.ShardCount} that there are.";
        string? problem = command.Kind switch
        {
            HandoffKind.ImportChunk => CheckChunk(command.Content, out version),
            HandoffKind.ImportDelta or HandoffKind.Activate => CheckOperations(command.Content, command.To - command.From, ref version),
            _ => null,
        };
        return problem is null ? null : $"The hand-off command {command.Kind} is malformed: {problem}.";
    }

    /// <summary>Records an operation on an exported shard for the destination.</summary>
    public void Record(int shard, long timeMs, ClientId client, ReadOnlySpan<byte> operation, int version, long valueBytes, bool usesFiles)
    {
        if (_views[shard] is not { } view) return;

        // Groups raise their versions at different times. The destination must execute a step of a commit by the source's rules.
        bool needsRules = version >= ClusterFormats.Holds && operation[0] == (byte)OperationKind.CommitStep;
        int rules = needsRules ? ClusterFormats.Holds : 0;
        view.Record(timeMs, client, rules, operation, valueBytes);
        if (view.Operations.IsOverrun(usesFiles)) DropView(shard);
    }

    /// <summary>Records for the destination that time has passed on an exported shard.</summary>
    public void Record(int shard, long timeMs, in TimePassed passed, int limit, bool usesFiles)
    {
        if (_views[shard] is null) return;
        var operation = new PayloadWriter(64);
        operation.Byte((byte)OperationKind.PassTime);
        operation.Varint(1L);
        operation.Varint(1L);
        operation.Varint(0L);
        // The format requires a key for each operation.
        operation.Bytes("time"u8);
        var value = new PayloadWriter(24);
        passed.Write(value);
        OperationCodec.Write(operation, OperationTable.Of(OperationKind.PassTime), limit, value.Written);
        Record(shard, timeMs, TimeKeeper, operation.Written, ClusterFormats.Expiry, valueBytes: 0, usesFiles);
    }

    /// <summary>Records a step of an exported shard's tail for the destination.</summary>
    public void Record(int shard, long timeMs, in TailStep step, bool usesFiles) =>
        Record(shard, timeMs, TimeKeeper, step.Encode(), ClusterFormats.Tails, valueBytes: 0, usesFiles);

    /// <summary>Answers that this group does not serve the shard, with the owner.</summary>
    public void Refuse(StoreState state, int shard, ResultBatchBuilder results)
    {
        ShardSlot slot = state.Slots[shard];
        if (state.Phases[shard] == ShardPhase.Frozen)
            results.AddOwner(OperationStatus.Moving, new OwnerHint(slot.Owner.Gid, slot.OwnerEpoch, sizes.MovingRetryMs));
        else if (slot.Owner.IsNone)
            results.Add(OperationStatus.WrongShard, 0);
        else
            results.AddOwner(OperationStatus.WrongShard, new OwnerHint(slot.Owner.Gid, slot.OwnerEpoch, 0));
    }
}
