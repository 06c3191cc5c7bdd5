using Quorleans.Raft.Node;

namespace Quorleans.Cluster.Tests.Heap;

/// <summary>A heap whose collector does nothing unless it is asked to.</summary>
internal sealed class FakeHeap(long limitBytes) : IManagedHeap
{
    private HeapReading _reading;

    public long LimitBytes => limitBytes;

    public long ApplicationBytes { get; set; }

    public long? RoomBytes { get; set; }

    public Func<long> StoreBytes { get; set; } = static () => 0;

    public long YoungGarbageBytes { get; set; }

    /// <summary>Whether a full collection that has begun goes on.</summary>
    public bool IsSlow { get; set; }

    public int Releases { get; private set; }

    public int FullCollections => _reading.FullCollectionsBegun;

    private long LiveBytes => ApplicationBytes + StoreBytes();

    private long? MarkedBytes { get; set; }

    public HeapReading Read()
    {
        if (MarkedBytes is { } marked && !IsSlow)
        {
            _reading = _reading with { LastFullCollection = FullCollections, LiveBytes = marked, RetainedBytes = marked };
            MarkedBytes = null;
        }

        return _reading with { OccupiedBytes = Math.Max(_reading.RetainedBytes, LiveBytes) + YoungGarbageBytes };
    }

    public void ReleaseFreeMemory() => Releases++;

    public long? MeasureRoom() => RoomBytes;

    public void CollectYoung()
    {
        YoungGarbageBytes = 0;
        _reading = _reading with { RetainedBytes = Math.Max(_reading.RetainedBytes, LiveBytes) };
    }

    public void BeginFullCollection()
    {
        if (MarkedBytes is not null) return;
        MarkedBytes = LiveBytes;
        _reading = _reading with { FullCollectionsBegun = FullCollections + 1 };
    }
}
