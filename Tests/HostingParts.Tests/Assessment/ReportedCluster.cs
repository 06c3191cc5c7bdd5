using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.HostingParts.Tests.Assessment;

/// <summary>The reports of a cluster in which n1 leads <c>members</c>, <c>ctl</c> and <c>g1</c>. Tests damage them.</summary>
internal static class ReportedCluster
{
    public static readonly string[] Groups = ["members", "ctl", "g1"];

    public static Guid DiskOf(string node, int generation = 0) => new(node[1], (short)generation, 0, new byte[8]);

    public static MemberStatus Member(string node, string kind = "Voter", int generation = 0) =>
        new() { Id = node[1] + (100 * generation), Node = node, NodeId = DiskOf(node, generation), Kind = kind, IsCaughtUp = true };

    public static ClusterReports Healthy(int size = 3)
    {
        string[] nodes = [.. Enumerable.Range(1, size).Select(static i => FormattableString.Invariant($"n{i}"))];
        GroupPlace g1 = new(1, 1, GroupPhase.Active, 0, [.. nodes.Select(static node => new ControllerNode(node, DiskOf(node)))]);
        ShardMap map = new(1, 1, [.. Enumerable.Repeat(new ShardPlace(1, 1, 1, 0, 0), 64)], [g1], [], g1.Nodes);
        return new ClusterReports
        {
            Node = "n1",
            Nodes = [.. nodes.Select(static node => new NodeOverview(node, "Running", null, null, new NodeDetails { Node = node }))],
            Controller = new ControllerReport(map, true),
            Replicas = [.. Groups.SelectMany(group => nodes.Select(node => new ReplicaStatus
            {
                Group = group, Incarnation = 1, Node = node, NodeId = DiskOf(node), State = "Running",
                Role = node == "n1" ? "Leader" : "Follower",
                Leader = "n1", Term = 2, CommitIndex = 50_000, AppliedIndex = 50_000,
                Members = [.. nodes.Select(static one => Member(one))],
            }))],
        };
    }

    /// <summary>Changes a node's replica of one group, or of all.</summary>
    public static ClusterReports Change(
        this ClusterReports reports, string node, Func<ReplicaStatus, ReplicaStatus> change, string? group = null) =>
        reports with { Replicas = [.. reports.Replicas.Select(one =>
            one.Node == node && (group ?? one.Group) == one.Group ? change(one) : one)] };

    /// <summary>Changes what the leader knows about a member of <c>g1</c>.</summary>
    public static ClusterReports ChangeMember(this ClusterReports reports, string node, Func<MemberStatus, MemberStatus> change) =>
        reports.Change("n1", leader =>
            leader with { Members = [.. leader.Members.Select(one => one.Node == node ? change(one) : one)] }, "g1");

    public static ClusterReports Stop(this ClusterReports reports, string node) => reports with
    {
        Nodes = [.. reports.Nodes.Select(one => one.Name == node ? new NodeOverview(node, "Unreachable", null, null, null) : one)],
        Replicas = [.. reports.Replicas.Where(one => one.Node != node)],
    };

    public static ClusterReports EmptyDisk(this ClusterReports reports, string node) =>
        reports.Change(node, old => new ReplicaStatus { Group = old.Group, Node = node, NodeId = DiskOf(node, 1), State = "NotMember" });

    /// <summary>Makes every node that answers report a state of the autopilot.</summary>
    public static ClusterReports Piloted(this ClusterReports reports, AutopilotStatus status) => reports with
    {
        Nodes = [.. reports.Nodes.Select(one => one with { Details = one.Details is { } own ? own with { Autopilot = status } : null })],
    };

    /// <summary>The leader steps down, and the controller does not answer.</summary>
    public static ClusterReports LoseMajority(this ClusterReports reports) => reports with
    {
        Controller = reports.Controller with { Answers = false },
        Replicas = [.. reports.Replicas.Select(static one =>
            one.Role.Length == 0 ? one : one with { Role = "PreCandidate", Leader = null })],
    };

    public static ClusterOverview Assess(this ClusterReports reports) => ClusterAssessment.Of(reports);

    public static string[] Kinds(this ClusterOverview overview) => [.. overview.Alarms.Select(static alarm => alarm.Kind)];

    public static ClusterAlarm[] OfKind(this ClusterOverview overview, string kind) =>
        [.. overview.Alarms.Where(alarm => alarm.Kind == kind)];

    /// <summary>The nodes that must not stop.</summary>
    public static string[] Needed(this ClusterOverview overview) =>
        [.. overview.Nodes.Select(static node => node.Name).Where(node => StopCheck.FindObstacles(overview, node).Count > 0)];
}
