using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Operations whose keys another client's transaction has locked.</summary>
internal sealed partial class TransactionCoordinator
{
    private const int MostLocksKnown = 256;

    private readonly Dictionary<TransactionId, (long SinceMs, bool IsAsked)> _locks = [];

    // The time after which a lock's client is considered dead. Its transaction then locks the keys for one more round trip.
    private int LockTimeoutMs => Math.Max(1, Math.Min(_attemptTimeoutMs / 2, _timeoutMs / 4));

    /// <summary>
    /// Handles the refusal of an operation because a transaction has locked its key. If the lock is old, its client may have died, and the
    /// transaction is resolved.
    /// </summary>
    internal void OnLocked(ReadOnlySpan<byte> description, long nowMs)
    {
        if (!HeldKey.TryRead(description, out HeldKey held) || held.Primary.Value >= shards.Length || held.Shard.Value >= shards.Length)
            return;
        if (!_locks.TryGetValue(held.Transaction, out (long SinceMs, bool IsAsked) known))
        {
            if (_locks.Count == MostLocksKnown) _locks.Clear();
            _locks.Add(held.Transaction, (nowMs, false));
        }
        else if (!known.IsAsked && nowMs - known.SinceMs >= LockTimeoutMs)
        {
            _locks[held.Transaction] = (known.SinceMs, true);
            Resolve(held, CommitPhase.Resolve, held.Primary, nowMs);
        }
    }

    private void TakeResolution(TransactionPart part, in HeldKey held, long nowMs)
    {
        // This Clerk is committing its own transaction anyway. A shard returns the results only to the first commit of their client.
        bool isOwn = part.ResultFlag && _deciding.Contains(held.Transaction);
        if (part.Phase == CommitPhase.Resolve && part.Error is null && !isOwn)
            Resolve(held, part.ResultFlag ? CommitPhase.Commit : CommitPhase.Abort, held.Shard, nowMs);
        else _locks.Remove(held.Transaction);
    }

    private void Resolve(in HeldKey held, CommitPhase phase, ShardId at, long nowMs)
    {
        ShardState shard = shards[at.Value];
        TransactionPart part = new(phase, KeyOf(shard), CommitStep.Encode(held.Transaction)) { Held = held };
        clerk.SubmitPart(part, shard, nowMs + _timeoutMs, nowMs);
    }
}
