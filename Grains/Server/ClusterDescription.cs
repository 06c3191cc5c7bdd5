using System.ComponentModel;
using Quorleans.KeyValue;

namespace Quorleans.Grains.Raft;

/// <summary>
/// The settings that are fixed when a cluster is created. They are the same on all nodes, because replicas with different limits or shard functions
/// would diverge.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ClusterDescription
{
    /// <summary>The cluster version at the creation. A program that does not support it refuses the description.</summary>
    public int FormatVersion { get; init; } = ClusterFormats.Newest;

    /// <summary>The cluster's id.</summary>
    public required Guid ClusterId { get; init; }

    /// <summary>The founding nodes and their disks.</summary>
    public required IReadOnlyList<ClusterNode> Nodes { get; init; }

    /// <summary>
    /// The initial nodes of the membership table's group, with their disks. Empty if the table is stored elsewhere.
    /// </summary>
    public IReadOnlyList<ClusterNode> Members { get; init; } = [];

    /// <summary>The shard function, by name and number of shards.</summary>
    public string ShardFunction { get; init; } = KeyValue.ShardFunction.Default.Name;

    /// <summary>The limits of keys, values and batches.</summary>
    public KeyValueLimits Limits { get; init; } = KeyValueLimits.Default;
}

/// <summary>A founding node of a cluster.</summary>
/// <param name="Name">Its name.</param>
/// <param name="NodeId">Its disk id: the random id of its data directory.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ClusterNode(string Name, Guid NodeId);
