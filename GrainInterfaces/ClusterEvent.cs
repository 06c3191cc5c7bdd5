using System.Text.Json.Serialization;

namespace Quorleans.GrainInterfaces;

/// <summary>A change of the cluster, as one node saw it. Its JSON is a stored format: see docs/internals/on-disk.md.</summary>
[GenerateSerializer, Immutable, Alias("Quorleans.ClusterEvent")]
internal sealed record ClusterEvent
{
    /// <summary>The time of the change, in milliseconds since 1970.</summary>
    [Id(0)] public long TimeMs { get; init; }

    /// <summary>One of <see cref="EventKinds"/>, or a kind of a later program.</summary>
    [Id(1)] public required string Kind { get; init; }

    /// <summary>One of <see cref="EventLevels"/>.</summary>
    [Id(2)] public string Level { get; init; } = EventLevels.Info;

    /// <summary>The sentence for people. It has no keys or values.</summary>
    [Id(3)] public required string Text { get; init; }

    /// <summary>The thing that has changed, such as <c>leader/g1</c>. All nodes give it the same name.</summary>
    [Id(4)] public required string Subject { get; init; }

    /// <summary>The subject's new state, if <see cref="Kind"/> does not identify it: a term, for example.</summary>
    [Id(5)] public string? State { get; init; }

    /// <summary>The node that it is about, or null.</summary>
    [Id(6)] public string? Node { get; init; }

    /// <summary>The group that it is about, or null.</summary>
    [Id(7)] public string? Group { get; init; }

    /// <summary>The shard that it is about, or null.</summary>
    [Id(8)] public int? Shard { get; init; }

    /// <summary>The kind of an alarm that begins or ends, or null.</summary>
    [Id(9)] public string? Alarm { get; init; }

    /// <summary>The length of the problem that ends with this event; null if there was none, or if it is unknown.</summary>
    [Id(10)] public long? DurationMs { get; init; }

    /// <summary>Whether a replica has found its leader again, without an election. Only the node's own log uses it.</summary>
    [JsonIgnore]
    [field: NonSerialized]
    public bool IsSameTerm { get; init; }
}

/// <summary>The values of <see cref="ClusterEvent.Kind"/>. docs/events.md explains them.</summary>
internal static class EventKinds
{
    public const string Leader = "leader";
    public const string NoLeader = "no-leader";
    public const string NodeDown = "node-down";
    public const string NodeUp = "node-up";
    public const string NodeStart = "node-start";
    public const string NodeStop = "node-stop";
    public const string Members = "members";
    public const string ShardMove = "shard-move";
    public const string Autopilot = "autopilot";
    public const string Version = "version";
    public const string Alarm = "alarm";
    public const string AlarmEnd = "alarm-end";
    public const string Flapping = "flapping";
}

/// <summary>The values of <see cref="ClusterEvent.Level"/>.</summary>
internal static class EventLevels
{
    public const string Info = "info";
    public const string Warning = "warning";
    public const string Error = "error";
}
