using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>The merged events of all nodes that answer.</summary>
/// <param name="ClockMs">The reader's clock, in milliseconds since 1970.</param>
/// <param name="Events">The events, oldest first.</param>
/// <param name="Omitted">The number of older events that the limit has cut off.</param>
/// <param name="Missing">The nodes whose lists are absent: they are down, or their program keeps none.</param>
internal sealed record EventList(long ClockMs, IReadOnlyList<ListedEvent> Events, int Omitted, IReadOnlyList<string> Missing)
{
    /// <summary>The path of the list, beside the status page.</summary>
    public const string Path = "/events.json";

    /// <summary>The number of events for a reader that names none.</summary>
    public const int DefaultLimit = 200;
}

/// <summary>An event in the merged list. <see cref="ClusterEvent"/> explains the other members.</summary>
/// <param name="SeenBy">The nodes that have recorded it.</param>
/// <param name="Records">
/// The ids of their records, the earliest first. A reader has seen an event if it knows any; they come and go with their nodes.
/// </param>
internal sealed record ListedEvent(
    long TimeMs, string Kind, string Level, string Text, string? Node, string? Group, int? Shard, string? Alarm, long? DurationMs,
    IReadOnlyList<string> SeenBy, IReadOnlyList<string> Records)
{
    /// <summary>The id of the earliest record.</summary>
    public string Id => Records[0];
}
