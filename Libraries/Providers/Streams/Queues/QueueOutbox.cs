using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>The events that grains have committed with their states, and that wait for one queue.</summary>
/// <remarks>
/// An entry's key is <c>$outbox/SERVICE/PROVIDER/QUEUE/{GRAIN}/NUMBER-RANDOM</c>. Its tag puts it into the shard of the grain's states,
/// and its number orders the entries of a grain. One transaction deletes entries and appends their records, so that happens exactly once.
/// </remarks>
internal sealed class QueueOutbox(IClerk clerk, StreamStore store, int number)
{
    /// <summary>The length of the random end of an entry's key. An <see cref="OutboxHold"/> has its id there.</summary>
    public const int RandomDigits = 16;

    /// <summary>The first byte of an entry that counts only when its <see cref="OutboxHold"/> is gone.</summary>
    public const byte HeldFormat = 2;

    // An entry must fit into the transaction of one append.
    private const int EntryRecords = 50, EntryBytes = 512 << 10, PageEntries = 512;
    private const byte Format = 1;
    private readonly QueueKeys _keys = new(store.Name, number);

    // The producers have another instance, whose appends follow each other.
    private readonly QueueLog _appends = new(clerk, store.Name, number, store.Time);

    /// <summary>The beginning of all entries' keys.</summary>
    public ReadOnlyMemory<byte> Prefix { get; } = Encoding.ASCII.GetBytes(FormattableString.Invariant($"$outbox/{store.Name}/{number}/"));

    /// <summary>The entries that wait for a time.</summary>
    public TimedOutbox Timed => field ??= new TimedOutbox(clerk, FormattableString.Invariant($"{store.Name}/{number}"));

    /// <summary>The queue.</summary>
    public QueueLog Log => store.Queues[number];

    /// <summary>The queue's keys.</summary>
    public QueueKeys Keys => _keys;

    /// <summary>The name of one of the queue's streams in the keys of inboxes.</summary>
    public string InboxNameOf(StreamId stream) => Convert.ToHexString(SHA256.HashData([.. Prefix.Span, .. stream.FullKey.Span]), 0, 16);

    /// <summary>Packs records into the values of entries.</summary>
    public static IEnumerable<byte[]> Encode(IEnumerable<StreamRecord> records, KeyValueLimits limits)
    {
        int mostRecords = Math.Min(EntryRecords, (limits.MaxTransactionOperations - QueueLog.AppendOverhead - 2) / 2);
        int mostBytes = Math.Min(EntryBytes, limits.MaxValueBytes), count = 0;
        ArrayBufferWriter<byte> value = new();
        foreach (StreamRecord record in records)
        {
            if (count > 0 && (count >= mostRecords || value.WrittenCount + sizeof(int) + record.Value.Length > mostBytes))
            {
                yield return value.WrittenSpan.ToArray();
                value.ResetWrittenCount();
                count = 0;
            }

            value.GetSpan(1 + sizeof(int) + record.Value.Length);
            if (count++ == 0) value.Write([Format]);
            BinaryPrimitives.WriteInt32LittleEndian(value.GetSpan(sizeof(int)), record.Value.Length);
            value.Advance(sizeof(int));
            value.Write(record.Value);
        }

        if (count > 0) yield return value.WrittenSpan.ToArray();
    }

    /// <summary>The key of a new entry. Its random end keeps two activations of a grain from overwriting each other's entries.</summary>
    public byte[] NewKey(byte[] grain, long entry) => NewKey(Prefix.Span, grain, entry);

    /// <summary>The key of a new entry below any prefix.</summary>
    public static byte[] NewKey(ReadOnlySpan<byte> prefix, byte[] grain, long entry) =>
    [
        .. prefix, .. grain, (byte)'/', .. QueuePosition.ToHex(entry), (byte)'-',
        .. Encoding.ASCII.GetBytes(Random.Shared.GetHexString(RandomDigits)),
    ];

