namespace Quorleans.Raft.Node;

/// <summary>
/// Gives the nodes of a process the part of the heap that the application and the garbage collector leave (decision 0064). It has no
/// thread or timer, and works when a node reports. Thread-safe.
/// </summary>
/// <remarks>
/// For example, the collector needs 232 MiB of a heap of 768 MiB. A full collection finds 600 MiB alive, of which the node's caches and
/// logs have 250. The other objects therefore take 350 MiB, and the node may keep 768 - 232 - 350 = 186 MiB.
/// </remarks>
internal sealed class HeapGovernor(IManagedHeap heap, TimeProvider time)
{
    private const long MiB = 1 << 20;

    private readonly Lock _lock = new();
    private readonly Dictionary<object, NodeUse> _nodes = [];
    private readonly LargeObjectRoom _largeObjects = new(heap, time);
    private HeapReading _reading;
    private long _collectedAt = time.GetTimestamp();
    private long _usableBytes = heap.LimitBytes;
    private long _storeBytes;
    private long _storeBytesInCollection;
    private long _otherBytes;
    private long _turnoverBytes; // the changes of the store's size since the last full collection
    private bool _lookedTight;
    private bool _isTight;

    public static HeapGovernor OfProcess { get; } = new(new ProcessHeap(), TimeProvider.System);

    /// <summary>The current allowance of each node.</summary>
    public HeapAllowance Allowance { get; private set; } = HeapAllowance.Unlimited;

    /// <summary>The room for young objects, old garbage and the gaps between large objects.</summary>
    private long CollectorBytes => Math.Min((_usableBytes / 4) + (40 * MiB), _usableBytes / 5 * 2);

    private long MostLiveBytes => _usableBytes - CollectorBytes;

    private long StoreRoom => MostLiveBytes - _otherBytes;

    /// <summary>A small heap that is more than half full is compacted every few seconds, which costs more than a cache saves.</summary>
    private long ComfortableStoreBytes => _usableBytes - Math.Min(_usableBytes / 2, 192 * MiB) - _otherBytes;

    /// <summary>With less memory, the store would do little else than write checkpoints.</summary>
    private long LeastStoreBytes => Math.Clamp(32 * MiB, heap.LimitBytes / 20, heap.LimitBytes / 10);

    /// <summary>The cost of a collection grows with the heap, so a large heap is measured less often.</summary>
    private TimeSpan MeasurementInterval => TimeSpan.FromSeconds(30) * (IsIdle ? 20 : Math.Clamp(heap.LimitBytes >> 30, 1, 20));

    /// <summary>A store whose caches and logs stand still has no use for more room.</summary>
    private bool IsIdle => !_isTight && _turnoverBytes < MiB;

    /// <summary>Records a node's use, and returns its allowance.</summary>
    /// <param name="node">Identifies the node until <see cref="Remove"/>.</param>
    /// <param name="usedBytes">The memory of its caches and logs.</param>
    /// <param name="budgetBytes">The most that they would take.</param>
    public HeapAllowance Report(object node, long usedBytes, long budgetBytes)
    {
        lock (_lock)
        {
            long storeBytesBefore = _storeBytes;
            _storeBytes += usedBytes - _nodes.GetValueOrDefault(node).UsedBytes;
            _nodes[node] = new NodeUse(usedBytes, budgetBytes);
            _turnoverBytes += Math.Abs(_storeBytes - storeBytesBefore);
            Measure(storeBytesBefore);
            long bytes = Math.Max(Math.Min(StoreRoom, ComfortableStoreBytes), LeastStoreBytes) / _nodes.Count;
            Allowance = new HeapAllowance(bytes, _isTight ? new HeapShortage(_otherBytes, _usableBytes) : null);
            CollectIfOutdated();
            _largeObjects.Keep(_reading, _otherBytes + _storeBytes);
            return Allowance;
        }
    }

    /// <summary>Forgets a node that has stopped.</summary>
    public void Remove(object node)
    {
        lock (_lock)
        {
            if (_nodes.Remove(node, out NodeUse use)) _storeBytes -= use.UsedBytes;
        }
    }

    private void Measure(long storeBytesBefore)
    {
        HeapReading before = _reading;
        _reading = heap.Read();

        // A background collection counts a log as alive that the store drops meanwhile. Subtracting the store's largest size during
        // the collection keeps that log from counting as the application's.
        if (_reading.FullCollectionsBegun != before.FullCollectionsBegun) _storeBytesInCollection = storeBytesBefore;
        _storeBytesInCollection = Math.Max(_storeBytesInCollection, _storeBytes);
        if (_reading.LastFullCollection == before.LastFullCollection) return;

        _collectedAt = time.GetTimestamp();
        _turnoverBytes = 0;
        _otherBytes = Math.Max(0, _reading.LiveBytes - _storeBytesInCollection);

        // .NET leaves a quarter of a container for native memory. In 512 MiB, a silo needs more, so the kernel would kill the process
        // before its heap is full.
        if (heap.MeasureRoom() is { } room) _usableBytes = Math.Clamp(room, LeastStoreBytes, heap.LimitBytes);

        // In a tight heap, recent changes and the bases of patches shrink, too. The memory that they free must not end the shortage.
        long margin = _isTight ? _usableBytes / 16 : 0;
        bool looksTight = StoreRoom < LeastStoreBytes + margin;

        // A background collection also counts the objects that die while it runs, so a second one must confirm a shortage.
        _isTight = looksTight && _lookedTight;
        _lookedTight = looksTight;
    }

    /// <summary>
    /// Left alone, the collector may wait until the heap is full, when it is too late to yield. In an idle process, it may never find
    /// that the application has released its objects.
    /// </summary>
    private void CollectIfOutdated()
    {
        long step = CollectorBytes / 6;
        long nearlyFull = Math.Min(MostLiveBytes + (2 * step), _usableBytes / 5 * 4);
        long knownBytes = Math.Min(_reading.LiveBytes, _otherBytes + _storeBytes);
        long threshold = Math.Max(nearlyFull, knownBytes + step);
        bool canShrink = StoreRoom > LeastStoreBytes;
        bool mayHaveGrown = canShrink && _reading.RetainedBytes > threshold;
        bool mayHaveShrunk = time.GetElapsedTime(_collectedAt) >= MeasurementInterval && LimitsANode();
        bool needsConfirmation = _lookedTight && !_isTight;
        if (mayHaveGrown || mayHaveShrunk || needsConfirmation)
        {
            _collectedAt = time.GetTimestamp();
            heap.BeginFullCollection();
        }
        else if (canShrink && _reading.OccupiedBytes > Math.Max(threshold, _reading.RetainedBytes + step))
        {
            // The growth is usually young garbage, but it may consist of large arrays. A cheap collection tells them apart.
            heap.CollectYoung();
        }
    }

    private bool LimitsANode() =>
        _isTight || _nodes.Values.Any(node => Allowance.Bytes < node.BudgetBytes && node.UsedBytes > Allowance.Bytes / 4);

    private readonly record struct NodeUse(long UsedBytes, long BudgetBytes);
}
