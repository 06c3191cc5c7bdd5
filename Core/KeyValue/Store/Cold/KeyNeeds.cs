using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// Walks over the keys that a command or a read may use, and tells for each whether its value is needed or only its head. The keys that
/// time and leases remove are not among them, because keys with an end never leave memory. Instances can be reused.
/// </summary>
/// <remarks>
/// A short batch can use many long values, which must all be in memory at once. So the walk ends when the values exceed
/// <see cref="MostValueBytes"/>, and the store answers the remaining operations as busy. The results of patches count, too. This limit
/// depends only on the batch and on the state before it, and not on the cache.
/// </remarks>
internal sealed class KeyNeeds(ShardFunction shards, KeyValueLimits limits)
{
    /// <summary>The bytes of stored values after which a batch's further operations are not executed.</summary>
    public const long MostValueBytes = 16 << 20;

    // A longer value counts once, however often the batch uses it.
    private const int ShortValueBytes = 4 << 10;

    private readonly HashSet<ulong> _counted = [];
    private Mode _mode;
    private KeyFetch? _fetch;
    private QueueAppender? _queues;
    private long _valueBytes;
    private long _unknownValues;
    private (long Least, long Most) _heaviest;
    private bool _isMissing;

    private enum Mode
    {
        Count,
        CountAll,
        Check,
        Collect,
        Weigh,
    }

    /// <summary>The cluster's shard function.</summary>
    public ShardFunction Shards => shards;

    /// <summary>Whether the cached keys of damaged shards count as missing.</summary>
    public bool DistrustsCache { get; set; }

    /// <summary>Whether the last <see cref="IsMissing"/> has cached that a key has no value.</summary>
    public bool HasAddedMarks { get; private set; }

    /// <summary>The number of a batch's operations that stay within <see cref="MostValueBytes"/>; at least 1.</summary>
    public int CountAdmitted(StoreState state, ReadOnlySpan<byte> payload, bool isQuery) => Walk(state, payload, isQuery, Mode.Count);

    /// <summary>
    /// The bytes of the stored values of an operation's keys, which must be in memory. Values that it replaces count, too: a move's
    /// destination fetches them if a later operation of the same delta uses the key.
    /// </summary>
    public long CountValueBytes(Shard shard, in WriteOperationView operation)
    {
        (_mode, _valueBytes) = (Mode.CountAll, 0);
        if (_counted.Count > 0) _counted.Clear();
        Add(shard, operation);
        return _valueBytes;
    }

    /// <summary>Whether something is not in memory. Also marks the keys that are there as recently used.</summary>
    public bool IsMissing(StoreState state, ReadOnlySpan<byte> payload, bool isQuery)
    {
        HasAddedMarks = false;
        Walk(state, payload, isQuery, Mode.Check);
        return _isMissing;
    }

    /// <summary>Lets a fetch hold all keys, and read the missing ones.</summary>
    public void Collect(StoreState state, ReadOnlySpan<byte> payload, bool isQuery, KeyFetch fetch)
    {
        _fetch = fetch;
        Walk(state, payload, isQuery, Mode.Collect);
        _fetch = null;
    }

    /// <summary>Bounds the bytes of stored values that the largest transaction of a batch of writes needs. Reads no file.</summary>
    public (long Least, long Most) Weigh(StoreState state, ReadOnlySpan<byte> payload)
    {
        _heaviest = default;
        if (!KeyValueCodec.IsInternal(payload)) Walk(state, payload, isQuery: false, Mode.Weigh);
        return _heaviest;
    }

    /// <summary>Notes that a key is needed. <paramref name="expected"/> is the version with which its operation would succeed.</summary>
    public void Add(Shard shard, ReadOnlySpan<byte> key, bool needsValue, long expected = 0)
    {
        if (_mode is Mode.Count or Mode.CountAll)
        {
            if (needsValue || _mode == Mode.CountAll) Count(key, shard.Cache.Find(key, needsValue: false));
            return;
        }

        if (_mode == Mode.Weigh)
        {
            if (!needsValue) return;
            Count(key, shard.Cache.Peek(key));
            if (!shard.Cache.IsKnown(key) && shard.Cache.MayBeStored(key)) _unknownValues++;
            return;
        }

        _fetch?.Hold(key);
        if (!needsValue && !shard.Cache.IsPartial) return;
        ref readonly Item item = ref shard.Cache.Touch(key);
        if (needsValue) Count(key, item);
        bool isKnown = !Unsafe.IsNullRef(in item);
        bool isTrusted = isKnown && !(DistrustsCache && shard.Cache.Stored?.Damage is not null);
        if (isTrusted ? !(needsValue && item.IsHead) : !shard.Cache.MayBeStored(key)) return;
        if (!isKnown && _mode == Mode.Check && shard.Cache.Stored!.SurelyLacks(key))
        {
            // The filter may leave its cache before the operation runs, so the tree must keep the answer.
            shard.Cache.Accept(key, Item.Mark(0));
            HasAddedMarks = true;
            return;
        }

        _isMissing = true;
        _fetch?.Add(shard, key, needsValue, isKnown ? item.Length : -1, expected);
    }

