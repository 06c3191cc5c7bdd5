using System.Text;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue.Autopilot;

namespace Quorleans.HostingParts.Tests.Assessment;

/// <summary>The autopilot's inputs: its switch, its options, operators' commands, and the nodes' reports.</summary>
public sealed class AutopilotInputTests
{
    private static readonly ReplicaStatus Leader = new()
    {
        Group = "g1", Incarnation = 1, Node = "n1", State = "Running", Role = "Leader", MemberId = 1, ConfigurationIndex = 7,
        Members = [Member(1, "n1", "Voter"), Member(2, "n2", "Voter"), Member(3, "n3", "Voter"), Member(4, "n3", "Learner")],
    };

    [Theory]
    [InlineData(null, true, true, "", "on")]
    [InlineData(null, false, true, "", "off")]
    [InlineData(null, false, true, "Resumed * *", "on")]
    [InlineData(true, true, true, "Paused * *", "paused")]
    [InlineData(true, true, false, "", "off")]
    [InlineData(false, false, true, "Resumed * *", "off")]
    public void State_FollowsOptionVersionAndRecord(bool? enabled, bool isWanted, bool hasVersion, string record, string state) =>
        Assert.Equal(
        state, AutopilotTexts.StateOf(enabled, isWanted, hasVersion, AutopilotRecord.Decode(Encoding.UTF8.GetBytes(record))).State);

    [Fact]
    public void ManualChanges_LeaveMarks_UnlessANodeReplacesItsOwnDisk_OrTheRequestIsStale()
    {
        Assert.Equal([new Mark(MarkKind.Keep, "g1", "n4")], ManualChanges.MarksOf(Leader, new() { Expected = 7, AddNode = "n4" }));
        Assert.Equal([new Mark(MarkKind.Avoid, "g1", "n2")], ManualChanges.MarksOf(Leader, new() { Expected = 7, Remove = [2] }));
        Assert.Empty(ManualChanges.MarksOf(Leader, new() { Expected = 7, AddNode = "n2" }));
        Assert.Empty(ManualChanges.MarksOf(Leader, new() { Expected = 7, Promote = [4], Remove = [3] }));
        Assert.Empty(ManualChanges.MarksOf(Leader, new() { Expected = 6, Remove = [2] }));
    }

    [Fact]
    public void View_TellsADamagedReplicaFromAFailedNode_AndIgnoresARemovedOne()
    {
        ReplicaStatus failed = Leader with { Role = "Follower", State = "Failed" };
        ClusterReports reports = new()
        {
            Node = "n1",
            Nodes = [Node("n1", null), Node("n2", null), Node("n3", "the disk failed"), Node("n4", null)],
            Replicas = [.. new[] { Leader, failed with { Node = "n2", MemberId = 2 }, failed with { Node = "n3", MemberId = 3 } }
                .Select(static replica => replica with { Group = "ctl" })],
        };
        ClusterView view = AutopilotViews.Of(reports, removed: ["n4"], founders: ["n1"]);
        Assert.Equal([NodeHealth.Working, NodeHealth.Working, NodeHealth.Failed], view.Nodes.Select(static node => node.Health));
        Assert.Equal([2], view.Groups[1].Members.Where(static member => member.IsDamaged).Select(static member => member.Id));
        Assert.Null(view.Shards);
    }

    [Theory]
    [InlineData(5, false, false)]
    [InlineData(5, true, true)]
    [InlineData(40, false, true)]
    public void View_CallsANodeStarved_AfterLongWaitsOrLongerTimeouts(int waitPercent, bool hasLongestTimeouts, bool isStarved)
    {
        NodeOverview node = Node("n1", null);
        NodeDetails details = node.Details! with { CpuWaitPercent = waitPercent, IsStarved = hasLongestTimeouts };
        ClusterReports reports = new() { Node = "n1", Nodes = [node with { Details = details }] };
        Assert.Equal(isStarved, Assert.Single(AutopilotViews.Of(reports, removed: [], founders: []).Nodes).IsStarved);
    }

    [Fact]
    public void File_HasTheOptionsAndZones_AndRefusesWrongOnes()
    {
        ClusterConfiguration cluster = Parse("""{ "enabled": false, "voters": 5, "secondsUntilDead": 60 }""");
        Assert.Equal(new AutopilotOptions { Enabled = false, Voters = 5, TimeUntilDead = TimeSpan.FromMinutes(1) }, cluster.Autopilot);
        Assert.Equal("a", cluster.Nodes[0].Zone);
        Assert.Contains("1, 3 or 5", Assert.Throws<ClusterException>(static () => Parse("""{ "voters": 4 }""")).Message,
            StringComparison.Ordinal);
        Assert.Contains("voters", Assert.Throws<ClusterException>(static () => Parse("""{ "voterz": 3 }""")).Message,
            StringComparison.Ordinal);
    }

    private static ClusterConfiguration Parse(string autopilot) => ClusterConfigurationFile.Parse(Encoding.UTF8.GetBytes($$"""
        { "cluster": "c", "autopilot": {{autopilot}},
          "nodes": [{ "name": "n1", "silo": 1, "gateway": 2, "http": 3, "peer": 4, "zone": "a" }] }
        """), "");

    private static MemberStatus Member(int id, string node, string kind) =>
        new() { Id = id, Node = node, NodeId = Guid.NewGuid(), Kind = kind };

    private static NodeOverview Node(string name, string? problem) =>
        new(name, "Running", null, null, new NodeDetails { Node = name, DiskId = Guid.NewGuid(), Problem = problem });
}
