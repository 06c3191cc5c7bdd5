using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// Versions of the keys that a capture takes from prepared transactions. A key gets its version when the live shard executes the
/// transaction, and other keys may be written before that. So the capture waits for the live shard's results.
/// </summary>
/// <remarks>None of this is replicated. All methods run on the thread that applies entries.</remarks>
internal sealed partial class Shard
{
    // Has at most one element for each prepared transaction.
    private Dictionary<TransactionId, AwaitedCommit>? _awaited;

    /// <summary>Returns the object that receives the results of a prepared transaction when this shard executes it.</summary>
    /// <param name="id">The encoded id.</param>
    public AwaitedCommit AwaitCommit(ReadOnlySpan<byte> id)
    {
        _awaited ??= [];
        TransactionId key = TransactionId.Read(id);
        if (!_awaited.TryGetValue(key, out AwaitedCommit? awaited)) _awaited[key] = awaited = new AwaitedCommit(Id, id.ToArray());
        return awaited;
    }

    /// <summary>Whether this shard can still deliver the results. A shard from a snapshot or from another group cannot.</summary>
    public bool Delivers(AwaitedCommit commit) => _awaited?.GetValueOrDefault(TransactionId.Read(commit.Id)) == commit;

    /// <summary>Executes a prepared transaction in a capture, and gives its keys the versions that they have in the live shard.</summary>
    /// <param name="id">The encoded id.</param>
    /// <param name="results">The results of the live shard.</param>
    /// <param name="limits">The cluster's limits.</param>
    public void CommitCaptured(ReadOnlySpan<byte> id, byte[] results, KeyValueLimits limits)
    {
        if (Transactions?.Find(TransactionTable.Prepared, id) is not { } content) return;
        CommitCaptured(id, limits);
        TransactionReader steps = new(TransactionTable.BodyOf(content));
        ResultBatchReader live = new(results);
        for (int left = steps.SkipTo(1); left > 0 && live.TryRead(out OperationResult result); left--)
        {
            steps.ReadStep(out OperationView step);
            // A version from before the capture belongs to a key that the transaction has not written.
            if (result.Version <= _sharedRevision || Unsafe.IsNullRef(in Peek(step.Key))) continue;
            _data.FindForUpdate(step.Key).Version = result.Version;
        }
    }

    private void TellCaptures(in CommitStep step, in CachedResult result)
    {
        if (_awaited is null || step.Phase is not (CommitPhase.Commit or CommitPhase.Abort)) return;
        if (Transactions?.Find(TransactionTable.Prepared, step.Id) is not null) return;
        if (_awaited.Remove(TransactionId.Read(step.Id), out AwaitedCommit? awaited) && step.Phase == CommitPhase.Commit)
            awaited.Results = result.Body;
        if (_awaited.Count == 0) _awaited = null;
    }
}