    /// <summary>Notes the keys of a write.</summary>
    public void Add(Shard shard, in WriteOperationView operation)
    {
        switch (operation.Kind)
        {
            case OperationKind.Transaction:
                AddTransaction(shard, operation.Value);
                break;
            case OperationKind.CommitStep:
                if (CommitStep.Read(operation.Operation, out CommitStep step) is not null) break;

                // If the same entry prepares the transaction, that step has named its keys.
                byte[]? prepared = step.Phase == CommitPhase.Commit ? shard.Transactions?.Find(TransactionTable.Prepared, step.Id) : null;
                AddTransaction(shard, prepared is null ? step.Body : TransactionTable.BodyOf(prepared));
                break;
            case OperationKind.GrantLease or OperationKind.RenewLease or OperationKind.RevokeLease or OperationKind.PassTime:
            case OperationKind.Fence or OperationKind.GroupTransaction:
                // Their key only selects the shard. A group transaction comes here only with a shard that moves, and is declined.
                break;
            default:
                Add(shard, operation.Key, OperationTable.Of(operation.Kind).UsesValue, ExpectedBy(operation.Operation));
                if (ValuePatch.Is(operation.Kind)) AddPatch(shard, operation.Operation);
                break;
        }
    }

    private void AddPatch(Shard shard, in OperationView operation)
    {
        ValuePatch patch = new(operation.Value);
        _valueBytes += Math.Min(patch.Length, limits.MaxValueBytes);
        if (operation.Kind != OperationKind.CompareAndPatch) return;
        for (int i = 0; i < patch.SourceCount; i++) Add(shard, patch.Source(i), needsValue: true);
    }

    private static long ExpectedBy(in OperationView operation) =>
        operation.Kind is OperationKind.CompareAndSet or OperationKind.CompareAndPatch ? operation.Number
        : operation.Kind == OperationKind.Delete ? 1 : 0;

    private static long ExpectedBy(in TransactionCompareView compare) =>
        compare.Operator == CompareOperator.Less ? 0 : compare.Version + (compare.Operator == CompareOperator.Equal ? 0 : 1);

    private int Walk(StoreState state, ReadOnlySpan<byte> payload, bool isQuery, Mode mode)
    {
        (_mode, _valueBytes, _isMissing) = (mode, 0, false);
        if (_counted.Count > 0) _counted.Clear();
        if (!KeyValueCodec.IsInternal(payload)) return isQuery ? WalkReads(state, payload) : WalkWrites(state, payload);
        if (!isQuery && payload[0] == KeyValueCodec.HandoffCommand) ShardHandoff.AddNeeds(state, payload, this);
        return 1;
    }

    private int WalkWrites(StoreState state, ReadOnlySpan<byte> payload)
    {
        int count = 0;
        var batch = new WriteBatchReader(payload);
        for (; _valueBytes <= MostValueBytes && batch.TryRead(out WriteOperationView operation); count++)
        {
            bool needsOnlyHead = operation.Kind is OperationKind.Put or OperationKind.Delete or OperationKind.CompareAndSet;
            if (needsOnlyHead && _mode is Mode.Count or Mode.Weigh) continue;
            int shard = shards.Of(operation.Key).Value;
            if (!state.Serves(shard)) continue;
            if (_mode == Mode.Weigh) Weigh(state, shard, operation);
            else Add(state, shard, operation);
        }

        if (_mode is Mode.Check or Mode.Collect && GroupTransaction.MayBeIn(payload))
            (_queues ??= new QueueAppender(shards)).Number(state, payload, count, this);
        return count;
    }

