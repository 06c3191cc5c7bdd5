using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Store;

namespace Quorleans.Simulation;

/// <summary>Clients that watch a sharded cluster, and what its nodes answer them.</summary>
internal sealed class SimulatedWatches
{
    /// <summary>The number of client processes.</summary>
    internal const int Clients = 2;

    /// <summary>The value that is written last to each of <see cref="Keys"/>.</summary>
    internal const string LastValue = "last";

    /// <summary>The keys and prefixes from which watches choose.</summary>
    internal static IReadOnlyList<string> Keys { get; } = ["k0", "k1", "k2", "k3"];

    private readonly SimulationRandom _random;
    private readonly long _windowBytes;
    private readonly WatchFacts _facts;
    private readonly List<ObservedWatch> _watches = [];
    private readonly List<SimulatedWatcher> _watchers = [];
    private readonly Dictionary<SimulatedNode, NodeWatching> _nodes = [];

    internal SimulatedWatches(ulong seed, ShardFunction shards, Marks marks, Action<string, string> fail, long leastWindowBytes = 0)
    {
        _random = new SimulationRandom((seed * 0x9E3779B97F4A7C15) + 6);
        _windowBytes = Math.Max(leastWindowBytes, _random.Of([3_000L, 30_000, 1 << 20, 1 << 20]));
        _facts = new WatchFacts(shards, marks, fail);
    }

    /// <summary>The cluster. Set before it starts.</summary>
    internal ShardedCluster Cluster { get; set; } = null!;

    /// <summary>Receives what the stores of a node change.</summary>
    internal void Take(SimulatedNode node, StoreChanges changes) => NodeOf(node).Take(changes);

    internal void Start(int firstClient)
    {
        string[] nodes = [.. Cluster.Base.Nodes.Select(static node => node.Name)];
        for (int i = 0; i < Clients; i++)
        {
            List<ObservedWatch> watches = [new ObservedWatch(_facts, new WatchRequest { Start = WatchStart.State })];
            for (int j = _random.Below(4); j > 0; j--) watches.Add(new ObservedWatch(_facts, AnyRequest()));
            _watches.AddRange(watches);
            SimulatedWatcher watcher = new(Cluster.World, Cluster.Network, $"c{firstClient + i}", nodes, Cluster.Options.Shards, _random.Fork(), NodeOf, watches);
            _watchers.Add(watcher);
            watcher.Start();
        }
    }

    /// <summary>No client dies or rests any more.</summary>
    internal void Calm()
    {
        foreach (SimulatedWatcher watcher in _watchers) watcher.IsCalm = true;
    }

    /// <summary>How often watches have discarded their content and begun again.</summary>
    internal int Beginnings => _facts.Beginnings;

    /// <summary>Whether all watches are ready.</summary>
    internal bool AreReady => _watches.TrueForAll(static watch => watch.IsReady);

    /// <summary>Describes the first watch that has not seen <see cref="LastValue"/>; null if all have. This includes watches that began without the state.</summary>
    internal string? MissingLast()
    {
        foreach (ObservedWatch watch in _watches)
            foreach (string key in Keys)
                if (watch.Range.Contains(Encoding.ASCII.GetBytes(key)) && watch.ValueOf(key) != LastValue) return $"a watch has seen the last change of {key}";
        return null;
    }

    /// <summary>Describes the first watch that has not caught up; null if all have.</summary>
    internal string? Missing()
    {
        foreach (ObservedWatch watch in _watches)
            if (!watch.IsReady) return "a watch is ready";
            else if (watch.NextRequest.Start == WatchStart.State && WatchFacts.Difference(Cluster, watch) is { } difference) return $"a watch has caught up: {difference}";
        return null;
    }

    internal void Check()
    {
        foreach (ObservedWatch watch in _watches) _facts.CheckComplete(watch);
    }

    private WatchRequest AnyRequest()
    {
        byte[] key = Encoding.ASCII.GetBytes(_random.Of(Keys));
        WatchRequest request = _random.Below(3) switch { 0 => new WatchRequest { Key = key }, 1 => new WatchRequest { Prefix = key }, _ => new WatchRequest { Prefix = "k"u8.ToArray() } };
        return _random.OneIn(2) ? request : request with { Start = WatchStart.State, RestartsWhenBehind = true };
    }

    internal NodeWatching NodeOf(SimulatedNode node)
    {
        if (!_nodes.TryGetValue(node, out NodeWatching? watching) || watching.Life != node.Life) _nodes[node] = watching = new NodeWatching(Cluster, node, _windowBytes);
        return watching;
    }
}
