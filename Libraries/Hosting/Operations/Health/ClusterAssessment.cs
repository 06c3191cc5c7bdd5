using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// The one assessment of a live cluster: a pure function from the nodes' reports to an overview with alarms. The status page,
/// <c>doctor</c> and <c>status</c> show its result. <see cref="Readiness"/> and <see cref="StopCheck"/> draw their verdicts from it.
/// </summary>
/// <remarks>It needs only fields that every released program reports, so it also judges nodes that are not upgraded yet.</remarks>
internal static class ClusterAssessment
{
    /// <summary>The <see cref="ClusterOverview.AssessmentVersion"/> of this program.</summary>
    public const int Version = 1;

    private const string NotMember = nameof(ReplicaCondition.NotMember);

    /// <summary>Assesses a cluster.</summary>
    /// <param name="reports">The answers of its nodes.</param>
    public static ClusterOverview Of(ClusterReports reports)
    {
        ShardMap? map = reports.Controller.Map;
        ILookup<string, ReplicaStatus> replicas = reports.Replicas.ToLookup(static replica => replica.Group, StringComparer.Ordinal);
        AutopilotStatus? autopilot = reports.Nodes.Select(static node => node.Details?.Autopilot).OfType<AutopilotStatus>()
            .OrderByDescending(static status => status.Planner is not null).FirstOrDefault();
        GroupOverview[] groups = [.. GroupsOf(reports.Replicas, map).Select(group => Describe(group, [.. replicas[group]], map))];
        IEnumerable<NodeOverview> nodes = reports.Nodes.Where(node => !HasDeparted(node)).Select(node => WithDownTime(node, reports));
        ClusterOverview overview = new()
        {
            AssessmentVersion = Version,
            Autopilot = autopilot,
            Node = reports.Node,
            ClockMs = reports.ClockMs,
            Nodes = [.. nodes.OrderBy(static node => node.Name, NameOrder.Instance)],
            ShardMap = map is null ? [] : ShardOverview.Of(map, groups, reports.Nodes),
            Groups = groups,
            Shards = reports.Controller.Answers ? map?.Shards.Length ?? 0 : 0,
            Moves = reports.Controller.Answers && map is not null ? MoveOverview.Of(map) : [],
        };
        return overview with { Alarms = ClusterAlarm.Find(overview) };

        bool HasDeparted(NodeOverview node) =>
            node.State != nameof(NodeState.Running) && node.Name != reports.Node && autopilot?.Departed.Contains(node.Name) == true
            && !groups.Any(group => group.Find(node.Name) is not null);
    }

    /// <summary>The groups that the map lists or that have a replica: <c>members</c>, <c>ctl</c>, then the others by number.</summary>
    public static IEnumerable<string> GroupsOf(IEnumerable<ReplicaStatus> replicas, ShardMap? map) =>
        replicas.Where(Exists).Select(static replica => replica.Group)
            .Union(map?.Groups.Select(static place => GroupNames.Of(place.Gid)) ?? [], StringComparer.Ordinal)
            .OrderBy(static group => group == GroupNames.Members ? -1 : GidOf(group));

    /// <summary>A group's members, in the newest configuration that is known. They include those that do not answer.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="replicas">The answers about this group.</param>
    /// <param name="map">The map, or null.</param>
    public static IReadOnlyList<MemberStatus> MembersOf(string group, IEnumerable<ReplicaStatus> replicas, ShardMap? map)
    {
        GroupPlace? place = map?.Find(GidOf(group));
        ReplicaStatus[] current = OfNewestIncarnation(replicas, place);
        ReplicaStatus? newest = ReplicaStatus.FindLeader(current) ?? current.MaxBy(static replica => replica.ConfigurationIndex);
        // A replica that was cut off may not know the configuration that the group has reported to the controller since.
        if (newest is not null && (newest.IsLeader || newest.ConfigurationIndex >= (place?.Version ?? 0))) return newest.Members;
        if (place is not { Nodes: var nodes }) return [];
        return [.. nodes.Select(static node => new MemberStatus { Id = 0, Node = node.Name, NodeId = node.NodeId, Kind = "Voter" })];
    }

    private static NodeOverview WithDownTime(NodeOverview node, ClusterReports reports)
    {
        if (node.IsRunning) return node;
        IEnumerable<SilentNode> missed = reports.Nodes.SelectMany(static other => other.Details?.Recent?.Silent ?? []);
        return node with { DownSinceMs = missed.Where(one => one.Node == node.Name).Min(static one => (long?)one.SinceMs) };
    }

    private static ReplicaOverview WithLog(ReplicaOverview replica, ReplicaStatus? answer, ReplicaStatus? leader)
    {
        // During `node replace`, the group lists the node twice: with its lost disk and with its new disk.
        // Member ids only rise, so the highest id belongs to the replica that runs.
        MemberStatus? progress = leader?.Members.Where(member => member.Node == replica.Node).MaxBy(static member => member.Id);
        return replica with
        {
            Raft = answer is not null && Exists(answer) ? RaftOverview.Of(answer) : null,
            MatchIndex = progress is { MatchIndex: >= 0 } ? progress.MatchIndex : null,
            SnapshotBytes = progress is { SnapshotBytes: >= 0 } ? progress.SnapshotBytes : null,
        };
    }

