namespace Quorleans.KeyValue.Store;

public sealed partial class KeyValueStateMachine
{
    private const int MostDescribed = 256;

    /// <summary>
    /// Describes the transactions over several shards that have a record in a shard served here. Called on the thread that applies entries.
    /// </summary>
    /// <param name="most">The maximum number of transactions. If there are more, the oldest ones of each primary are described.</param>
    public IReadOnlyList<OpenTransaction> DescribeTransactions(int most = MostDescribed)
    {
        List<OpenTransaction>? open = null;
        foreach (Shard shard in _state.Shards)
        {
            if (shard.Transactions is not { } transactions || !_state.Serves(shard.Id.Value)) continue;
            open ??= [];
            for (CowTree<byte[]>.Cursor cursor = transactions.Seek([], inclusive: true); !cursor.IsEnd; cursor.MoveNext())
            {
                // The other records end without steps of their own.
                if (cursor.Key.Span[0] >= TransactionTable.Aborted) break;
                TransactionId id = TransactionId.Read(cursor.Key.Span[1..]);
                PayloadReader reader = new(cursor.Value);
                int first = (int)reader.Varint();
                if (cursor.Key.Span[0] == TransactionTable.Prepared)
                {
                    open.Add(new OpenTransaction(id, shard.Id, new ShardId(first), null));
                    continue;
                }

                ShardId[] others = new ShardId[first];
                for (int i = 0; i < first; i++) others[i] = new ShardId((int)reader.Varint());
                open.Add(new OpenTransaction(id, shard.Id, shard.Id, others));
            }
        }

        if (open is null) return [];
        return open.Count <= most ? open : ShareAmongPrimaries(open, most);
    }

    /// <summary>
    /// Selects transactions from each primary in turn. Those that wait for a group without a majority do not end. If they filled the list,
    /// the leader would never resolve the locks of the others.
    /// </summary>
    private static OpenTransaction[] ShareAmongPrimaries(List<OpenTransaction> open, int most)
    {
        open.Sort(static (left, right) => left.Id.DeadlineMs.CompareTo(right.Id.DeadlineMs));
        Dictionary<(ShardId Primary, bool IsDecided), int> counts = [];
        var order = new (int Turn, int Index)[open.Count];
        for (int i = 0; i < order.Length; i++)
        {
            (ShardId, bool) queue = (open[i].Primary, open[i].Others is not null);
            order[i] = (counts[queue] = counts.GetValueOrDefault(queue) + 1, i);
        }

        Array.Sort(order);
        var selected = new OpenTransaction[most];
        for (int i = 0; i < most; i++) selected[i] = open[order[i].Index];
        return selected;
    }
}
