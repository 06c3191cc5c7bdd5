namespace Quorleans.KeyValue.Autopilot;

/// <summary>The data on each node, against the most that its disk can hold. A round adds the moves that it plans.</summary>
/// <remarks>
/// That capacity is the node's data and its free space, less the reserve. Other programs' files therefore make a disk smaller, and a
/// small store on a well-used disk is not full.
/// </remarks>
internal sealed class DiskBudget
{
    /// <summary>
    /// A move for balance fills its target to <see cref="Roomy"/> at most, and a node is relieved above <see cref="Filling"/>. The gap
    /// keeps data from moving back and forth. No move goes beyond <see cref="Full"/>.
    /// </summary>
    public const double Roomy = 0.7, Filling = 0.8, Full = 0.95;

    private readonly Dictionary<int, long> _groupBytes;
    private readonly Dictionary<string, Disk> _disks = [];

    public DiskBudget(ClusterView view)
    {
        _groupBytes = (view.Shards?.All ?? []).AggregateBy(static shard => shard.Gid, 0L, static (sum, shard) => sum + shard.Bytes)
            .ToDictionary();
        foreach (NodeView node in view.Nodes)
        {
            if (node.Space is not { } space) continue;
            long stored = view.Groups.Where(group => group.Members.Any(member => member.Disk == node.Disk)).Sum(BytesOf);
            _disks[node.Name] = new Disk(stored, space);
        }
    }

    public long TotalBytes => _groupBytes.Values.Sum();

    public long BytesOf(GroupView group) => _groupBytes.GetValueOrDefault(group.Gid);

    /// <summary>The part of a node's capacity that is used when the planned moves are done, and a further change; 0 if unknown.</summary>
    public double FillOf(string node, long change = 0) =>
        _disks.TryGetValue(node, out Disk? disk) ? disk.FillWith(disk.Stored + disk.Incoming - disk.Outgoing + change) : 0;

    /// <summary>The part of a node's capacity that some data would use alone.</summary>
    public double FillWithOnly(string node, long bytes) => _disks.GetValueOrDefault(node)?.FillWith(bytes) ?? 0;

    /// <summary>Whether a node stays below a level with further data, even if all copies arrive before any data leaves.</summary>
    public bool Fits(string node, long bytes, double level) =>
        bytes == 0 || !_disks.TryGetValue(node, out Disk? disk) || disk.FillWith(disk.Stored + disk.Incoming + bytes) <= level;

    /// <summary>Whether a node can hold some shards twice, while they move between two of its groups. That may use the reserve.</summary>
    public bool FitsTwice(string node, long bytes, long added = 0) =>
        !_disks.TryGetValue(node, out Disk? disk) || disk.Incoming + added + (bytes * 5 / 4) <= disk.Space.FreeBytes;

    /// <summary>The space that a node needs to be below <see cref="Filling"/>.</summary>
    public long MissingOn(string node) =>
        _disks.TryGetValue(node, out Disk? disk) && disk.Stored > 0 ? Math.Max(0, (long)(disk.Stored / Filling) - disk.Capacity) : 0;

    public void Move(long bytes, IEnumerable<string> from, IEnumerable<string> to)
    {
        foreach (string node in from) _disks.GetValueOrDefault(node)?.Outgoing += bytes;
        foreach (string node in to) _disks.GetValueOrDefault(node)?.Incoming += bytes;
    }

    private sealed record Disk(long Stored, SpaceView Space)
    {
        public long Incoming { get; set; }

        public long Outgoing { get; set; }

        public long Capacity => Stored + Space.FreeBytes - Space.ReserveBytes;

        public double FillWith(long bytes) => Capacity > 0 ? (double)bytes / Capacity : double.PositiveInfinity;
    }
}
