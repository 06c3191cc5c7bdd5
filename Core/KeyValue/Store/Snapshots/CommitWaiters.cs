namespace Quorleans.KeyValue.Store;

/// <summary>
/// The captures that wait for the results of a shard's prepared transactions. A key gets its version when the live shard executes the
/// transaction, and other keys may be written before that. So a capture cannot know the versions without these results.
/// </summary>
/// <remarks>None of this is replicated. All methods run on the thread that applies entries.</remarks>
/// <param name="shard">The shard.</param>
internal sealed class CommitWaiters(ShardId shard)
{
    // Has at most one element for each prepared transaction.
    private readonly Dictionary<TransactionId, AwaitedCommit> _awaited = [];

    /// <summary>Whether no capture waits.</summary>
    public bool IsEmpty => _awaited.Count == 0;

    /// <summary>Returns the object that receives the results of a prepared transaction when the shard executes it.</summary>
    /// <param name="id">The encoded id.</param>
    public AwaitedCommit Add(ReadOnlySpan<byte> id)
    {
        TransactionId key = TransactionId.Read(id);
        if (!_awaited.TryGetValue(key, out AwaitedCommit? awaited)) _awaited[key] = awaited = new AwaitedCommit(shard, id.ToArray());
        return awaited;
    }

    /// <summary>Whether a commit is still awaited here.</summary>
    public bool Contains(AwaitedCommit commit) => _awaited.GetValueOrDefault(TransactionId.Read(commit.Id)) == commit;

    /// <summary>Delivers the results, if a step has ended a prepared transaction.</summary>
    /// <param name="step">The step.</param>
    /// <param name="result">Its result.</param>
    /// <param name="table">The shard's transactions after the step.</param>
    public void OnStep(in CommitStep step, in CachedResult result, TransactionTable? table)
    {
        if (step.Phase is not (CommitPhase.Commit or CommitPhase.Abort)) return;
        if (table?.Find(TransactionTable.Prepared, step.Id) is not null) return;
        if (_awaited.Remove(TransactionId.Read(step.Id), out AwaitedCommit? awaited) && step.Phase == CommitPhase.Commit)
            awaited.Results = result.Body;
    }
}
