using Microsoft.Extensions.DependencyInjection;
using Quorleans.Grains.Raft;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Clusters;

internal static class Leadership
{
    /// <summary>Makes a node the leader of the group with all data.</summary>
    public static Task LeadAsync(this EmbeddedCluster cluster, string node) => Eventually.Holds($"{node} leads", async () =>
    {
        if (await cluster.FindLeaderAsync("g1") is not { } leader) return false;
        if (leader != node) await cluster.GetServices(leader)!.GetRequiredService<NodeService>().TransferLeadershipAsync("g1", node);
        return leader == node;
    });
}
