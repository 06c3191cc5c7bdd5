using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.Grains.Sharding;
using Quorleans.Grains.Versions;

namespace Quorleans.Hosting;

/// <summary>Puts a node into an Orleans silo.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class QuorleansSiloExtensions
{
    /// <summary>
    /// Lets a silo serve a node that the caller has opened: its name, endpoints, placement, messaging and liveness settings. <c>UseQuorleans</c> opens the node, too.
    /// </summary>
    /// <param name="silo">The silo's builder. The caller configures its clustering, and registers the <see cref="NodeService"/>.</param>
    /// <param name="node">The node.</param>
    /// <returns>The same builder.</returns>
    public static ISiloBuilder AddQuorleans(this ISiloBuilder silo, NodeOptions node)
    {
        ArgumentNullException.ThrowIfNull(silo);
        ArgumentNullException.ThrowIfNull(node);
        ConfiguredNode self = new()
        {
            Name = node.Name, Address = node.Address, Data = node.DataDirectory,
            Silo = node.SiloPort, Gateway = node.GatewayPort, Http = 0, Peer = 0,
        };
        SiloPlan plan = new SiloPlan(new ClusterConfiguration { Cluster = "", Nodes = [self], Members = [], Replicas = [] }, node.Name)
        {
            Profile = HostProfile.CallerOpened, MapReduce = node.MapReduce ?? new MapReduceShare(new MapReduceOptions()),
        }.Validate(nameof(NodeOptions));
        silo.SetStoreOptions(node);
        silo.Services.AddSingleton(node).AddSingleton(services =>
        {
            // The caller's transport and clustering connect the nodes, so this client never opens a connection.
            PeerClient peers = new(plan.Configuration, TimeProvider.System);
            return new NodeHost(plan, peers, new MembersClient(peers, TimeProvider.System), services.GetRequiredService<ILoggerFactory>());
        });
        AddNodeServices(silo);
        silo.Services.AddStoreClients(static provider => provider.GetRequiredService<IOptions<ClerkOptions>>().Value);
        silo.Services.AddOptions<ClerkOptions>().Configure<NodeService>(static (clerk, home) => (clerk.Shards, clerk.Nodes) = (home.Shards, home.ControllerNodes));
        return silo;
    }

    /// <summary>Sets the options of a silo that runs the store and no application: ids, name, endpoints, and time limits.</summary>
    internal static void SetStoreOptions(this ISiloBuilder silo, NodeOptions node)
    {
        silo.Configure<ClusterOptions>(options =>
        {
            options.ClusterId = OrleansIds.ClusterId;
            options.ServiceId = OrleansIds.ServiceId;
        });
        silo.Configure<SiloOptions>(options => options.SiloName = node.Name);
        silo.Configure<EndpointOptions>(options =>
        {
            options.AdvertisedIPAddress = node.Address;
            options.SiloPort = node.SiloPort;
            options.GatewayPort = node.GatewayPort;
            if (node.GatewayListeningAddress is { } address) options.GatewayListeningEndpoint = new(address, node.GatewayPort);
        });
        FailureDetection.Configure(silo, longestProbe: null);
        silo.Configure<ClusterMembershipOptions>(static options => options.MaxJoinAttemptTime = TimeSpan.FromSeconds(60));
        silo.Configure<SiloMessagingOptions>(SetMessaging);
        SetIdlePace(silo);
    }

    /// <summary>Adds the services of every silo that has a <see cref="NodeHost"/>.</summary>
    internal static void AddNodeServices(ISiloBuilder silo)
    {
        silo.Services.TryAddSingleton(TimeProvider.System);
        silo.Services.TryAddKeyedSingleton(StoreClock.Key, TimeProvider.System);
        SiloClocks.AddTo(silo.Services);
        silo.Services.AddSingleton(static services => services.GetRequiredService<NodeHost>().Loops);
        silo.Services.AddSingleton(NodeHost.Participant);
        silo.Services.AddSingleton<IHomeNode, HomeNode>();
        silo.Services.AddSingleton(static services => services.GetRequiredService<NodeHost>().ConnectToController(services));
        silo.Services.AddSingleton<GroupCaller>();
        silo.Services.AddSingleton<ShardingService>();
        silo.Services.AddSingleton<VersionService>();
        silo.Services.AddSingleton(static services =>
            new Providers.Indexes.OwnClusterVersion(() => services.GetRequiredService<NodeHost>().Service?.ClusterVersion));
        silo.Services.AddSingleton(static services => new RecordStore(services.GetRequiredService<NodeHost>().Members));
        silo.Services.AddSingleton<AutopilotService>().AddSingleton<IManualChanges, ManualChanges>();
        silo.Services.AddSingleton<ReadinessMonitor>();
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            static services => services.GetRequiredService<ReadinessMonitor>());
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, BackupService>();
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, ArchiveService>();
        OrleansPrivates.Reads.AddTo(silo.Services);
        RefusedClients.AddTo(silo.Services);
        silo.Services.PostConfigure<SiloConnectionOptions>(static connections =>
        {
            connections.ConfigureSiloInboundConnection(WholeMessageWriter.AddTo);
            connections.ConfigureSiloOutboundConnection(WholeMessageWriter.AddTo);
            connections.ConfigureGatewayInboundConnection(WholeMessageWriter.AddTo);
        });
        silo.Services.AddJobs();
        silo.AddNodePlacement();
        StateLeaderPlacement.AddTo(silo.Services);
        silo.Services.AddSingleton<Providers.Streams.Appending.IAppenderDirectory, AppenderDirectory>();
    }

    // Periodic work of Orleans that a store does not need every second: each round wakes threads on all silos.
    private static void SetIdlePace(ISiloBuilder silo)
    {
        silo.Configure<DeploymentLoadPublisherOptions>(static options => options.DeploymentLoadPublisherRefreshTime = TimeSpan.FromSeconds(10));
        silo.Configure<StatelessWorkerOptions>(static options => options.IdleWorkersInspectionPeriod = TimeSpan.FromSeconds(10));
        foreach (string area in (string[])[TimeProviderNames.SystemTimers, TimeProviderNames.Membership])
        {
            silo.Services.AddKeyedSingleton<TimeProvider>(
                area, static (host, _) => new LateTimers(new ForwardClock(host.GetClusterClock())));
        }
    }

    // A batch has at most 4 MiB and a chunk of a snapshot 1 MiB. The limit bounds the memory that a corrupt length prefix can request.
    private static void SetMessaging(SiloMessagingOptions options)
    {
        options.MaxMessageBodySize = 8 * 1024 * 1024;
        options.MaxMessageHeaderSize = 1024 * 1024;
        options.ResponseTimeout = TimeSpan.FromSeconds(10);
        options.WaitForMessageToBeQueuedForOutboundTime = TimeSpan.FromMilliseconds(50);
        options.ClientGatewayShutdownNotificationTimeout = TimeSpan.Zero;

        // After a client has lost the connection to this silo's gateway, the silo keeps answers to it for this time, even if the client calls through another gateway.
        // With Orleans' default of one minute, the client could not write for a minute while this node leads.
        options.ClientDropTimeout = TimeSpan.FromMilliseconds(200);
    }
}
