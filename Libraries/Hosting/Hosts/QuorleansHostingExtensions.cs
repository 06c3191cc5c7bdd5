using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.LeaseProviders;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Storage;
using Quorleans;
using Quorleans.Clerk;
using Quorleans.Grains.Placement;
using Quorleans.Hosting;
using Quorleans.Hosting.Shedding;
using Quorleans.KeyValue;
using Quorleans.Providers.Configuration;
using Quorleans.Providers.Streams;

namespace Orleans.Hosting;

/// <summary>Adds the store to the silos and clients of an application. See <c>docs/hosting.md</c>.</summary>
/// <remarks>In Orleans' namespace, as its own providers are, so that an application needs no further line to find them.</remarks>
public static class QuorleansHostingExtensions
{
    /// <summary>
    /// Stores the application's data in its own silos, without a database: clustering, the default grain storage, that of stream subscriptions, reminders, leases, and <see cref="IClerk"/>.
    /// Without options the process is a cluster of its own and keeps its data in <c>./quorleans</c>. A storage or reminder service that the application has added stays.
    /// </summary>
    /// <param name="configure">Sets options; they win over the section <c>Orleans:Quorleans</c> of the configuration.</param>
    /// <remarks>
    /// Invalid options stop the start of the silo with a <see cref="ClusterException"/>, which names the option and the remedy.
    /// </remarks>
    public static ISiloBuilder UseQuorleans(this ISiloBuilder silo, Action<QuorleansOptions>? configure = null)
    {
        silo.UseQuorleansClustering(configure);
        // The last registration wins, so one that the application adds later wins anyway.
        if (!silo.Services.Any(static service => service.ServiceType == typeof(IGrainStorage) && !service.IsKeyedService)) silo.AddQuorleansGrainStorageAsDefault();
        // Streams keep their subscriptions in a storage of this name, unless there is one of the stream provider's name.
        const string subscriptions = ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME;
        if (!silo.Services.Any(static service => service.ServiceType == typeof(IGrainStorage) && subscriptions.Equals(service.ServiceKey)))
        {
            // Applications often use a stream once. Its cleared record would stay forever.
            silo.AddQuorleansGrainStorage(subscriptions, static options => options.DeleteStateOnClear = true);
        }

        if (!silo.Services.Any(static service => service.ServiceType == typeof(IReminderTable))) silo.UseQuorleansReminderService();
        if (!silo.Services.Any(static service => service.ServiceType == typeof(ILeaseProvider))) silo.UseQuorleansLeaseProvider();
        return silo;
    }

