using System.Globalization;
using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Repair;

/// <summary>Derives a queue's head, positions and index from the records that are left. Producers may append meanwhile.</summary>
/// <remarks>A position that was lost goes back as far as it may have been, so events can be repeated but not skipped.</remarks>
/// <param name="clerk">A Clerk for system keys.</param>
/// <param name="beginning">The result of <see cref="QueueKeys.BeginningOf"/>.</param>
/// <param name="loss">The lost ranges.</param>
/// <param name="say">Reports a change.</param>
internal sealed class QueueRepair(IClerk clerk, string beginning, ILostRanges loss, Action<string> say)
{
    private readonly QueueKeys _keys = new(beginning);

    // All records up to this sequence number are known to be delivered.
    private long _delivered;

    private string Name => $"queue {beginning["$streams/{".Length..^"}/".Length]}";

    /// <summary>Stops the queue's reader, which would pass the gap before a backup has filled it.</summary>
    public async Task PauseAsync(CancellationToken cancellationToken)
    {
        // The condition keeps a cancelled request from stopping the queue after its repair.
        for (bool isPaused = false; !isPaused;)
        {
            long version = (await clerk.GetAsync(_keys.State, cancellationToken)).Version;
            isPaused = (await clerk.CompareAndSetAsync(_keys.State, version, QueueHead.Restoring, cancellationToken)).Succeeded;
        }

        foreach (byte[] position in (byte[][])[_keys.Delivered, _keys.Trimmed])
        {
            GetResult stored = await clerk.GetAsync(position, cancellationToken);
            _delivered = Math.Max(_delivered, QueuePosition.Decode(stored.Value.Span).Sequence);
        }
    }

    /// <summary>Sees the backup's items of the queue in the lost ranges, in order.</summary>
    /// <returns>Whether the item should be restored. The backup's head and index describe an earlier queue.</returns>
    public bool Wants(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (key.SequenceEqual(_keys.Delivered)) _delivered = Math.Max(_delivered, QueuePosition.Decode(value).Sequence);
        return key.StartsWith(_keys.Records)
            ? QueueKeys.SequenceOf(key) > _delivered
            : key.StartsWith(_keys.Asides) || key.StartsWith(_keys.Failures);
    }

    /// <summary>Repairs the queue, and lets its reader continue.</summary>
    public async Task CompleteAsync(IStoreFiller store, CancellationToken cancellationToken)
    {
        await RaiseTailAsync(cancellationToken);
        Txn read = Txn.Of(Do.Get(_keys.Tail), Do.Get(_keys.Events), Do.Get(_keys.Bytes), Do.Get(_keys.Trimmed));
        IReadOnlyList<TxnStepResult> head = (await clerk.TransactAsync(read, cancellationToken)).Steps;
        long tail = QueuePosition.FromHex(head[0].Value.Span);
        QueuePosition? trimmed = head[3].Found ? QueuePosition.Decode(head[3].Value.Span) : null;
        QueuePosition delivered = trimmed ?? default, end = delivered;
        HashSet<long> kept = [];
        await store.FillAsync(async () =>
        {
            ScanRequest records = new() { Prefix = _keys.Records, To = QueueKeys.At(_keys.Records, tail + 1) };
            await foreach (ScanItem item in clerk.ScanAllAsync(records, cancellationToken))
            {
                StreamRecord record = StreamRecord.Decode(QueueKeys.SequenceOf(item.Key.Span), item.Value.Span);
                if (loss.Covers(item.Key.Span)) kept.Add(record.Sequence);
                trimmed ??= new QueuePosition(Math.Min(_delivered, record.Sequence - 1), 0, 0);
                if (record.Sequence > trimmed.Value.Sequence) end = end.After(record);
                if (record.Sequence <= _delivered) delivered = end;
                byte[] entry = QueueKeys.At(_keys.Index(record.Stream), record.Sequence);
                if (record.Count == 0 || !loss.Covers(entry)) continue;
                byte[] length = Encoding.ASCII.GetBytes(record.Value.Length.ToString(CultureInfo.InvariantCulture));
                await store.AddAsync(entry, length, timeToLiveMs: null, cancellationToken);
            }
        });
        if (loss.Touches(_keys.Records)) await DropEntriesAsync(tail, kept, cancellationToken);
        await PairAsidesAsync(cancellationToken);

        // Appends since the read have added their own counts. A reader takes the counts when it sees the tail.
        TransactionStep[] counts =
        [
            Do.Put(_keys.Trimmed, (trimmed ?? new QueuePosition(_delivered, 0, 0)).Encode()),
            Do.Put(_keys.Delivered, (delivered with { Sequence = _delivered }).Encode()),
            Do.Increment(_keys.Events, end.Events - CountOf(head[1])), Do.Increment(_keys.Bytes, end.Bytes - CountOf(head[2])),
            .. loss.Covers(_keys.HasOutbox) ? [Do.Put(_keys.HasOutbox, ReadOnlyMemory<byte>.Empty)] : (TransactionStep[])[],
            .. loss.Covers(_keys.HasTimed) ? [Do.Put(_keys.HasTimed, ReadOnlyMemory<byte>.Empty)] : (TransactionStep[])[],
        ];
        TransactionStep open = Do.Put(_keys.State, QueueHead.Open);
        await clerk.TransactAsync(
            Txn.If(When.Value(_keys.Tail, CompareOperator.Equal, head[0].Value))
                .Then([.. counts, Do.Put(_keys.Tail, head[0].Value), open]).Else([.. counts, open]),
            cancellationToken);
        say(FormattableString.Invariant($"repaired {Name}; {end.Events - delivered.Events} events wait"));

        static long CountOf(TxnStepResult count) => count.Found ? long.Parse(count.Value.Span, CultureInfo.InvariantCulture) : 0;
    }

