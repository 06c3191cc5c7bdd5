using Quorleans.KeyValue;
using Quorleans.KeyValue.Controller;
using Quorleans.KeyValue.Handoff;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;

namespace Quorleans.Simulation;

/// <summary>Sees what the groups of a sharded cluster do.</summary>
public interface IShardingWatch
{
    /// <summary>Wraps a state machine to observe its calls.</summary>
    IStateMachine Wrap(SimulatedNode node, GroupId group, IStateMachine machine);

    /// <summary>A driver of hand-offs wants something.</summary>
    void Effect(SimulatedNode node, GroupRef group, in HandoffEffect effect);

    /// <summary>A driver of hand-offs has met a rare case.</summary>
    void Reached(string mark)
    {
    }
}

/// <summary>How a sharded cluster is set up.</summary>
public sealed record ShardedClusterOptions
{
    /// <summary>Its shard function.</summary>
    public required ShardFunction Shards { get; init; }

    /// <summary>The limits of its stores.</summary>
    public KeyValueLimits Limits { get; init; } = KeyValueLimits.Default;

    /// <summary>Whether a group 1 owns all shards from the beginning, on the controller's nodes. Otherwise there is no group, and all may leave.</summary>
    public bool HasFirstGroup { get; init; } = true;

    /// <summary>The limits of its shard controller.</summary>
    public ControllerLimits Controller { get; init; } = ControllerLimits.Default;

    /// <summary>How large the steps of hand-offs are.</summary>
    public HandoffLimits Handoff { get; init; } = HandoffLimits.Default;

    /// <summary>How hand-offs are driven.</summary>
    public HandoffDriverOptions Driver { get; init; } = HandoffDriverOptions.Default;

    /// <summary>Whether clients count as suffering from time to time, so that copies change between rests and full speed.</summary>
    public bool HasStrain { get; init; }

    /// <summary>The observer, or null.</summary>
    public IShardingWatch? Watch { get; init; }

    /// <summary>Receives the changes of each node's stores, for watches; null: nobody does.</summary>
    public Action<SimulatedNode, StoreChanges>? Changed { get; init; }

    /// <summary>Called when a node has started; null: nobody is.</summary>
    public Action<SimulatedNode>? Started { get; init; }

    /// <summary>The factor by which nodes read the controller's map less often. Those reads are most of an idle cluster's events.</summary>
    public int PollsEvery { get; init; } = 1;

    /// <summary>
    /// Whether nodes also look for the controller on every running node, as silos do. It may have left all nodes that they know.
    /// </summary>
    public bool AsksAllNodes { get; init; }
}

/// <summary>
/// A sharded cluster: nodes that host the shard controller's group and the groups of stores that it assigns. Only the transport of calls is simulated; all decisions are
/// those of the product's code.
/// </summary>
public sealed class ShardedCluster
{
    private readonly Dictionary<SimulatedNode, NodeSharding> _shardings = [];
    private readonly Membership _firstMembers;

    /// <summary>Creates the nodes without starting them. The shard controller's group begins on the first ones.</summary>
    /// <param name="world">The simulation.</param>
    /// <param name="controllers">The number of nodes that host the controller.</param>
    /// <param name="others">The number of further nodes.</param>
    /// <param name="nodes">The nodes' options, except for their state machines.</param>
    /// <param name="options">The cluster's options.</param>
    /// <param name="model">The network's model.</param>
    public ShardedCluster(World world, int controllers, int others, Func<Func<SimulatedNode, GroupId, IStateMachine>, SimulatedNodeOptions> nodes, ShardedClusterOptions options, INetworkModel? model = null)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        Options = options;
        Base = new SimulatedCluster(world, controllers, nodes(MakeMachine), model, GroupNames.Controller, others) { Started = OnStarted };
        ControllerNodes = [.. Base.Nodes.Take(controllers).Select(static node => node.Name)];
        _firstMembers = Base.Initial;
    }

    /// <summary>The nodes, and the controller's group on them.</summary>
    public SimulatedCluster Base { get; }

    /// <summary>How it is set up.</summary>
    public ShardedClusterOptions Options { get; }

    /// <summary>The nodes on which the controller's group began.</summary>
    public IReadOnlyList<string> ControllerNodes { get; }

    /// <summary>The simulation.</summary>
    public World World => Base.World;

    /// <summary>The network.</summary>
    public SimulatedNetwork Network => Base.Network;

    /// <summary>The members of the first groups.</summary>
    public Membership FirstMembers => _firstMembers;

    /// <summary>The group that owns all shards at first, when there is one.</summary>
    public static GroupId FirstGroup { get; } = new(GroupNames.Of(1), 1);

    /// <summary>A group as Raft names it.</summary>
    public static GroupId IdOf(in GroupPlace place) => new(GroupNames.Of(place.Gid), place.Incarnation);

    /// <summary>The store of a node's replica, or null.</summary>
    public static KeyValueStateMachine? StoreOf(SimulatedNode node, GroupId group)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.Core(group.Name) is { } core && core.Group == group && node.Machine(group.Name) is IWrappedMachine { Inner: KeyValueStateMachine store } ? store : null;
    }

    /// <summary>The controller's newest map on its leader's node; null if there is no leader.</summary>
    public ShardMap? Map => Base.Leader?.Machine(GroupNames.Controller) is IWrappedMachine { Inner: ControllerStateMachine machine } ? machine.Map : null;

    /// <summary>How many clients are parts of nodes.</summary>
    internal long Clients { get; set; }

    internal NodeSharding? ShardingOf(SimulatedNode node) => node.IsUp ? _shardings.GetValueOrDefault(node) : null;

    private void OnStarted(SimulatedNode node)
    {
        if (Options.HasFirstGroup) node.CreateGroup(FirstGroup, _firstMembers);
        _shardings[node] = new NodeSharding(this, node);
        Options.Started?.Invoke(node);
    }

    private IStateMachine MakeMachine(SimulatedNode node, GroupId group)
    {
        IStateMachine machine = NewMachine(group, Options.Changed is { } changed ? changes => changed(node, changes) : null);
        return Options.Watch?.Wrap(node, group, machine) ?? new WrappedMachine(machine);
    }

    /// <summary>An empty state machine of a group.</summary>
    internal IStateMachine NewMachine(GroupId group, Action<StoreChanges>? changed = null)
    {
        if (group.Name != GroupNames.Controller)
        {
            if (!GroupNames.TryParse(group.Name, out int gid)) throw new ArgumentException($"{group.Name} is no group of a sharded cluster.", nameof(group));
            return new KeyValueStateMachine(Options.Shards, Options.Limits, new GroupRef(gid, group.Incarnation), Options.HasFirstGroup && group == FirstGroup, Options.Handoff) { Changed = changed };
        }

        return new ControllerStateMachine(new ControllerOptions
        {
            ShardCount = Options.Shards.ShardCount, MayBeEmpty = !Options.HasFirstGroup, Limits = Options.Controller,
            Nodes = [.. _firstMembers.Voters.Select(static voter => new ControllerNode(voter.Node, voter.NodeId))],
            Groups = Options.HasFirstGroup ? [new JoiningGroup(1, [.. _firstMembers.Voters.Select(static voter => voter.Node)])] : [],
        });
    }
}