    private void Add(StoreState state, int home, in WriteOperationView operation)
    {
        if (operation.Kind != OperationKind.GroupTransaction)
        {
            Add(state.Shards[home], operation);
            return;
        }

        TransactionReader reader = new(GroupTransaction.BodyOf(operation.Value));
        for (int i = reader.Count(); i > 0 && reader.ReadCompare(out TransactionCompareView compare) is null; i--)
        {
            bool needsValue = compare.Target == CompareTarget.Value;
            if (Find(compare.Key, needsValue) is { } shard) Add(shard, compare.Key, needsValue, ExpectedBy(compare));
        }

        for (int part = 1; part < TransactionReader.Parts; part++)
        {
            for (int i = reader.Count(); i > 0 && reader.ReadStep(out OperationView step) is null; i--)
            {
                bool usesValue = OperationTable.Of(step.Kind).UsesValue;
                if (Find(step.Key, usesValue) is not { } shard) continue;
                Add(shard, step.Key, usesValue, ExpectedBy(step));
                if (ValuePatch.Is(step.Kind)) AddPatch(shard, step);
            }
        }

        // Heads weigh nothing, so a count need not hash their keys.
        Shard? Find(ReadOnlySpan<byte> key, bool needsValue) =>
            (needsValue || _mode is Mode.Check or Mode.Collect) && shards.Of(key).Value is var id && state.Serves(id)
                ? state.Shards[id] : null;
    }

    private void Weigh(StoreState state, int shard, in WriteOperationView operation)
    {
        // A prepared transaction must be able to end.
        bool mayBeRefused = operation.Kind is OperationKind.Transaction or OperationKind.GroupTransaction
            || (operation.Kind == OperationKind.CommitStep && operation.Number <= (long)CommitPhase.Decide);
        if (!mayBeRefused) return;
        long before = _valueBytes;
        _unknownValues = 0;
        Add(state, shard, operation);
        long known = _valueBytes - before;
        _heaviest = (Math.Max(_heaviest.Least, known), Math.Max(_heaviest.Most, known + (_unknownValues * limits.MaxValueBytes)));
    }

    private int WalkReads(StoreState state, ReadOnlySpan<byte> payload)
    {
        int count = 0;
        var batch = new ReadBatchReader(payload);
        for (; _valueBytes <= MostValueBytes && batch.TryRead(out ReadOperationView operation); count++)
        {
            if (operation.Kind == OperationKind.Scan) continue;
            int shard = shards.Of(operation.Key).Value;
            if (!state.Serves(shard)) continue;
            if (operation.Kind == OperationKind.Get) Add(state.Shards[shard], operation.Key, needsValue: true);
            else AddTransaction(state.Shards[shard], operation.Body, isRead: true);
        }

        return count;
    }

    private void AddTransaction(Shard shard, ReadOnlySpan<byte> body, bool isRead = false)
    {
        if (body.IsEmpty) return;
        var reader = new TransactionReader(body);
        for (int i = reader.Count(); i > 0 && reader.ReadCompare(out TransactionCompareView compare) is null; i--)
            Add(shard, compare.Key, compare.Target == CompareTarget.Value, ExpectedBy(compare));
        for (int part = 1; part < TransactionReader.Parts; part++)
        {
            // The heads suffice to answer ResultTooLarge.
            bool needsValues = !isRead || KnownResultBytes(shard, reader) <= limits.MaxTransactionResultBytes;
            for (int i = reader.Count(); i > 0 && reader.ReadStep(out OperationView step) is null; i--)
            {
                Add(shard, step.Key, needsValues && OperationTable.Of(step.Kind).UsesValue, ExpectedBy(step));
                if (step.Kind == OperationKind.Patch) AddPatch(shard, step);
            }
        }
    }

    /// <summary>Adds up the lengths of the values of a branch of gets, as far as their heads are in memory.</summary>
    private static long KnownResultBytes(Shard shard, TransactionReader branch)
    {
        long bytes = 0;
        for (int i = branch.Count(); i > 0 && branch.ReadStep(out OperationView step) is null; i--)
        {
            ref readonly Item item = ref shard.Cache.Peek(step.Key);
            if (!Unsafe.IsNullRef(in item) && !shard.KeySpace.IsOver(step.Key, item)) bytes += item.Length;
        }

        return bytes;
    }

    private void Count(ReadOnlySpan<byte> key, in Item item)
    {
        if (Unsafe.IsNullRef(in item)) return;
        if (item.Length <= ShortValueBytes || _counted.Add(HeldKeys.HashOf(key))) _valueBytes += item.Length;
    }
}
