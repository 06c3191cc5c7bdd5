using System.Text.Json;
using Microsoft.Extensions.Time.Testing;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using static Quorleans.HostingParts.Tests.Assessment.ReportedCluster;

namespace Quorleans.HostingParts.Tests.Assessment;

/// <summary>Alarms, readiness and the stop check, from the same reports.</summary>
public sealed class ClusterAssessmentTests
{
    [Fact]
    public void NodesAndReplicas_AreSortedByTheirNumbers()
    {
        string[] expected = ["n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8", "n9", "n10", "n11"];
        ClusterOverview overview = ReportedCluster.Healthy(expected.Length).Assess();
        Assert.Equal(expected, overview.Nodes.Select(static node => node.Name));
        Assert.All(overview.Groups, group => Assert.Equal(expected, group.Replicas.Select(static replica => replica.Node)));
        string[] mixed = ["east", "east2", "east10", "n", "n1", "n01", "shop-9", "shop-10"];
        Assert.Equal(mixed, Enumerable.Reverse(mixed).Order(NameOrder.Instance));
    }

    [Fact]
    public void Cluster_HasNoFinding_WhenAllReplicasWork()
    {
        ClusterOverview overview = Healthy().Assess();
        Assert.Empty(overview.Alarms);
        Assert.Empty(overview.Needed());
        Assert.Equal(Groups, overview.Groups.Select(static group => group.Name));
        Assert.Equal(["ctl answers", "n1 leads g1"], Readiness.Of(overview, "n2").Good);
        Assert.Empty(Readiness.Of(overview, "n2").Bad);
    }

