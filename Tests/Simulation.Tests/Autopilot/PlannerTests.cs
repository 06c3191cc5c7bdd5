using Quorleans.KeyValue.Autopilot;
using Xunit;
using static Quorleans.Simulation.Tests.ModelCluster;

namespace Quorleans.Simulation.Tests;

/// <summary>The planner's rules, one at a time. The profile <c>autopilot</c> runs it against real groups.</summary>
public sealed class PlannerTests
{
    [Fact]
    public void Groups_GrowFromOneVoterToThree_InOneChange_AfterTheLearnersHaveFollowedForTenSeconds()
    {
        ModelCluster cluster = new(nodes: 3, replicas: 1);
        cluster.Run(10_000);
        Assert.Equal(("n1", "n2 n3"), (cluster.VotersOf("g1"), cluster.LearnersOf("g1")));
        cluster.Run(6_000);
        Assert.Equal(("n1 n2 n3", "n1 n2 n3"), (cluster.VotersOf("ctl"), cluster.VotersOf("g1")));
        Assert.Contains("Give n2, n3 a vote in g1, because it has 1 of 3 voters.", cluster.Taken.Select(static step => step.Text));
    }

    [Theory]
    [InlineData(2, 3, "n1", "n2")]
    [InlineData(4, 5, "n1 n2 n3", "")]
    [InlineData(5, 5, "n1 n2 n3 n4 n5", "")]
    [InlineData(3, 1, "n1", "")]
    public void Voters_AreAnOddNumber_AndASecondNodeKeepsACopy(int nodes, int voters, string expected, string learners)
    {
        ModelCluster cluster = new(nodes, replicas: 1, voters);
        cluster.Settle();
        Assert.Equal((expected, learners), (cluster.VotersOf("ctl"), cluster.LearnersOf("ctl")));
    }

    [Fact]
    public void Learner_GetsNoVote_WhileItIsBehind_AndItsNodeReceivesOneCopyAtATime()
    {
        ModelCluster cluster = new(nodes: 3);
        cluster.Wipe("n3");
        cluster.Behind.Add("n3");
        cluster.Run(60_000);
        Assert.Equal(["Add a learner of ctl on n3"], cluster.Actions);
    }

    [Fact]
    public void Group_NearestToLosingItsMajority_GetsItsCopyFirst()
    {
        ModelCluster cluster = new(nodes: 5, replicas: 5);
        cluster.Create("g1", 1, ["n1", "n2", "n3"]);
        cluster.Wipe("n3");
        cluster.Run(Second);
        Assert.Equal(["Add a learner of g1 on n3"], cluster.Actions);
    }

    [Fact]
    public void NodeWithAnEmptyDisk_GetsItsVotesBack_AtOnce_AlthoughASpareNodeExists()
    {
        ModelCluster cluster = new(nodes: 4);
        cluster.Run(Second);
        cluster.Stop("n2");
        cluster.Run(20_000);
        cluster.Wipe("n2");
        cluster.Start("n2");
        cluster.Run(4_000);
        Assert.Equal(["Add a learner of g1 on n2", "Give n2 its vote in g1 back"], cluster.Actions.Where(static one => one.Contains("g1")));
    }

    [Fact]
    public void DeadNode_IsReplacedAfterItsTime_ByAddingFirst_AndThenDeparts()
    {
        ModelCluster cluster = new(nodes: 4);
        cluster.Stop("n2");
        cluster.Run(Dead);
        Assert.Empty(cluster.Taken);
        cluster.Run(30_000);
        Assert.Equal(["Add a learner of g1 on n4", "Give n4 the vote of n2 in g1"],
            cluster.Actions.Where(static one => one.Contains("g1")).Take(2));
        Assert.Equal(["Stop waiting for n2", "Take n2 off the shard controller's list"],
            cluster.Actions.Where(static one => one.Contains("n2")).TakeLast(2));
        cluster.Start("n2");
        cluster.Run(Second);
        Assert.Empty(cluster.Record.Departed);
    }

