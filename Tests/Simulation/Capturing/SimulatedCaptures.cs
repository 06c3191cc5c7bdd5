namespace Quorleans.Simulation;

/// <summary>Clients that capture a sharded cluster, and the nodes' side of their captures.</summary>
internal sealed class SimulatedCaptures(ulong seed, ShardedCluster cluster, Workload workload, Marks marks, Action<string, string> fail)
{
    private readonly SimulationRandom _random = new((seed * 0x9E3779B97F4A7C15) + 28);
    private readonly Dictionary<SimulatedNode, NodeCapturing> _nodes = [];
    private readonly List<SimulatedCapturer> _clients = [];
    private int _openedBefore;

    internal ShardedCluster Cluster => cluster;

    internal Workload Workload => workload;

    internal Marks Marks => marks;

    /// <summary>Whether the clients open no more captures.</summary>
    internal bool IsStopped { get; private set; }

    /// <summary>Whether a capture was opened since <see cref="CountAnew"/>.</summary>
    internal bool HasOpened => workload.Captures.Count > _openedBefore;

    /// <summary>Starts the clients, under the names that watchers have in another profile.</summary>
    internal void Start(int firstClient, SimulatedArchive? archive = null)
    {
        foreach (SimulatedNode node in cluster.Base.Nodes) node.WaitersOf = group => NodeOf(node).WaitersOf(group);
        for (int i = 0; i < SimulatedWatches.Clients; i++) _clients.Add(new SimulatedCapturer(this, $"c{firstClient + i}", _random.Fork()));
        foreach (SimulatedCapturer client in _clients)
        {
            archive?.Writers.Add(new SimulatedArchiver(archive, client, _random.Fork()));
            client.Start(archive is null ? null : archive.Writers[^1].RepeatAsync);
        }
    }

    internal void CountAnew() => _openedBefore = workload.Captures.Count;

    internal void Stop() => IsStopped = true;

    internal NodeCapturing NodeOf(SimulatedNode node)
    {
        if (!_nodes.TryGetValue(node, out NodeCapturing? capturing) || capturing.Life != node.Life)
            _nodes[node] = capturing = new NodeCapturing(cluster.World, node, _random.Fork(), marks);
        return capturing;
    }

    /// <summary>Runs work that nobody awaits. An exception is a violation.</summary>
    internal void Run(Func<Task> work)
    {
        _ = RunAsync();

        async Task RunAsync()
        {
            try
            {
                await work().ConfigureAwait(false);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                fail("nothing throws where nobody catches", e.ToString());
            }
        }
    }
}
