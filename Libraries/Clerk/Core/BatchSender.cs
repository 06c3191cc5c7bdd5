using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Sends a batch at once if none is in flight; otherwise collects operations for the next one.</summary>
internal sealed class BatchSender(ClerkCore clerk, ClerkOptions options, int shardCount)
{
    // From this size on, the cost of the call is a fraction of that of its operations.
    private const int SmallCall = 64;

    private readonly List<ClerkOperation> _batch = [];
    private readonly List<NodeGate> _gates = [], _readGates = [];
    private readonly WriteBatchBuilder _writeBuilder = new(options.Limits);
    private readonly ReadBatchBuilder _readBuilder = new(options.Limits);

    /// <summary>A batch without reads, which only asks who leads.</summary>
    internal byte[] EmptyRead()
    {
        _readBuilder.Begin();
        return _readBuilder.ToArray();
    }

    // A second batch in flight keeps the disks busy during a round trip. Batches of other groups have the same effect, because groups share
    // the nodes' logs. One batch of twice the size is then cheaper.
    internal bool CanSend(GroupState group, Lane lane)
    {
        if (!options.Batching) return !group.Locator.IsSuspect;
        if (lane.InFlight >= options.MaxBatchesInFlight) return false;
        NodeGate gate = GateOf(group.Locator.Leader!, lane.Kind);
        if (gate.IsBusy && gate.Holding > 0) return CanJoin(lane, gate);
        if (lane.Kind != AttemptKind.Write) return lane.InFlight == 0 || ReadsInFlight() < options.MaxBatchesInFlight;
        return CanJoin(lane, gate) || CanCall(gate);
    }

    internal void OnAnswered(ClerkAttempt attempt, long nowMs)
    {
        if (clerk.Groups.Count > 1 && attempt.Count > 0) GateOf(attempt.Replica, attempt.Kind).RoundTrips.Add(nowMs - attempt.SentMs);
    }

    private static bool CanJoin(Lane lane, NodeGate gate) => gate.Current is { } call && lane.LastCall != call;

    // Each leading node has one call in flight; a node that leads all groups may have as many as there may be batches. The more nodes lead,
    // the fewer operations each call contains, and the calls are expensive. So while many operations are in flight, a small call waits
    // until another one is answered, and the largest goes first.
    private bool CanCall(NodeGate gate)
    {
        // A second call costs as many messages and syncs as the first. So a few late writes wait and join the next large call.
        if (2 * gate.Waiting < gate.HoldingOperations) return false;
        int calls = 0, operations = 0, fullest = 0;
        foreach (NodeGate other in _gates)
        {
            calls += other.Holding;
            operations += other.HoldingOperations;
            if (other.Holding == 0) fullest = Math.Max(fullest, other.Waiting);
        }

        bool isFree = calls < options.MaxBatchesInFlight;
        if (operations < SmallCall) return isFree || gate.Holding == 0;
        if (gate.Holding > 0) return isFree && fullest == 0;
        return gate.Waiting >= SmallCall || (isFree && gate.Waiting == fullest);
    }

    /// <summary>Begins a pass over all lanes. Until <see cref="EndCalls"/>, batches for the same node share a call.</summary>
    internal void BeginCalls(long nowMs)
    {
        foreach (NodeGate gate in _gates) gate.Expire(nowMs);
        foreach (NodeGate gate in _readGates) gate.Expire(nowMs);
        foreach (NodeGate gate in _gates) gate.Waiting = 0;
        foreach (GroupState group in clerk.Groups)
            if (group.Writes.Queue.Count > 0 && group.Locator.Leader is { } leader)
                GateOf(leader, AttemptKind.Write).Waiting += group.Writes.Queue.Count;
    }

    internal void EndCalls()
    {
        foreach (NodeGate gate in _gates) gate.Current = null;
        foreach (NodeGate gate in _readGates) gate.Current = null;
    }

    private int ReadsInFlight()
    {
        int sum = 0;
        foreach (GroupState group in clerk.Groups) sum += group.Reads.InFlight;
        return sum;
    }

    private NodeGate GateOf(Replica replica, AttemptKind kind) =>
        kind == AttemptKind.Write ? replica.Gate ??= Find(_gates, replica.Node) : replica.ReadGate ??= Find(_readGates, replica.Node);