    [Theory]
    [InlineData("drained", "n4", true)]
    [InlineData("granted", "n4", true)]
    [InlineData("crashed", "n4", false)]
    [InlineData("granted", "n3", false)]
    [InlineData("drained", "n3", false)]
    public void SilentNode_DepartsWithinSeconds_OnlyIfItLeftOnPurpose_AndHostsNothing(string how, string node, bool departs)
    {
        // Only n4 hosts nothing, and these marks keep it so.
        ModelCluster cluster = new(nodes: 4);
        cluster.Mark(MarkKind.Shards);
        cluster.Mark(MarkKind.Keep);
        if (how == "drained") cluster.Mark(MarkKind.Avoid, "g1", node);
        if (how == "granted") cluster.AskToStop(node);
        cluster.Run(10 * Second);
        Assert.Equal(how == "granted", cluster.Granted.Contains(node));
        cluster.Stop(node);
        cluster.Run(3 * Second);
        Assert.Empty(cluster.Record.Departed);
        cluster.Run(7 * Second);
        Assert.Equal(departs, cluster.Record.Departed.Contains(node));
        cluster.Start(node);
        cluster.Run(Second);
        Assert.Empty(cluster.Record.Departed);
    }

    [Fact]
    public void DeadVoter_Stays_WithoutASpareNode()
    {
        ModelCluster cluster = new(nodes: 3);
        cluster.Stop("n3");
        cluster.Settle();
        Assert.Empty(cluster.Taken);
        Assert.Contains(cluster.Last.Warnings,
            static warning => warning.StartsWith("g1 keeps its lost voter on n3", StringComparison.Ordinal));
    }

    [Fact]
    public void NodeWithoutASilo_LosesTheVotesThatNobodyHears_AfterItsTime()
    {
        ModelCluster cluster = new(nodes: 4);
        cluster.Stop("n2");
        cluster.WithoutSilo.Add("n2");
        cluster.Run(Dead);
        Assert.Empty(cluster.Taken);
        cluster.Settle();
        Assert.Equal(["Add a learner of g1 on n4", "Give n4 the vote of n2 in g1"], cluster.Actions);
    }

    [Fact]
    public void Learner_OnANodeWithoutASilo_GivesWayToAnotherNode()
    {
        ModelCluster cluster = new(nodes: 5);
        cluster.Stop("n3");
        cluster.Run(Dead + (2 * Second));
        Assert.Equal(("n4", "n4"), (cluster.LearnersOf("ctl"), cluster.LearnersOf("g1")));
        cluster.Stop("n4");
        cluster.WithoutSilo.Add("n4");
        cluster.Settle();
        Assert.Equal(("n1 n2 n5", "n1 n2 n5", ""), (cluster.VotersOf("ctl"), cluster.VotersOf("g1"), cluster.LearnersOf("g1")));
    }

    [Fact]
    public void Rebuild_OnANodeWithoutASilo_MovesToAnotherNode()
    {
        ModelCluster cluster = new(nodes: 4);
        cluster.Damage("g1", "n3");
        cluster.Run(2 * Second);
        Assert.Equal("n1 n2", cluster.VotersOf("g1"));
        cluster.Stop("n3");
        cluster.WithoutSilo.Add("n3");
        cluster.Settle();
        Assert.Equal("n1 n2 n4", cluster.VotersOf("g1"));
        Assert.Empty(cluster.Record.Marks);
    }

    [Fact]
    public void Voter_ThatHasLongBeenBehind_KeepsItsVoteDuringARestart()
    {
        ModelCluster cluster = new(nodes: 4);
        cluster.Mark(MarkKind.Shards);
        cluster.Behind.Add("n3");
        cluster.Run(2 * Dead);
        cluster.Stop("n3");
        cluster.Run(Dead);
        Assert.Empty(cluster.Taken.OfType<ChangeMembers>());
    }

    [Fact]
    public void FullStop_MakesNobodyDead()
    {
        ModelCluster cluster = new(nodes: 4);
        cluster.Stop("n3");
        cluster.Run(Dead - 10_000);
        cluster.Skip(10 * Dead);
        cluster.Run(Dead - 10_000);
        Assert.Empty(cluster.Taken);
    }

    [Fact]
    public void TimeWithoutAMajority_MakesNobodyDead()
    {
        ModelCluster cluster = new(nodes: 4);
        cluster.Stop("n3");
        for (int i = 0; i < 100; i++)
        {
            cluster.Run(Second);
            cluster.Planner.Interrupt();
            cluster.Skip(20_000);
        }

        Assert.Empty(cluster.Taken);
    }

    [Fact]
    public void RollingRestarts_MoveNoReplica_HoweverOftenTheyHappen()
    {
        ModelCluster cluster = new(nodes: 4);
        cluster.Mark(MarkKind.Shards);
        foreach (string node in (string[])["n1", "n2", "n3", "n1", "n2", "n3"])
        {
            cluster.Stop(node);
            cluster.Run(Dead - 10_000);
            cluster.Start(node);
            cluster.Run(5_000);
        }

        Assert.Empty(cluster.Taken);
    }

