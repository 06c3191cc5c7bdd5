using Quorleans.Hosting;
using Quorleans.KeyValue.Members;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.HostingParts.Tests.World;

/// <summary>The data folder of a machine. Each node in it is a separate cluster.</summary>
internal sealed class NodeFolder : IDisposable
{
    private readonly TestDirectory _data = TestDirectory.OnDisk();
    private readonly int _port = Ports.FindRun(1);

    /// <summary>A node's data directory.</summary>
    public string Of(string node) => Path.Combine(_data.Path, node);

    /// <summary>The configuration of a cluster with these nodes. Its first replicas are on the first node.</summary>
    public ClusterConfiguration Cluster(params string[] nodes) => new()
    {
        Cluster = "test", Members = [nodes[0]], Replicas = [nodes[0]], DataFolder = _data.Path,
        Nodes = [.. nodes.Select((name, i) => new ConfiguredNode { Name = name, Silo = 0, Gateway = 0, Http = 0, Peer = _port + i, Data = Of(name) })],
    };

    /// <summary>Starts a cluster of one node.</summary>
    public async Task<TableNode> OpenAsync(string name)
    {
        TableNode node = await TableNode.StartAsync(Cluster(name), name, NodesAnswer.None);
        try
        {
            await node.Opened.WaitAsync(Eventually.Timeout);
            return node;
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
    }

    public void Dispose() => _data.Dispose();
}