    private static int GidOf(string group) => GroupNames.TryParse(group, out int gid) ? gid : 0;

    // A node without a replica of the group answers without a role.
    private static bool Exists(ReplicaStatus replica) => replica.Role.Length > 0;

    // A node that was down may still have the replica of an earlier group with the same name.
    private static ReplicaStatus[] OfNewestIncarnation(IEnumerable<ReplicaStatus> replicas, GroupPlace? place)
    {
        ReplicaStatus[] existing = [.. replicas.Where(Exists)];
        long incarnation = existing.Select(static replica => replica.Incarnation).Append(place?.Incarnation ?? 0).Max();
        return Array.FindAll(existing, replica => replica.Incarnation == incarnation);
    }

    private static GroupOverview Describe(string group, ReplicaStatus[] answers, ShardMap? map)
    {
        int gid = GidOf(group);
        ReplicaStatus[] current = OfNewestIncarnation(answers, map?.Find(gid));
        ReplicaStatus? leader = ReplicaStatus.FindLeader(current);
        string? leads = leader?.Node ?? FindSilentLeader(current, answers);
        ILookup<string, MemberStatus> members = MembersOf(group, answers, map)
            .ToLookup(static member => member.Node, StringComparer.Ordinal);
        IEnumerable<string> nodes = members.Select(static node => node.Key).Union(current.Select(static replica => replica.Node));
        ReplicaOverview[] replicas = [.. nodes.Order(NameOrder.Instance).Select(DescribeReplica)];
        int shards = gid == 0 ? 0 : map?.Shards.Count(shard => shard.Owner == gid) ?? 0;
        return new GroupOverview(group, leads, current.Max(static replica => (long?)replica.Term) ?? 0, shards, replicas)
        {
            IsChanging = leader is { IsChanging: true },
            DownLinks = leader is null ? [] : DownLink.Find(leader, replicas),
        };

        ReplicaOverview DescribeReplica(string node)
        {
            ReplicaStatus? answer = Array.Find(answers, replica => replica.Node == node);
            if (answer is not null && Exists(answer) && !current.Contains(answer))
                answer = new ReplicaStatus { Group = group, Node = node, NodeId = answer.NodeId, State = NotMember };
            return WithLog(Describe(node, [.. members[node]], answer, leader, hasLeader: leads is not null), answer, leader);
        }
    }

    // A follower forgets a leader within an election timeout. So a leader that followers name works, even if it did not answer here.
    private static string? FindSilentLeader(ReplicaStatus[] current, ReplicaStatus[] answers) =>
        current.Where(static replica => replica.Condition is not (ReplicaCondition.Failed or ReplicaCondition.NotMember))
            .Where(static replica => replica.Leader is not null).MaxBy(static replica => replica.Term)?.Leader is { } named
        && !Array.Exists(answers, replica => replica.Node == named) ? named : null;

    // During `node replace`, a node is two members of a group: its lost disk and its new one.
    private static ReplicaOverview Describe(
        string node, MemberStatus[] members, ReplicaStatus? answer, ReplicaStatus? leader, bool hasLeader)
    {
        bool isListedAsVoter = Array.Exists(members, static member => !member.IsLearner);
        string listedRole = isListedAsVoter ? ReplicaOverview.Voter : members.Length > 0 ? ReplicaStatus.Learner : "";
        if (answer is null) return new ReplicaOverview(node, ReplicaOverview.Unreachable, listedRole, 0, 0, 0, null);

        // The map has no disk id for a node that had not registered when its group was created.
        MemberStatus? own = Array.Find(members, member => member.NodeId == answer.NodeId || member.NodeId == Guid.Empty);
        bool exists = Exists(answer);
        string role = own is null && !isListedAsVoter ? ""
            : own is { IsLearner: true } ? ReplicaStatus.Learner
            : exists && !answer.IsLearner ? answer.Role : ReplicaOverview.Voter;
        // A removed replica runs until it learns of its removal.
        string state = members.Length == 0 && answer.IsRunning ? NotMember : answer.State;
        long lag = exists && leader is not null ? Math.Max(0, leader.CommitIndex - answer.AppliedIndex) : 0;
        return new ReplicaOverview(node, state, role, lag, answer.Keys, answer.LogBytes, answer.Detail)
        {
            LostKeys = answer.Lost is { } lost ? LostKeysText.Of(lost) : null,
            HasLostVote = isListedAsVoter && own is not { IsLearner: false },
            IsCutOff = exists && hasLeader && answer.Leader is null && !answer.IsLeader,
            DiskDelayMs = answer.DiskDelayMs,
            DiskHangs = answer.DiskHangs,
            LoadsSnapshot = own is { SnapshotBytes: >= 0 },
            IsTrailing = leader is not null && own is { IsCaughtUp: false },
        };
    }
}
