using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

public sealed partial class KeyValueStateMachine
{
    private readonly ShardHandoff _handoff;
    private readonly ShardStatus[] _described;

    /// <summary>The group to which the state belongs.</summary>
    public GroupRef Self => _handoff.Self;

    /// <summary>Describes all shards, by number. Called on the thread that applies entries.</summary>
    public ShardStatus[] DescribeShards()
    {
        var statuses = new ShardStatus[_state.Shards.Length];
        for (int i = 0; i < statuses.Length; i++) statuses[i] = _handoff.Describe(_state, i);
        return statuses;
    }

    /// <summary>
    /// Describes all shards, by number, for the driver of hand-offs, which asks after every step. For shards without a move the previous description
    /// is returned, even if their keys, bytes and seals have changed. Called on the thread that applies entries.
    /// </summary>
    public ShardStatus[] DescribeMoves()
    {
        for (int i = 0; i < _described.Length; i++)
        {
            if (!IsAtRest(i, _described[i])) _described[i] = _handoff.Describe(_state, i);
        }

        return [.. _described];
    }

    /// <summary>Describes one shard. Called on the thread that applies entries.</summary>
    /// <param name="shard">The shard.</param>
    public ShardStatus DescribeShard(ShardId shard) => _handoff.Describe(_state, shard.Value);

    /// <summary>The used share of the fullest buffer of an export.</summary>
    internal double BacklogFill => _handoff.MeasureViews().Fill;

    /// <summary>Returns the operations on exported shards that a checkpoint should move to disk.</summary>
    internal UnstoredOperations[] BeginStoringBacklogs() => _handoff.BeginStoringBacklogs();

    private void RecordForExport(int shard, long timeMs, ClientId client, ReadOnlySpan<byte> encoded, in WriteOperationView operation)
    {
        long valueBytes = UsesFiles ? Needs.CountValueBytes(_state.Shards[shard], operation) : 0;
        _handoff.Record(shard, timeMs, client, encoded, _state.Version, valueBytes, UsesFiles);
    }

    private bool IsAtRest(int shard, ShardStatus? before)
    {
        ShardSlot slot = _state.Slots[shard];
        return before is not null && before.Phase == _state.Phases[shard] && before.Phase is ShardPhase.Absent or ShardPhase.Serving or ShardPhase.Released
            && before.Move == slot.Move && before.Aborted == slot.Aborted && before.Epoch == slot.Epoch && before.Owner == slot.Owner && before.OwnerEpoch == slot.OwnerEpoch;
    }

    private ReadOnlyMemory<byte> ApplyHandoff(in LogEntry entry, bool wantResult)
    {
        ValidationError error = HandoffCommand.Read(entry.Payload.Span, out HandoffCommand command);
        string? problem = error.IsError ? error.Message : _handoff.Check(command);
        Invariant.Check(problem is null, $"the committed entry {entry.Index} cannot be applied: {problem}");
        _handoff.UsesFiles = UsesFiles;
        HandoffOutcome outcome = _handoff.Apply(_state, command, entry.Index.Value, entry.Time.Milliseconds);
        TellShard(command.Move.Shard.Value);
        _state.Sweep(1, _limits.ResultRetentionMs);
        return wantResult ? new byte[] { KeyValueCodec.HandoffResult, KeyValueCodec.FirstVersion, (byte)outcome } : default;
    }

    private ReadOnlyMemory<byte> AnswerHandoff(ReadOnlyMemory<byte> payload)
    {
        ValidationError error = PullRequest.Read(payload, out PullRequest request);
        if (error.IsError) throw new ArgumentException(error.Message, nameof(payload));
        return _handoff.Answer(_state, request).Encode();
    }

    private string? ValidateHandoff(ReadOnlyMemory<byte> payload, bool isQuery)
    {
        if (isQuery) return PullRequest.Read(payload, out _).Message;
        ValidationError error = HandoffCommand.Read(payload.Span, out HandoffCommand command);
        if (error.IsError) return error.Message;
        return _handoff.Check(command, out int needed) ?? ClusterFormats.Refusal(Math.Max(needed, VersionNeededBy(payload.Span)), ClusterVersion);
    }
}
