using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

/// <summary>The keys of one shard that expire, and the shard's part of each lease. A shard without such keys has no table.</summary>
/// <remarks>
/// Ends are in the shard's own time. It advances only with the entries by which a leader says how much time its clock has measured (<see cref="TimePassed"/>). Log time would not do: it may jump forward when
/// a group learns the time of another one, and keys would expire early. The own time never jumps, and a shard takes it along to its next group.
/// <code>
/// records  01 lease(8)        end, time to live          one for each lease
///          02 key             end, 0   or   0, lease     one for each key
/// index    01 end(8) record                              by end: leases, and keys with an end of their own
///          02 lease(8) key                               the keys of a lease
/// </code>
/// Numbers are big-endian, so that byte order is their order. Snapshots and hand-offs contain the records; the index follows from them.
/// </remarks>
internal sealed class ExpiryTable
{
    /// <summary>
    /// The maximum time between two entries that advance the own time. It limits the time that is not counted when the leader changes.
    /// </summary>
    public const int LongestGapMs = 1000;

    /// <summary>
    /// Added to every time to live. Log time advances in ticks, so an entry's time may be almost a tick too early. Without this addition its key
    /// could end that much too early.
    /// </summary>
    public const int TickMs = 50;

    /// <summary>
    /// The maximum number of keys that the end of a lease removes immediately. Later entries remove the others, which already have no value for
    /// readers.
    /// </summary>
    public const int RemovedAtOnce = 1000;

    /// <summary>The end of a key or lease whose time is over, but which a prepared transaction holds. No time reaches it.</summary>
    public const long Overdue = 1L << 62;

    /// <summary>The first byte of a key's record.</summary>
    public const byte KeyRecord = 2;

    private const byte LeaseRecord = 1, ByEnd = 1, ByLease = 2;
    private const int StackBytes = 512;

    private readonly CowTree<Expiry> _records;
    private readonly CowTree<byte> _index;
    private UInt128 _sum;

    /// <summary>Creates an empty table.</summary>
    /// <param name="nowMs">The shard's own time.</param>
    /// <param name="atMs">The log time at which it is that time.</param>
    public ExpiryTable(long nowMs, long atMs)
        : this(new CowTree<Expiry>(), new CowTree<byte>()) => (NowMs, AtMs) = (nowMs, atMs);

    private ExpiryTable(CowTree<Expiry> records, CowTree<byte> index) => (_records, _index) = (records, index);

    /// <summary>The shard's own time. Everything that ends at it or before has expired.</summary>
    public long NowMs { get; private set; }

    /// <summary>The log time at which the own time was <see cref="NowMs"/>.</summary>
    public long AtMs { get; private set; }

    /// <summary>Whether the table has no records and can be dropped.</summary>
    public bool IsEmpty => _records.Count == 0;

    /// <summary>The number of records.</summary>
    public int Count => _records.Count;

    /// <summary>An estimate of the table's memory in bytes.</summary>
    public long MemoryBytes => _records.MemoryBytes + _index.MemoryBytes;

    /// <summary>An estimate of the memory of the keys' heads in the shard's tree, in bytes.</summary>
    public long HeadBytes => _records.KeyBytes + ((long)Count * (ItemCache.ItemBytes + Item.HashBytes));

    /// <summary>An estimate of the memory that the end of a key adds, in bytes.</summary>
    public static long BytesOf(int keyLength) => CowTree<Expiry>.SlotBytes + CowTree<byte>.SlotBytes + (2 * keyLength) + 11;

    /// <summary>The sum of the records' hashes, and a hash of the own time.</summary>
    public UInt128 Digest => _sum + StrongHash.OfExpiry([], new Expiry(NowMs, 0));

    /// <summary>The log time at which the leader must advance the own time next.</summary>
    public long AlarmMs
    {
        get
        {
            CowTree<byte>.Cursor first = _index.Seek([ByEnd], inclusive: true);
            long left = first.IsEnd || first.Key.Span[0] != ByEnd ? LongestGapMs : EndOf(first.Key.Span) - NowMs;
            return AtMs + Math.Clamp(left, 0, LongestGapMs);
        }
    }

    /// <summary>A copy for reading, in constant time.</summary>
    public ExpiryTable Clone() => new(_records.Clone(), _index.Clone()) { NowMs = NowMs, AtMs = AtMs, _sum = _sum };

    /// <summary>Starts reading the records in order.</summary>
    public CowTree<Expiry>.Cursor Seek(ReadOnlySpan<byte> record, bool inclusive) => _records.Seek(record, inclusive);

    /// <summary>
    /// The latest possible own time at a log time. Time that no leader has measured yet counts as passed, so that nothing ends too early.
    /// </summary>
    private long TimeAt(long logMs) => NowMs + Math.Max(0, logMs - AtMs);

    /// <summary>The end of a key or lease that begins at a log time.</summary>
    public long EndAfter(long logMs, long timeToLiveMs) => TimeAt(logMs) + timeToLiveMs + TickMs;

