using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Grains.MapReduce;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.Grains.Sharding;
using Quorleans.Grains.Versions;

namespace Quorleans.Hosting;

// The node's part in the life cycle of its silo:
//
//   start   see NodeHost.Start.cs
//   stop    leaderships move to other nodes
//           these services and clients' watches end
//           the silo leaves                                                                    Orleans
//           an application's node serves the silos that stop with it, and moves shards         GracefulStop
//           the node waits until its changes are in the archive                                ArchiveDrain
//           the log closes
internal sealed partial class NodeHost
{
    /// <summary>The stage in which the node opens. Before it, nothing of the silo runs.</summary>
    public const int OpenStage = ServiceLifecycleStage.RuntimeInitialize - 2;

    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<Task> _loops = [];
    private volatile SiloLocator? _silos;

    // The stop cannot resolve these services: if the host is only disposed of, its container is disposed of before the silo stops.
    private (ShardingService? Sharding, VersionService? Versions, TrackerService? Tracker) _started;

    /// <summary>Completes when the silo has begun to start, and can use the store.</summary>
    public Task Opened => _opened.Task;

    /// <summary>The silos that have told this node that they stop.</summary>
    public StopNotices StopNotices { get; } = new(TimeProvider.System);

    /// <summary>Replaces the last step of the silo's stop. It must call <see cref="CloseAsync"/>.</summary>
    public Func<CancellationToken, Task>? Close { get; set; }

    private IEnumerable<string> InitialNodes => Description?.Nodes.Select(static node => node.Name) ?? [];

    /// <summary>Creates the participant in the life cycle of the silo that has these services.</summary>
    public static ILifecycleParticipant<ISiloLifecycle> Participant(IServiceProvider silo) =>
        new SiloParticipant(silo.GetRequiredService<NodeHost>(), silo);

    /// <summary>Whether a node's silo is active, as far as this silo knows.</summary>
    public bool IsUp(string node) => _silos is { } silos && silos.TryFind(node, out _);

    /// <summary>Whether a group in which this node votes has no majority among some other nodes.</summary>
    public async Task<bool> LacksMajorityAmongAsync(string?[] staying) =>
        (await ListVotersAsync().ConfigureAwait(false)).Exists(voters => 2 * voters.Intersect(staying).Count() <= voters.Length);

    /// <summary>The voters of each group in which this node votes.</summary>
    public async Task<List<string[]>> ListVotersAsync()
    {
        List<string[]> groups = [];
        if (Service is not { Raft: { } raft, Node: var self }) return groups;
        foreach (string group in raft.Groups.Select(static group => group.Name))
        {
            if (await raft.GetStateAsync(group).ConfigureAwait(false) is not { } state) continue;
            string[] voters = [.. state.Membership.Voters.Select(static voter => voter.Node)];
            if (voters.Contains(self)) groups.Add(voters);
        }

        return groups;
    }

    /// <summary>Returns the node's log and replicas.</summary>
    /// <exception cref="InvalidOperationException">The silo hosts no node, or has not started yet.</exception>
    public NodeService RequireService() => Service ?? throw new InvalidOperationException(
        Plan.HostsNode ? $"{Name} is not open: the silo has not started." : "This silo hosts no node.");

    /// <summary>Creates the silo's Clerk, once the store is open and the cluster's shard function is known.</summary>
    public async Task<IClerk> OpenClerkAsync(IServiceProvider silo)
    {
        await Opened.ConfigureAwait(false);
        return silo.GetRequiredService<OrleansClerk>();
    }

    /// <summary>Completes the options of the silo's Clerk.</summary>
    /// <exception cref="InvalidOperationException">The silo has not started yet.</exception>
    public ClerkOptions Complete(ClerkOptions clerk)
    {
        ClusterDescription cluster = Description ?? throw new InvalidOperationException("The store is not open: the silo has not started.");
        clerk.Shards = KeyValue.ShardFunction.Parse(cluster.ShardFunction);
        clerk.Nodes = Peers.Configuration.NodesToAsk(InitialNodes);
        OrleansClerk.FollowNodes(clerk, () => _silos?.Nodes ?? []);
        return clerk;
    }

    /// <summary>Creates the silo's client of the shard controller.</summary>
    public ControllerLink ConnectToController(IServiceProvider silo)
    {
        if (Plan.HostsNode) return silo.GetRequiredService<ShardingService>().Link;
        SiloLocator silos = silo.GetRequiredService<SiloLocator>();
        GroupCaller caller = silo.GetRequiredService<GroupCaller>();
        return new ControllerLink(caller, () => [.. InitialNodes.Union(silos.Nodes, StringComparer.Ordinal)]);
    }

    private void Participate(ISiloLifecycle lifecycle, IServiceProvider silo)
    {
        lifecycle.Subscribe("Quorleans store", OpenStage, start => JoinSiloAsync(silo, start), stop => Close?.Invoke(stop) ?? CloseAsync());
        if (!Plan.HostsNode) return;
        const int active = ServiceLifecycleStage.Active;
        lifecycle.Subscribe("Quorleans services", active, start => StartServicesAsync(silo, start), StopServicesAsync);
        lifecycle.Subscribe("Quorleans leaderships", active + 1, static _ => Task.CompletedTask,
            stop => stop.IsCancellationRequested ? Task.CompletedTask : RequireService().HandOverAsync(IsUp));
    }

    // Orleans delivers no grain call to a stopping silo. A node whose silo is still starting sends nothing, and so cannot be elected.
    private bool LacksGrainCalls(string node) => Members.IsLeaving || (!IsUp(node) && Self is { } self && IsUp(self.Name));

    private void StartSharding(IServiceProvider silo)
    {
        if (Plan.Profile.FallsBackToPeerPort)
        {
            (IHomeNode home, INodeLinks links) = (silo.GetRequiredService<IHomeNode>(), silo.GetRequiredService<INodeLinks>());
            GroupCaller caller = silo.GetRequiredService<GroupCaller>();
            caller.FindLink = (node, bytes) => node == home.Name ? home : links.Find(node, bytes);
            caller.LacksGrainCalls = LacksGrainCalls;
        }

        (_started.Sharding = silo.GetRequiredService<ShardingService>()).Start(Loops);
    }

    private async Task StopServicesAsync(CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        // A node that the caller has opened may outlive this silo.
        if (Plan.Profile.OwnsNode) Service?.EndWatches();
        if (_started.Tracker is { } tracker) await tracker.StopAsync(cancellationToken).ConfigureAwait(false);
        if (_started.Versions is { } versions) await versions.StopAsync().ConfigureAwait(false);
        // The last writes of an application's grains may wait for a frozen shard, or for the locks of an abandoned transaction.
        if (!Plan.Profile.FallsBackToPeerPort && _started.Sharding is { } sharding) await sharding.StopAsync().ConfigureAwait(false);
        await Task.WhenAll(_loops).ConfigureAwait(false);
    }

    private void OnRemoved() => Ended?.Invoke(new NodeEnd(NodeState.Removed, NodeRegistry.WasRemoved(Self!.Name).Message));

    // The host may be older than the silo's services, so it cannot take them in its constructor.
    private sealed class SiloParticipant(NodeHost host, IServiceProvider silo) : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle) => host.Participate(lifecycle, silo);
    }
}
