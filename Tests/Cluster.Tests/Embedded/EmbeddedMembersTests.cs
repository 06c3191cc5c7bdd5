using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Embedded;

/// <summary>The peer ports and the membership table of an embedded cluster.</summary>
[Slow]
public sealed class EmbeddedMembersTests : IDisposable
{
    private readonly TemporaryDirectory _data = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _data.Dispose();

    [Fact]
    public async Task AnyNodeStarts_WhileTheOthersAreStopped()
    {
        await using EmbeddedCluster cluster = await StartAsync(nodes: 3);
        Assert.IsType<RaftMembershipTable>(cluster.GetServices("n2")!.GetRequiredService<IMembershipTable>());
        Assert.Equal(["n1", "n2", "n3"], Active(cluster.MembershipTable.Snapshot()));
        await Clerk(cluster, "n1").PutAsync("key", "value", Cancel);
        foreach (string node in (string[])["n1", "n2", "n3"]) await cluster.StopNodeAsync(node, abrupt: true, Cancel);

        await cluster.StartNodeAsync("n3", Cancel);
        Assert.Equal([NodeState.Stopped, NodeState.Stopped, NodeState.Running], cluster.Nodes.Select(static node => node.State));
        Assert.Equal(["n3"], Active(cluster.MembershipTable.Snapshot()));

        await cluster.StartNodeAsync("n1", Cancel);
        Assert.Equal("value", await Clerk(cluster, "n3").GetStringAsync("key", Cancel));
        Assert.Equal(["n1", "n3"], Active((await cluster.MembershipTable.ReadAll()).Members.Select(static row => row.Item1)));
        await cluster.StopAsync(Cancel);
        Assert.All(cluster.MembershipTable.Snapshot(), static silo => Assert.Equal(SiloStatus.Dead, silo.Status));
    }

    [Fact]
    public async Task Silo_IsEvicted_WhenAProgramDeclaresItDeadInThePublicTable()
    {
        await using EmbeddedCluster cluster = Create(nodes: 2, static options => options);
        await cluster.StartAsync(Cancel);
        MembershipTableData table = await cluster.MembershipTable.ReadAll();
        (MembershipEntry silo, string etag) = table.Members.Single(static row => row.Item1.SiloName == "n2");
        silo.Status = SiloStatus.Dead;
        Assert.True(await cluster.MembershipTable.UpdateRow(silo, etag, table.Version.Next()));
        await Eventually.Holds("n2 is evicted", () => cluster.Nodes[1].State == NodeState.Evicted);
    }

    [Fact]
    public async Task Table_FollowsGrowthAndNewDirectories_WithoutAnOperator()
    {
        await using (EmbeddedCluster one = await StartAsync(nodes: 1)) await one.StopAsync(Cancel);
        await using EmbeddedCluster cluster = await StartAsync(nodes: 3);
        // Without a new replica on n2, the second loss would be that of the majority.
        foreach (string node in (string[])["n2", "n3"])
        {
            await cluster.StopNodeAsync(node, abrupt: true, Cancel);
            Directory.Delete(Path.Combine(_data.Path, node), recursive: true);
            await cluster.StartNodeAsync(node, Cancel);
        }

        await Eventually.Holds("the present disks vote", async () =>
        {
            TestGroup group = await cluster.ReadGroupAsync("members");
            HashSet<Guid> disks = [.. group.Replicas.Select(static one => one.NodeId)];
            return group.Leader is { Voters.Count: 3 } leader && disks.SetEquals(leader.Members.Select(static member => member.NodeId));
        });
    }

    [Fact]
    public async Task Start_FailsWithTheCause_WhenTheTableHasLostItsMajority()
    {
        await using EmbeddedCluster cluster = await StartAsync(nodes: 3);
        await cluster.StopAsync(Cancel);
        foreach (string node in (string[])["n1", "n2"])
            Directory.Move(Path.Combine(_data.Path, node), Path.Combine(_data.Path, $"old-{node}"));
        ClusterException error = await Assert.ThrowsAsync<ClusterException>(() => cluster.StartAsync(Cancel));
        Assert.Equal(ClusterError.DataDirectory, error.Error);
        Assert.Contains("a majority of n1, n2, n3", error.Message, StringComparison.Ordinal);
        Assert.Contains("Node n2 has another disk", error.Message, StringComparison.Ordinal);
        Assert.All(cluster.Nodes, static node => Assert.Equal(NodeState.Stopped, node.State));

        Directory.Delete(Path.Combine(_data.Path, "n1"), recursive: true);
        Directory.Move(Path.Combine(_data.Path, "old-n1"), Path.Combine(_data.Path, "n1"));
        await cluster.StartAsync(Cancel);
        await Clerk(cluster, "n2").PutAsync("key", "value", Cancel);
    }

