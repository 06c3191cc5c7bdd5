using System.Buffers.Binary;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// One shard's part of the transactions over several shards (<see cref="CommitPhase"/>): prepared operations with their locks, and decisions. A shard
/// without them has no table.
/// </summary>
/// <remarks>
/// <code>
/// records  01 id(32)               u primary-shard  transaction      prepared here
///          02 id(32)               u count  (u shard)*               committed: this shard is the primary; the others may not know it yet
///          03 id(32)                                                 aborted: this shard is the primary
///          04 id(32)               (u lease  grants(1))*             prepared here: it holds these leases, and the ends of its keys
///          05 id(32)               result batch                      executed here by another client: the results for its own
/// locks    01 key                  id                                a transaction writes the key
///          02 length(2) key id                                       a transaction reads the key
///          03 lease(8) id                                            a transaction holds the lease
///          04 lease(8)             id                                a transaction grants the lease
/// </code>
/// Ids begin with their deadlines. A transaction cannot be committed after its deadline, so the record that it was aborted is needed only until then. Snapshots and hand-offs contain the
/// records; the locks follow from them.
/// </remarks>
internal sealed partial class TransactionTable
{
    /// <summary>The first byte of a record.</summary>
    public const byte Prepared = 1, Committed = 2, Aborted = 3, Holds = 4, Results = 5;

    /// <summary>The maximum number of prepared transactions in a shard, and their maximum size in bytes. Further ones wait.</summary>
    public const int MostPrepared = 4096, MostBytes = 64 << 20;

    /// <summary>The maximum number of kept results in a shard, and their maximum size in bytes. The oldest ones make room.</summary>
    public const int MostResults = 4096, MostResultBytes = 16 << 20;

    private const byte Written = 1, Read = 2, LeaseHeld = 3, LeaseGranted = 4;
    private const int RecordBytes = 1 + TransactionId.Size;

    // The arrays never change, because copies of the table share them.
    private readonly CowTree<byte[]> _records;
    private readonly CowTree<byte[]> _locks;
    private Size _open, _holds, _results;

    /// <summary>Creates an empty table.</summary>
    public TransactionTable()
        : this(new CowTree<byte[]>(), new CowTree<byte[]>())
    {
    }

    private TransactionTable(CowTree<byte[]> records, CowTree<byte[]> locks) => (_records, _locks) = (records, locks);

    /// <summary>Whether the table has no records and can be dropped.</summary>
    public bool IsEmpty => _records.Count == 0;

    /// <summary>The number of records.</summary>
    public int Count => _records.Count;

    /// <summary>The size of the records' contents in bytes.</summary>
    public long Bytes => _open.Bytes + _holds.Bytes + _results.Bytes;

    /// <summary>An estimate of the table's memory in bytes.</summary>
    public long MemoryBytes => Bytes + _records.MemoryBytes + _locks.MemoryBytes;

    /// <summary>The sum of the records' hashes.</summary>
    public UInt128 Digest { get; private set; }

    /// <summary>A copy for reading, in constant time.</summary>
    public TransactionTable Clone() =>
        new(_records.Clone(), _locks.Clone()) { Digest = Digest, _open = _open, _holds = _holds, _results = _results };

    /// <summary>
    /// Whether a step may add a record. The limit is higher for decisions than for preparations, because prepared transactions of other shards wait
    /// for decisions.
    /// </summary>
    /// <param name="phase">The step.</param>
    public bool HasRoomFor(CommitPhase phase) => phase switch
    {
        CommitPhase.Prepare or CommitPhase.TryPrepare => _open.Count < MostPrepared && _open.Bytes < MostBytes,
        CommitPhase.Decide or CommitPhase.Resolve => _open.Count < 4 * MostPrepared,
        _ => true,
    };

    /// <summary>Starts reading the records in order.</summary>
    public CowTree<byte[]>.Cursor Seek(ReadOnlySpan<byte> record, bool inclusive) => _records.Seek(record, inclusive);

    /// <summary>Finds a record's content.</summary>
    /// <param name="kind">The kind of record.</param>
    /// <param name="id">The encoded id.</param>
    /// <returns>Null if there is none.</returns>
    public byte[]? Find(byte kind, ReadOnlySpan<byte> id)
    {
        ref readonly byte[] content = ref _records.Find(Record(stackalloc byte[RecordBytes], kind, id));
        return System.Runtime.CompilerServices.Unsafe.IsNullRef(in content) ? null : content;
    }

