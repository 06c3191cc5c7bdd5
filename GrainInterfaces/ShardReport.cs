using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>The state of one shard in one replica.</summary>
[GenerateSerializer, Immutable, Alias("Quorleans.ShardReport")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ShardReport
{
    /// <summary>Its number.</summary>
    [Id(0)]
    public int Shard { get; init; }

    /// <summary>Its state: Serving, Absent, Importing, Exporting, Frozen or Released.</summary>
    [Id(1)]
    public string Phase { get; init; } = "";

    /// <summary>The epoch at which this group owns it, or owned it last; 0: never.</summary>
    [Id(2)]
    public long Epoch { get; init; }

    /// <summary>The number of keys, including those of an unfinished import.</summary>
    [Id(3)]
    public long Keys { get; init; }

    /// <summary>The bytes of keys and values, including those of an unfinished import.</summary>
    [Id(4)]
    public long Bytes { get; init; }

    /// <summary>The digest of the shard's whole content, in hexadecimal. It is equal on all replicas that applied the same entries.</summary>
    [Id(5)]
    public string Digest { get; init; } = "";

    /// <summary>Whether the group answers requests for it.</summary>
    public bool IsServing => Phase == "Serving";
}