    [Fact]
    public void NodeThatWasSilent_GetsNothingNew_ForThirtySeconds()
    {
        ModelCluster cluster = new(nodes: 4);
        cluster.Stop("n3");
        cluster.Run(Dead - 10_000);
        cluster.Stop("n4");
        cluster.Run(5_000);
        cluster.Start("n4");
        cluster.Run(29_000);
        Assert.Empty(cluster.Taken);
        cluster.Run(3_000);
        Assert.Contains("Add a learner of ctl on n4", cluster.Actions);
    }

    [Fact]
    public void Group_WithoutAMajority_GetsNoStep()
    {
        ModelCluster cluster = new(nodes: 5);
        cluster.Stop("n2");
        cluster.Wipe("n3");
        cluster.Settle();
        Assert.Empty(cluster.Taken);
    }

    [Fact]
    public void Swap_Waits_UntilTheNewVotersHaveACurrentMajority()
    {
        ModelCluster cluster = new(nodes: 5, replicas: 5, voters: 5);
        cluster.Behind.UnionWith(["n2", "n3", "n4"]);
        cluster.Wipe("n5");
        cluster.Run(60_000);
        Assert.DoesNotContain(cluster.Taken, static step => step is ChangeMembers { Remove: not null });
    }

    [Fact]
    public void DamagedReplica_IsRebuiltOnItsNode_AlsoByAnotherPlanner()
    {
        ModelCluster cluster = new(nodes: 5, replicas: 4);
        cluster.Damage("g1", "n4");
        for (int i = 0; i < 5; i++)
        {
            cluster.ReplacePlanner();
            cluster.Run(Second);
        }

        Assert.Equal(
            ["Begin to rebuild g1 on n4", "Remove the voter of g1 on n4", "Add a learner of g1 on n4", "Give n4 a vote in g1"],
                cluster.Actions.Take(4));
        Assert.Empty(cluster.Record.Marks);
    }

    [Fact]
    public void DamagedReplica_Stays_WhileFewerThanTwoOthersAreCurrent()
    {
        ModelCluster cluster = new(nodes: 3);
        cluster.Damage("g1", "n3");
        cluster.Behind.Add("n2");
        cluster.Settle();
        Assert.Empty(cluster.Taken);
    }

    [Fact]
    public void DamagedNode_KeepsItsFiles_UntilEveryGroupIsKnownToHaveRemovedIt()
    {
        ModelCluster cluster = new(nodes: 4);
        cluster.Create("g2", 2, ["n3", "n4"]);
        cluster.Change("n3", static node => node with { Health = NodeHealth.Damaged });
        cluster.Run(20_000);
        cluster.Stop("n4");
        cluster.Run(20_000);
        Assert.Equal("n1 n2", cluster.VotersOf("g1"));
        Assert.DoesNotContain(cluster.Taken, static step => step is ClearNode);

        cluster.Groups.Remove("g2");
        cluster.Run(10_000);
        Assert.Single(cluster.Taken.OfType<ClearNode>());
        Assert.Equal("n1 n2 n3", cluster.VotersOf("g1"));
    }

    [Fact]
    public void Learner_ThatMakesNoProgress_GivesWayToAnotherNode()
    {
        ModelCluster cluster = new(nodes: 5);
        cluster.Stop("n3");
        cluster.Behind.Add("n4");
        cluster.Run(3 * Dead);
        Assert.Equal(("n1 n2 n5", "n1 n2 n5"), (cluster.VotersOf("ctl"), cluster.VotersOf("g1")));
    }

    [Fact]
    public void Voters_MoveToDifferentZones_AndNodesWithoutRoomGetNone()
    {
        ModelCluster cluster = new(nodes: 6);
        foreach ((string node, string zone) in new[] { ("n1", "a"), ("n2", "a"), ("n3", "a"), ("n4", "b"), ("n5", "c"), ("n6", "c") })
            cluster.Change(node, view => view with { Zone = zone, HasRoom = node != "n5" });
        cluster.Run(Second);
        Assert.Contains("Zone a holds the majority of ctl, g1.", Assert.Single(cluster.Last.Warnings), StringComparison.Ordinal);
        cluster.Settle();
        Assert.All(cluster.Groups.Keys, group => Assert.Matches("^n[123] n4 n6$", cluster.VotersOf(group)));
        Assert.Empty(cluster.Last.Warnings);
    }

