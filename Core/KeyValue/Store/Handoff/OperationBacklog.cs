namespace Quorleans.KeyValue.Store;

/// <summary>
/// The operations on an exported shard that the destination does not have yet, numbered from the start of the copy. The newest ones are in
/// memory. In a store with files, checkpoints move the others to disk, because the copy of a large shard takes minutes.
/// </summary>
/// <param name="bufferBytes">The memory for operations.</param>
/// <param name="shardBytes">The size of the shard at the start of the copy.</param>
internal sealed class OperationBacklog(long bufferBytes, long shardBytes) : IDisposable
{
    private const int BlockBytes = 32 << 10;

    // Stored in blocks. They wait for seconds, and separate objects would be expensive for the garbage collector.
    private readonly List<RecordedOperation> _operations = [];
    private readonly Queue<StoredOperations> _stored = new();
    private byte[] _block = [];
    private int _used, _head;
    private long _firstInMemory, _memoryBytes, _storedBytes;
    private bool _isDisposed;

    /// <summary>The number of operations that the destination has.</summary>
    public long First { get; private set; }

    /// <summary>The number of operations since the start.</summary>
    public long Count => _firstInMemory + _operations.Count - _head;

    /// <summary>The size of the operations that the destination lacks, in bytes. It is an estimate while some are on disk.</summary>
    public long Bytes => _memoryBytes + _storedBytes - (_stored.TryPeek(out StoredOperations? next) ? next.BytesBefore(First) : 0);

    /// <summary>The next operations, if they are on disk; otherwise null.</summary>
    public StoredOperations? Stored => _stored.TryPeek(out StoredOperations? next) ? next : null;

    /// <summary>The size of all operations since the start, in bytes.</summary>
    public long AddedBytes { get; private set; }

    /// <summary>The size of the operations in memory, in bytes.</summary>
    public long MemoryBytes => _memoryBytes;

    /// <summary>The share of the buffer that is used.</summary>
    public double Fill => (double)_memoryBytes / Math.Max(1, bufferBytes);

    /// <summary>Whether the operations exceed their limits. The attempt must then end.</summary>
    /// <param name="usesFiles">Whether checkpoints store them. The replica waits for one at a full buffer, but not within a turn.</param>
    public bool IsOverrun(bool usesFiles) =>
        usesFiles ? _memoryBytes > 2 * bufferBytes || _storedBytes > (16 * bufferBytes) + (4 * shardBytes) : _memoryBytes > bufferBytes;

    /// <summary>Whether an operation has left memory, because it is on disk or the destination has it.</summary>
    public bool HasLeftMemory(long number) => number < _firstInMemory;

    /// <summary>Appends a copy of an encoded operation, which uses <paramref name="valueBytes"/> of stored values.</summary>
    public void Add(ReadOnlySpan<byte> operation, long valueBytes)
    {
        if (_block.Length - _used < operation.Length)
            (_block, _used) = (GC.AllocateUninitializedArray<byte>(Math.Max(BlockBytes, operation.Length)), 0);
        operation.CopyTo(_block.AsSpan(_used));
        _operations.Add(new RecordedOperation(new Slice(_block, _used, operation.Length), valueBytes));
        _used += operation.Length;
        _memoryBytes += operation.Length;
        AddedBytes += operation.Length;
    }

    /// <summary>Drops the operations that the destination has.</summary>
    /// <param name="through">Their number, from <see cref="First"/> to <see cref="Count"/>.</param>
    public void Forget(long through)
    {
        First = through;
        DropFromMemory(through);
        while (_stored.TryPeek(out StoredOperations? next) && next.To <= through)
        {
            _storedBytes -= next.Bytes;
            _stored.Dequeue().Dispose();
        }
    }

    /// <summary>Reads from <see cref="First"/> on, which must be in memory.</summary>
    public Delta Read(int maxBytes)
    {
        var delta = new Delta(maxBytes, Bytes);
        for (int index = _head; index < _operations.Count && delta.TryAdd(_operations[index].Encoded.Span, _operations[index].ValueBytes);)
            index++;
        return delta;
    }

    /// <summary>Returns the operations that a checkpoint should write; null if they are too few.</summary>
    public UnstoredOperations? BeginStoring() =>
        Fill > 0.25 ? new UnstoredOperations(this, _firstInMemory, [.. _operations[_head..]], _memoryBytes) : null;

    /// <summary>Replaces operations in memory by their copy on disk.</summary>
    public void CompleteStoring(UnstoredOperations written, StoredItems items)
    {
        long to = written.From + written.Operations.Length;
        if (_isDisposed || to <= First) return;
        _stored.Enqueue(new StoredOperations(items, written.From, to, written.Bytes));
        _storedBytes += written.Bytes;
        DropFromMemory(to);
    }

    /// <summary>Releases the files.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        while (_stored.TryDequeue(out StoredOperations? next)) next.Dispose();
    }

    private void DropFromMemory(long through)
    {
        for (; _firstInMemory < through; _firstInMemory++)
        {
            _memoryBytes -= _operations[_head].Encoded.Length;
            _operations[_head++] = default;
        }

        if (_head <= _operations.Count / 2) return;
        _operations.RemoveRange(0, _head);
        _head = 0;
    }
}

/// <summary>An operation on an exported shard.</summary>
/// <param name="Encoded">Its form in a delta.</param>
/// <param name="ValueBytes">The bytes of the stored values that it uses.</param>
internal readonly record struct RecordedOperation(Slice Encoded, long ValueBytes);

/// <summary>Consecutive operations for one entry of the destination. It holds at least one, unless none was offered.</summary>
/// <param name="maxBytes">The size at which it is complete.</param>
/// <param name="availableBytes">The size of all operations that may be offered.</param>
internal sealed class Delta(int maxBytes, long availableBytes)
{
    private readonly PayloadWriter _writer = new((int)Math.Min(availableBytes, maxBytes + 1024L));
    private long _valueBytes;

    /// <summary>The number of operations.</summary>
    public int Count { get; private set; }

    /// <summary>Adds an operation if it fits. The destination must have all values that the operations use in memory at once.</summary>
    public bool TryAdd(ReadOnlySpan<byte> operation, long valueBytes)
    {
        if (Count > 0 && (_writer.Length + operation.Length > maxBytes || _valueBytes > KeyNeeds.MostValueBytes)) return false;
        _writer.Raw(operation);
        _valueBytes += valueBytes;
        Count++;
        return true;
    }

    /// <summary>Completes an answer with these operations.</summary>
    public PullAnswer Into(in PullAnswer answer, long from) =>
        answer with { Kind = PullKind.Delta, From = from, To = from + Count, Content = _writer.Detach() };
}