    /// <summary>Lets the silos find each other by a membership table in the store. <see cref="IClerk"/> comes along.</summary>
    /// <param name="configure">Sets options; they win over the section <c>Orleans:Quorleans</c> of the configuration.</param>
    /// <remarks>
    /// Invalid options stop the start of the silo with a <see cref="ClusterException"/>, which names the option and the remedy.
    /// </remarks>
    public static ISiloBuilder UseQuorleansClustering(this ISiloBuilder silo, Action<QuorleansOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(silo);
        IServiceCollection services = silo.Services;
        if (!AddStore(services, silo.Configuration, configure, isSilo: true)) return silo;
        // An application chooses the names of its silos and grains.
        services.AddSingleton<SiloNodes>();
        // Orleans asks the providers in their order.
        services.Insert(0, ServiceDescriptor.Singleton<IGrainTypeProvider, OwnGrainTypes>());
        services.AddSingleton(static provider => ApplicationPlan.MakeFolders(
            provider.GetRequiredService<IOptions<QuorleansOptions>>().Value, provider.GetService<IHostEnvironment>()));
        TestClusterFolder.AddTo(services);
        TestSilo.AddTo(services);
        BuildTimeStore.AddTo(services);
        services.AddSingleton<IPostConfigureOptions<EndpointOptions>, SiloPorts>();
        services.AddSingleton<NodeHost>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, ApplicationSilo>();
        AddNode(silo);
        FilterGuard.AddTo(services);
        SiloFence.AddTo(services);
        OrleansPrivates.Fence.AddTo(services);
        services.AddSingleton<IConfigurationValidator, MembershipTableValidator>();
        services.AddSingleton<IConfigurationValidator, SectionValidator>();
        UnreadSettings.Add(services);
        MemoryProviders.Add(services);
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, SplitStoreWarning>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, NodeListReader>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, GracefulStop>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, LeavingSiloSweep>();
        OrleansPrivates.Stops.AddTo(services);
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(static provider => provider.GetRequiredService<StopGate>()));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, OutageSweep>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, MessageLimitWarning>();
        services.AddSingleton<StrandedProviders>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(static provider => provider.GetRequiredService<StrandedProviders>());
        return silo;
    }

    /// <summary>
    /// Lets Orleans evict a frozen or disconnected silo after four seconds of silence, instead of a minute, so that its grains come back on
    /// the other silos. Call it on all silos. An evicted process ends, so each needs a supervisor that restarts it.
    /// </summary>
    /// <remarks>
    /// It sets the probes and heartbeats in <see cref="ClusterMembershipOptions"/>, and the pause before a reconnection.
    /// Later settings take precedence. A longer pause, as at a breakpoint, evicts the silo, too. A silo whose thread pool is blocked
    /// keeps the full minute while its node responds.
    /// </remarks>
    public static ISiloBuilder UseQuorleansFailureDetection(this ISiloBuilder silo)
    {
        ArgumentNullException.ThrowIfNull(silo);
        FailureDetection.Configure(silo, FailureDetection.LongestProbe);
        BusySilos.AddTo(silo.Services);
        return silo;
    }

    /// <summary>
    /// Lowers the limit of the process's heap in a container of less than 1 GiB, so that 150 MiB and a tenth of the container remain for
    /// native memory. With .NET's own limit, the kernel may kill a silo in 512 MiB before the garbage collector frees anything.
    /// In a heap of any size, a burst of large grain writes then waits, or fails as busy, before it fills the heap.
    /// </summary>
    /// <remarks>It takes effect at once. It never raises a limit, and sets none where the heap has none.</remarks>
    /// <exception cref="ClusterException">The heap already exceeds the lower limit.</exception>
    public static ISiloBuilder UseQuorleansHeapLimit(this ISiloBuilder silo)
    {
        ArgumentNullException.ThrowIfNull(silo);
        ContainerHeap.Protect(silo.Services, keepsLimit: false);
        return silo;
    }

    /// <summary>
    /// Delays new work while the cluster is short of CPU time, disk throughput or memory, and refuses it if the shortage lasts. It needs no
    /// limit: it measures the waiting in the thread pools and in the store, and the heap. Call it on all silos.
    /// </summary>
    /// <remarks>
    /// An HTTP request gets 503 and <c>Retry-After</c> before its endpoint runs; <c>DisableRateLimiting</c> exempts an endpoint. Another
    /// call from outside of grains throws <see cref="GatewayTooBusyException"/>, and its method has not run. The calls of grains, of
    /// admitted requests and of the store always pass, and so do health checks. See <c>docs/overload.md</c>.
    /// </remarks>
    public static ISiloBuilder UseQuorleansLoadShedding(this ISiloBuilder silo)
    {
        ArgumentNullException.ThrowIfNull(silo);
        LoadShedder.AddTo(silo.Services);
        return silo;
    }

    /// <summary>
    /// Runs grains on the silo that leads their data, so that throughput grows with the nodes. It applies to each class that has a state in
    /// the store and no placement of its own. With a single group, as on three nodes, it changes nothing. Call it on all silos.
    /// </summary>
    /// <remarks>
    /// Silos that lead nothing still get their share. Two minutes after a shard or a leader has moved, the grains that are in use follow
    /// between two calls, and read their states again. <c>docs/scaling.md</c> lists the grains that stay, such as those with a timer.
    /// </remarks>
    public static ISiloBuilder UseQuorleansPlacement(this ISiloBuilder silo)
    {
        ArgumentNullException.ThrowIfNull(silo);
        DataPlacement.AddTo(silo.Services);
        return silo;
    }

    /// <summary>Lets a client of the application find the silos by the same table. <see cref="IClerk"/> comes along.</summary>
    /// <param name="configure">Sets options; they win over the section <c>Orleans:Quorleans</c> of the configuration. The nodes must be named.</param>
    public static IClientBuilder UseQuorleansClustering(this IClientBuilder client, Action<QuorleansOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        IServiceCollection services = client.Services;
        if (!AddStore(services, client.Configuration, configure, isSilo: false)) return client;
        services.AddSingleton<SiloNodes>();
        services.AddSingleton<ILifecycleParticipant<IClusterClientLifecycle>, NodeListReader>();
        SiloClocks.AddClusterClock(services);
        // The secret and UseTls are not known yet.
        client.UseCluster(static provider => new ApplicationDirectory(FindTable(provider), provider), needsLogin: true);
        services.TryAddSingleton<IClerk>(static provider => provider.GetService<ClerkConnection>()?.Clerk ?? provider.GetRequiredService<OrleansClerk>());
        services.AddStoreClients(static provider => provider.GetRequiredService<IOptions<ClerkOptions>>().Value);
        return client;
    }

    /// <summary>Adds the node that the silo's <see cref="NodeHost"/> opens, the Clerk, and the membership table.</summary>
    internal static void AddNode(ISiloBuilder silo)
    {
        IServiceCollection services = silo.Services;
        QuorleansSiloExtensions.AddNodeServices(silo);
        services.AddSingleton(static provider => provider.GetRequiredService<NodeHost>().RequireService());
        services.TryAddSingleton(static provider =>
        {
            NodeHost host = provider.GetRequiredService<NodeHost>();
            if (host.Peers.Configuration.Nodes is not [{ } first, ..])
            {
                throw new InvalidOperationException(
                    "MapReduce jobs run in the cluster that stores the data, and this application's silos store none. Submit them there.");
            }

            return (host.Self ?? first).ToOptions() with { MapReduce = host.Plan.MapReduce };
        });
        services.TryAddSingleton<IClerk>(static provider => provider.GetService<ClerkConnection>()?.Clerk ?? new DeferredClerk(
            new Lazy<Task<IClerk>>(() => provider.GetRequiredService<NodeHost>().OpenClerkAsync(provider)),
            provider.GetRequiredService<IOptions<ClerkOptions>>().Value.OperationTimeout, TimeProvider.System));
        services.AddStoreClients(static provider =>
            provider.GetRequiredService<NodeHost>().Complete(provider.GetRequiredService<IOptions<ClerkOptions>>().Value));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(JoinLock.Create);
        services.AddSingleton<StopGate>();
        services.AddSingleton<IMembershipTable>(FindTable);
    }

    /// <summary>Adds the services that silos and clients share. A second call adds its options only, and returns false.</summary>
    internal static bool AddStore(IServiceCollection services, IConfiguration configuration, Action<QuorleansOptions>? configure, bool isSilo)
    {
        if (configure is not null) services.Configure(configure);
        if (services.Any(static service => service.ServiceType == typeof(SiloPlan))) return false;
        services.AddSingleton(new ReadSection(QuorleansOptions.Section));
        // First of all, so that the application's own settings win.
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<QuorleansOptions>>(
            provider => new OptionsSection(configuration, provider)));
        services.AddSingleton(provider => ApplicationPlan.Make(
            provider.GetRequiredService<IOptions<QuorleansOptions>>().Value, provider.GetRequiredService<IOptions<ClusterOptions>>().Value,
            isSilo ? provider.GetRequiredService<IOptions<EndpointOptions>>().Value : null, provider.GetService<IHostEnvironment>(),
            OrleansTls.IsApplications(provider), provider.GetService<NodeFolders>()));
        AddPlannedServices(services);
        return true;
    }

    /// <summary>Adds the services of silos and clients that follow from the registered <see cref="SiloPlan"/>.</summary>
    internal static void AddPlannedServices(IServiceCollection services)
    {
        HostStore.Mark(services);
        services.TryAddSingleton<BackgroundLoops>();
        services.AddOptions<ClerkOptions>().PostConfigure<SiloPlan>(static (clerk, plan) =>
        {
            if (plan.Configuration.Source.Length > 0) clerk.Limits = plan.Configuration.Limits;
            // The grain storages take them from here.
            else if (plan.Connection?.Clerk.Limits is { } limits && limits != KeyValueLimits.Default) clerk.Limits = limits;
        });
        // Not used by the store, which must not stand still with an application's clock.
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddSingleton(static provider => provider.GetRequiredService<SiloPlan>().Configuration);
        services.TryAddSingleton(static provider =>
        {
            SiloPlan plan = provider.GetRequiredService<SiloPlan>();
            return new PeerClient(plan.Configuration, TimeProvider.System) { HasSeeds = plan.Node is null };
        });
        services.AddOrleansTls();
        services.TryAddSingleton<INodeLinks>(static provider =>
            new ClientConnections(provider.GetRequiredService<PeerClient>(), provider.GetService<ILogger<ClientConnections>>()));
        services.TryAddSingleton(static provider => new MembersClient(provider.GetRequiredService<PeerClient>(), TimeProvider.System));
        services.AddSingleton(static provider => new RaftMembershipTable(
            provider.GetRequiredService<MembersClient>(), TimeProvider.System, provider.GetService<SiloNodes>(),
            () => provider.GetRequiredService<PeerClient>().Local?.Node)
        {
            Silo = provider.GetService<ILocalSiloDetails>(), CleanupClock = provider.GetMembershipClock(),
            Evictions = provider.GetService<SiloFence>(), Busy = provider.GetService<BusySilos>(),
        });
        // Null when the application's own silos store the data.
        services.AddSingleton(static provider =>
            provider.GetRequiredService<SiloPlan>() is { Connection: { } connection, Configuration: var own }
                ? new ClerkConnection(
                    connection, TimeProvider.System, provider.GetService<ILoggerFactory>(), (own.Secret, own.TlsMode),
                    ConnectionClerkOptions.Combine(connection.Clerk, provider, isOnlyStore: true))
                {
                    Owner = provider.GetService<ClerkOwner>(),
                }
                : null!);
    }

    private static IMembershipTable FindTable(IServiceProvider provider) => provider.GetService<ClerkConnection>() is { } connection
        ? new ClerkMembershipTable(connection.Clerk, provider.GetRequiredService<IOptions<ClusterOptions>>().Value, () => provider.GetRequiredService<MembersClient>().IsLeaving)
        {
            Calendar = provider.GetClusterClock(), CleanupClock = provider.GetMembershipClock(),
            Evictions = provider.GetService<SiloFence>(),
        }
        : provider.GetRequiredService<RaftMembershipTable>();
}
