namespace Quorleans.KeyValue.Store;

public sealed partial class KeyValueStateMachine
{
    /// <summary>
    /// Captures the current keys and values, which can then be read while the store changes. Takes as long as <see cref="Capture"/>.
    /// Must be called on the thread that applies entries.
    /// </summary>
    public ItemCapture CaptureItems() => new(_state, DescribeShards(), _limits) { Pin = Pin(isCapture: true) };

    /// <summary>Reads the group's position for the archive, without a clone. Must be called on the thread that applies entries.</summary>
    internal GroupCut ReadCut()
    {
        // An idle replica has not told yet which shards it serves, and the archive asks for their changes next.
        ShardHeads heads = ReadHeads(withState: false);
        List<ShardCut> shards = [];
        for (int i = 0; i < _state.Shards.Length; i++)
        {
            if (!_state.Serves(i)) continue;
            shards.Add(new ShardCut(i, _state.Slots[i].Epoch, heads.Of(new ShardId(i)))
            {
                ClockMs = _state.Shards[i].Expiry?.NowMs ?? 0,
                Tail = _state.Shards[i].Tail is { } tail ? new(tail.Changed, tail.Digest, tail.Last <= tail.Archived) : null,
            });
        }

        List<PreparedTransaction> prepared = ItemCapture.RecordsOf(_state, TransactionTable.Prepared).ConvertAll(static one =>
            new PreparedTransaction(
                one.Shard.Id.Value, one.Id,
                TransactionTable.BodyOf(one.Shard.Transactions!.Find(TransactionTable.Prepared, one.Id)).ToArray()));
        return new GroupCut(
            [.. shards], [.. prepared], [.. ItemCapture.RecordsOf(_state, TransactionTable.Committed).ConvertAll(static one => one.Id)]);
    }

    /// <summary>
    /// Adds transactions to a capture of this store, with the versions that the store gives their keys. Must be called on the thread that
    /// applies entries, before the first read of the capture. The call may be repeated.
    /// </summary>
    /// <param name="capture">The capture.</param>
    /// <param name="transactions">Encoded ids of transactions that are committed in the capture of their primary.</param>
    internal CaptureProgress Complete(ItemCapture capture, IReadOnlyList<byte[]> transactions) => capture.Complete(_state, transactions);
}
