using System.Collections.Immutable;
using System.ComponentModel;

namespace Quorleans.KeyValue.Handoff;

/// <summary>The state of a group on a node.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct HostedGroup
{
    /// <summary>The incarnation of the local replica; 0 if there is none.</summary>
    public long Incarnation { get; init; }

    /// <summary>The newest incarnation of which this disk has ever been a member; 0 if there was none.</summary>
    public long PastIncarnation { get; init; }

    /// <summary>Whether the replica leads and serves.</summary>
    public bool Leads { get; init; }

    /// <summary>The index in the group's log of the configuration in force, when that is a simple one and committed; otherwise 0.</summary>
    public long Version { get; init; }

    /// <summary>The voters of that configuration.</summary>
    public ImmutableArray<ControllerNode> Nodes { get; init; }
}