    private static NodeGate Find(List<NodeGate> gates, string node)
    {
        foreach (NodeGate gate in gates)
            if (gate.Node == node) return gate;
        gates.Add(new NodeGate(node));
        return gates[^1];
    }

    private void PassGate(Lane lane, ClerkAttempt attempt, long nowMs)
    {
        NodeGate gate = GateOf(attempt.Replica, lane.Kind);
        if (lane.Kind != AttemptKind.Write && !gate.IsBusy) return;
        attempt.Call = lane.LastCall = CanJoin(lane, gate) ? gate.Current! : gate.Begin(nowMs);
        gate.Add(attempt.Call, attempt);
    }

    internal void Flush(GroupState group, Lane lane, long nowMs)
    {
        if (lane.Queue.Head is null || group.Locator.Leader is not { } leader || lane.NotBeforeMs > nowMs) return;
        while (lane.Queue.Head is not null && CanSend(group, lane))
        {
            // In a full heap, encoding may throw. The operations therefore stay in their queue until their attempt exists.
            _batch.Clear();
            byte[] payload = lane.Kind == AttemptKind.Write ? GatherWrites(group, lane) : GatherReads(lane);
            ClerkOperation[] operations = _batch.ToArray();
            _batch.Clear();
            ClerkAttempt attempt = new(clerk.NextAttempt(), lane.Kind, group, leader, payload, operations, nowMs);
            foreach (ClerkOperation operation in operations)
            {
                lane.Queue.Remove(operation);
                operation.State = OperationState.InFlight;
                operation.Current = attempt;
                operation.OpenAttempts++;
                operation.Attempts++;
            }

            group.Await(attempt);
            if (options.Batching) PassGate(lane, attempt, nowMs);
            clerk.Effects.Sends.Add(attempt);
        }
    }

    private byte[] GatherWrites(GroupState group, Lane lane)
    {
        _writeBuilder.Begin(clerk.Client);
        int bytes = 0;
        while (Next(lane, bytes) is { } operation)
        {
            // While no attempt is open, nothing depends on the previous deadline, so it can be computed again in this group's log time.
            if (operation.OpenAttempts == 0) operation.LogDeadlineMs = group.ToLogDeadline(operation.DeadlineMs);
            WriteOperation write = new()
            {
                Kind = operation.Kind,
                Sequence = operation.Sequence,
                Floor = operation.Shard!.Session.Floor,
                DeadlineMs = operation.LogDeadlineMs,
                Key = operation.Key,
                Value = operation.Value,
                Number = operation.Number,
            };
            if (!_writeBuilder.TryAdd(write)) break;
            _batch.Add(operation);
            bytes += operation.Bytes;
        }

        return _writeBuilder.ToArray();
    }

    private byte[] GatherReads(Lane lane)
    {
        _readBuilder.Begin();
        int bytes = 0;
        while (Next(lane, bytes) is { } operation)
        {
            ReadOperation read = operation switch
            {
                { Transaction: not null } => ReadOperation.Transaction(operation.Key, operation.Value),
                { Scan: { } scan } =>
                    ReadOperation.Scan(scan.Prefix, scan.From, scan.To, operation.ScanAfter, scan.Limit, ShardsOf((ScanPart)operation)),
                _ => ReadOperation.Get(operation.Key),
            };
            if (!_readBuilder.TryAdd(read)) break;
            _batch.Add(operation);
            bytes += operation.Bytes;
        }

        return _readBuilder.ToArray();
    }

    // With a single group, omit the shard list to shorten the request.
    private ReadOnlyMemory<byte> ShardsOf(ScanPart part)
    {
        for (int i = 0; i < shardCount; i++)
            if (!ShardBits.Contains(part.Shards, new ShardId(i))) return part.Shards;
        return default;
    }

    private ClerkOperation? Next(Lane lane, int bytes)
    {
        if (_batch.Count == 0) return lane.Queue.Head;
        if (_batch[^1].QueueNext is not { } next) return null;
        if (!options.Batching || next.Alone || _batch[0].Alone) return null;
        return _batch.Count < options.MaxBatchOperations && bytes + next.Bytes <= options.MaxBatchBytes ? next : null;
    }

    internal long GatesOpenAtMs(Lane lane)
    {
        long next = long.MaxValue;
        foreach (NodeGate gate in lane.Kind == AttemptKind.Write ? _gates : _readGates) next = Math.Min(next, gate.OpensAtMs);
        return next;
    }
}
