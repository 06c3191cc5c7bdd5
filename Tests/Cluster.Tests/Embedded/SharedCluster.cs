using Quorleans.Clerk;
using Quorleans.Hosting;

namespace Quorleans.Cluster.Tests.Embedded;

/// <summary>An embedded cluster of three nodes with a client, for all tests of some classes, which run one after the other. Each test uses its own keys and jobs, leaves the groups as they are, and may leave nodes stopped.</summary>
public class SharedCluster : IAsyncLifetime
{
    /// <summary>The cluster.</summary>
    internal RunningCluster Running { get; private set; } = null!;

    /// <summary>A client of all nodes.</summary>
    internal OrleansClerk Clerk { get; private set; } = null!;

    /// <summary>MapReduce jobs, through that client.</summary>
    internal IJobs Jobs => Running.Jobs(Clerk);

    public async ValueTask InitializeAsync()
    {
        Running = await RunningCluster.StartAsync(Change);
        Clerk = await Running.ConnectAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Running.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    /// <summary>The cluster, with every node up.</summary>
    internal async Task<RunningCluster> AllUpAsync()
    {
        Assert.DoesNotContain(Running.Cluster.Nodes, static node => node.State == NodeState.Evicted);
        foreach (NodeStatus node in Running.Cluster.Nodes)
            if (node.State != NodeState.Running) await Running.Cluster.StartNodeAsync(node.Node);
        await Running.SettledAsync(running: 3);
        return Running;
    }

    private protected virtual EmbeddedClusterOptions Change(EmbeddedClusterOptions options) => options;
}

/// <summary>The cluster with default options.</summary>
[CollectionDefinition(Name)]
public sealed class PlainCluster : ICollectionFixture<SharedCluster>
{
    public const string Name = "plain cluster";
}