    /// <summary>Adds a record. A record of kind <see cref="Prepared"/> locks its keys.</summary>
    public void Add(byte kind, ReadOnlySpan<byte> id, byte[] content) => Add(Record(stackalloc byte[RecordBytes], kind, id), content);

    /// <summary>Removes a record and its locks.</summary>
    /// <returns>Whether it existed.</returns>
    public bool Remove(byte kind, ReadOnlySpan<byte> id)
    {
        if (Find(kind, id) is not { } content) return false;
        ReadOnlySpan<byte> record = Record(stackalloc byte[RecordBytes], kind, id);
        Digest -= StrongHash.OfItem(record, content, 0);
        Measure(kind, content, -1);
        _records.Remove(record);
        if (kind == Holds) SetHolds(content, id, isLocked: false);
        if (kind != Prepared) return true;
        SetLocks(content, id, isLocked: false);
        Remove(Holds, id);
        return true;
    }

    /// <summary>Keeps the results of a transaction until its client asks for them.</summary>
    /// <param name="id">The encoded id.</param>
    /// <param name="results">The batch of results.</param>
    public void KeepResults(ReadOnlySpan<byte> id, byte[] results)
    {
        Remove(Results, id);
        while (_results.Count > 0 && (_results.Count >= MostResults || _results.Bytes + results.Length > MostResultBytes))
            Remove(Results, _records.Seek([Results], inclusive: true).Key.Span[1..].ToArray());
        Add(Results, id, results);
    }

    /// <summary>Removes the records of transactions whose deadlines have passed.</summary>
    /// <param name="kind"><see cref="Aborted"/> or <see cref="Results"/>.</param>
    /// <param name="nowMs">The log time.</param>
    public void DropLate(byte kind, long nowMs)
    {
        while (true)
        {
            CowTree<byte[]>.Cursor first = _records.Seek([kind], inclusive: true);
            if (first.IsEnd || first.Key.Span[0] != kind || TransactionId.Read(first.Key.Span[1..]).DeadlineMs >= nowMs) return;
            Remove(kind, first.Key.Span[1..].ToArray());
        }
    }

    /// <summary>Adds a record from a snapshot or a copy.</summary>
    /// <returns>False if it is malformed or exists already.</returns>
    public bool TryImport(ReadOnlySpan<byte> record, ReadOnlySpan<byte> content)
    {
        if (record.Length != RecordBytes || record[0] is < Prepared or > Results || Find(record[0], record[1..]) is not null) return false;
        if (record[0] == Prepared && TransactionCodec.Check(BodyOf(content), out _) is not null) return false;
        if (record[0] == Holds && (Find(Prepared, record[1..]) is null || !AreHolds(content))) return false;
        Add(record, content.ToArray());
        return true;
    }

    /// <summary>The transaction in the content of a record of kind <see cref="Prepared"/>.</summary>
    public static ReadOnlySpan<byte> BodyOf(ReadOnlySpan<byte> content)
    {
        PayloadReader reader = new(content);
        reader.Varint();
        return content[reader.Position..];
    }

    /// <summary>
    /// Finds the transaction for which an operation on a key must wait. A read waits for a transaction that writes the key. A write also waits for
    /// one that reads it.
    /// </summary>
    /// <returns>Its encoded id; empty if there is none.</returns>
    public ReadOnlySpan<byte> FindHolder(ReadOnlySpan<byte> key, bool writes)
    {
        if (_locks.Count == 0) return default;
        byte[] written = [Written, .. key];
        ref readonly byte[] holder = ref _locks.Find(written);
        if (!System.Runtime.CompilerServices.Unsafe.IsNullRef(in holder)) return holder;
        if (!writes) return default;
        byte[] read = ReadLock(key, default);
        CowTree<byte[]>.Cursor first = _locks.Seek(read, inclusive: true);
        return first.IsEnd || !first.Key.Span.StartsWith(read) ? default : first.Key.Span[read.Length..];
    }