    [Fact]
    public async Task Secret_SecuresThePeerPorts_BesideAPlainCluster()
    {
        string secret = Convert.ToBase64String(System.Security.Cryptography.RandomNumberGenerator.GetBytes(32));
        await using EmbeddedCluster cluster = Create(nodes: 3, options => options with { Secret = secret });
        await using EmbeddedCluster plain = Create(nodes: 1, options => options with { DataDirectory = Path.Combine(_data.Path, "plain") });
        await Task.WhenAll(cluster.StartAsync(Cancel), plain.StartAsync(Cancel));
        await Clerk(cluster, "n1").PutAsync("key", "value", Cancel);
        Assert.Null(await Clerk(plain, "n1").GetStringAsync("key", Cancel));
        Assert.DoesNotContain(secret, cluster.Options.ToString(), StringComparison.Ordinal);

        ClusterConfiguration nodes = cluster.Configuration;
        Assert.Equal(3, await CountSilosAsync(nodes, Eventually.Timeout));
        nodes = nodes with { Secret = null, Nodes = [.. nodes.Nodes.Select(static node => node with { HasTls = false })] };
        await Assert.ThrowsAsync<ClusterException>(() => CountSilosAsync(nodes, TimeSpan.FromSeconds(1)));
    }

    [Fact]
    public void WrongSettings_AreRefusedAlike_FromEverySource()
    {
        const string problem = "node n2 has the port 65536";
        string message = Assert.Throws<ClusterException>(() => Create(2, static options => options with { SiloPort = 65535 })).Message;
        Assert.Contains($"(EmbeddedClusterOptions) are wrong: {problem}", message, StringComparison.Ordinal);

        ConfiguredNode node = new() { Name = "n2", Silo = 65536, Gateway = 1, Http = 2, Peer = 3, Data = _data.Path };
        ClusterConfiguration cluster = new() { Cluster = "own", Nodes = [node], Members = ["n2"], Replicas = ["n2"] };
        message = Assert.Throws<ClusterException>(() => new NodeProcess(new() { Configuration = cluster, Node = "n2" })).Message;
        Assert.Contains($"(NodeProcessOptions) are wrong: {problem}", message, StringComparison.Ordinal);
        Assert.Throws<ClusterException>(() => Create(nodes: 1, static options => options with { Secret = "short" }));
    }

    private static async Task<int> CountSilosAsync(ClusterConfiguration cluster, TimeSpan timeout)
    {
        using PeerClient peers = new(cluster, TimeProvider.System);
        return (await new MembersClient(peers, TimeProvider.System) { Timeout = timeout }.ReadAllAsync(Cancel)).Table.Rows.Count;
    }

    private static IEnumerable<string> Active(IEnumerable<MembershipEntry> silos) =>
        silos.Where(static silo => silo.Status == SiloStatus.Active).Select(static silo => silo.SiloName).Order(StringComparer.Ordinal);

    private static IClerk Clerk(EmbeddedCluster cluster, string node) => cluster.GetServices(node)!.GetRequiredService<IClerk>();

    private EmbeddedCluster Create(int nodes, Func<EmbeddedClusterOptions, EmbeddedClusterOptions> change) =>
        new(change(new() { DataDirectory = _data.Path, Nodes = nodes, SiloPort = 0, GatewayPort = 0, RestartEvictedNodes = false }));

    private async Task<EmbeddedCluster> StartAsync(int nodes)
    {
        EmbeddedCluster cluster = Create(nodes, static options => options);
        await cluster.StartAsync(Cancel);
        return cluster;
    }
}
