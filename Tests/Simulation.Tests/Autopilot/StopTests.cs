using Quorleans.KeyValue.Autopilot;
using Quorleans.Tests.Shared;
using Xunit;
using static Quorleans.Simulation.Tests.ModelCluster;

namespace Quorleans.Simulation.Tests;

/// <summary>The planner's answers to requests to stop.</summary>
public sealed class StopTests
{
    private const long Soon = 10 * Second;

    [Fact]
    public void StoredMarks_OfVersion8_StayReadable() => Assert.Equal(
        [new Mark(MarkKind.StopRequested, "1f", "n2"), new Mark(MarkKind.StopGranted, "2e", "n3")],
        AutopilotRecord.Decode("StopRequested 1f n2\nStopGranted 2e n3\n"u8).Marks);

    [Fact]
    public void SecondOfThree_Waits_UntilTheFirstIsBackAndCurrent()
    {
        ModelCluster cluster = new(nodes: 3);
        cluster.AskToStop("n2", "n3");
        cluster.Run(Soon);
        cluster.ReplacePlanner();
        cluster.Run(Soon);
        Assert.Equal(["n2"], cluster.Granted);
        Assert.Equal(["n3 on n3 waits to stop, because ctl has no majority without n3, n2."], cluster.Last.HeldStops);

        cluster.Stop("n2");
        cluster.Run(2 * Dead);
        cluster.Start("n2");
        cluster.Behind.Add("n2");
        cluster.Run(Soon);
        Assert.Empty(cluster.Granted);

        cluster.Behind.Clear();
        cluster.Change("n2", static node => node with { IsStarting = true });
        cluster.Run(Soon);
        Assert.Empty(cluster.Granted);

        cluster.Change("n2", static node => node with { IsStarting = false });
        cluster.Run(Soon);
        Assert.Equal(["n3"], cluster.Granted);
    }

    [Fact]
    public void RollingRestart_AndAFullStop_MoveNoData()
    {
        ModelCluster cluster = Balanced(nodes: 6);
        foreach (string node in Names(6))
        {
            cluster.AskToStop(node);
            cluster.Behind.UnionWith(Names(6).Where(other => other != node));
            cluster.Run(Soon);
            cluster.Behind.Clear();
            cluster.Run(Soon);
            Assert.Equal([node], cluster.Granted);
            cluster.Stop(node);
            cluster.Run(Dead / 2);
            cluster.Start(node);
        }

        cluster.Run(Dead);
        cluster.AskToStop(Names(4));
        cluster.Run(Second);
        cluster.AskToStop(Names(6));
        cluster.Run(Second);
        Assert.Equal(Names(6), cluster.Granted);
        Assert.Empty(cluster.Taken.OfType<ChangeMembers>());
    }

    [Fact]
    public void RequestOfAKilledNode_Expires_AndTheOthersStopTogether()
    {
        ModelCluster cluster = new(nodes: 3);
        cluster.Behind.Add("n1");
        cluster.AskToStop("n3");
        cluster.Stop("n3");
        cluster.Run(Soon);
        Assert.Empty(cluster.Record.Marks);

        cluster.AskToStop("n1", "n2");
        cluster.Run(Second);
        Assert.Equal(["n1", "n2"], cluster.Granted);
    }

    [Fact]
    public void TwoRestarts_RightAfterAScaleDown_DoNotWaitForEachOther()
    {
        ModelCluster cluster = new(nodes: 4);
        cluster.Create("g1", 1, ["n1", "n2", "n4"]);
        cluster.Create("g2", 2, ["n1", "n3", "n4"]);
        cluster.Stop("n4");
        cluster.AskToStop("n2", "n3");
        cluster.Run(2 * Soon);
        Assert.Single(cluster.Granted);
    }

    [Fact]
    public void OnlyVoter_StopsWhenItsGroupsHaveGrown()
    {
        ModelCluster cluster = new(nodes: 3, replicas: 1);
        cluster.AskToStop("n1");
        cluster.Run(3 * Soon);
        Assert.Equal(["n1"], cluster.Granted);
        Assert.Equal("n1 n2 n3", cluster.VotersOf("g1"));
    }

    [Fact]
    public void FullDisk_IsNoVote_UnlessTheGroupAlreadyRefusesWrites()
    {
        ModelCluster cluster = new(nodes: 3);
        cluster.Full.Add("n1");
        cluster.AskToStop("n2");
        cluster.Run(Soon);
        Assert.Empty(cluster.Granted);

        cluster.Full.Add("n2");
        cluster.Run(Soon);
        Assert.Equal(["n2"], cluster.Granted);
    }

