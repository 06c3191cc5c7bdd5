using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Quorleans.KeyValue.Handoff;

/// <summary>One step for a shard, to be sent to the group that owns it.</summary>
/// <param name="Of">The transaction and the shard that has a record of it.</param>
/// <param name="To">The shard that receives the step.</param>
/// <param name="Phase">The step.</param>
/// <param name="Payload">The batch with the step.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct TidyRequest((TransactionId Id, ShardId Shard) Of, ShardId To, CommitPhase Phase, byte[] Payload);

/// <summary>
/// Ends transactions over several shards whose clients have died, for the shards of one group. It resolves prepared ones at their primaries, and removes decisions that all shards have executed. Clients that meet a
/// lock do the first, too, but there may be none. Pure: the host calls <see cref="Step"/> while its replica leads, sends the requests, and reports the answers. Every step may be repeated.
/// </summary>
/// <param name="shards">The cluster's shard function.</param>
/// <param name="client">A unique id for the steps.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TransactionTidier(ShardFunction shards, ClientId client)
{
    // Longer than a client takes for a transaction, and than another client waits for a lock.
    private const long ClientTimeoutMs = 3000;
    private const long RetryMs = 1000;

    // The groups' log times differ little, because all follow the shard controller's.
    private const long DeadlineMs = 30_000;

    private readonly Dictionary<(TransactionId Id, ShardId Shard), Work> _works = [];
    private readonly WriteBatchBuilder _batch = new(KeyValueLimits.Default);
    private long _sequence;

    /// <summary>Returns the next requests.</summary>
    /// <param name="nowMs">The time of any monotonic clock.</param>
    /// <param name="logTimeMs">The group's log time.</param>
    /// <param name="open">The transactions of the group's shards.</param>
    /// <param name="requests">Receives the requests.</param>
    public void Step(long nowMs, long logTimeMs, IReadOnlyList<OpenTransaction> open, List<TidyRequest> requests)
    {
        ArgumentNullException.ThrowIfNull(open);
        ArgumentNullException.ThrowIfNull(requests);
        if (open.Count == 0)
        {
            _works.Clear();
            return;
        }

        foreach (OpenTransaction transaction in open)
        {
            ref Work work = ref CollectionsMarshal.GetValueRefOrAddDefault(_works, (transaction.Id, transaction.Shard), out bool exists);
            if (!exists) work = new Work { SinceMs = nowMs, AskedMs = long.MinValue / 2 };
            work.SeenMs = nowMs;
            if (nowMs - work.SinceMs < ClientTimeoutMs || nowMs - work.AskedMs < RetryMs) continue;
            work.AskedMs = nowMs;
            (ShardId to, CommitPhase phase) = work.Awaited = Next(transaction, work);
            requests.Add(new TidyRequest((transaction.Id, transaction.Shard), to, phase, Encode(transaction.Id, to, phase, logTimeMs)));
        }

        foreach ((var key, Work work) in _works)
            if (work.SeenMs != nowMs) _works.Remove(key);
    }

    /// <summary>Handles the answer to a request. The next step may follow at once.</summary>
    /// <param name="request">The request.</param>
    /// <param name="result">The batch with the answer.</param>
    public void Answered(in TidyRequest request, ReadOnlyMemory<byte> result)
    {
        ResultBatchReader reader = new(result);
        if (!reader.TryRead(out OperationResult answer) || answer.Status is not (OperationStatus.Ok or OperationStatus.NotFound)) return;
        ref Work work = ref CollectionsMarshal.GetValueRefOrNullRef(_works, request.Of);
        // A slow shard gets a request twice, and answers both. Only the first answer counts as a step.
        if (System.Runtime.CompilerServices.Unsafe.IsNullRef(in work) || work.Awaited != (request.To, request.Phase)) return;
        work.Awaited = default;
        work.AskedMs = long.MinValue / 2;
        if (request.Phase == CommitPhase.Resolve) work.Decision = answer.Status == OperationStatus.Ok ? CommitPhase.Commit : CommitPhase.Abort;
        else if (request.Phase == CommitPhase.Commit) work.Done++;
    }

    private static (ShardId To, CommitPhase Phase) Next(OpenTransaction transaction, in Work work)
    {
        if (transaction.Others is { } others) return work.Done < others.Count ? (others[work.Done], CommitPhase.Commit) : (transaction.Shard, CommitPhase.Forget);
        return work.Decision == CommitPhase.None ? (transaction.Primary, CommitPhase.Resolve) : (transaction.Shard, work.Decision);
    }

    private byte[] Encode(TransactionId id, ShardId to, CommitPhase phase, long logTimeMs)
    {
        _batch.Begin(client);
        _batch.TryAdd(new WriteOperation
        {
            Kind = OperationKind.CommitStep, Sequence = ++_sequence, DeadlineMs = logTimeMs + DeadlineMs, Key = shards.KeyOf(to), Number = (long)phase, Value = CommitStep.Encode(id),
        });
        return _batch.ToArray();
    }

    private struct Work
    {
        public long SinceMs, SeenMs, AskedMs;
        public CommitPhase Decision;

        /// <summary>The request whose answer allows the next one.</summary>
        public (ShardId To, CommitPhase Phase) Awaited;

        /// <summary>The number of other shards that have executed it.</summary>
        public int Done;
    }
}