    private IAsyncEnumerable<ScanItem> ScanAsync(byte[] prefix, CancellationToken cancellationToken) =>
        clerk.ScanAllAsync(new ScanRequest { Prefix = prefix }, cancellationToken);

    private async Task RaiseTailAsync(CancellationToken cancellationToken)
    {
        long last = _delivered;
        if (loss.Covers(_keys.Tail))
        {
            await foreach (ScanItem item in ScanAsync(_keys.Records, cancellationToken))
                last = Math.Max(last, QueueKeys.SequenceOf(item.Key.Span));
            await foreach (ScanItem item in ScanAsync(_keys.Asides, cancellationToken))
                last = Math.Max(last, QueuePosition.FromHex(item.Key.Span[_keys.Asides.Length..]));
        }

        byte[] tail = QueuePosition.ToHex(last);
        await clerk.CompareAndSetAsync(_keys.Tail, expectedVersion: 0, tail, cancellationToken);
        await clerk.TransactAsync(
            Txn.If(When.Value(_keys.Tail, CompareOperator.Less, tail)).Then(Do.Put(_keys.Tail, tail)), cancellationToken);
    }

    // A subscriber takes an entry without its record for the end of the retention. The entries name the streams that have lost events.
    private async Task DropEntriesAsync(long tail, HashSet<long> kept, CancellationToken cancellationToken)
    {
        SortedDictionary<string, int> streams = new(StringComparer.Ordinal);
        await foreach (ScanItem entry in ScanAsync(_keys.Indexes, cancellationToken))
        {
            long sequence = QueueKeys.SequenceOf(entry.Key.Span);
            if (sequence > tail || kept.Contains(sequence) || !loss.Covers(QueueKeys.At(_keys.Records, sequence))) continue;
            await clerk.DeleteAsync(entry.Key, cancellationToken);
            string stream = Encoding.ASCII.GetString(entry.Key.Span[_keys.Indexes.Length..^(QueuePosition.Digits + 1)]);
            if (sequence > _delivered) streams[stream] = streams.GetValueOrDefault(stream) + 1;
        }

        foreach ((string stream, int count) in streams)
            say(FormattableString.Invariant($"lost {count} undelivered events or batches of the stream {stream} in {Name}"));
    }

    // A half whose other half cannot have been lost comes from the backup, and was sent again or discarded since.
    private async Task PairAsidesAsync(CancellationToken cancellationToken)
    {
        await foreach (ScanItem item in ScanAsync(_keys.Failures, cancellationToken))
        {
            SetAsideRecord failure = SetAsideRecord.Decode(item.Value.Span);
            byte[] copy = _keys.Aside(failure.Sequence, failure.Subscription);
            Txn drop = Txn.If(When.Version(copy, CompareOperator.Equal, 0)).Then(Do.Delete(item.Key));
            if ((await clerk.TransactAsync(drop, cancellationToken)).Succeeded && loss.Covers(copy))
                say(FormattableString.Invariant($"lost {failure.Events} events of the stream {failure.Stream} that were set aside"));
        }

        await foreach (ScanItem item in ScanAsync(_keys.Asides, cancellationToken))
        {
            ReadOnlyMemory<byte> pair = item.Key[_keys.Asides.Length..];
            StreamRecord record = StreamRecord.Decode(QueuePosition.FromHex(pair.Span), item.Value.Span);
            Guid subscription = Guid.Parse(Encoding.ASCII.GetString(pair.Span[(QueuePosition.Digits + 1)..]));
            byte[] key = _keys.Failure(record.Sequence, subscription);
            SetAsideRecord failure = new(
                record.Sequence, subscription, record.Stream.ToString(), "", record.Count, record.SentAt, record.SentAt,
                "The error was in a damaged file.");
            await clerk.TransactAsync(
                Txn.If(When.Version(key, CompareOperator.Equal, 0), When.Version(item.Key, CompareOperator.Equal, item.Version))
                    .Then(loss.Covers(key) ? Do.Put(key, failure.Encode()) : Do.Delete(item.Key)),
                cancellationToken);
        }
    }
}
