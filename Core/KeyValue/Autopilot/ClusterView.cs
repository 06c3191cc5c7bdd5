using Quorleans.KeyValue.Controller;

namespace Quorleans.KeyValue.Autopilot;

/// <summary>The input of the <see cref="Planner"/>: the answers of a cluster's nodes in one survey.</summary>
internal sealed record ClusterView
{
    /// <summary>All nodes of the cluster, whether they answered or not. Every member of a group has its node here.</summary>
    public required IReadOnlyList<NodeView> Nodes { get; init; }

    /// <summary>All groups, whether they have a leader or not.</summary>
    public required IReadOnlyList<GroupView> Groups { get; init; }

    /// <summary>The shard controller's answer; null if it gave none, and <see cref="Groups"/> may then be incomplete.</summary>
    public ShardsView? Shards { get; init; }

    /// <summary>The replicated record.</summary>
    public AutopilotRecord Record { get; init; } = AutopilotRecord.Empty;

    /// <summary>Whether grains are placed beside their leaders, so that a node that leads no data would get none of them.</summary>
    public bool GrainsFollowLeaders { get; init; }

    /// <summary>Whether grains are placed beside their leaders where there are several. Three nodes then keep their one group.</summary>
    public bool GrainsFollowShards { get; init; }

    /// <summary>The group whose leader runs the planner.</summary>
    public string HomeGroup { get; init; } = "";

    /// <summary>
    /// The nodes on which the first groups began, if the cluster is older than the record and so may have manual placements that the
    /// record lacks; otherwise null.
    /// </summary>
    public IReadOnlyList<string>? FoundersBeforeRecord { get; init; }
}

/// <summary>The shard controller's state.</summary>
/// <param name="Count">The number of shards.</param>
/// <param name="IsMoving">Whether a shard moves, or a group joins or leaves.</param>
/// <param name="Nodes">The registered nodes with their disks. A new group begins on these disks.</param>
internal sealed record ShardsView(int Count, bool IsMoving, IReadOnlyList<(string Node, Guid Disk)> Nodes)
{
    /// <summary>The group of each shard, and its bytes on one disk; empty if they are unknown.</summary>
    public IReadOnlyList<ShardView> All { get; init; } = [];

    /// <summary>The groups that the shard controller would give the shards after a join.</summary>
    /// <param name="gids">The present groups and the new ones.</param>
    public int[] SpreadOver(IEnumerable<int> gids)
    {
        int[] owners = [.. All.Select(static shard => shard.Gid)];
        int[] targets = [.. owners];
        Rebalancer.Spread(targets, owners, [.. gids.Order()]);
        return targets;
    }
}

/// <summary>A shard.</summary>
internal readonly record struct ShardView(int Number, int Gid, long Bytes);

/// <summary>The disk of a node.</summary>
/// <param name="FreeBytes">The space that the node may still write.</param>
/// <param name="ReserveBytes">The free space below which the node raises an alarm.</param>
internal sealed record SpaceView(long FreeBytes, long ReserveBytes);

/// <summary>The condition of a node.</summary>
internal enum NodeHealth
{
    /// <summary>It does not answer.</summary>
    Silent,

    /// <summary>It answers, and can host replicas.</summary>
    Working,

    /// <summary>It answers, and serves nothing until a person helps, for example because its disk has failed.</summary>
    Failed,

    /// <summary>It answers, and serves nothing because its log is damaged. It works again after <see cref="ClearNode"/>.</summary>
    Damaged,
}

/// <summary>A node.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Health">Its condition. The other properties are unknown while it is silent.</param>
internal sealed record NodeView(string Name, NodeHealth Health)
{
    /// <summary>The id of its data directory.</summary>
    public Guid Disk { get; init; }

    /// <summary>Whether its disk is or recently was slow, so that it would give a leadership away again.</summary>
    public bool HasSlowDisk { get; init; }

    /// <summary>Whether its process keeps waiting for a CPU.</summary>
    public bool IsStarved { get; init; }

    /// <summary>Its failure domain; empty if it names none.</summary>
    public string Zone { get; init; } = "";

    /// <summary>The name of its machine.</summary>
    public string Machine { get; init; } = "";

    /// <summary>Whether it has memory and disk space for another replica.</summary>
    public bool HasRoom { get; init; } = true;

    /// <summary>Its disk; null if the node cannot measure it.</summary>
    public SpaceView? Space { get; init; }

    /// <summary>
    /// Whether the cluster began on it. It is never removed, because its process may look for the cluster by its own name.
    /// </summary>
    public bool IsFounder { get; init; }

    /// <summary>A random id of the damage that it found at its start. <see cref="ClearNode"/> must name it.</summary>
    public Guid Damage { get; init; }

    /// <summary>The id with which its process asks to stop; null if it does not. The process sets it before it writes the mark.</summary>
    public string? StopRequest { get; init; }

    /// <summary>Whether its application has not started yet. The start may still fail, so no other node may rely on it to stop.</summary>
    public bool IsStarting { get; init; }
}

/// <summary>A Raft group, as its leader reports it.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Gid">Its number if it stores keys; 0 for the membership table and the shard controller.</param>
internal sealed record GroupView(string Name, int Gid)
{
    /// <summary>The leader's node; null if no leader answered, and the other properties are then unknown.</summary>
    public string? Leader { get; init; }

    /// <summary>The index of its configuration.</summary>
    public long Configuration { get; init; }

    /// <summary>Whether that configuration is joint, or not committed.</summary>
    public bool IsChanging { get; init; }

    /// <summary>Its voters and learners.</summary>
    public IReadOnlyList<MemberView> Members { get; init; } = [];

    /// <summary>Whether it stores keys.</summary>
    public bool HoldsData => Gid > 0;

    /// <summary>The members with a vote.</summary>
    public IEnumerable<MemberView> Voters => Members.Where(static member => member.IsVoter);

    /// <summary>The members without a vote.</summary>
    public IEnumerable<MemberView> Learners => Members.Where(static member => !member.IsVoter);

    /// <summary>Whether a member is on a node.</summary>
    public bool IsOn(string node) => Members.Any(member => member.Node == node);
}

/// <summary>A member of a group.</summary>
/// <param name="Id">Its id, which the group never reuses.</param>
/// <param name="Node">Its node.</param>
/// <param name="Disk">The disk to which it is bound.</param>
/// <param name="IsVoter">Whether it has a vote.</param>
internal sealed record MemberView(int Id, string Node, Guid Disk, bool IsVoter)
{
    /// <summary>Whether the leader heard from it during the last election timeout.</summary>
    public bool IsActive { get; init; }

    /// <summary>Whether one message can carry all entries that it lacks.</summary>
    public bool IsCaughtUp { get; init; }

    /// <summary>Its last entry, and the bytes of a snapshot that it has received. They change while it catches up.</summary>
    public (long Index, long SnapshotBytes) Progress { get; init; }

    /// <summary>Whether its node works, but this replica is damaged or has stopped for good.</summary>
    public bool IsDamaged { get; init; }

    /// <summary>Whether it refuses entries because its disk is full.</summary>
    public bool IsFull { get; init; }
}
