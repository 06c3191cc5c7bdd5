using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>The answer to a request to hold a group's writes for a capture.</summary>
/// <param name="Ticket">The number that the capture must name; 0 if this replica does not lead.</param>
/// <param name="Leader">The node that leads, as far as is known.</param>
[GenerateSerializer, Immutable, Alias("Quorleans.HoldReply")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record HoldReply([property: Id(0)] long Ticket, [property: Id(1)] string? Leader);

/// <summary>A snapshot of a group's items, kept at the node for reading.</summary>
/// <param name="Ticket">The number by which the items are read; 0 if nothing was captured.</param>
/// <param name="Shards">The shards that the group served.</param>
[GenerateSerializer, Immutable, Alias("Quorleans.CaptureReply")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CaptureReply([property: Id(0)] long Ticket, [property: Id(1)] IReadOnlyList<ShardReport> Shards)
{
    /// <summary>Transactions over several shards that were prepared. The captures of their primaries tell whether they are committed.</summary>
    [Id(2)]
    public IReadOnlyList<byte[]> Prepared { get; init; } = [];

    /// <summary>Transactions over several shards that were committed, and that other groups may not have executed.</summary>
    [Id(3)]
    public IReadOnlyList<byte[]> Committed { get; init; } = [];
}

/// <summary>A page of captured items.</summary>
/// <param name="Items">Keys and values, each with its length in front; null when the node does not know the capture any more.</param>
/// <param name="IsEnd">Whether the shard has no more.</param>
[GenerateSerializer, Immutable, Alias("Quorleans.CapturePage")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CapturePage([property: Id(0)] byte[]? Items, [property: Id(1)] bool IsEnd)
{
    /// <summary>The reason why a node that knows the capture has no items; otherwise null.</summary>
    [Id(2)] internal CaptureDamage? Damage { get; init; }
}

/// <summary>A damaged file that a read of a capture has met.</summary>
/// <param name="Text">The description.</param>
/// <param name="IsLost">Whether no replica has a good copy.</param>
/// <param name="IsRepairing">Whether a new capture would meet it, too, because the replica still leads and is not repaired yet.</param>
[GenerateSerializer, Immutable, Alias("Quorleans.CaptureDamage")]
internal sealed record CaptureDamage(string Text, bool IsLost, bool IsRepairing);
