using System.Collections.Immutable;
using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// The current state that groups, nodes and Clerks need: the owner of each shard, the moves in progress, and the groups with their nodes.
/// Immutable.
/// </summary>
/// <param name="Revision">The controller's index of the last change; larger is newer.</param>
/// <param name="Number">The newest configuration's number.</param>
/// <param name="Shards">The shards, by number.</param>
/// <param name="Groups">The existing groups, by ascending gid: Joining, Active and Leaving.</param>
/// <param name="Gone">The removed groups, with the nodes that still have data of them, oldest first.</param>
/// <param name="Nodes">The registered nodes, by name (ordinal).</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ShardMap(
    long Revision, long Number, ImmutableArray<ShardPlace> Shards, ImmutableArray<GroupPlace> Groups, ImmutableArray<GroupPlace> Gone,
    ImmutableArray<ControllerNode> Nodes)
{
    /// <summary>Finds an existing group.</summary>
    /// <param name="gid">The gid.</param>
    /// <returns>Null if there is none.</returns>
    public GroupPlace? Find(int gid)
    {
        int low = 0, high = Groups.Length - 1;
        while (low <= high)
        {
            int middle = (low + high) >>> 1;
            GroupPlace group = Groups[middle];
            if (group.Gid == gid) return group;
            if (group.Gid < gid) low = middle + 1;
            else high = middle - 1;
        }

        return null;
    }

    /// <summary>The part that drivers of moves need: every move in progress, and every shard's epoch.</summary>
    public ControllerView ToView()
    {
        List<MoveOrder> moves = [];
        long[] epochs = new long[Shards.Length];
        for (int i = 0; i < Shards.Length; i++)
        {
            ShardPlace shard = Shards[i];
            epochs[i] = shard.Epoch;
            if (!shard.IsMoving) continue;
            moves.Add(new MoveOrder(new ShardMove(shard.Move, new ShardId(i), RefOf(shard.Owner), RefOf(shard.MoveTo), shard.Epoch + 1), shard.ShouldAbort));
        }

        return new ControllerView(Revision, moves, epochs);
    }

    // A group that owns a shard or takes part in a move exists, so its gid identifies one incarnation.
    private GroupRef RefOf(int gid) => Find(gid) is { } group ? new GroupRef(gid, group.Incarnation) : GroupRef.None;
}

/// <summary>The owner of a shard, and its move.</summary>
/// <param name="Owner">The gid of the group that owns it; 0 for none.</param>
/// <param name="Epoch">1 for the first owner, and one more with each change of the owner; 0 before.</param>
/// <param name="Target">The gid of the group to which it is assigned; 0 for none, and then it does not move.</param>
/// <param name="Move">
/// The id of the move in progress (the controller's index that planned it), or 0. One entry may plan moves of many shards, so only id and shard together
/// identify a move. It increases <paramref name="Epoch"/> by one.
/// </param>
/// <param name="MoveTo">The gid of the move's destination, or 0. The source is <paramref name="Owner"/>; if that is 0, the destination starts with an empty shard.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ShardPlace(int Owner, long Epoch, int Target, long Move, int MoveTo)
{
    /// <summary>Whether a move is in progress.</summary>
    public bool IsMoving => Move != 0;

    /// <summary>Whether the move in progress is no longer wanted. The source aborts it unless the shard is frozen.</summary>
    public bool ShouldAbort => IsMoving && MoveTo != Target;
}

/// <summary>A group and its nodes.</summary>
/// <param name="Gid">Its number.</param>
/// <param name="Incarnation">The index of the controller's entry that created it; 1 for the cluster's first group.</param>
/// <param name="Phase">Its phase.</param>
/// <param name="Version">The index, in the group's log, of the membership in <paramref name="Nodes"/>; 0: the first one.</param>
/// <param name="Nodes">Its nodes; for a removed group, those that still have data of it.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct GroupPlace(int Gid, long Incarnation, GroupPhase Phase, long Version, ImmutableArray<ControllerNode> Nodes)
{
    /// <summary>Whether the group is in the newest configuration.</summary>
    public bool IsMember => Phase is GroupPhase.Joining or GroupPhase.Active;

    /// <summary>Whether a node hosts a replica of it.</summary>
    /// <param name="node">The node's name.</param>
    public bool IsOn(string node)
    {
        foreach (ControllerNode candidate in Nodes)
        {
            if (string.Equals(candidate.Name, node, StringComparison.Ordinal)) return true;
        }

        return false;
    }
}
