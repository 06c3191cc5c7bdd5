using System.Collections.Immutable;
using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>A command of the shard controller.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record ControllerCommand
{
    private protected ControllerCommand()
    {
    }

    /// <summary>Whether clients send it, in a session. Otherwise it is a report of a group or a node, and idempotent by its ids.</summary>
    public abstract bool NeedsSession { get; }

    /// <summary>Adds groups and redistributes the shards.</summary>
    /// <param name="groups">The groups, in any order.</param>
    public static JoinCommand Join(params ReadOnlySpan<JoiningGroup> groups)
    {
        ImmutableArray<JoiningGroup>.Builder sorted = ImmutableArray.CreateBuilder<JoiningGroup>(groups.Length);
        foreach (JoiningGroup group in groups) sorted.Add(group);
        sorted.Sort(static (left, right) => left.Gid.CompareTo(right.Gid));
        return new JoinCommand(sorted.DrainToImmutable());
    }

    /// <summary>Removes groups and redistributes the shards. A gid named twice counts once.</summary>
    /// <param name="gids">The groups.</param>
    public static LeaveCommand Leave(params ReadOnlySpan<int> gids)
    {
        ImmutableSortedSet<int> sorted = ImmutableSortedSet.Create(gids);
        ImmutableArray<int>.Builder ascending = ImmutableArray.CreateBuilder<int>(sorted.Count);
        foreach (int gid in sorted) ascending.Add(gid);
        return new LeaveCommand(ascending.DrainToImmutable());
    }
}

/// <summary>Adds groups and redistributes the shards.</summary>
/// <param name="Groups">The groups, by ascending gid.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record JoinCommand(ImmutableArray<JoiningGroup> Groups) : ControllerCommand
{
    /// <inheritdoc/>
    public override bool NeedsSession => true;
}

/// <summary>Removes groups and redistributes the shards.</summary>
/// <param name="Gids">The groups, ascending.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LeaveCommand(ImmutableArray<int> Gids) : ControllerCommand
{
    /// <inheritdoc/>
    public override bool NeedsSession => true;
}

/// <summary>Moves one shard to a group. The next redistribution may move it again.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Gid">The group.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MoveCommand(ShardId Shard, int Gid) : ControllerCommand
{
    /// <inheritdoc/>
    public override bool NeedsSession => true;
}

/// <summary>Redistributes the shards over the existing groups.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RebalanceCommand : ControllerCommand
{
    /// <inheritdoc/>
    public override bool NeedsSession => true;
}

/// <summary>
/// Registers a node, which may then host groups. Repeating it has no effect. Another disk may take over the name unless a group is on the
/// old one.
/// </summary>
/// <param name="Node">The node.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RegisterNodeCommand(ControllerNode Node) : ControllerCommand
{
    /// <inheritdoc/>
    public override bool NeedsSession => false;
}

/// <summary>Removes a node. Refused while the node hosts a group.</summary>
/// <param name="Name">The node.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RemoveNodeCommand(string Name) : ControllerCommand
{
    /// <inheritdoc/>
    public override bool NeedsSession => true;
}

/// <summary>
/// A move has ended. Committed: the destination's log has <c>Activate</c>. Aborted: the source's log has <c>ExportAbort</c> (of a bootstrap, which has no
/// source: the destination's log refuses it). The logs of these groups decide, never the controller.
/// </summary>
/// <param name="Shard">The shard.</param>
/// <param name="Move">The move's id.</param>
/// <param name="IsCommitted">Whether it was committed.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MoveOverCommand(ShardId Shard, long Move, bool IsCommitted) : ControllerCommand
{
    /// <inheritdoc/>
    public override bool NeedsSession => false;
}

/// <summary>A group has its first leader.</summary>
/// <param name="Gid">The group.</param>
/// <param name="Incarnation">Its incarnation.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record GroupActiveCommand(int Gid, long Incarnation) : ControllerCommand
{
    /// <inheritdoc/>
    public override bool NeedsSession => false;
}

/// <summary>A group's Raft membership has changed.</summary>
/// <param name="Gid">The group.</param>
/// <param name="Incarnation">Its incarnation.</param>
/// <param name="Version">The index of that membership in the group's log; an older one than the known one has no effect.</param>
/// <param name="Nodes">Its nodes.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MembersChangedCommand(int Gid, long Incarnation, long Version, ImmutableArray<ControllerNode> Nodes) : ControllerCommand
{
    /// <inheritdoc/>
    public override bool NeedsSession => false;
}

/// <summary>A node has removed its replica of a group that is gone.</summary>
/// <param name="Gid">The group.</param>
/// <param name="Incarnation">Its incarnation.</param>
/// <param name="Node">The node.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record GroupCleanedCommand(int Gid, long Incarnation, string Node) : ControllerCommand
{
    /// <inheritdoc/>
    public override bool NeedsSession => false;
}