    [Theory, Slow]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(9)]
    public void DataAndLeaders_AreSpreadOverAllNodes_AndThenNothingMoves(int nodes)
    {
        ModelCluster cluster = new(nodes) { GrainsFollowShards = true };
        cluster.Settle();
        GroupView[] data = [.. cluster.Groups.Values.Where(static group => group.HoldsData)];
        Assert.Equal(nodes == 3 ? 1 : nodes, data.Length);
        int[] replicas =
            [.. data.SelectMany(static group => group.Members).CountBy(static one => one.Node).Select(static one => one.Value)];
        Assert.Equal(nodes, replicas.Length);
        // The last two of five nodes share no group, so they have five of the fifteen replicas.
        Assert.InRange(replicas.Max() - replicas.Min(), 0, nodes == 5 ? 2 : 1);
        Assert.InRange(cluster.Groups.Values.CountBy(static group => group.Leader!).Max(static one => one.Value), 1, nodes == 3 ? 1 : 2);
        Assert.Empty(cluster.Last.Waits);
    }

    [Theory]
    [InlineData("n2", "n1", 0)]
    [InlineData("n2", "n2", 0)]
    [InlineData("n2", "n3", 1)]
    [InlineData("n1", "n1", 1)]
    [InlineData("n1", "n3", 2)]
    public void TwoOfThreeNodes_Lead_AndThePlannersNodeLeadsNoData(string dataLeader, string idleLeader, int moves)
    {
        ModelCluster cluster = new(3);
        cluster.Groups["g1"] = cluster.Groups["g1"] with { Leader = dataLeader };
        cluster.Groups["idle"] = cluster.Groups["ctl"] with { Name = "idle", Leader = idleLeader };
        cluster.Settle();
        Assert.Equal("n1", cluster.Groups["ctl"].Leader);
        Assert.Equal("n2", cluster.Groups["g1"].Leader);
        Assert.NotEqual("n3", cluster.Groups["idle"].Leader);
        Assert.Equal(moves, cluster.Taken.OfType<MoveLeader>().Count());
    }

    [Fact]
    public void Leaders_DoNotMoveToASlowDisk()
    {
        ModelCluster cluster = new(3);
        foreach (string node in (string[])["n2", "n3"]) cluster.Change(node, static view => view with { HasSlowDisk = true });
        cluster.Settle();
        Assert.Empty(cluster.Taken.OfType<MoveLeader>());
    }

    [Theory]
    [InlineData("n2", "n3")]
    [InlineData("n2 n3", "n1")]
    [InlineData("n1 n2 n3", "n2")]
    public void Leader_MovesToAStarvedNode_OnlyFromAnotherOne(string starved, string dataLeader)
    {
        ModelCluster cluster = new(3);
        foreach (string node in starved.Split(' ')) cluster.Change(node, static view => view with { IsStarved = true });
        cluster.Settle();
        Assert.Equal(dataLeader, cluster.Groups["g1"].Leader);
    }

    [Theory, Slow]
    [InlineData(3)]
    [InlineData(5)]
    public void FiveNodes_ScaleDownToThree_AndUpAgain(int voters)
    {
        ModelCluster cluster = new(nodes: 5, replicas: 1, voters);
        cluster.Settle();
        cluster.Stop("n4", "n5");
        cluster.Settle();
        Assert.All(cluster.Groups.Keys, group => Assert.Equal("n1 n2 n3", cluster.VotersOf(group)));
        Assert.Equal(["n4", "n5"], cluster.Record.Departed);
        cluster.Start("n4");
        cluster.Start("n5");
        cluster.Settle();
        Assert.Contains(cluster.Groups.Values, static group => group.HoldsData && group.IsOn("n5"));
        Assert.All(cluster.Groups.Values, group => Assert.Equal(voters, group.Members.Count));
    }

    [Fact, Slow]
    public void SevenNodes_ScaleDownTwice_IfTheOperatorWaitsWhileAGroupIsExposed()
    {
        ModelCluster cluster = new(nodes: 7);
        cluster.Settle();
        cluster.Stop("n6", "n7");
        for (int i = 0; i < 1000 && (cluster.Record.Departed.Count() < 2 || cluster.Last.Exposed.Count > 0); i++) cluster.Run(Second);
        Assert.Empty(cluster.Last.Exposed);
        cluster.Stop("n4", "n5");
        cluster.Settle();
        Assert.All(cluster.Groups.Keys, group => Assert.Equal("n1 n2 n3", cluster.VotersOf(group)));
    }

    [Theory]
    [InlineData("is free", true)]
    [InlineData("has suspect targets", true)]
    [InlineData("is kept", false)]
    [InlineData("needs the zones", false)]
    [InlineData("has full targets", false)]
    public void Group_OnTheLastTwoNodes_IsExposed_OnlyIfItWillMove(string how, bool isExposed)
    {
        ModelCluster cluster = new(nodes: 5);
        cluster.Create("g1", 1, ["n1", "n4", "n5"]);
        cluster.Create("ctl", 0, ["n1"]);
        if (how == "is kept") cluster.Mark(MarkKind.Keep);
        foreach (string node in (string[])["n1", "n2", "n3"])
            cluster.Change(node, view => view with { Zone = how == "needs the zones" ? "a" : "", HasRoom = how != "has full targets" });
        if (how == "has suspect targets") cluster.Stop("n2", "n3");
        cluster.Run(3 * Second);
        cluster.Start("n2");
        cluster.Start("n3");
        cluster.Run(Second);
        Assert.Contains("The last two nodes hold the majority of g1. Do not stop both at once.", cluster.Last.Warnings);
        Assert.Equal(isExposed, cluster.Last.Exposed.Contains("g1"));
    }

    [Fact, Slow]
    public void DepartedNodes_AreBounded_ButAFounderIsNeverRemoved()
    {
        ModelCluster cluster = new(nodes: 3);
        string[] names = [.. Enumerable.Range(10, PlannerSettings.MostDeparted + 2).Select(static i => $"x{i}")];
        foreach (string node in names) cluster.Start(node);
        cluster.Change("x10", static node => node with { IsFounder = true });
        cluster.Stop(names);
        cluster.Settle();
        Assert.Equal("x11", Assert.Single(cluster.Taken.OfType<RetireName>()).Node);
    }

    [Fact]
    public void ManualPlacements_AreNotUndone()
    {
        ModelCluster cluster = new(nodes: 5);
        cluster.Create("g1", 1, ["n1", "n2"]);
        cluster.Create("g2", 2, ["n1", "n2", "n3", "n4"]);
        cluster.Mark(MarkKind.Avoid, "g1", "n3");
        cluster.Mark(MarkKind.Shards);
        foreach (string group in (string[])["g1", "g2"])
        {
            foreach (MemberView voter in cluster.Groups[group].Voters) cluster.Mark(MarkKind.Keep, group, voter.Node);
            cluster.Mark(MarkKind.Lead, group, "n1");
        }

        cluster.Settle();
        Assert.Empty(cluster.Taken);
    }

    [Fact]
    public void ManualPlacements_AreStillRepaired_ButNotOnADrainedNode()
    {
        ModelCluster cluster = new(nodes: 5);
        cluster.Mark(MarkKind.Keep, "g1", "n2");
        cluster.Mark(MarkKind.Avoid, "ctl", "n4");
        cluster.Stop("n2");
        cluster.Settle();
        Assert.Equal("n1 n3 n5", cluster.VotersOf("g1"));
        Assert.DoesNotContain(cluster.Groups.Values, static group => group.IsOn("n4"));
    }

    [Fact]
    public void Script_IsLeftAlone_BetweenItsCommands()
    {
        ModelCluster cluster = new(nodes: 3, replicas: 2);
        cluster.Mark(MarkKind.Keep, "g1", "n2");
        cluster.Run(59_000);
        Assert.Equal(("n1 n2 n3", "n1 n2"), (cluster.VotersOf("ctl"), cluster.VotersOf("g1")));
        cluster.Settle();
        Assert.Equal("n1 n2 n3", cluster.VotersOf("g1"));
    }

    [Fact]
    public void PlacementsOfAnOlderCluster_CountAsManual()
    {
        ModelCluster cluster = new(nodes: 6) { FoundersBeforeRecord = ["n1", "n2", "n3"] };
        cluster.Create("g2", 2, ["n1", "n2", "n3"]);
        cluster.Create("g3", 3, ["n1", "n2", "n3"]);
        cluster.Settle();
        Assert.Equal((4, "n1 n2 n3", "n1 n2 n3"), (cluster.Groups.Count, cluster.VotersOf("g2"), cluster.VotersOf("g3")));
    }

    [Fact]
    public void Record_StaysWithinItsLimit_AndRefusesUnknownLines()
    {
        AutopilotRecord record =
            AutopilotRecord.Empty.With(Enumerable.Range(1, 2000).Select(static i => new Mark(MarkKind.Keep, $"g{i}", "n1")));
        Assert.Equal([new Mark(MarkKind.Keep)], AutopilotRecord.Decode(record.Encode()).Marks);
        Assert.Throws<InvalidDataException>(static () => AutopilotRecord.Decode("Later * *\n"u8));
    }
}
