using System.Runtime.InteropServices;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.States;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Repair;

/// <summary>The source of a restore.</summary>
/// <param name="Read">Reads its keys.</param>
/// <param name="ReadLater">Reads the later puts of a range, in the order of each shard. A backup knows none.</param>
internal sealed record SavedStore(RangeReader Read, RangeReader ReadLater);

/// <summary>A record with the sequence number that it has, or had, in its queue.</summary>
internal sealed record QueuedRecord(QueueOutbox Queue, StreamRecord Record);

/// <summary>The events that were under way in a saved store: in outboxes, in queues after the delivered position, or set aside.</summary>
internal sealed class SavedBacklog(IClerk clerk, SavedStore saved)
{
    /// <summary>The limit of the records in memory.</summary>
    public const long MostBytes = 256 << 20;

    /// <summary>An estimate of a record's memory beside its value.</summary>
    public const int RecordOverhead = 256;

    private long _bytes;

    /// <summary>The records of outboxes and queues.</summary>
    public List<QueuedRecord> Records { get; } = [];

    /// <summary>The records that were set aside.</summary>
    public List<OwedEvents> Letters { get; } = [];

    /// <summary>The last sequence number of each queue.</summary>
    public Dictionary<QueueOutbox, long> Tails { get; } = [];

    /// <summary>The number of events that were under way, and are in neither list.</summary>
    public long Untraced { get; private set; }

    /// <summary>Whether a queue has deleted one of the records since. The inboxes may then have forgotten it, too.</summary>
    public bool IsTrimmed { get; private set; }

    /// <summary>The time of the first saved timed event that still waits; the largest number if none does.</summary>
    public long NextDueMs { get; private set; } = long.MaxValue;

    public async Task AddAsync(StreamStore provider, CancellationToken cancellationToken)
    {
        KeyRange outboxes = KeyRange.OfPrefix(IndexKeys.Bytes($"{KeyFamilies.Outboxes.Name}{provider.Name}/"));
        List<OutboxEntry> entries = [];
        await foreach (ScanItem item in saved.Read(outboxes, RangeReaders.All, cancellationToken))
            await KeepAsync(item, entries, cancellationToken);

        foreach (QueueOutbox queue in provider.Outboxes)
        {
            int before = Records.Count;
            await AddQueueAsync(queue, cancellationToken);
            List<OutboxEntry> ofQueue = entries.FindAll(entry => entry.Key.Span.StartsWith(queue.Prefix.Span));
            await KeepMovedAsync(queue, ofQueue, cancellationToken);
            await AddOutboxAsync(queue, ofQueue, cancellationToken);
            if (Records.Count == before) continue;
            long trimmed = (await queue.Log.ReadTrimmedAsync(cancellationToken)).Position.Sequence;
            IsTrimmed |= Records[before].Record.Sequence <= trimmed;
        }
    }

    private static KeyRange RecordsAfter(QueueKeys keys, long sequence) =>
        new(QueueKeys.At(keys.Records, sequence + 1), KeyRange.OfPrefix(keys.Records).To);

    private static StreamRecord Decode(ScanItem item) => StreamRecord.Decode(QueueKeys.SequenceOf(item.Key.Span), item.Value.Span);

    private async Task KeepAsync(ScanItem item, List<OutboxEntry> entries, CancellationToken cancellationToken)
    {
        OutboxEntry entry = QueueOutbox.Decode(item);
        if (entry.Records is null || await IsHeldAsync(entry, cancellationToken)) return;
        StreamRecord[] kept = [.. entry.Records.Where(TryClaimMemory)];
        if (kept.Length > 0) entries.Add(new OutboxEntry(item.Key.ToArray(), item.Version, kept));
    }

    // Finds the saved timed events that have entered the queue since. The others reach the restored states by themselves.
    private async Task KeepMovedAsync(QueueOutbox queue, List<OutboxEntry> entries, CancellationToken cancellationToken)
    {
        // A sequence number is at least the time of its move, so no later event has moved.
        long lastMovedMs = (await queue.Log.ReadPositionsAsync(cancellationToken)).End.Sequence / TimeSpan.MicrosecondsPerMillisecond;
        KeyRange range = KeyRange.OfPrefix(queue.Timed.Prefix);
        await using IAsyncEnumerator<ScanItem> waiting =
            RangeReaders.Of(clerk)(range, 1, cancellationToken).GetAsyncEnumerator(cancellationToken);
        bool hasWaiting = await waiting.MoveNextAsync();
        await foreach (ScanItem item in saved.Read(range, RangeReaders.All, cancellationToken))
        {
            while (hasWaiting && RangeReaders.KeyOrder.Compare(waiting.Current, item) < 0) hasWaiting = await waiting.MoveNextAsync();
            if (!hasWaiting || RangeReaders.KeyOrder.Compare(waiting.Current, item) > 0)
            {
                await KeepAsync(item, entries, cancellationToken);
                continue;
            }

            long dueMs = TimedOutbox.DueMsOf(item.Key.Span);
            NextDueMs = Math.Min(NextDueMs, dueMs);
            if (dueMs > lastMovedMs) return;
        }
    }

