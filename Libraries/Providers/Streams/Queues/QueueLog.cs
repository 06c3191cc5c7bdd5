using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>The operations on one queue in the store. Each is correct while other processes use the queue, too.</summary>
/// <param name="clerk">A Clerk for system keys.</param>
/// <param name="provider">The provider's name in keys.</param>
/// <param name="number">The queue's number.</param>
/// <param name="time">The clock.</param>
internal sealed partial class QueueLog(IClerk clerk, string provider, int number, TimeProvider time)
{
    /// <summary>An upper bound of the comparisons and operations of an append, apart from the two for each record.</summary>
    public const int AppendOverhead = 12;

    /// <summary>The records that are read at once.</summary>
    public const int PageRecords = 1000;

    private const int MostCollisions = 64, FetchRecords = 256, FetchBytes = 256 << 10;
    private readonly QueueKeys _keys = new(provider, number);
    private readonly SequenceClock _clock = new(time);

    /// <summary>The queue's number.</summary>
    public int Number => number;

    /// <summary>An upper bound of the bytes that a record needs in a transaction, apart from its value.</summary>
    public int KeyBytesOf(StreamRecord record) => (2 * _keys.Records.Length) + Math.Min(3 * record.Stream.FullKey.Length, 1024) + 96;

    /// <summary>Creates the queue unless it exists.</summary>
    public Task CreateAsync(CancellationToken cancellationToken)
    {
        // The positions exist from the beginning, because a full memory accepts only writes that add nothing.
        byte[] beginning = default(QueuePosition).Encode();
        Txn create = Txn.If(When.Version(_keys.Tail, CompareOperator.Equal, 0)).Then(
            Do.PutIfAbsent(_keys.Delivered, beginning), Do.PutIfAbsent(_keys.Trimmed, beginning),
            Do.PutIfAbsent(_keys.State, QueueHead.Open), Do.Put(_keys.Tail, QueuePosition.ToHex(0)));
        return clerk.TransactAsync(create, cancellationToken);
    }

    /// <summary>Appends records in one transaction. One call at a time.</summary>
    /// <exception cref="ClerkException">They were not appended, or the outcome is unknown.</exception>
    public Task AppendAsync(IReadOnlyList<StreamRecord> records, CancellationToken cancellationToken) =>
        AppendAsync(records, [], [], cancellationToken);