    /// <summary>Lets the store append the records of an entry to the queue at once, if the entry with another key is gone.</summary>
    /// <param name="entry">A result of <see cref="Encode"/>.</param>
    /// <param name="previous">The key of the grain's previous entry; empty if it has none.</param>
    public byte[] RouteOf(ReadOnlySpan<byte> entry, ReadOnlySpan<byte> previous)
    {
        ReadOnlySpan<byte> end = previous[(previous.LastIndexOf((byte)'/') + 1)..];
        PayloadWriter route = QueueRoute.Begin(SequenceClock.At(store.Time.GetUtcNow()), _keys.Beginning, end);
        for (int gap = 1 + sizeof(int); !entry.IsEmpty; gap = sizeof(int))
        {
            ReadOnlySpan<byte> record = entry.Slice(gap, BinaryPrimitives.ReadInt32LittleEndian(entry[(gap - sizeof(int))..]));
            QueueRoute.Add(route, gap, record.Length, StreamRecord.CountOf(record), QueueKeys.NameOf(StreamRecord.StreamOf(record)));
            entry = entry[(gap + record.Length)..];
        }

        return route.ToArray();
    }

    /// <summary>Creates the queue, and tells its reader to relay. Queues without an outbox save that work.</summary>
    public Task EnableAsync(CancellationToken cancellationToken) => EnableAsync(_keys.HasOutbox, cancellationToken);

    /// <summary>Does the same for <see cref="Timed"/>.</summary>
    public Task EnableTimedAsync(CancellationToken cancellationToken) => EnableAsync(_keys.HasTimed, cancellationToken);

    /// <summary>Counts the entries that wait.</summary>
    /// <param name="grain">The tag of one grain; empty for all.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public Task<OutboxBacklog> ReadBacklogAsync(byte[] grain, CancellationToken cancellationToken) =>
        ReadBacklogAsync(grain, shards: null, cancellationToken);

    /// <summary>Counts those in some shards.</summary>
    public async Task<OutboxBacklog> ReadBacklogAsync(byte[] grain, IReadOnlyList<ShardId>? shards, CancellationToken cancellationToken)
    {
        OutboxBacklog sum = default;
        ScanRequest request = new() { Prefix = (byte[])[.. Prefix.Span, .. grain], Shards = shards };
        await foreach (ScanItem item in clerk.ScanAllAsync(request, cancellationToken).ConfigureAwait(false))
        {
            long entry = QueueKeys.SequenceOf(item.Key.Span[..^(RandomDigits + 1)]);
            sum = new(entry, sum.Entries + 1, sum.Events + (Decode(item).Records?.Count ?? 0), sum.Bytes + item.Value.Length);
        }

        return sum;
    }

    /// <summary>Lists the entries that wait, of the grain with a tag.</summary>
    public IAsyncEnumerable<OutboxEntry> ListAsync(byte[] grain, CancellationToken cancellationToken) =>
        clerk.ScanAllAsync(new ScanRequest { Prefix = (byte[])[.. Prefix.Span, .. grain] }, cancellationToken).Select(Decode);

    /// <summary>Reads one page. It has the oldest entries of each of its grains, because a page shows each shard at one moment.</summary>
    /// <param name="from">The result of an earlier call; empty for the first grain.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The entries, and where the next page begins; null if no entry follows.</returns>
    public async Task<(List<OutboxEntry> Entries, byte[]? Next)> ReadAsync(
        byte[] from, IReadOnlyList<ShardId>? shards, CancellationToken cancellationToken)
    {
        ScanRequest request = new() { Prefix = Prefix, From = from, Shards = shards, Limit = PageEntries };
        ScanPage page = await clerk.ScanAsync(request, cancellationToken).ConfigureAwait(false);

        // The page's own continuation lies within a grain, and could pass entries that the grain adds meanwhile.
        byte[] next = page.Items.Count == 0 ? from : [.. GrainOf(page.Items[^1].Key).Span, 0xFF];
        return ([.. page.Items.Select(Decode)], page.Continuation is null ? null : next);
    }