    // The sender of a held entry had not committed its state yet, so the event counts as a later one.
    private async Task<bool> IsHeldAsync(OutboxEntry entry, CancellationToken cancellationToken) => entry.MayBeHeld
        && await saved.Read(KeyRange.OfKey(OutboxHold.KeyOf(clerk, entry.Key)), 1, cancellationToken).AnyAsync(cancellationToken);

    private bool TryClaimMemory(StreamRecord record)
    {
        _bytes += record.Value.Length + RecordOverhead;
        if (_bytes <= MostBytes) return true;
        Untraced += record.Count;
        return false;
    }

    private async Task AddQueueAsync(QueueOutbox queue, CancellationToken cancellationToken)
    {
        QueueKeys keys = queue.Keys;
        Dictionary<string, StreamRecord> copies = [];
        long delivered = 0;
        Tails[queue] = 0;

        // The copies that are set aside sort before their descriptions, and all these keys before the records.
        await foreach (ScanItem item in saved.Read(new KeyRange(keys.Asides, keys.Records), RangeReaders.All, cancellationToken))
        {
            ReadOnlySpan<byte> key = item.Key.Span;
            if (key.SequenceEqual(keys.Delivered)) delivered = QueuePosition.Decode(item.Value.Span).Sequence;
            if (key.SequenceEqual(keys.Tail)) Tails[queue] = QueuePosition.FromHex(item.Value.Span);
            if (key.StartsWith(keys.Failures)) AddLetter(SetAsideRecord.Decode(item.Value.Span));
            if (!key.StartsWith(keys.Asides)) continue;
            StreamRecord copy = StreamRecord.Decode(QueuePosition.FromHex(key[keys.Asides.Length..]), item.Value.Span);
            if (TryClaimMemory(copy)) copies[IndexKeys.Text(item.Key)] = copy;
        }

        if (delivered >= Tails[queue]) return;
        await foreach (StreamRecord record in saved.Read(RecordsAfter(keys, delivered), RangeReaders.All, cancellationToken).Select(Decode))
        {
            if (record.Count > 0 && TryClaimMemory(record)) Records.Add(new QueuedRecord(queue, record));
        }

        void AddLetter(SetAsideRecord failure)
        {
            if (!copies.Remove(IndexKeys.Text(keys.Aside(failure.Sequence, failure.Subscription)), out StreamRecord? copy)) return;
            Letters.Add(new OwedEvents(queue, new RecordPart(copy, 0, copy.Count), failure.Subscription, failure.Subscriber));
        }
    }

    // Inboxes know events by their sequence numbers, which those of an outbox got later. A record enters its queue with the same bytes.
    private async Task AddOutboxAsync(QueueOutbox queue, List<OutboxEntry> entries, CancellationToken cancellationToken)
    {
        Dictionary<ReadOnlyMemory<byte>, int> wanted = new(KeyComparer.Instance);
        foreach (StreamRecord record in entries.SelectMany(static entry => entry.Records!))
            CollectionsMarshal.GetValueRefOrAddDefault(wanted, StreamRecord.Unmarked(record.Value), out _)++;

        long last = Tails[queue];
        foreach (RangeReader read in (RangeReader[])[saved.ReadLater, RangeReaders.Of(clerk)])
        {
            if (wanted.Count == 0) return;
            await foreach (ScanItem item in read(RecordsAfter(queue.Keys, last), RangeReaders.All, cancellationToken))
            {
                last = QueueKeys.SequenceOf(item.Key.Span);
                if (!wanted.Remove(StreamRecord.Unmarked(item.Value), out int count)) continue;
                StreamRecord record = Decode(item);
                Records.Add(new QueuedRecord(queue, record));
                if (count > 1) wanted[StreamRecord.Unmarked(record.Value)] = count - 1;
                if (wanted.Count == 0) return;
            }
        }

        Untraced += wanted.Values.Sum();
    }
}
