using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using static System.FormattableString;

namespace Quorleans.Hosting;

/// <summary>Finds changes of members, of the owners of shards, and of the cluster version. Not thread-safe.</summary>
/// <remarks>The first value of each is no change. A subject names one change, so that a node may learn of it at any later time.</remarks>
internal sealed class LayoutWatch
{
    private readonly Dictionary<GroupId, Membership> _members = [];
    private ShardMap? _map;
    private int? _version;

    /// <summary>Takes the states through which the replicas have passed, and then their current ones.</summary>
    public List<ClusterEvent> ObserveMembers(IReadOnlyList<ReplicaState> replicas, long nowMs)
    {
        List<ClusterEvent> changes = [];
        foreach (ReplicaState replica in replicas.Where(IsSettled))
        {
            Membership? known = _members.GetValueOrDefault(replica.Group);
            if (known is not null && replica.Membership.Index <= known.Index) continue;
            if (known is not null) changes.Add(DescribeMembers(replica, known, nowMs));
            _members[replica.Group] = replica.Membership;
        }

        foreach (GroupId gone in _members.Keys.Except(replicas.Select(static replica => replica.Group)).ToArray()) _members.Remove(gone);
        return changes;
    }

    /// <summary>Takes the newest map that the node knows.</summary>
    public List<ClusterEvent> ObserveShards(ShardMap map, long nowMs)
    {
        ShardMap? before = _map;
        _map = map;
        List<ClusterEvent> changes = [];
        if (before is null || before.Revision == map.Revision) return changes;
        foreach ((int shard, (ShardPlace old, ShardPlace place)) in before.Shards.Zip(map.Shards).Index())
        {
            if (old.Owner == place.Owner || old.Owner == 0 || place.Owner == 0) continue;
            string owner = GroupNames.Of(place.Owner);
            changes.Add(new ClusterEvent
            {
                TimeMs = nowMs, Kind = EventKinds.ShardMove, Subject = Invariant($"shard/{shard}/{place.Epoch}"), Shard = shard,
                Group = owner, Text = Invariant($"Shard {shard} has moved from {GroupNames.Of(old.Owner)} to {owner}."),
            });
        }

        return changes;
    }

    /// <summary>Takes the cluster version of a replica that has applied its whole log.</summary>
    public List<ClusterEvent> ObserveVersion(int version, long nowMs)
    {
        int before = _version ?? version;
        _version = Math.Max(before, version);
        if (version <= before) return [];
        string text = Invariant($"The cluster version has risen from {before} to {version}.");
        return [new ClusterEvent { TimeMs = nowMs, Kind = EventKinds.Version, Subject = Invariant($"version/{version}"), Text = text }];
    }

    // A new learner has no configuration until its leader sends one.
    private static bool IsSettled(ReplicaState replica) =>
        replica.Membership.Voters is [_, ..] && !replica.Membership.IsJoint && replica.Membership.Index <= replica.Commit;

    private static ClusterEvent DescribeMembers(ReplicaState replica, Membership before, long nowMs) => new()
    {
        TimeMs = nowMs, Kind = EventKinds.Members, Group = replica.Group.Name,
        Subject = Invariant($"members/{replica.Group.Name}/{replica.Group.Incarnation}/{replica.Membership.Index.Value}"),
        Text = $"Group {replica.Group.Name} is now on {Describe(replica.Membership)}; it was on {Describe(before)}.",
    };

    private static string Describe(Membership members) => string.Join(", ", members.All()
        .OrderBy(static member => member.Node, NameOrder.Instance)
        .Select(member => members.IsVoter(member.Id) ? member.Node : $"{member.Node} (learner)"));
}