    /// <summary>Returns the queue's head whenever it changes, from the moment at which the queue exists.</summary>
    public async IAsyncEnumerable<QueueHead> WatchAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        IWatch watch = clerk.Watch(new WatchRequest { Prefix = _keys.Head, Start = WatchStart.State, RestartsWhenBehind = true });
        (long events, long bytes, long epoch, bool isRestoring, bool hasOutbox) = (0, 0, 0, false, false);
        QueuePosition? end = null;
        bool hasTimed = false;
        await foreach (WatchEvent change in watch.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            if (change.Kind == WatchEventKind.Restart) end = null;
            if (change.Kind is not (WatchEventKind.Put or WatchEventKind.State)) continue;
            // The tail is the last of the keys, in their order as in each append.
            bool isTail = change.Key.Span.SequenceEqual(_keys.Tail), isState = change.Key.Span.SequenceEqual(_keys.State);
            if (isTail) end = new(QueuePosition.FromHex(change.Value.Span), events, bytes);
            else if (isState) (epoch, isRestoring) = (change.Version, change.Value.Span.SequenceEqual(QueueHead.Restoring.Span));
            else if (change.Key.Span.SequenceEqual(_keys.Events)) events = ParseCount(change.Value.Span);
            else if (change.Key.Span.SequenceEqual(_keys.Bytes)) bytes = ParseCount(change.Value.Span);
            bool isOutbox = change.Key.Span.SequenceEqual(_keys.HasOutbox);
            hasOutbox |= isOutbox;
            bool isTimed = change.Key.Span.SequenceEqual(_keys.HasTimed);
            hasTimed |= isTimed;
            bool isNews = isTail || isState || isOutbox || isTimed;
            if (isNews && end is { } known) yield return new(known, epoch, isRestoring) { HasOutbox = hasOutbox, HasTimed = hasTimed };
        }
    }

    /// <summary>Reads the queue's three positions. The counts of the first two can be too low after the store was full.</summary>
    public async Task<(QueuePosition Trimmed, QueuePosition Delivered, QueuePosition End)> ReadPositionsAsync(
        CancellationToken cancellationToken)
    {
        Txn read = Txn.Of(Do.Get(_keys.Trimmed), Do.Get(_keys.Delivered), Do.Get(_keys.Tail), Do.Get(_keys.Events), Do.Get(_keys.Bytes));
        IReadOnlyList<TxnStepResult> steps = (await clerk.TransactAsync(read, cancellationToken).ConfigureAwait(false)).Steps;
        long tail = steps[2].Found ? QueuePosition.FromHex(steps[2].Value.Span) : 0;
        QueuePosition trimmed = QueuePosition.Decode(steps[0].Value.Span), delivered = QueuePosition.Decode(steps[1].Value.Span);
        QueuePosition end = new(tail, ParseCount(steps[3].Value.Span), ParseCount(steps[4].Value.Span));
        if (!steps[0].Found)
            trimmed = delivered with { Sequence = (await ReadTrimmedAsync(cancellationToken).ConfigureAwait(false)).Position.Sequence };
        // Only delivered records are trimmed, also while a full store refuses the delivered position.
        if (trimmed.Sequence > delivered.Sequence) delivered = trimmed.Sequence == end.Sequence ? end : trimmed;
        return (trimmed, delivered, end);
    }

    /// <summary>Reads the next records, at most a page of a scan. The list is empty only if there are none.</summary>
    /// <param name="after">The sequence number after which to begin.</param>
    /// <param name="through">The last sequence number to read.</param>
    /// <param name="limit">The most records.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task<List<StreamRecord>> ReadAsync(long after, long through, int limit, CancellationToken cancellationToken)
    {
        IReadOnlyList<ScanItem> items = await ScanAsync(_keys.Records, after, through, limit, cancellationToken).ConfigureAwait(false);
        return [.. items.Select(static item => StreamRecord.Decode(QueueKeys.SequenceOf(item.Key.Span), item.Value.Span))];
    }

    /// <summary>Reads the next records of one stream by its index.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="after">The sequence number after which to begin.</param>
    /// <param name="through">The last sequence number to read.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task<StreamPage> ReadStreamAsync(StreamId stream, long after, long through, CancellationToken cancellationToken)
    {
        IReadOnlyList<ScanItem> entries =
            await ScanAsync(_keys.Index(stream), after, through, FetchRecords, cancellationToken).ConfigureAwait(false);
        List<(long Sequence, Task<GetResult> Read)> reads = [];
        long bytes = 0;
        foreach (ScanItem entry in entries)
        {
            if ((bytes += ParseCount(entry.Value.Span)) > FetchBytes && reads.Count > 0) break;
            long sequence = QueueKeys.SequenceOf(entry.Key.Span);
            reads.Add((sequence, clerk.GetAsync(QueueKeys.At(_keys.Records, sequence), cancellationToken)));
        }

        GetResult[] values = await Task.WhenAll(reads.Select(static read => read.Read)).ConfigureAwait(false);
        // The position moves before records are deleted. Read last, it covers every record that the reads have missed.
        long trimmed = (await ReadTrimmedAsync(cancellationToken).ConfigureAwait(false)).Position.Sequence;
        List<StreamRecord> records = [];
        for (int i = 0; i < values.Length; i++)
        {
            if (!values[i].Found) trimmed = Math.Max(trimmed, reads[i].Sequence);
            else if (StreamRecord.Decode(reads[i].Sequence, values[i].Value.Span) is var one && one.Stream == stream) records.Add(one);
        }

        return new StreamPage(records, reads.Count > 0 ? reads[^1].Sequence : through, trimmed);
    }

    private static long ParseCount(ReadOnlySpan<byte> value) => value.IsEmpty ? 0 : long.Parse(value, CultureInfo.InvariantCulture);

    /// <summary>Appends records and changes other keys, in one transaction. Calls that overlap have no order.</summary>
    /// <param name="records">The records.</param>
    /// <param name="conditions">The conditions that show that no other process has appended them.</param>
    /// <param name="changes">Make the conditions false.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>False if a condition is false.</returns>
    public async Task<bool> AppendAsync(
        IReadOnlyList<StreamRecord> records, TransactionCompare[] conditions, TransactionStep[] changes,
        CancellationToken cancellationToken)
    {
        for (int collisions = 0; collisions < MostCollisions; collisions++)
        {
            long first = 0;
            Txn Number() => Append(records, first = _clock.Take(records.Count, collisions), conditions, changes);

            // Other appends may pass this one while it locks the other keys. So it takes new numbers when it is decided.
            Txn append = changes.Length == 0 ? Number() : Number().DecidedIn(new HotShard(_keys.Tail, Number));
            TxnResult result = await clerk.TransactAsync(append, cancellationToken).ConfigureAwait(false);
            if (result.Succeeded) return true;
            if (!result.Steps[0].Found) await CreateAsync(cancellationToken).ConfigureAwait(false);
            else if (QueuePosition.FromHex(result.Steps[0].Value.Span) is var tail && tail >= first) _clock.Observe(tail);
            else if (conditions.Length > 0) return false;
        }

        throw new ClerkException(
            ClerkError.Busy, OperationOutcome.DidNotHappen, $"Other producers were faster {MostCollisions} times. Use more queues.");
    }

    // The comparison keeps a late append from landing before records that a receiver has read.
    private Txn Append(IReadOnlyList<StreamRecord> records, long first, TransactionCompare[] conditions, TransactionStep[] changes)
    {
        List<TransactionStep> steps = new((2 * records.Count) + changes.Length + AppendOverhead);
        steps.AddRange(changes);
        QueuePosition added = default;
        for (int i = 0; i < records.Count; i++)
        {
            StreamRecord record = records[i];
            added = added.After(record);
            steps.Add(Owned.Put(QueueKeys.At(_keys.Records, first + i), record.Value));
            if (record.Count == 0) continue;
            byte[] length = Encoding.ASCII.GetBytes(record.Value.Length.ToString(CultureInfo.InvariantCulture));
            steps.Add(Owned.Put(QueueKeys.At(_keys.Index(record.Stream), first + i), length));
        }

        steps.AddRange(
            Do.Increment(_keys.Bytes, added.Bytes), Do.Increment(_keys.Events, added.Events),
            Do.Put(_keys.Tail, QueuePosition.ToHex(first + records.Count - 1)));
        return Txn.If([When.Value(_keys.Tail, CompareOperator.Less, QueuePosition.ToHex(first)), .. conditions])
            .Then([.. steps]).Else(Do.Get(_keys.Tail));
    }

    private async Task<IReadOnlyList<ScanItem>> ScanAsync(
        byte[] prefix, long after, long through, int limit, CancellationToken cancellationToken)
    {
        if (after >= through) return [];
        ScanRequest request = new()
        {
            Prefix = prefix, From = QueueKeys.At(prefix, after + 1), To = QueueKeys.At(prefix, through + 1), Limit = limit,
        };
        while (true)
        {
            ScanPage page = await clerk.ScanAsync(request, cancellationToken).ConfigureAwait(false);
            if (page.Items.Count > 0 || page.Continuation is null) return page.Items;
            request = request with { Continuation = page.Continuation };
        }
    }
}

/// <summary>Records of one stream.</summary>
/// <param name="Records">The records.</param>
/// <param name="Through">The sequence number up to which the stream was read.</param>
/// <param name="Trimmed">Records up to this sequence number may be missing.</param>
internal sealed record StreamPage(IReadOnlyList<StreamRecord> Records, long Through, long Trimmed);