    [Fact]
    public void StoppingLearner_CostsAVote_BecauseALateStepMayPromoteIt()
    {
        ModelCluster cluster = new(nodes: 4);
        cluster.Create("g1", 1, Names(4));
        GroupView group = cluster.Groups["g1"];
        cluster.Groups["g1"] = group with { Members = [.. group.Members.Select(static one => one with { IsVoter = one.Node != "n4" })] };
        cluster.AskToStop("n4", "n3");
        cluster.Run(Soon);
        Assert.Equal(["n4"], cluster.Granted);

        cluster.Stop("n4");
        cluster.Run(Soon);
        Assert.Equal(["n3"], cluster.Granted);
    }

    // Nodes ask at random times, stop some time after their grants, and return late or never. Others lag or miss surveys.
    [Fact, Slow]
    public void RandomSchedules_KeepEveryMajority_AndGrantEveryRequest()
    {
        for (int seed = 0; seed < Depth.Of(360); seed++) RunSchedule(seed);
    }

    private static void RunSchedule(int seed)
    {
        Random random = new(seed);
        string[] nodes = Names(random.Next(3, 9));
        int wanted = seed % 4 == 0 && nodes.Length >= 5 ? 5 : 3;
        ModelCluster cluster = Balanced(nodes.Length, wanted);
        random.Shuffle(nodes);
        // The first node never asks, so this is never a stop of all. Enough nodes for all voters return after each stop.
        string[] goneForGood = nodes[random.Next(wanted, nodes.Length + 1)..];
        HashSet<string> asking = [], down = [];
        for (int second = 0; second < 120 || asking.Count > 0; second++)
        {
            Assert.True(second < 400, $"Seed {seed}: {string.Join(' ', cluster.Last.Waits)}");
            if (second < 120 && random.Next(15) == 0) asking.UnionWith(Some(nodes.Skip(1).Except(down), oneOf: 2));
            if (random.Next(40) == 0) cluster.ReplacePlanner();
            cluster.AskToStop([.. asking]);
            cluster.Behind.ExceptWith(Some(cluster.Behind, oneOf: 4));
            cluster.Slow.Clear();
            cluster.Slow.UnionWith(Some(nodes, oneOf: 20));

            cluster.Run(Second);

            foreach (GroupView group in cluster.Groups.Values)
            {
                string[] voters = [.. group.Voters.Select(static voter => voter.Node)];
                int left = voters.Except([.. down, .. cluster.Granted, .. cluster.Behind]).Count();
                Assert.True(2 * left > voters.Length, $"Seed {seed}: {group.Name} after {string.Join("; ", cluster.Actions.TakeLast(8))}");
            }

            string[] starting = Some(down.Except(goneForGood), oneOf: 15), stopping = Some(cluster.Granted, oneOf: 4);
            foreach (string node in starting) cluster.Start(node);
            cluster.Behind.UnionWith(starting);
            cluster.Stop(stopping);
            asking.ExceptWith(stopping);
            down.SymmetricExceptWith([.. starting, .. stopping]);
        }

        string[] Some(IEnumerable<string> all, int oneOf) => [.. all.Where(_ => random.Next(oneOf) == 0)];
    }

    [Theory, Slow]
    [InlineData(6)]
    [InlineData(9)]
    public void ScaleDownToThree_EndsLongBeforeANodeIsDead_AndTheGroupsBecomeWhole(int nodes)
    {
        ModelCluster cluster = Balanced(nodes);
        cluster.AskToStop(Names(nodes)[3..]);
        cluster.Run(3 * Soon);
        Assert.Equal(Names(nodes)[3..], cluster.Granted);

        cluster.Stop(cluster.Granted);
        cluster.Settle();
        Assert.All(cluster.Groups.Keys, group => Assert.Equal("n1 n2 n3", cluster.VotersOf(group)));
        Assert.DoesNotContain(cluster.Record.Marks, static mark => mark.IsAboutStop);
    }

    private static string[] Names(int count) => [.. Enumerable.Range(1, count).Select(static number => $"n{number}")];

    private static ModelCluster Balanced(int nodes, int voters = 3)
    {
        ModelCluster cluster = new(nodes, voters: voters);
        cluster.Run(100 * Second);
        cluster.Taken.Clear();
        return cluster;
    }
}
