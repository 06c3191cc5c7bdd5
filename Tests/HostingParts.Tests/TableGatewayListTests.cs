using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.HostingParts.Tests;

public sealed class TableGatewayListTests
{
    /// <summary>Orleans repeats the start of a client after this exception, and not after one of ours.</summary>
    [Fact]
    public async Task AClientThatStartsBeforeTheSilos_IsToldThatNoneIsAvailable()
    {
        using SilentPorts silent = new(1);
        ClusterConfiguration cluster = new() { Cluster = "test", Nodes = [new ConfiguredNode { Name = "n1", Silo = 0, Gateway = 0, Http = 0, Peer = silent[0], Data = "" }], Members = ["n1"], Replicas = ["n1"] };
        using PeerClient peers = new(cluster, TimeProvider.System);
        TableGatewayList gateways = new(new RaftMembershipTable(new MembersClient(peers, TimeProvider.System) { NeedsAListener = true }, TimeProvider.System), TimeSpan.FromSeconds(1));
        Assert.Contains("n1", (await Assert.ThrowsAsync<SiloUnavailableException>(gateways.InitializeGatewayListProvider)).Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<SiloUnavailableException>(gateways.GetGateways);
    }
}
