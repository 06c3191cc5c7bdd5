namespace Quorleans.Raft;

/// <summary>Whether a node's disk has the reserve that checkpoints and merges need. The numbers are part of the wire format.</summary>
internal enum DiskRoom
{
    /// <summary>The reserve is free, or the replica needs none.</summary>
    Enough = 0,

    /// <summary>The reserve is in use, and checkpoints or merges are freeing space.</summary>
    Freeing = 1,

    /// <summary>The reserve is in use until keys or other files are deleted.</summary>
    Full = 2,

    /// <summary>A damaged file keeps the replica from applying entries, and it has no room for more of them.</summary>
    Blocked = 3,
}
