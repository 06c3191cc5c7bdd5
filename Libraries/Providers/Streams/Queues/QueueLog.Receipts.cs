using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>Batches that one process appends for another. Their receipts tell the writer the outcome if the appender dies.</summary>
internal sealed partial class QueueLog
{
    private readonly long _writer = Random.Shared.NextInt64(1, long.MaxValue);

    /// <summary>A key in the queue's shard.</summary>
    public ReadOnlySpan<byte> AnyKey => _keys.Tail;

    /// <summary>The receipts as last seen.</summary>
    public Receipts Receipts { get; private set; } = new([]);

    /// <summary>Names the next batch that this process forwards. Not during an append.</summary>
    public BatchId NextBatch() => new(_writer, _clock.Take(1, collisions: 0));

    /// <summary>Appends records together with the receipts of the forwarded batches among them. One call at a time.</summary>
    /// <returns>False if <see cref="Receipts"/> was outdated. Nothing is appended then, and it is read again.</returns>
    public async Task<bool> TryAppendAsync(IReadOnlyList<StreamRecord> records, List<BatchId> batches, CancellationToken cancellationToken)
    {
        if (batches.Count == 0) return await AppendAsync(records, [], [], cancellationToken).ConfigureAwait(false);
        // An earlier attempt that a writer has sent by itself must not arrive after this one.
        foreach (BatchId batch in batches) _clock.Pass(batch.Number);
        Receipts next = Receipts.With(batches, time.GetUtcNow());
        bool isAppended = await AppendAsync(records, [ReceiptsAre(Receipts)], [Do.Put(_keys.Receipts, next.Value)], cancellationToken)
            .ConfigureAwait(false);
        Receipts = isAppended ? next : await ReadReceiptsAsync(cancellationToken).ConfigureAwait(false);
        return isAppended;
    }

    /// <summary>Keeps all appenders from appending a batch from now on. It needs no condition, so no busy appender can delay it.</summary>
    /// <returns>The result of <see cref="Receipts.Has"/>, which is final.</returns>
    public async Task<bool?> RevokeAsync(BatchId batch, CancellationToken cancellationToken)
    {
        await clerk.AppendAsync(_keys.Receipts, Receipts.Revocation(batch), cancellationToken).ConfigureAwait(false);
        Receipts stored = await ReadReceiptsAsync(cancellationToken).ConfigureAwait(false);
        if (stored.IsLong)
        {
            Txn shorten = Txn.If(ReceiptsAre(stored)).Then(Do.Put(_keys.Receipts, stored.With([], time.GetUtcNow()).Value));
            await clerk.TransactAsync(shorten, cancellationToken).ConfigureAwait(false);
        }

        return stored.Has(batch);
    }

    /// <summary>Reads the stored receipts.</summary>
    public async Task<Receipts> ReadReceiptsAsync(CancellationToken cancellationToken) =>
        new((await clerk.GetAsync(_keys.Receipts, cancellationToken).ConfigureAwait(false)).Value.ToArray());

    private TransactionCompare ReceiptsAre(Receipts known) => known.Value.Length == 0
        ? When.Version(_keys.Receipts, CompareOperator.Equal, 0)
        : When.Value(_keys.Receipts, CompareOperator.Equal, known.Value);
}
