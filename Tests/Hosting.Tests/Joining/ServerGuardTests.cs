using Microsoft.Extensions.Logging;
using Quorleans.Grains.Raft;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The guards against a second store in the server's kind of node, which has a file and no application.</summary>
[Slow]
public sealed class ServerGuardTests : IAsyncDisposable
{
    private readonly ApplicationSilos _silos = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _silos.DisposeAsync();

    [Fact]
    public async Task OnlyFounder_NamesTheSetting_AndWithItReturnsToItsCluster_ByABeacon()
    {
        await using StandaloneSilo second = Create("n2", nodes: 2);
        Guid cluster;
        await using (StandaloneSilo first = Create("n1", nodes: 2))
        {
            await Task.WhenAll(first.Node.OpenAsync(Stop), second.Node.OpenAsync(Stop)).WaitAsync(Eventually.Timeout, Stop);
            await _silos.LogsAsync("Node n1 could create a second store if it loses its disk");
            Assert.Equal((1, 0), (_silos.CountInLog("\"mayCreateStore\": false"), _silos.CountInLog("Node n2 could create")));
            cluster = first.Node.Description!.ClusterId;
        }

        Directory.Delete(Path.Combine(_silos.DataOf("n1"), "data"), recursive: true);
        await using StandaloneSilo returned = Create("n1", nodes: 1, "\"mayCreateStore\": false,");
        await returned.Node.OpenAsync(Stop).WaitAsync(Eventually.Timeout, Stop);
        Assert.Equal(cluster, returned.Node.Description!.ClusterId);
    }

    [Fact]
    public async Task SecondStore_EndsItsProcess_WhenAClusterWithAMajorityCalls()
    {
        TaskCompletionSource<NodeEnd> ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using StandaloneSilo alone = Create("n1", nodes: 1, ended: end => ended.TrySetResult(end));
        await alone.Node.OpenAsync(Stop);
        NodeAddress from = new("n2", "127.0.0.1", 0, 0, 0, _silos.Port + PortClaims.Step);
        ClusterDescription other = new() { ClusterId = Guid.NewGuid(), Nodes = [new ClusterNode("n1", Guid.NewGuid())] };
        Beacon beacon = new("n1", from, other, new NodeAddresses([], [], [from]), HasMajority: true);
        await alone.Node.Peers.AskAsync<BeaconResponse>(alone.Node.Self!, PeerProtocol.BeaconPath, beacon, Eventually.Timeout, Stop);
        NodeEnd end = await ended.Task.WaitAsync(Eventually.Timeout, Stop);
        Assert.True(end.EndsProcess);
        Assert.Contains("has a second store", end.Reason, StringComparison.Ordinal);
    }

    private StandaloneSilo Create(string node, int nodes, string settings = "", Action<NodeEnd>? ended = null)
    {
        IEnumerable<string> entries =
            from i in Enumerable.Range(1, nodes)
            let port = _silos.Port + ((i - 1) * PortClaims.Step)
            select FormattableString.Invariant(
                $$"""{ "name": "n{{i}}", "peer": {{port}}, "silo": {{port + 1}}, "gateway": {{port + 2}}, "http": {{port + 3}} }""");
        string text = $$"""{ "cluster": "kv", "replicas": ["n1"], {{settings}} "nodes": [{{string.Join(',', entries)}}] }""";
        ClusterConfiguration file = ClusterConfigurationFile
            .Parse(System.Text.Encoding.UTF8.GetBytes(text), Path.Combine(_silos.DataOf(node), "cluster.json"))
            .WithSecret(ClusterSecret.Parse(_silos.Secret, "The secret"), TlsMode.Require);
        SiloPlan plan = new(file.ForNode(node), node) { ConfigureLogging = log => log.AddProvider(_silos) };
        return new StandaloneSilo(plan, ended: ended);
    }
}
