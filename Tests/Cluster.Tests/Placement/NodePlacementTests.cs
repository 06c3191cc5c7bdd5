using Orleans.TestingHost;
using Quorleans.GrainInterfaces;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Placement;

[Slow]
public sealed class NodePlacementTests(ITestOutputHelper output)
{
    private static readonly string[] Nodes = ["n1", "n2", "n3"];

    [Fact]
    public async Task EachGrainIsActivatedOnceAndAtHome_WhenCalledFromEverywhereAtOnce()
    {
        await using PlacementCluster cluster = await PlacementCluster.StartAsync(Nodes);
        string group = NewGroup();
        var calls = new List<Task<Whereabouts>>();
        for (int i = 0; i < 50; i++)
        {
            foreach (string node in Nodes)
            {
                string key = $"{group}/{node}";
                calls.Add(cluster.Probe(key).WhereAreYou());
                foreach (string caller in Nodes) calls.Add(cluster.ProbeFrom(caller, key).WhereAreYou());
            }
        }

        Whereabouts[] answers = await Task.WhenAll(calls);
        Assert.Equal(Nodes, answers.Select(answer => answer.Silo).Distinct().Order());
        Assert.Equal(3, answers.Select(answer => answer.Activation).Distinct().Count());
        Assert.Equal(3, NodeProbeGrain.Activations.Count(activation => activation.Key.StartsWith(group, StringComparison.Ordinal)));
        Assert.Equal("n2", (await cluster.Probe("n2").WhereAreYou()).Silo);
    }

    [Fact]
    public async Task AGrainStaysWhereItIs_WhenItIsAskedToMigrate()
    {
        await using PlacementCluster cluster = await PlacementCluster.StartAsync(Nodes);
        INodeProbeGrain probe = cluster.Probe($"{NewGroup()}/n1");
        Whereabouts before = await probe.WhereAreYou();
        for (int i = 0; i < 3; i++)
        {
            await probe.PleaseMove(cluster.Silo("n2").SiloAddress);
            foreach (string caller in Nodes)
                Assert.Equal(before.Address, (await cluster.ProbeFrom(caller, probe.GetPrimaryKeyString()).WhereAreYou()).Address);
        }
    }

    [Fact]
    public async Task CallsFollowTheNode_WhenItComesBackUnderTheSameName()
    {
        await using PlacementCluster cluster = await PlacementCluster.StartAsync(Nodes);
        string key = $"{NewGroup()}/n3";
        SiloAddress old = (await cluster.Probe(key).WhereAreYou()).Address;
        await cluster.ProbeFrom("n1", key).WhereAreYou();
        await cluster.ProbeFrom("n2", key).WhereAreYou();

        await cluster.StopSiloAsync(cluster.Silo("n3"));
        InProcessSiloHandle restarted = await cluster.StartSiloAsync("n3");
        foreach (string caller in Nodes)
        {
            TimeSpan took = await Eventually.Holds($"{caller} finds the new n3", async () =>
                (await cluster.ProbeFrom(caller, key).WhereAreYou()).Address.Equals(restarted.SiloAddress), Expected.FailedCall);
            output.WriteLine($"{caller}: {took.TotalMilliseconds} ms");
        }

        Assert.NotEqual(old, restarted.SiloAddress);
        Assert.Equal(restarted.SiloAddress, (await cluster.Probe(key).WhereAreYou()).Address);
        Assert.Equal(2, NodeProbeGrain.Activations.Count(activation => activation.Key == key));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task CallsFailFastAndTyped_WhileTheHomeIsDown(bool killed)
    {
        await using PlacementCluster cluster = await PlacementCluster.StartAsync(Nodes);
        string key = $"{NewGroup()}/n3";
        await cluster.ProbeFrom("n1", key).WhereAreYou();
        await cluster.ProbeFrom("n2", key).WhereAreYou();
        await cluster.StopSiloAsync(cluster.Silo("n3"), killed);

        foreach (string caller in new[] { "n1", "n2" })
        {
            TimeSpan noticed = await Eventually.Holds($"{caller} has noticed", async () =>
            {
                try
                {
                    await cluster.ProbeFrom(caller, key).WhereAreYou();
                    return false;
                }
                catch (NodeUnavailableException e)
                {
                    Assert.Equal("n3", e.Node);
                    return true;
                }
            }, Expected.FailedCall);
            output.WriteLine($"{caller}: noticed after {noticed.TotalMilliseconds:F0} ms");

            // Orleans' own retries of a failed placement would cost 330 ms and more.
            string fresh = $"{NewGroup()}/n3";
            await Assert.ThrowsAsync<NodeUnavailableException>(() => cluster.ProbeFrom(caller, fresh).WhereAreYou());
            Assert.Equal(1, PlacementCluster.PlacementsOf(fresh));
        }

        NodeUnavailableException fromClient = await Assert.ThrowsAsync<NodeUnavailableException>(() => cluster.Probe(key).WhereAreYou());
        Assert.Contains("'n3' is not up", fromClient.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ANodeThatNeverWasIsRefused_ByName()
    {
        await using PlacementCluster cluster = await PlacementCluster.StartAsync("n1");
        NodeUnavailableException error = await Assert.ThrowsAsync<NodeUnavailableException>(() => cluster.Probe("g1/n9").WhereAreYou());
        Assert.Equal("n9", error.Node);
    }

    [Fact]
    public async Task TheNewestSiloIsHome_WhenTwoClaimTheName()
    {
        await using PlacementCluster cluster = await PlacementCluster.StartAsync(Nodes);
        string known = $"{NewGroup()}/n2";
        InProcessSiloHandle older = cluster.Silo("n2");
        await cluster.ProbeFrom("n1", known).WhereAreYou();
        InProcessSiloHandle newer = await cluster.StartSiloAsync("n2");

        // A grain without an activation is placed on the newer silo, even if the older one is the caller.
        string fresh = $"{NewGroup()}/n2";
        foreach (string caller in new[] { "n1", "n3" })
        {
            await Eventually.Holds($"{caller} sees the newer n2", async () =>
                (await cluster.ProbeFrom(caller, fresh).WhereAreYou()).Address.Equals(newer.SiloAddress), Expected.FailedCall);
        }

        await cluster.StopSiloAsync(newer);
        await Eventually.Holds("n1 falls back to the older n2", async () =>
            (await cluster.ProbeFrom("n1", fresh).WhereAreYou()).Address.Equals(older.SiloAddress), Expected.FailedCall);
        Assert.Equal(older.SiloAddress, (await cluster.ProbeFrom("n1", known).WhereAreYou()).Address);
    }

    private static string NewGroup() => $"t{Guid.NewGuid():N}";
}