    [Fact]
    public void Node_HasNoVote_WithAnEmptyDisk()
    {
        ClusterOverview overview = Healthy().EmptyDisk("n2").Assess();
        Assert.Equal(["no-vote", "no-spare-vote"], overview.Kinds());
        Assert.Equal("Node n2 has an empty disk, and so no vote in members, ctl, g1.", overview.Alarms[0].Text);
        Assert.Contains("node replace n2", overview.Alarms[0].Action, StringComparison.Ordinal);
        Assert.Equal("If n1 or n3 stops, members, ctl, g1 will have no majority.", overview.Alarms[1].Text);
        Assert.Equal(["n1", "n3"], overview.Needed());
        Assert.Equal(["n2 has an empty disk, and so no vote in members, ctl, g1; run node replace n2"], Readiness.Of(overview, "n2").Bad);
        Assert.Empty(Readiness.Of(overview, "n3").Bad);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Node_WithASlowDisk_RaisesAnAlarm_AndDoesNotCountWhileItHangs(bool hangs)
    {
        ClusterOverview overview = Healthy().Change("n2", old => old with { DiskDelayMs = 200, DiskHangs = hangs }).Assess();
        Assert.Equal(hangs, Assert.Single(overview.OfKind("slow-disk")).IsSerious);
        Assert.Equal(hangs ? ["the disk of n2 hangs"] : [], Readiness.Of(overview, "n2").Bad);
        Assert.Equal(hangs ? ["n1", "n3"] : [], overview.Needed());
    }

    [Fact]
    public void Node_HasNoVote_UntilItsNewDiskIsPromoted()
    {
        ClusterReports learns = Healthy().Change("n2", static old => old with { NodeId = DiskOf("n2", 1), Role = "Learner" }, "g1")
            .Change("n1", static leader => leader with { Members = [.. leader.Members, Member("n2", "Learner", 1)] }, "g1");
        Assert.Equal("Node n2 has an empty disk, and so no vote in g1.", Assert.Single(learns.Assess().OfKind("no-vote")).Text);
        Assert.Equal(["n1", "n3"], learns.Assess().Needed());

        ClusterReports votes = learns.Change("n2", static learner => learner with { Role = "Follower" })
            .Change("n1", static leader => leader with { Members = [Member("n1"), Member("n3"), Member("n2", "Voter", 1)] }, "g1");
        Assert.Empty(votes.Assess().Alarms);
    }

    [Theory]
    [InlineData("empty", "empty", "If n2 or n3 has never had its share")]
    [InlineData("empty", "down", "Bring n3 up.")]
    [InlineData("empty", "failed", "If n2 has never had its share")]
    [InlineData("failed", "down", "Bring n3 up.")]
    [InlineData("failed", "failed", "Lost majority")]
    public void Remedy_IsNoRepair_WhileTheGroupHasNoMajority(string second, string third, string remedy)
    {
        ClusterReports broken = Break(Break(Healthy(), "n2", second), "n3", third).LoseMajority();
        foreach (string state in (string[])[AutopilotStatus.On, AutopilotStatus.Off])
        {
            ClusterOverview overview = broken.Piloted(new AutopilotStatus { State = state, Exposed = ["g1"] }).Assess();
            ClusterAlarm[] alarms = [.. overview.OfKind("no-vote"), .. overview.OfKind("replica-failed")];
            Assert.NotEmpty(alarms);
            Assert.All(
                [.. alarms, .. overview.OfKind("scale-down")], alarm => Assert.Contains(remedy, alarm.Action, StringComparison.Ordinal));
            IEnumerable<string> advice = overview.Alarms.Select(static alarm => alarm.Action).Concat(Readiness.Of(overview, "n2").Bad);
            Assert.All(advice, static text => Assert.DoesNotMatch("autopilot|node replace|remove-replica", text));
        }

        static ClusterReports Break(ClusterReports reports, string node, string fault) => fault switch
        {
            "empty" => reports.EmptyDisk(node),
            "down" => reports.Stop(node),
            _ => reports.Change(node, static one => one with { State = "Failed" }),
        };
    }

    [Fact]
    public void OtherNodes_StayReady_WhileOneIsDown()
    {
        ClusterOverview overview = Healthy().Stop("n3").Assess();
        Assert.Equal(["node-down", "no-spare-vote"], overview.Kinds());
        Assert.Equal(["n1", "n2"], overview.Needed());
        Assert.Empty(Readiness.Of(overview, "n2").Bad);
    }

    [Theory]
    [InlineData(true, "Group g1 has no leader, so its 64 shards are not served. It needs 2 of its 3 votes, and has 1.")]
    [InlineData(false, "Group g1 has no leader. It needs 2 of its 3 votes, and has 1.")]
    public void EveryGroup_HasNoLeader_WithoutAMajority(bool knowsMap, string text)
    {
        ClusterReports reports = Healthy().Stop("n2").Stop("n3").LoseMajority();
        ClusterOverview overview = (knowsMap ? reports : reports with { Controller = default }).Assess();
        Assert.Equal(["no-leader", "no-leader", "no-leader", "no-controller", "node-down", "node-down"], overview.Kinds());
        Assert.Equal((text, "Bring 1 of n2, n3 up."), (overview.Alarms[2].Text, overview.Alarms[2].Action));
        Assert.Equal(["n1", "n2", "n3"], overview.Needed());
        Assert.Equal("ctl does not answer", Readiness.Of(overview, "n1").Bad[0]);
    }

    [Fact]
    public void Expiry_IsReportedToWait_WhenTheGroupsWorkButHalfOfTheNodesAreSilent()
    {
        ClusterOverview working = Healthy().Assess();
        Assert.Empty(ClockAlarms.Find(working with { Nodes = Healthy(4).Stop("n4").Assess().Nodes }));
        ClusterOverview half = working with { Nodes = Healthy(4).Stop("n3").Stop("n4").Assess().Nodes };
        Assert.Equal("Start or remove n3, n4.", Assert.Single(ClockAlarms.Find(half)).Action);
    }

    [Fact]
    public void Remedy_DoesNotCountOnANodeWithAnEmptyDisk()
    {
        ClusterReports one = Healthy().EmptyDisk("n2");
        Assert.Equal("Bring n3 up.", one.Stop("n3").LoseMajority().Assess().Alarms[0].Action);
        Assert.Contains("Lost majority", one.EmptyDisk("n3").LoseMajority().Assess().Alarms[0].Action, StringComparison.Ordinal);
    }

    [Fact]
    public void Group_IsFoundInTheMap_WhenNoReplicaAnswers()
    {
        ClusterReports reports = Healthy();
        ClusterOverview overview = (reports with { Replicas = [.. reports.Replicas.Where(static one => one.Group != "g1")] }).Assess();
        Assert.Equal("Bring 2 of n1, n2, n3 up.", Assert.Single(overview.Alarms).Action);
        Assert.Equal(["g1 has no leader"], Readiness.Of(overview, null).Bad);
    }

    [Fact]
    public void Group_HasALeader_IfOnlyItsFollowersAnswer()
    {
        ClusterOverview overview = (Healthy().Stop("n1") with { Node = "n2" }).Assess();
        Assert.All(overview.Groups, static group => Assert.Equal("n1", group.Leader));
        Assert.Empty(Readiness.Of(overview, "n2").Bad);
    }

    [Theory]
    [InlineData("lags", "lag", "n2 has not caught up with g1")]
    [InlineData("loads a snapshot", "lag", "n2 has not caught up with g1")]
    [InlineData("is cut off", "replica-idle", "n2 does not follow n1, the leader of g1")]
    [InlineData("has failed", "replica-failed", "an entry cannot be applied")]
    public void Node_IsNotReady_WhileItsVoteDoesNotCount(string fault, string kind, string reason)
    {
        ClusterOverview overview = (fault switch
        {
            "lags" => Healthy().Change("n2", static one => one with { AppliedIndex = 30_000 }, "g1"),
            "loads a snapshot" => Healthy().ChangeMember("n2", static one => one with { SnapshotBytes = 0 }),
            "is cut off" => Healthy().Change("n2", static one => one with { Leader = null }, "g1"),
            _ => Healthy().Change("n2", static one => one with { State = "Failed", Detail = "an entry cannot be applied" }, "g1"),
        }).Assess();
        Assert.Equal([kind, "no-spare-vote"], overview.Kinds());
        Assert.Equal([reason], Readiness.Of(overview, "n2").Bad);
        Assert.Empty(Readiness.Of(overview, "n3").Bad);
        Assert.Equal(["n1", "n3"], overview.Needed());
    }

    [Fact]
    public void Node_IsReady_WhileItOnlyLearns()
    {
        ClusterOverview overview = Healthy(4).ChangeMember("n4", static one => one with { Kind = "Learner", SnapshotBytes = 0 }).Assess();
        Assert.Equal(["lag"], overview.Kinds());
        Assert.Empty(Readiness.Of(overview, "n4").Bad);
    }

    [Theory]
    [InlineData(AutopilotStatus.On, "the autopilot rebuilds the replica of g1 on n3")]
    [InlineData(AutopilotStatus.Paused, "the autopilot rebuilds the replica of g1 on n3, but is paused; run autopilot resume")]
    [InlineData(AutopilotStatus.Off, null)]
    public void Node_IsNotReady_UntilItsRebuiltReplicaVotes(string state, string? reason)
    {
        ClusterReports votes = Healthy().Piloted(new AutopilotStatus { State = state, Rebuilding = ["g1/n3", "g7/n3"] });
        ClusterReports learns = votes.ChangeMember("n3", static one => one with { Kind = "Learner" });
        ClusterReports removed = votes.Change("n1", static leader => leader with { Members = [Member("n1"), Member("n2")] }, "g1")
            .Change("n3", static old => new ReplicaStatus { Group = "g1", Node = "n3", NodeId = old.NodeId, State = "NotMember" }, "g1");
        foreach (ClusterReports reports in (ClusterReports[])[removed, learns])
        {
            Assert.Equal(reason, Readiness.Of(reports.Assess(), "n3").Bad.SingleOrDefault());
            Assert.Empty(Readiness.Of(reports.Assess(), "n2").Bad);
        }

        Assert.Empty(Readiness.Of(votes.Assess(), "n3").Bad);
    }

    [Fact]
    public void Group_WithTwoVoters_HasNoSpareVote_IfAThirdNodeExists()
    {
        ClusterReports reports = Healthy().ChangeMember("n3", static one => one with { Kind = "Learner" });
        ClusterAlarm alarm = Assert.Single(reports.Assess().Alarms);
        Assert.Equal(("no-spare-vote", "If n1 or n2 stops, g1 will have no majority."), (alarm.Kind, alarm.Text));
        Assert.Contains("add-replica", alarm.Action, StringComparison.Ordinal);
        Assert.Empty(Healthy(2).Assess().Alarms);
    }

    [Theory]
    [InlineData(AutopilotStatus.On, "autopilot plan")]
    [InlineData(AutopilotStatus.Paused, "autopilot resume")]
    public void Group_OnTheLastTwoNodes_RaisesAnAlarm_UntilItHasMoved(string state, string remedy)
    {
        AutopilotStatus status = new() { State = state, Planner = "n1", Warnings = ["The last two nodes hold the majority of g1."] };
        Assert.Empty(Healthy(5).Piloted(status).Assess().Alarms);
        ClusterAlarm alarm = Assert.Single(Healthy(5).Piloted(status with { Exposed = ["g1"] }).Assess().Alarms);
        Assert.Equal(("scale-down", false), (alarm.Kind, alarm.IsSerious));
        Assert.Contains(remedy, alarm.Action, StringComparison.Ordinal);
    }

    // A group that refuses writes anyway loses nothing by a restart, which may be needed to enlarge a disk.
    [Theory]
    [InlineData(3, "n2", "n1 n3")]
    [InlineData(3, "n2 n3", "")]
    [InlineData(3, "n1 n2 n3", "")]
    [InlineData(5, "n2", "")]
    [InlineData(5, "n2 n3", "n1 n4 n5")]
    public void Stop_IsRefused_IfTheGroupWouldBeginToRefuseWrites(int size, string full, string needed)
    {
        ClusterOverview overview = full.Split(' ')
            .Aggregate(Healthy(size), static (reports, node) => reports.Change(node, static one => one with { State = "DiskFull" }, "g1"))
            .Assess();
        Assert.Equal(needed, string.Join(' ', overview.Needed()));
        Assert.All(overview.Needed(), node =>
            Assert.Contains("disk", Assert.Single(StopCheck.FindObstacles(overview, node)).Action, StringComparison.Ordinal));
    }

    [Fact]
    public void Node_IsReady_WithAlarmsAboutItsMachine()
    {
        ClusterReports reports = Healthy().Change("n2", static one => one with { State = "DiskFull" }, "g1");
        NodeOverview limited = reports.Nodes[1] with { Details = new NodeDetails { Node = "n2", FileLimit = 100 } };
        ClusterOverview overview = (reports with { Nodes = [reports.Nodes[0], limited, reports.Nodes[2]] }).Assess();
        Assert.Equal(["disk-full", "file-limit"], overview.Kinds());
        Assert.Empty(Readiness.Of(overview, "n2").Bad);
    }

    [Fact]
    public void DamagedReplica_ThatKeepsServing_RaisesAnAlarmWithTheCause()
    {
        ClusterOverview overview = Healthy().Change("n2", static one => one with { Detail = "a block is damaged" }, "g1").Assess();
        Assert.Equal(["replica-damaged"], overview.Kinds());
        Assert.EndsWith("a block is damaged", overview.Alarms[0].TextWithUserData, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("keys-lost")]
    [InlineData("replica-damaged")]
    [InlineData("replica-failed")]
    public void Keys_ReachTheCli_ButNotThePageOfAnApplication(string kind)
    {
        ClusterOverview overview = Healthy().Change("n2", one => kind switch
        {
            "keys-lost" => one with { Lost = [new LostKeys(7, "patient1"u8.ToArray(), "patient9"u8.ToArray())] },
            "replica-damaged" => one with { Detail = "patient1 cannot be read" },
            _ => one with { State = "Failed", Detail = "patient1 cannot be written" },
        }, "g1").Assess();
        ClusterOverview sent = StatusPage.Read(JsonSerializer.SerializeToUtf8Bytes(overview, JsonSerializerOptions.Web));
        Assert.Matches("patient1", sent.Alarms.Single(alarm => alarm.Kind == kind).TextWithUserData);

        string page = JsonSerializer.Serialize(overview, StatusPage.JsonWithoutUserData);
        Assert.Matches(kind, page);
        Assert.DoesNotMatch("patient", page);
    }

    [Fact]
    public void DamagedReplica_KeepsItsAlarm_WhenItFallsBehind()
    {
        ClusterOverview overview = Healthy()
            .Change("n2", static one => one with { Detail = "a block is damaged", AppliedIndex = one.AppliedIndex - 20_000 }, "g1")
            .Assess();
        Assert.Equal(ReplicaFault.Behind, overview.Groups.Single(static group => group.Name == "g1").Find("n2")!.Fault);
        Assert.Contains("replica-damaged", overview.Kinds());
    }

    [Fact]
    public void Replica_HasNoVote_AfterItsRemoval_ThoughItStillRuns()
    {
        ClusterOverview overview = Healthy().Change("n1", static leader => leader with { Members = [Member("n1")] }, "g1").Assess();
        Assert.Equal("Group g1 has only one replica, on node n1.", Assert.Single(overview.Alarms).Text);
        Assert.Equal(["n1"], overview.Needed());
    }

    [Fact]
    public void Replica_DoesNotCount_IfItBelongsToAnEarlierGroupOfThatName()
    {
        ClusterOverview overview =
            Healthy().Change("n3", static one => one with { Incarnation = 0, Role = "Leader", Term = 9 }, "g1").Assess();
        Assert.Equal("n1", overview.Groups[2].Leader);
        Assert.Equal(["replica-idle", "no-spare-vote"], overview.Kinds());
    }

    [Fact]
    public void Stop_IsRefused_WithoutAnAlarm_IfTheGroupWouldPause()
    {
        Assert.Equal(["n1", "n2"], Healthy(2).Assess().Needed());
        Assert.Equal(["n1", "n3"], Healthy().ChangeMember("n2", static one => one with { IsCaughtUp = false }).Assess().Needed());
        Assert.Equal(["n1", "n2", "n3"], Healthy().Change("n1", static one => one with { IsChanging = true }, "ctl").Assess().Needed());
        Assert.Empty(Healthy(5).Stop("n5").Assess().Needed());
    }

    [Fact]
    public void StartingNode_NamesTheFailureOfItsReplica()
    {
        ClusterReports reports = Healthy().Stop("n2").Stop("n3").LoseMajority()
            .Change("n1", static one => one with { State = "Failed", Detail = "upgrade this node" }, "members");
        reports = reports with { Nodes = [reports.Nodes[0] with { State = "Starting" }] };
        Assert.Equal(["upgrade this node", "the silo has not started"], Readiness.Of(reports.Assess(), "n1").Bad);
    }

    [Fact]
    public void OverviewOfAnEarlierProgram_ShowsTheEmptyDisk()
    {
        ClusterOverview overview = EarlierOverview.Amend(
            Earlier(Healthy(), "n1", 64, [], ("Running", "Leader"), ("Unreachable", "Voter"), ("Running", "Follower")));
        Assert.Equal(["no-vote", "no-spare-vote"], overview.Kinds());
        Assert.Equal(["n1", "n3"], overview.Needed());
    }

    [Fact]
    public void OverviewOfAnEarlierProgram_IsRightWithoutAMajority()
    {
        ClusterAlarm[] theirs = [new("single-copy", false, "Group ctl has only one replica, on node n1.", "")];
        ClusterOverview overview = EarlierOverview.Amend(
            Earlier(Healthy().Stop("n2").Stop("n3"), null, 0, theirs,
                ("Running", "PreCandidate"), ("Unreachable", ""), ("Unreachable", "")));
        Assert.Equal("Group g1 has no leader. It needs 2 of its 3 votes, and has 1.", overview.OfKind("no-leader")[2].Text);
        Assert.Empty(overview.OfKind("single-copy"));
    }

    [Fact]
    public async Task Survey_FindsTheEmptyDisk_ThoughReportsOmitAbsentReplicas()
    {
        ClusterOverview overview = await SurveyAsync(Healthy().EmptyDisk("n2"), withoutReport: null);
        Assert.Equal(["no-vote", "no-spare-vote"], overview.Kinds());
        Assert.Equal(["n1", "n2", "n3"], overview.Nodes.Select(static node => node.Name));
    }

    [Fact]
    public async Task Survey_AsksAboutEachGroup_IfANodeHasNoReport()
    {
        Assert.Empty((await SurveyAsync(Healthy(), withoutReport: "n3")).Alarms);
        Assert.Equal(["no-vote", "no-spare-vote"], (await SurveyAsync(Healthy().EmptyDisk("n3"), withoutReport: "n3")).Kinds());
    }

    [Fact]
    public async Task Survey_NamesTheError_OfAMemberThatIsDown()
    {
        ClusterOverview overview = await SurveyAsync(Healthy().Stop("n2"), withoutReport: null);
        Assert.Equal("Node n2 is not up (Unreachable: its silo is not in the cluster).", overview.Alarms[0].Text);
    }

    // The survey knows only n1, and n9, which does not exist.
    private static async Task<ClusterOverview> SurveyAsync(ClusterReports cluster, string? withoutReport)
    {
        ClusterSurvey survey = new(
            node => node == withoutReport ? throw new TypeLoadException("unknown method") : Task.FromResult(new NodeDetails
            {
                Node = node, Replicas = [.. Of(node).Where(static one => one.Role.Length > 0)],
            }),
            (group, node) => Task.FromResult(Of(node).Single(one => one.Group == group)), new FakeTimeProvider(DateTimeOffset.UnixEpoch));
        return (await survey.CollectAsync(self: null, [], ["n1", "n9"], Task.FromResult(cluster.Controller))).Assess();

        ReplicaStatus[] Of(string node) => cluster.Replicas.Where(one => one.Node == node).ToArray() is { Length: > 0 } replicas
            ? replicas
            : throw NodeUnavailableException.NodeIsNotUp(node, node);
    }

    // An overview as commit c20f92d4 makes it, with the state and role of the replicas on n1, n2 and n3.
    private static ClusterOverview Earlier(
        ClusterReports cluster, string? leader, int shards, ClusterAlarm[] alarms, params (string State, string Role)[] replicas)
    {
        ReplicaOverview[] all =
            [.. cluster.Nodes.Zip(replicas, static (node, one) => new ReplicaOverview(node.Name, one.State, one.Role, 0, 0, 0, null))];
        return new ClusterOverview
        {
            Node = "n1", Nodes = cluster.Nodes, Shards = shards, Alarms = alarms,
            Groups = [.. Groups.Select(group => new GroupOverview(group, leader, 2, group == "g1" ? shards : 0, all))],
        };
    }
}
