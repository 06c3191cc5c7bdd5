using System.Collections.Concurrent;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Controller;
using Quorleans.KeyValue.Engine;
using Quorleans.KeyValue.Members;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;

namespace Quorleans.Grains.Raft;

/// <summary>Creates the state machines of a node's replicas, and finds them by their groups' names. Thread-safe.</summary>
/// <param name="cluster">The description of the node's cluster.</param>
/// <param name="shards">The cluster's shard function.</param>
/// <param name="handoff">The limits of shard migrations.</param>
/// <param name="changed">Receives the changes of the stores, on the node's event loop.</param>
internal sealed class StateMachines(ClusterDescription cluster, ShardFunction shards, HandoffLimits handoff, Action<StoreChanges> changed)
{
    // Weak references, so that the data of a removed group does not stay in memory.
    private readonly ConcurrentDictionary<string, WeakReference<IStateMachine>> _machines = new(StringComparer.Ordinal);

    /// <summary>Called when the shard controller's map has changed, on the node's event loop.</summary>
    public Action? MapChanged { get; set; }

    /// <summary>The clock that all stores share.</summary>
    public TailClock TailClock { get; } = new();

    /// <summary>The highest cluster version of the replicas; 0 if there are none.</summary>
    public int HighestVersion => _machines.Select(machine => VersionOf(machine.Key)).DefaultIfEmpty().Max();

    /// <summary>The state machine of a local replica, or null.</summary>
    public IStateMachine? Find(string group) =>
        _machines.TryGetValue(group, out WeakReference<IStateMachine>? weak) && weak.TryGetTarget(out IStateMachine? found) ? found : null;

    /// <summary>
    /// The store of a local replica, or null. The node's event loop changes it, so other threads may read only thread-safe members.
    /// </summary>
    /// <param name="group">The group's name.</param>
    public KeyValueStateMachine? FindStore(string group) => Find(group) as KeyValueStateMachine;

    /// <summary>The cluster version of a local replica; 0 if there is none.</summary>
    /// <param name="group">The group's name.</param>
    public int VersionOf(string group) => (Find(group) as IVersionedMachine)?.ClusterVersion ?? 0;

    /// <summary>Creates the empty state machine of a replica.</summary>
    /// <param name="group">The group.</param>
    /// <param name="engine">Keeps the items of stores on the node's disk.</param>
    /// <exception cref="ArgumentException">The group's name is unknown.</exception>
    public IStateMachine Create(GroupId group, StorageEngine engine)
    {
        // The version at which the cluster was created. Entries in the log raise it.
        int version = cluster.FormatVersion;
        bool ownsAll = group == new GroupId(NodeService.StoreGroup, 1);
        IStateMachine machine = group.Name switch
        {
            GroupNames.Controller =>
                new ControllerStateMachine(MakeControllerOptions()) { ClusterVersion = version, MapChanged = () => MapChanged?.Invoke() },
            GroupNames.Members => new MembersStateMachine { ClusterVersion = version },
            _ when GroupNames.TryParse(group.Name, out int gid) =>
                new KeyValueStateMachine(shards, cluster.Limits, new GroupRef(gid, group.Incarnation), ownsAll, handoff)
                {
                    ClusterVersion = version, Changed = changed, TailClock = TailClock,
                },
            _ => throw new ArgumentException($"{group.Name} is not a group that this program supports.", nameof(group)),
        };
        if (machine is KeyValueStateMachine store) engine.Attach(store);
        _machines[group.Name] = new WeakReference<IStateMachine>(machine);
        return machine;
    }

    // All replicas must always use the same options. They depend only on the cluster's description, which never changes.
    private ControllerOptions MakeControllerOptions() => new()
    {
        ShardCount = shards.ShardCount,
        Nodes = [.. cluster.Nodes.Select(static node => new ControllerNode(node.Name, node.NodeId))],
        Groups = [new JoiningGroup(1, [.. cluster.Nodes.Select(static node => node.Name)])],
    };
}
