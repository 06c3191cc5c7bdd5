using Quorleans.HostingParts.Tests.World;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.HostingParts.Tests;

[Slow]
public sealed class SurvivorRecoveryTests
{
    private const int Silo = 9;

    /// <summary>One survivor misses the last entries. Its change is interrupted and repeated, and must not give it a later term than the other one's.</summary>
    [Fact]
    public async Task TwoSurvivors_KeepTheEntriesThatOnlyOneOfThemHas()
    {
        await using TableCluster cluster = await TableCluster.StartAsync();
        await Silos.JoinAsync(cluster.Table(), Silos.Entry(Silo, generation: 1));
        string leader = await cluster.LeaderAsync();
        string[] followers = [.. cluster.Configuration.Nodes.Select(static node => node.Name).Where(node => node != leader)];
        (string behind, string lost) = (followers[0], followers[1]);
        await cluster.KillAsync(behind);
        for (int i = 2; i < 6; i++) await Silos.JoinAsync(cluster.Table(), Silos.Entry(Silo, generation: i));
        await cluster.KillAsync(leader, lost);

        string[] survivors = [behind, leader];
        ConfiguredNode first = cluster.Configuration.Find(behind);
        string identity = Path.Combine(first.Data, "node.json"), before = await File.ReadAllTextAsync(identity, TestContext.Current.CancellationToken);
        long last = SurvivorRecovery.Run(first, survivors, isChange: true)[0].LastEntry;
        await File.WriteAllTextAsync(identity, before, TestContext.Current.CancellationToken);
        Assert.Equal(last + 1, SurvivorRecovery.Run(first, survivors, isChange: true)[0].LastEntry);
        Guid id = ClusterFile.Read(first.Data)!.ClusterId;
        Assert.Equal(last + 1, SurvivorRecovery.Run(first, survivors, isChange: true)[0].LastEntry);
        Assert.Equal(id, ClusterFile.Read(first.Data)!.ClusterId);
        SurvivorRecovery.Run(cluster.Configuration.Find(leader), survivors, isChange: true);

        await cluster.StartAsync(behind, leader);
        Assert.Equal(5, (await cluster.Table().ReadAll()).Members.Count);
        await Silos.JoinAsync(cluster.Table(), Silos.Entry(Silo, generation: 6));
        await Eventually.Holds("both have the same log", async () => (await cluster[behind].StateAsync())!.Commit == (await cluster[leader].StateAsync())!.Commit);
    }

    [Fact]
    public async Task SurvivorWithoutReplicas_JoinsTheOthers_AlsoIfTheCommandIsRepeated()
    {
        await using TableCluster cluster = await TableCluster.StartAsync(nodes: 4);
        ConfiguredNode first = cluster.Configuration.Find("n1"), spare = cluster.Configuration.Find("n4");
        string[] survivors = ["n1", "n4"];
        await cluster.KillAsync("n2", "n3");
        HashSet<Guid> ids = [ClusterFile.Read(first.Data)!.ClusterId];
        for (int losses = 0; losses < 2; losses++)
        {
            await cluster.KillAsync(survivors);
            SurvivorRecovery.Run(first, survivors, isChange: true);
            for (int i = 0; i < 2; i++) Assert.Empty(SurvivorRecovery.Run(spare, survivors, isChange: true));
            await cluster.StartAsync(survivors);
            Assert.True(ids.Add(ClusterFile.Read(first.Data)!.ClusterId));
            Assert.Equal(ClusterFile.Read(first.Data)!.ClusterId, ClusterFile.Read(spare.Data)!.ClusterId);
            await Silos.JoinAsync(cluster.Table(), Silos.Entry(Silo, generation: losses + 1));
        }
    }

    [Fact]
    public async Task SurvivorWithoutReplicas_JoinsTheOthers_AfterACorrectedListOfSurvivors()
    {
        await using TableCluster cluster = await TableCluster.StartAsync(nodes: 4);
        ConfiguredNode first = cluster.Configuration.Find("n1"), spare = cluster.Configuration.Find("n4");
        await cluster.KillAsync("n1", "n2", "n3", "n4");
        foreach (string[] survivors in (string[][])[["n1", "n2", "n4"], ["n1", "n4"], ["n1", "n4"]])
            foreach (ConfiguredNode node in (ConfiguredNode[])[first, spare]) SurvivorRecovery.Run(node, survivors, isChange: true);
        await cluster.StartAsync("n1", "n4");
        Assert.Equal(ClusterFile.Read(first.Data)!.ClusterId, ClusterFile.Read(spare.Data)!.ClusterId);
        await Silos.JoinAsync(cluster.Table(), Silos.Entry(Silo, generation: 1));
    }
}
