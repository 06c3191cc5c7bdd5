using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>The writes of a queue's reader. Each takes the epoch in which the reader began, and does nothing after a restore.</summary>
/// <remarks>
/// The trimmed position moves before records are deleted. A full store refuses that move, so the position's key is deleted instead.
/// Without the key, the oldest record is the trimmed position.
/// </remarks>
internal sealed partial class QueueLog
{
    private const int DeletesInTransaction = 16;

    /// <summary>Whether the store has refused a write because it has no room. It still takes deletions.</summary>
    public static bool IsFull(ClerkException refusal) => refusal.Error is ClerkError.DiskFull or ClerkError.MemoryFull;

    /// <summary>Stores the position up to which all records are delivered, unless another reader is further.</summary>
    public Task SaveDeliveredAsync(QueuePosition delivered, long epoch, CancellationToken cancellationToken)
    {
        Txn save = Txn.If(EpochIs(epoch), When.Value(_keys.Delivered, CompareOperator.Less, QueuePosition.ToHex(delivered.Sequence)))
            .Then(Do.Put(_keys.Delivered, delivered.Encode()));
        return clerk.TransactAsync(save, cancellationToken);
    }

    /// <summary>Reads the position up to which records may have been deleted. One that is not stored has no counts.</summary>
    public async Task<(QueuePosition Position, bool IsStored)> ReadTrimmedAsync(CancellationToken cancellationToken)
    {
        GetResult stored = await clerk.GetAsync(_keys.Trimmed, cancellationToken).ConfigureAwait(false);
        if (stored.Found) return (QueuePosition.Decode(stored.Value.Span), true);
        IReadOnlyList<ScanItem> oldest = await ScanAsync(_keys.Records, 0, long.MaxValue - 1, 1, cancellationToken).ConfigureAwait(false);
        // If the position was stored before the scan, the oldest record may be undelivered.
        stored = await clerk.GetAsync(_keys.Trimmed, cancellationToken).ConfigureAwait(false);
        if (stored.Found) return (QueuePosition.Decode(stored.Value.Span), true);
        return (new QueuePosition(oldest.Count > 0 ? QueueKeys.SequenceOf(oldest[0].Key.Span) : 0, 0, 0), false);
    }

    /// <summary>The sequence number up to which no record will be delivered again; 0 while a restore may bring records back.</summary>
    public async Task<long> ReadFinalTrimmedAsync(CancellationToken cancellationToken)
    {
        if (!(await clerk.GetAsync(_keys.State, cancellationToken).ConfigureAwait(false)).Value.Span.SequenceEqual(QueueHead.Open.Span))
            return 0;
        return (await ReadTrimmedAsync(cancellationToken).ConfigureAwait(false)).Position.Sequence;
    }

    /// <summary>Moves the position up to which records may be deleted.</summary>
    /// <param name="stored">The position in the store; null if it has none.</param>
    /// <param name="to">The position of a delivered record.</param>
    /// <param name="epoch">The reader's epoch.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>False if another process has moved it.</returns>
    public async Task<bool> MoveTrimmedAsync(QueuePosition? stored, QueuePosition to, long epoch, CancellationToken cancellationToken)
    {
        List<TransactionCompare> compares = [EpochIs(epoch), TrimmedIs(stored)];
        if (stored is null) compares.Add(When.Version(QueueKeys.At(_keys.Records, to.Sequence), CompareOperator.NotEqual, 0));
        Txn move = Txn.If([.. compares]).Then(Do.Put(_keys.Trimmed, to.Encode()));
        return (await clerk.TransactAsync(move, cancellationToken).ConfigureAwait(false)).Succeeded;
    }

    /// <summary>Deletes records up to the stored trimmed position, each in one step with its index entry.</summary>
    public Task DeleteAsync(IEnumerable<StreamRecord> records, long epoch, CancellationToken cancellationToken) => Task.WhenAll(records
        .Chunk(DeletesInTransaction)
        .Select(some => clerk.TransactAsync(Txn.If(EpochIs(epoch)).Then([.. some.SelectMany(Deletions)]), cancellationToken)));

    /// <summary>Moves the trimmed position with deletions only.</summary>
    /// <param name="records">The queue's oldest records, which are delivered. The last one remains, as the new position.</param>
    /// <param name="stored">The position in the store; null if it has none.</param>
    /// <param name="epoch">The reader's epoch.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>False if another process has moved the position.</returns>
    public async Task<bool> DeleteAllButLastAsync(
        List<StreamRecord> records, QueuePosition? stored, long epoch, CancellationToken cancellationToken)
    {
        // One after the other, so that no record is ever missing after the oldest one.
        for (int first = 0; first < records.Count - 1; first += DeletesInTransaction)
        {
            int next = Math.Min(first + DeletesInTransaction, records.Count - 1);
            List<TransactionStep> steps = [.. records[first..next].SelectMany(Deletions)];
            bool passes = records[next].Sequence > stored?.Sequence;
            if (passes) steps.Add(Do.Delete(_keys.Trimmed));
            Txn delete = Txn.If(EpochIs(epoch), TrimmedIs(stored)).Then([.. steps]);
            if (!(await clerk.TransactAsync(delete, cancellationToken).ConfigureAwait(false)).Succeeded) return false;
            if (passes) stored = null;
        }

        return true;
    }

    private TransactionCompare EpochIs(long epoch) => When.Version(_keys.State, CompareOperator.Equal, epoch);

    private TransactionCompare TrimmedIs(QueuePosition? stored) => stored is { } position
        ? When.Value(_keys.Trimmed, CompareOperator.Equal, position.Encode())
        : When.Version(_keys.Trimmed, CompareOperator.Equal, 0);

    private TransactionStep[] Deletions(StreamRecord record) =>
        [Do.Delete(QueueKeys.At(_keys.Index(record.Stream), record.Sequence)), Do.Delete(QueueKeys.At(_keys.Records, record.Sequence))];
}
