using System.Collections.Immutable;
using System.ComponentModel;

namespace Quorleans.KeyValue.Controller;

/// <summary>Settings of a shard controller. They are recorded when a cluster is created, and all replicas use the same ones forever.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ControllerOptions
{
    /// <summary>The number of shards: 1 to <see cref="ShardFunction.MaxShards"/>.</summary>
    public required int ShardCount { get; init; }

    /// <summary>The nodes that are registered at the start. Default: none.</summary>
    public ImmutableArray<ControllerNode> Nodes { get; init; } = [];

    /// <summary>
    /// The groups of configuration 1, by ascending gid. They are active from the start, as incarnation 1, and own all shards at epoch 1. Without groups,
    /// the newest configuration is 0, and no shard has an owner.
    /// </summary>
    public ImmutableArray<JoiningGroup> Groups { get; init; } = [];

    /// <summary>
    /// Whether the last group may leave, as in the labs. All targets are 0 then. A group that owns shards stays in the state Leaving and keeps them until another
    /// group joins and takes them over. Default: false.
    /// </summary>
    public bool MayBeEmpty { get; init; }

    /// <summary>Whether groups may join on nodes that are not registered, as in the labs. Their disk ids are empty then. Default: false.</summary>
    public bool AnyNode { get; init; }

    /// <summary>The limits.</summary>
    public ControllerLimits Limits { get; init; } = ControllerLimits.Default;

    /// <summary>Validates the options.</summary>
    /// <returns>Null, or the error message.</returns>
    public string? Problem()
    {
        if (ShardCount is < 1 or > ShardFunction.MaxShards) return $"ShardCount is {ShardCount}; it must be 1 to {ShardFunction.MaxShards}.";
        foreach (ControllerNode node in Nodes)
        {
            if (!ControllerNode.IsName(node.Name)) return $"'{node.Name}' is not a valid node name.";
        }

        int previous = 0;
        foreach (JoiningGroup group in Groups)
        {
            if (group.Gid <= previous) return "The first groups must have gids from 1 on, ascending.";
            previous = group.Gid;
        }

        return Limits.Problem();
    }
}
