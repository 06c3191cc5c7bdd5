using Quorleans.HostingParts.Tests.World;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests;

[Slow]
public sealed class DuplicateNodeTests
{
    [Fact]
    public async Task NodeThatRunsWithAnotherDisk_IsNotStartedASecondTime()
    {
        await using TableCluster cluster = await TableCluster.StartAsync();
        await RefuseAsync(Guid.NewGuid());
        await Silos.JoinAsync(cluster.Table(), Silos.Entry(1, SiloStatus.Active));
        await RefuseAsync(cluster["n1"].Service.NodeId);
        Assert.Contains("'n1' already runs at 127.0.0.1", (await Assert.ThrowsAsync<ClusterException>(() => RefuseAsync(Guid.NewGuid()))).Message, StringComparison.Ordinal);
        await cluster.KillAsync("n1");
        await RefuseAsync(Guid.NewGuid());

        Task RefuseAsync(Guid disk) => DuplicateNode.RefuseAsync(cluster.Configuration.Find("n1"), disk, cluster.Peers(), cluster.Client(), TestContext.Current.CancellationToken);
    }
}