    /// <summary>Moves entries to the end of the queue, in one step. Moves may overlap if they share no grain.</summary>
    /// <param name="entries">Entries with records, in their order.</param>
    /// <param name="epoch">The queue's <see cref="QueueHead.Epoch"/>. A restore that has begun since refuses the move.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>False if another reader has moved one of them.</returns>
    public Task<bool> MoveAsync(List<OutboxEntry> entries, long epoch, CancellationToken cancellationToken)
    {
        StreamRecord[] records = [.. entries.SelectMany(static entry => entry.Records!)];
        TransactionStep[] deletions = [.. entries.Select(static entry => Do.Delete(entry.Key))];
        TransactionCompare[] areUnchanged =
        [
            When.Version(_keys.State, CompareOperator.Equal, epoch),
            .. entries.Select(static entry => When.Version(entry.Key, CompareOperator.Equal, entry.Version)),
        ];
        return _appends.AppendAsync(records, areUnchanged, deletions, cancellationToken);
    }

    /// <summary>Reads the hold of an entry; null if it has none.</summary>
    public Task<OutboxHold?> ReadHoldAsync(OutboxEntry entry, CancellationToken cancellationToken) =>
        OutboxHold.ReadAsync(clerk, entry.Key, cancellationToken);

    /// <summary>The beginning of an entry's key, up to the end of its grain.</summary>
    public static ReadOnlyMemory<byte> GrainOf(ReadOnlyMemory<byte> key) => key[..(key.Span.IndexOf((byte)'}') + 1)];

    /// <inheritdoc/>
    public override string ToString() => FormattableString.Invariant($"queue {number} of {store.Name}");

    /// <summary>Reads a stored entry.</summary>
    public static OutboxEntry Decode(ScanItem item)
    {
        List<StreamRecord> records = [];
        ReadOnlySpan<byte> rest = item.Value.Span;
        if (rest is not [Format or HeldFormat, _, ..]) return new(item.Key, item.Version, null);
        try
        {
            for (rest = rest[1..]; !rest.IsEmpty; rest = rest[(sizeof(int) + records[^1].Value.Length)..])
                records.Add(StreamRecord.Decode(0, rest.Slice(sizeof(int), BinaryPrimitives.ReadInt32LittleEndian(rest))));
            return new(item.Key, item.Version, records) { MayBeHeld = item.Value.Span[0] == HeldFormat };
        }
        catch (Exception e) when (e is QuorleansStorageException or ArgumentOutOfRangeException)
        {
            return new(item.Key, item.Version, null);
        }
    }

    private async Task EnableAsync(byte[] flag, CancellationToken cancellationToken)
    {
        await store.CreateAsync(cancellationToken).ConfigureAwait(false);
        if ((await clerk.GetAsync(flag, cancellationToken).ConfigureAwait(false)).Found) return;
        await Log.CreateAsync(cancellationToken).ConfigureAwait(false);
        await clerk.PutAsync(flag, ReadOnlyMemory<byte>.Empty, cancellationToken).ConfigureAwait(false);
    }
}

/// <summary>Events of one write for one queue.</summary>
/// <param name="Key">Its key.</param>
/// <param name="Version">The key's version.</param>
/// <param name="Records">One record for each event; null if the value has an unknown format.</param>
internal sealed record OutboxEntry(ReadOnlyMemory<byte> Key, long Version, IReadOnlyList<StreamRecord>? Records)
{
    /// <summary>Whether it was stored ahead of its state, under an <see cref="OutboxHold"/>.</summary>
    public bool MayBeHeld { get; init; }
}

/// <summary>Entries that wait, and the number of the last one.</summary>
internal readonly record struct OutboxBacklog(long LastNumber, long Entries, long Events, long Bytes);
