using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>The request of a scan to one group, for the keys of some shards. It is an internal operation.</summary>
internal sealed class ScanPart : ClerkOperation
{
    public ScanPart(ScanGather gather, GroupState group, byte[] shards)
        : base(gather.Scan.Scan!)
    {
        Whole = gather;
        Group = group;
        Shards = shards;
        ScanAfter = gather.Scan.ScanAfter;
        Bytes = gather.Scan.Bytes;
        (DeadlineMs, TimeoutMs) = (gather.Scan.DeadlineMs, gather.Scan.TimeoutMs);
    }

    /// <summary>The scan to which it belongs.</summary>
    public ScanGather Whole { get; }

    /// <summary>The group that it asks.</summary>
    public GroupState Group { get; }

    /// <summary>The shards that it asks for. No other active part of the scan asks for them.</summary>
    public byte[] Shards { get; }

    /// <summary>The keys of those shards that the group served.</summary>
    public ScanItems Items { get; set; }

    /// <summary>The last key read if there may be more; otherwise null.</summary>
    public ReadOnlyMemory<byte>? Continuation { get; set; }
}
