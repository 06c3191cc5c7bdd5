using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

// The space on the disk: the sums over the log and all replicas.
internal sealed partial class NodeLoop : INodeSpace
{
    private int _deletionsUnderWay;
    private long _spaceCheckedAt = -1;

    long INodeSpace.AvailableBytes => Log.AvailableBytes;

    long INodeSpace.ReservedBytes => Log.KeptFree;

    public bool IsLogFull => Log.State == LogState.Full;

    public bool HasLittleSpace => Log.AvailableBytes < (4 * Log.KeptFree) + (16L * Options.LogSegmentBytes);

    public bool IsShortOfSpace => IsLogFull || LacksReserve;

    public bool WantsSpace => IsShortOfSpace || Log.RefusesLargestEntry;

    public bool MakesSpace
    {
        get
        {
            if (Log.IsMakingSpace || Volatile.Read(ref _deletionsUnderWay) > 0) return true;
            foreach (Replica replica in _replicas)
                if (replica.Snapshots.MakesSpace) return true;
            return false;
        }
    }

    public string DiskFullMessage => Log.Obstacle is { } obstacle
        ? $"Node {Options.Node} cannot create another file for its log, and tries again every second: {obstacle.Message}"
        : $"Node {Options.Node} has no space left for its log in {Log.Path}: {Log.AvailableBytes >> 10:N0} KiB are free, "
            + $"and the next snapshot may need {Log.KeptFree >> 10:N0} KiB. Delete keys, or free some space on its disk.";

    /// <summary>Whether the node has files to merge, and the disk had less than the reserve at the last check.</summary>
    private bool LacksReserve =>
        Log.AvailableBytes < Log.KeptFree && Array.Exists(_replicas, static replica => replica.DiskUse.MergeReserve > 0);

    long INodeSpace.Measure() => Log.MeasureSpace();

    public void UpdateReserve()
    {
        Log.MeasureSpace();
        Log.KeptFree = LargestReserve();
    }

    public bool StillLacksReserve()
    {
        if (!LacksReserve) return false;
        if (_spaceCheckedAt != Ticks) Log.MeasureSpace();
        _spaceCheckedAt = Ticks;
        return LacksReserve;
    }

    public long LargestCheckpoint()
    {
        long bytes = 0;
        foreach (Replica replica in _replicas)
            if (replica.DiskUse.MostRuns > 0) bytes = Math.Max(bytes, replica.Snapshots.NextSnapshotBytes);
        return bytes;
    }

    private long LargestReserve()
    {
        long bytes = 0;
        foreach (Replica replica in _replicas) bytes = Math.Max(bytes, replica.Snapshots.ReservedBytes);
        return bytes;
    }
}