    /// <summary>Advances the own time.</summary>
    /// <param name="logMs">The entry's log time.</param>
    /// <param name="sinceMs">The log time at which the leader began to measure.</param>
    /// <param name="elapsedMs">The time that its clock has measured since then.</param>
    public void Advance(long logMs, long sinceMs, long elapsedMs)
    {
        // Do not count time before the last entry: either that entry has counted it, or the table did not exist yet.
        NowMs += Math.Clamp(elapsedMs - Math.Max(0, AtMs - sinceMs), 0, Math.Max(0, logMs - AtMs));
        AtMs = logMs;
    }

    /// <summary>Continues the own time in another group's log.</summary>
    /// <param name="logMs">That log's time.</param>
    public void Rebase(long logMs) => AtMs = logMs;

    /// <summary>The milliseconds that a key has left; negative if it has expired, null if it does not expire.</summary>
    public long? Left(ReadOnlySpan<byte> key)
    {
        Span<byte> buffer = key.Length < StackBytes ? stackalloc byte[StackBytes] : new byte[key.Length + 1];
        ref readonly Expiry expiry = ref _records.Find(Record(buffer, key));
        if (Unsafe.IsNullRef(in expiry)) return null;
        long end = expiry.Other == 0 ? expiry.EndMs : EndOfLease(expiry.Other);
        return end == Overdue ? 1 : end - NowMs;
    }

    /// <summary>The lease of a key; 0 if it has none.</summary>
    public long LeaseOf(ReadOnlySpan<byte> key)
    {
        Span<byte> buffer = key.Length < StackBytes ? stackalloc byte[StackBytes] : new byte[key.Length + 1];
        ref readonly Expiry expiry = ref _records.Find(Record(buffer, key));
        return Unsafe.IsNullRef(in expiry) ? 0 : expiry.Other;
    }

    /// <summary>Whether a key has expired.</summary>
    public bool IsOver(ReadOnlySpan<byte> key) => Left(key) <= 0;

    /// <summary>Gives a key its own end, or a lease. It must have neither.</summary>
    public void Add(ReadOnlySpan<byte> key, long endMs, long lease)
    {
        Span<byte> buffer = key.Length < StackBytes ? stackalloc byte[StackBytes] : new byte[key.Length + 1];
        Set(Record(buffer, key), new Expiry(endMs, lease));
    }

    /// <summary>Keeps an expired key for a while, even if its lease has ended.</summary>
    public void Postpone(ReadOnlySpan<byte> key, long timeMs)
    {
        Drop(key);
        Add(key, NowMs + timeMs, 0);
    }

    /// <summary>Makes an expired key <see cref="Overdue"/>.</summary>
    public void Keep(ReadOnlySpan<byte> key)
    {
        Drop(key);
        Add(key, Overdue, 0);
    }

    /// <summary>Makes a lease <see cref="Overdue"/> if it exists and its time is over.</summary>
    public void KeepIfOver(long lease)
    {
        Span<byte> record = stackalloc byte[9];
        Record(record, lease);
        ref readonly Expiry before = ref _records.Find(record);
        if (Unsafe.IsNullRef(in before) || before.EndMs > NowMs) return;
        Expiry kept = before with { EndMs = Overdue };
        DropRecord(record);
        Set(record, kept);
    }

    /// <summary>Whether a key's own end is <see cref="Overdue"/>.</summary>
    public bool IsOverdue(ReadOnlySpan<byte> key)
    {
        Span<byte> buffer = key.Length < StackBytes ? stackalloc byte[StackBytes] : new byte[key.Length + 1];
        ref readonly Expiry expiry = ref _records.Find(Record(buffer, key));
        return !Unsafe.IsNullRef(in expiry) && expiry.EndMs == Overdue;
    }

    /// <summary>Whether a lease is <see cref="Overdue"/>.</summary>
    public bool IsOverdue(long lease) => EndOfLease(lease) == Overdue;

    /// <summary>Removes a key's record.</summary>
    public void Drop(ReadOnlySpan<byte> key)
    {
        Span<byte> buffer = key.Length < StackBytes ? stackalloc byte[StackBytes] : new byte[key.Length + 1];
        DropRecord(Record(buffer, key));
    }

    /// <summary>Whether a lease exists and has not ended.</summary>
    public bool HasLease(long lease) => EndOfLease(lease) is > 0 and var end && end > NowMs;

    /// <summary>Begins or renews a lease.</summary>
    /// <param name="lease">Its number.</param>
    /// <param name="logMs">The log time.</param>
    /// <param name="timeToLiveMs">Its time to live; 0 to keep the current one.</param>
    /// <returns>False if the lease has ended, or if it must be renewed and does not exist.</returns>
    public bool TryKeep(long lease, long logMs, long timeToLiveMs)
    {
        Span<byte> record = stackalloc byte[9];
        Record(record, lease);
        ref readonly Expiry before = ref _records.Find(record);
        bool isNew = Unsafe.IsNullRef(in before);
        if (isNew ? timeToLiveMs == 0 : before.EndMs <= NowMs) return false;
        if (timeToLiveMs == 0) timeToLiveMs = before.Other;
        if (!isNew) DropRecord(record);
        Set(record, new Expiry(EndAfter(logMs, timeToLiveMs), timeToLiveMs));
        return true;
    }

