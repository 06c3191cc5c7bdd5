namespace Quorleans.KeyValue.Store;

// Transactions over several shards that were in progress at the capture.
public sealed partial class ItemCapture
{
    private readonly List<AwaitedCommit> _awaited = [];

    // Executes the transactions that Complete has found. They may need keys from the disk, so the first reader does it, not the loop.
    private volatile Lazy<bool>? _execution;

    /// <summary>The encoded ids of transactions that are prepared here. The captures of their primaries tell whether they are committed.</summary>
    public IReadOnlyList<byte[]> Prepared => IdsOf(TransactionTable.Prepared);

    /// <summary>The encoded ids of transactions that are committed here, and may not have been executed on other shards.</summary>
    public IReadOnlyList<byte[]> Committed => IdsOf(TransactionTable.Committed);

    /// <summary>
    /// Executes the operations of transactions that are committed in another group's capture. Call it before the first read. The values
    /// are those of the store, but the versions of the written keys may differ from the store's.
    /// </summary>
    /// <param name="transactions">Encoded ids.</param>
    public void Commit(IReadOnlyList<byte[]> transactions)
    {
        ArgumentNullException.ThrowIfNull(transactions);
        foreach (Shard shard in _state.Shards)
        {
            if (shard.Transactions is null) continue;
            foreach (byte[] id in transactions) new CommitParticipant(shard.KeySpace, _limits).CommitCaptured(id);
        }
    }

    /// <summary>See <see cref="KeyValueStateMachine.Complete"/>.</summary>
    internal CaptureProgress Complete(StoreState live, IReadOnlyList<byte[]> transactions)
    {
        HashSet<string> wanted = new(StringComparer.Ordinal);
        foreach (byte[] id in transactions) wanted.Add(Convert.ToHexString(id));
        CaptureProgress progress = CaptureProgress.Complete;
        List<AwaitedCommit> executed = [];
        foreach (AwaitedCommit commit in _awaited)
        {
            if (!wanted.Contains(Convert.ToHexString(commit.Id))) continue;
            int shard = commit.Shard.Value;
            if (commit.Results is not null) executed.Add(commit);
            else if (live.Serves(shard) && live.Shards[shard].Delivers(commit)) progress = CaptureProgress.Waiting;
            else return CaptureProgress.Lost;
        }

        Lazy<bool>? earlier = _execution;
        if (executed.Count > 0) _execution = new Lazy<bool>(() => (earlier?.Value ?? true) && Execute(executed));
        return progress;
    }

    private bool Execute(List<AwaitedCommit> commits)
    {
        foreach (AwaitedCommit commit in commits)
            new CommitParticipant(_state.Shards[commit.Shard.Value].KeySpace, _limits).CommitCaptured(commit.Id, commit.Results!);
        return true;
    }

    private void ExecuteCommitted() => _ = _execution?.Value;

    private List<byte[]> IdsOf(byte kind) => RecordsOf(_state, kind).ConvertAll(static record => record.Id);

    /// <summary>Finds the records of one kind in the shards that a state serves.</summary>
    internal static List<(Shard Shard, byte[] Id)> RecordsOf(StoreState state, byte kind)
    {
        List<(Shard, byte[])> records = [];
        foreach (Shard shard in state.Shards)
        {
            if (shard.Transactions is not { } transactions || !state.Serves(shard.Id.Value)) continue;
            CowTree<byte[]>.Cursor cursor = transactions.Seek([kind], inclusive: true);
            for (; !cursor.IsEnd && cursor.Key.Span[0] == kind; cursor.MoveNext()) records.Add((shard, cursor.Key.Span[1..].ToArray()));
        }

        return records;
    }
}