    /// <summary>Finds a transaction that sets or has locked a key of a lease.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="ends">The keys that have leases.</param>
    /// <returns>Its encoded id; empty if there is none.</returns>
    public ReadOnlySpan<byte> FindUser(long lease, ExpiryTable? ends)
    {
        for (CowTree<byte[]>.Cursor cursor = _records.Seek([Prepared], inclusive: true); !cursor.IsEnd && cursor.Key.Span[0] == Prepared; cursor.MoveNext())
        {
            foreach (OperationView access in new TransactionAccesses(BodyOf(cursor.Value)))
                if ((access.Kind == OperationKind.PutLeased && access.Number == lease) || ends?.LeaseOf(access.Key) == lease) return cursor.Key.Span[1..];
        }

        return default;
    }

    /// <summary>Finds the first key in a range that a transaction writes. Scans end before it.</summary>
    /// <param name="from">The beginning of the range.</param>
    /// <param name="inclusive">Whether the range includes <paramref name="from"/>.</param>
    /// <param name="holder">The transaction's encoded id.</param>
    /// <returns>The key; null if there is none.</returns>
    public byte[]? NextWritten(ReadOnlySpan<byte> from, bool inclusive, out byte[] holder)
    {
        holder = [];
        CowTree<byte[]>.Cursor next = _locks.Seek([Written, .. from], inclusive);
        if (next.IsEnd || next.Key.Span[0] != Written) return null;
        holder = next.Value;
        return next.Key.Span[1..].ToArray();
    }

    /// <summary>Describes a lock to the client that must wait for it: <see cref="HeldKey"/>.</summary>
    /// <param name="holder">The encoded id of a transaction that is prepared here.</param>
    /// <param name="shard">This shard.</param>
    public byte[] Describe(ReadOnlySpan<byte> holder, ShardId shard)
    {
        PayloadReader reader = new(Find(Prepared, holder));
        return new HeldKey(TransactionId.Read(holder), new ShardId((int)reader.Varint()), shard).Encode();
    }

    private void Add(ReadOnlySpan<byte> record, byte[] content)
    {
        _records.GetOrAdd(record, out _) = content;
        Digest += StrongHash.OfItem(record, content, 0);
        Measure(record[0], content, +1);
        if (record[0] == Prepared) SetLocks(content, record[1..], isLocked: true);
        if (record[0] == Holds) SetHolds(content, record[1..], isLocked: true);
    }

    private void Measure(byte kind, byte[] content, int sign)
    {
        ref Size size = ref kind == Holds ? ref _holds : ref kind == Results ? ref _results : ref _open;
        size = new Size(size.Count + sign, size.Bytes + (sign * content.Length));
    }

    private void SetLocks(ReadOnlySpan<byte> content, ReadOnlySpan<byte> id, bool isLocked)
    {
        byte[] holder = id.ToArray();
        TransactionReader reader = new(BodyOf(content));
        int count = reader.Count();
        for (int i = 0; i < count; i++)
        {
            reader.ReadCompare(out TransactionCompareView compare);
            SetLock(ReadLock(compare.Key, id), [], isLocked);
        }

        count = reader.Count();
        for (int i = 0; i < count; i++)
        {
            reader.ReadStep(out OperationView step);
            if (OperationTable.Of(step.Kind).IsWrite) SetLock([Written, .. step.Key], holder, isLocked);
            else SetLock(ReadLock(step.Key, id), [], isLocked);
        }
    }

    private void SetLock(byte[] key, byte[] holder, bool isLocked)
    {
        if (isLocked) _locks.GetOrAdd(key, out _) = holder;
        else _locks.Remove(key);
    }

    private static byte[] ReadLock(ReadOnlySpan<byte> key, ReadOnlySpan<byte> id)
    {
        byte[] name = new byte[3 + key.Length + id.Length];
        name[0] = Read;
        BinaryPrimitives.WriteUInt16BigEndian(name.AsSpan(1), (ushort)key.Length);
        key.CopyTo(name.AsSpan(3));
        id.CopyTo(name.AsSpan(3 + key.Length));
        return name;
    }

    private static ReadOnlySpan<byte> Record(Span<byte> buffer, byte kind, ReadOnlySpan<byte> id)
    {
        buffer[0] = kind;
        id.CopyTo(buffer[1..]);
        return buffer;
    }

    private readonly record struct Size(int Count, long Bytes);
}
