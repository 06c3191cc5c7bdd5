using System.Net;
using Quorleans.HostingParts.Tests.World;
using Quorleans.Hosting;
using Quorleans.KeyValue.Members;

namespace Quorleans.HostingParts.Tests;

public sealed class PeerServerTests
{
    [Fact]
    public async Task AddressOfAnotherMachine_IsAnErrorThatNamesTheSetting()
    {
        // Reserved for documentation, so that no machine has it.
        ConfiguredNode node = new() { Name = "n1", Address = IPAddress.Parse("192.0.2.7"), Silo = 0, Gateway = 0, Http = 0, Peer = 11115, Data = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName()) };
        ClusterConfiguration cluster = new() { Cluster = "test", Nodes = [node], Members = ["n1"], Replicas = ["n1"] };
        ClusterException error = await Assert.ThrowsAsync<ClusterException>(() => TableNode.StartAsync(cluster, "n1", NodesAnswer.None));
        Assert.Equal(ClusterError.Configuration, error.Error);
        Assert.Contains("192.0.2.7:11115", error.Message, StringComparison.Ordinal);
        Assert.Contains("Nodes", error.Message, StringComparison.Ordinal);
    }
}
