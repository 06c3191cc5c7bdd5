namespace Quorleans.GrainInterfaces;

/// <summary>The state of the archive, as one node knows it. Only the writer knows more than the location and its own tails.</summary>
/// <param name="Location">The archive's location, without credentials.</param>
[GenerateSerializer, Immutable, Alias("Quorleans.ArchiveStatus")]
internal sealed record ArchiveStatus([property: Id(0)] string Location)
{
    /// <summary>Whether this node writes the archive, or tries to.</summary>
    [Id(1)] public bool IsWriter { get; init; }

    /// <summary>The age of the newest restore point in milliseconds. Without one, the time since the node began to write.</summary>
    [Id(2)] public long AgeMs { get; init; }

    /// <summary>Whether the newest changes can be restored, because a base precedes them.</summary>
    [Id(3)] public bool HasBase { get; init; }

    /// <summary>The sentence of the last error; null if the attempts since have succeeded.</summary>
    [Id(4)] public string? Problem { get; init; }

    /// <summary>Whether the archive belongs to another cluster.</summary>
    [Id(5)] public bool IsForeign { get; init; }

    /// <summary>Whether this node's takeover has succeeded.</summary>
    [Id(6)] public bool HasTakenOver { get; init; }

    /// <summary>The number of the newest segment that this node has stored; 0 if there is none.</summary>
    [Id(7)] public long Segment { get; init; }

    /// <summary>The run of that segment.</summary>
    [Id(8)] public Guid Run { get; init; }

    /// <summary>Whether the upload of the next segment has failed.</summary>
    [Id(9)] public bool IsStalled { get; init; }

    /// <summary>Whether a replica on this node has dropped changes that were not archived, and no restore point has followed.</summary>
    [Id(10)] public bool HasDropped { get; init; }

    /// <summary>The reason for a gap that no base has ended yet; null if there is none.</summary>
    [Id(11)] public string? Gap { get; init; }

    /// <summary>The group on this node that is nearest to its limit; null without tails, and from earlier programs.</summary>
    [Id(12)] public ArchiveBacklog? Backlog { get; init; }

    /// <summary>Whether this node slows the writes down instead of dropping changes.</summary>
    [Id(13)] public bool HasBackpressure { get; init; }
}

/// <summary>The changes of one group that wait for the archive, as one node has them.</summary>
/// <param name="Gid">The group's number.</param>
/// <param name="Bytes">Their size before compression.</param>
/// <param name="MostBytes">The node's limit for them.</param>
/// <param name="LeftMs">The time until they reach it at the present rate; null if they do not grow.</param>
[GenerateSerializer, Immutable, Alias("Quorleans.ArchiveBacklog")]
internal sealed record ArchiveBacklog(
    [property: Id(0)] int Gid, [property: Id(1)] long Bytes, [property: Id(2)] long MostBytes, [property: Id(3)] long? LeftMs)
{
    /// <summary>Whether they take over half of the limit.</summary>
    internal bool IsTight => Bytes > MostBytes / 2;

    /// <summary>Sorts the most urgent one first.</summary>
    internal (bool, long, long) Urgency => (!IsTight, LeftMs ?? long.MaxValue, MostBytes - Bytes);
}
