using System.ComponentModel;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// Reads the revisions at which a watch begins in one replica. A transaction over several shards is acknowledged when its primary has
/// decided it, and the other shards execute it later. So the reader waits for the prepared transactions that write watched keys, as reads
/// do. It waits for no others, because their primary's group may be down for long.
/// </summary>
/// <param name="request">The request of the watch.</param>
/// <param name="withState">Whether the heads include the keys.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class HeadReader(ChangesRequest request, bool withState)
{
    // The transactions that were prepared when a shard was first seen. Later ones were not acknowledged before the watch began.
    private readonly Dictionary<ShardId, Stack<byte[]>?> _awaited = [];

    /// <summary>Tries to read the revisions. Called on the thread that applies entries, after a read index was confirmed.</summary>
    /// <param name="store">The replica's store.</param>
    /// <param name="isLast">Whether the caller does not wait any longer. The result then lacks the shards that are still locked.</param>
    /// <returns>Null if a transaction must end first.</returns>
    public ShardHeads? TryRead(KeyValueStateMachine store, bool isLast)
    {
        ArgumentNullException.ThrowIfNull(store);
        List<ShardId> locked = [];
        foreach (ShardPosition position in request.Positions)
        {
            // The first page of a state has waited for all watched keys.
            if (position.Kind == PositionKind.After || !position.LastKey.IsEmpty) continue;
            if (store.FindServed(position.Shard) is { } shard && MustWait(shard)) locked.Add(position.Shard);
        }

        if (locked.Count > 0 && !isLast) return null;
        ShardHeads heads = store.ReadHeads(withState);
        foreach (ShardId shard in locked) heads.SetLocked(shard);
        return heads;
    }

    private bool MustWait(Shard shard)
    {
        if (!_awaited.TryGetValue(shard.Id, out Stack<byte[]>? ids)) _awaited.Add(shard.Id, ids = FindWriters(shard.Transactions));
        if (ids is null) return false;
        while (ids.TryPeek(out byte[]? id) && shard.Transactions?.Find(TransactionTable.Prepared, id) is null) ids.Pop();
        return ids.Count > 0;
    }

    /// <summary>The encoded ids of the prepared transactions that write watched keys; null if there are none.</summary>
    private Stack<byte[]>? FindWriters(TransactionTable? transactions)
    {
        if (transactions is null) return null;
        Stack<byte[]>? ids = null;
        foreach (KeyRange range in request.Ranges.All)
        {
            byte[]? key = transactions.NextWritten(range.From.Span, inclusive: true, out byte[] id);
            for (; key is not null && range.Contains(key); key = transactions.NextWritten(key, inclusive: false, out id))
                (ids ??= new Stack<byte[]>()).Push(id);
        }

        return ids;
    }
}