    /// <summary>Ends a lease with all its keys now.</summary>
    /// <returns>False if the lease does not exist or has ended.</returns>
    public bool TryEnd(long lease)
    {
        if (!HasLease(lease)) return false;
        Span<byte> record = stackalloc byte[9];
        Record(record, lease);
        DropRecord(record);
        Set(record, new Expiry(NowMs, 0));
        return true;
    }

    /// <summary>Finds an expired key to remove. Also drops leases without keys.</summary>
    /// <param name="steps">The maximum number of records to examine; reduced by the number examined.</param>
    /// <returns>The key; null if there is none, or if the steps are used up.</returns>
    public byte[]? NextOver(ref int steps)
    {
        while (steps-- > 0)
        {
            CowTree<byte>.Cursor first = _index.Seek([ByEnd], inclusive: true);
            if (first.IsEnd || first.Key.Span[0] != ByEnd || EndOf(first.Key.Span) > NowMs) return null;
            ReadOnlySpan<byte> record = first.Key.Span[9..];
            if (record[0] == KeyRecord) return record[1..].ToArray();
            byte[] lease = record.ToArray();
            byte[] prefix = [ByLease, .. lease.AsSpan(1)];
            CowTree<byte>.Cursor key = _index.Seek(prefix, inclusive: true);
            if (!key.IsEnd && key.Key.Span.StartsWith(prefix)) return key.Key.Span[prefix.Length..].ToArray();
            DropRecord(lease);
        }

        return null;
    }

    /// <summary>Adds a record from a snapshot or a copy.</summary>
    /// <returns>False if it is malformed or exists already.</returns>
    public bool TryImport(ReadOnlySpan<byte> record, in Expiry expiry, out ReadOnlySpan<byte> key)
    {
        key = record is [KeyRecord, ..] ? record[1..] : default;
        bool ok = record is [LeaseRecord, _, _, _, _, _, _, _, _] || key.Length > 0;
        if (!ok || expiry.EndMs < 0 || expiry.Other < 0 || !Unsafe.IsNullRef(in _records.Find(record))) return false;
        Set(record, expiry);
        return true;
    }

    private long EndOfLease(long lease)
    {
        Span<byte> record = stackalloc byte[9];
        Record(record, lease);
        ref readonly Expiry expiry = ref _records.Find(record);
        return Unsafe.IsNullRef(in expiry) ? 0 : expiry.EndMs;
    }

    private void Set(ReadOnlySpan<byte> record, in Expiry expiry)
    {
        _records.GetOrAdd(record, out _) = expiry;
        _sum += StrongHash.OfExpiry(record, expiry);
        Span<byte> buffer = record.Length < StackBytes ? stackalloc byte[StackBytes + 9] : new byte[record.Length + 9];
        _index.GetOrAdd(Index(buffer, record, expiry), out _) = 0;
    }

    private void DropRecord(ReadOnlySpan<byte> record)
    {
        ref readonly Expiry found = ref _records.Find(record);
        if (Unsafe.IsNullRef(in found)) return;
        Expiry expiry = found;
        _sum -= StrongHash.OfExpiry(record, expiry);
        Span<byte> buffer = record.Length < StackBytes ? stackalloc byte[StackBytes + 9] : new byte[record.Length + 9];
        _index.Remove(Index(buffer, record, expiry));
        _records.Remove(record);
    }

    private static ReadOnlySpan<byte> Record(Span<byte> buffer, ReadOnlySpan<byte> key)
    {
        buffer[0] = KeyRecord;
        key.CopyTo(buffer[1..]);
        return buffer[..(key.Length + 1)];
    }

    private static void Record(Span<byte> buffer, long lease)
    {
        buffer[0] = LeaseRecord;
        BinaryPrimitives.WriteInt64BigEndian(buffer[1..], lease);
    }

    private static ReadOnlySpan<byte> Index(Span<byte> buffer, ReadOnlySpan<byte> record, in Expiry expiry)
    {
        bool hasLease = record[0] == KeyRecord && expiry.Other != 0;
        buffer[0] = hasLease ? ByLease : ByEnd;
        BinaryPrimitives.WriteInt64BigEndian(buffer[1..], hasLease ? expiry.Other : expiry.EndMs);
        // The index of a lease contains only keys, so it needs no kind of record.
        ReadOnlySpan<byte> rest = hasLease ? record[1..] : record;
        rest.CopyTo(buffer[9..]);
        return buffer[..(9 + rest.Length)];
    }

    private static long EndOf(ReadOnlySpan<byte> index) => BinaryPrimitives.ReadInt64BigEndian(index[1..]);
}
