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
//   start   the node opens, unless the caller has done that; grain calls carry its messages
//           the silo joins                                                                     Orleans
//           shard migrations, the cluster version, the list of nodes, the autopilot and tasks of jobs run
//   stop    leaderships move to other nodes
//           these services and clients' watches end
//           the silo leaves                                                                    Orleans
//           the log closes
internal sealed partial class NodeHost
{
    /// <summary>The stage in which the node opens. Before it, nothing of the silo runs.</summary>
    public const int OpenStage = ServiceLifecycleStage.RuntimeInitialize - 2;

    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile SiloLocator? _silos;
    private Task _following = Task.CompletedTask, _piloting = Task.CompletedTask;

    /// <summary>Completes when the silo has begun to start, and can use the store.</summary>
    public Task Opened => _opened.Task;

    private IEnumerable<string> InitialNodes => Description?.Nodes.Select(static node => node.Name) ?? [];

    /// <summary>Creates the participant in the life cycle of the silo that has these services.</summary>
    public static ILifecycleParticipant<ISiloLifecycle> Participant(IServiceProvider silo) =>
        new SiloParticipant(silo.GetRequiredService<NodeHost>(), silo);

    /// <summary>Whether a node's silo is active, as far as this silo knows.</summary>
    public bool IsUp(string node) => _silos is { } silos && silos.TryFind(node, out _);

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
        lifecycle.Subscribe("Quorleans store", OpenStage, start => AttachAsync(silo, start), _ => CloseAsync());
        if (!Plan.HostsNode) return;
        const int active = ServiceLifecycleStage.Active;
        lifecycle.Subscribe("Quorleans services", active, start => StartServicesAsync(silo, start), stop => StopServicesAsync(silo, stop));
        lifecycle.Subscribe("Quorleans leaderships", active + 1, static _ => Task.CompletedTask,
            stop => stop.IsCancellationRequested ? Task.CompletedTask : RequireService().HandOverAsync(IsUp));
    }

    private async Task AttachAsync(IServiceProvider silo, CancellationToken cancellationToken)
    {
        if (Plan.OpensNode) await PrepareToJoinAsync(cancellationToken).ConfigureAwait(false);
        else _service = silo.GetRequiredService<NodeService>();
        // Orleans reads the membership table only once, and ends the silo if that fails.
        if (Plan.Connection is not null && silo.GetRequiredService<ClerkConnection>().Clerk is { } store)
            await StoreReader.WaitAsync(store, OnWaiting, cancellationToken).ConfigureAwait(false);
        // Orleans has fixed the silo's start time before the wait, and a clock that was corrected makes it older still.
        int generation = silo.GetRequiredService<ILocalSiloDetails>().SiloAddress.Generation;
        bool hasOthers = Plan.HasPeers && !Plan.IsEmbedded && !(IsUnlisted && Peers.Configuration.Nodes.Count == 1);
        if (hasOthers && SiloAddress.AllocateNewGeneration() - generation is > SiloClock.Tolerance and int age)
        {
            throw new ClusterException(ClusterError.WrongState, $"{Name} could join only now, {age / 60} minutes after the start of this "
                + "silo. Orleans would take it for dead. Start the process again.");
        }

        SiloLocator silos = _silos = silo.GetRequiredService<SiloLocator>();
        _transport.ConnectGrains(silo.GetRequiredService<IGrainFactory>(), silos);
        _opened.TrySetResult();
    }

    private async Task StartServicesAsync(IServiceProvider silo, CancellationToken cancellationToken)
    {
        if (Plan.HasPeers && _follower is { } follower) _following = FollowAsync(follower);
        await silo.GetRequiredService<ShardingService>().StartAsync().ConfigureAwait(false);
        await silo.GetRequiredService<VersionService>().StartAsync().ConfigureAwait(false);
        if (HasTable) StartAutopilot(silo.GetRequiredService<AutopilotService>());
        if (Plan.MapReduce is not null) await silo.GetRequiredService<TrackerService>().StartAsync(cancellationToken).ConfigureAwait(false);
    }

    private void StartAutopilot(AutopilotService autopilot)
    {
        RequireService().DescribeAutopilot = autopilot.Describe;
        // Runs outside of Orleans' schedulers, because it waits for the node's event loop.
        _piloting = Task.Run(() => autopilot.RunAsync(_stopping.Token), CancellationToken.None);
    }

    private async Task StopServicesAsync(IServiceProvider silo, CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        // A node that the caller has opened may outlive this silo.
        if (Plan.OpensNode) Service?.EndWatches();
        if (Plan.MapReduce is not null) await silo.GetRequiredService<TrackerService>().StopAsync(cancellationToken).ConfigureAwait(false);
        await silo.GetRequiredService<VersionService>().StopAsync().ConfigureAwait(false);
        await silo.GetRequiredService<ShardingService>().StopAsync().ConfigureAwait(false);
        await _following.ConfigureAwait(false);
        await _piloting.ConfigureAwait(false);
    }

    private async Task FollowAsync(NodeFollower follower)
    {
        try
        {
            await follower.RunAsync(_stopping.Token).ConfigureAwait(false);
            Ended?.Invoke(new NodeEnd(NodeState.Removed, NodeRegistry.WasRemoved(Self!.Name).Message));
        }
        catch (OperationCanceledException)
        {
            // The silo stops.
        }
    }

    // The host may be older than the silo's services, so it cannot take them in its constructor.
    private sealed class SiloParticipant(NodeHost host, IServiceProvider silo) : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle) => host.Participate(lifecycle, silo);
    }
}
