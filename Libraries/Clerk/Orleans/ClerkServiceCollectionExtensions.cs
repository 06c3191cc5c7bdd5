using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Adds a Clerk to a host.</summary>
public static class ClerkServiceCollectionExtensions
{
    /// <summary>
    /// Adds <see cref="IClerk"/>, <see cref="IShardController"/> and <see cref="IJobs"/> to the host of an Orleans client or silo. All callers share one Clerk, which batches their operations.
    /// </summary>
    public static IServiceCollection AddQuorleansClerk(this IServiceCollection services, Action<ClerkOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions<ClerkOptions>().Configure(static clerk => clerk.Controller ??= GroupNames.Controller);
        if (configure is not null) services.Configure(configure);
        if (!services.Any(static service => !service.IsKeyedService && service.ImplementationType == typeof(UntracedCalls)))
            services.Insert(0, ServiceDescriptor.Singleton<IHostedService, UntracedCalls>());
        OrleansPrivates.Tracing.AddTo(services);
        services.TryAddSingleton<ConnectionWatch>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IClusterConnectionStatusObserver, ConnectionWatch>(
            static provider => provider.GetRequiredService<ConnectionWatch>()));
        services.TryAddSingleton(static provider => CreateQuorleansClerk(provider, provider.GetRequiredService<IOptions<ClerkOptions>>().Value));
        services.TryAddSingleton<IShardController>(static provider => new ShardController(
            provider.GetRequiredService<IGrainFactory>(), provider.GetService<INodeGateways>(), provider.GetService<TimeProvider>()));
        services.TryAddSingleton<IJobs>(static provider => new JobsClient(
            provider.GetRequiredService<IGrainFactory>(), provider.GetService<TimeProvider>() ?? TimeProvider.System, provider.GetService<INodeGateways>()));
        services.TryAddSingleton<IClerk>(static provider => provider.GetRequiredService<OrleansClerk>());
        return services;
    }

    /// <summary>
    /// Adds an <see cref="IClerk"/> that reaches a cluster by its gateways, to an application without Orleans in its own code, or with silos of another cluster. It connects at its
    /// first operation, and operations wait for the connection within their timeout.
    /// </summary>
    /// <param name="gateways">One or more gateways, separated by commas, such as <c>kv1:30001,kv2:30001</c>.</param>
    /// <param name="configure">Sets further options; null for the defaults.</param>
    /// <exception cref="OrleansConfigurationException">The host has an <see cref="IClerk"/> by <c>UseQuorleans</c>. Add this one with a key.</exception>
    /// <exception cref="ArgumentException">No gateway is named.</exception>
    public static IServiceCollection AddQuorleansClerk(this IServiceCollection services, string gateways, Action<ClerkConnectionOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ClerkConnectionOptions options = MakeOptions(gateways, configure);
        HostStore.RefuseAnother(services);
        // A host with a Clerk of its own Orleans cluster may have described that cluster in its options.
        services.AddSingleton(provider => Connect(provider, options, isOnlyStore: provider.GetService<ConnectionWatch>() is null));
        services.AddSingleton(static provider => provider.GetRequiredService<ClerkConnection>().Clerk);
        services.TryAddSingleton(static provider => StartClock(provider, provider.GetRequiredService<ClerkConnection>()));
        return services;
    }

    /// <summary>
    /// Adds an <see cref="IClerk"/> with a key that reaches a further cluster by its gateways, beside that of <c>UseQuorleans</c> or others. It connects at its first operation.
    /// </summary>
    /// <param name="serviceKey">The key, for <c>[FromKeyedServices]</c> and the option <c>ClerkKey</c> of grain storages and reminders.</param>
    /// <param name="gateways">One or more gateways, separated by commas, such as <c>kv1:30001,kv2:30001</c>.</param>
    /// <param name="configure">Sets further options; null for the defaults.</param>
    /// <exception cref="ArgumentException">No gateway is named.</exception>
    public static IServiceCollection AddQuorleansClerk(this IServiceCollection services, object serviceKey, string gateways, Action<ClerkConnectionOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(serviceKey);
        ClerkConnectionOptions options = MakeOptions(gateways, configure);
        services.AddKeyedSingleton(serviceKey, (provider, _) => Connect(provider, options, isOnlyStore: false));
        services.AddKeyedSingleton(serviceKey, static (provider, key) => provider.GetRequiredKeyedService<ClerkConnection>(key).Clerk);
        services.TryAddSingleton(provider => StartClock(provider, provider.GetRequiredKeyedService<ClerkConnection>(serviceKey)));
        return services;
    }

    private static ClerkConnectionOptions MakeOptions(string gateways, Action<ClerkConnectionOptions>? configure)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(gateways);
        ClerkConnectionOptions options = new();
        foreach (string gateway in gateways.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)) options.Gateways.Add(gateway);
        configure?.Invoke(options);
        _ = new GatewayAddresses(options.Gateways); // refuses wrong addresses here, and not at the first operation
        return options;
    }

    private static ClusterClock StartClock(IServiceProvider provider, ClerkConnection connection)
    {
        ILogger logger = provider.GetService<ILogger<ClusterClock>>() ?? NullLogger<ClusterClock>.Instance;
        ClusterClock clock = new(new GatewayClocks(connection), TimeProvider.System, logger);
        _ = clock.StartAsync();
        return clock;
    }

    private static ClerkConnection Connect(IServiceProvider provider, ClerkConnectionOptions options, bool isOnlyStore) => new(
        options, provider.GetService<TimeProvider>() ?? TimeProvider.System, provider.GetService<ILoggerFactory>(),
        clerk: ConnectionClerkOptions.Combine(options.Clerk, provider, isOnlyStore));

    /// <summary>
    /// Creates another Clerk, with its own options and session, in a host that called <see cref="AddQuorleansClerk(IServiceCollection, Action{ClerkOptions}?)"/>. The caller must dispose it.
    /// </summary>
    public static OrleansClerk CreateQuorleansClerk(this IServiceProvider provider, ClerkOptions options)
    {
        ArgumentNullException.ThrowIfNull(provider);
        return new OrleansClerk(
            provider.GetRequiredService<IGrainFactory>(),
            options,
            provider.GetService<TimeProvider>(),
            provider.GetService<ConnectionWatch>(),
            provider.GetService<INodeGateways>(),
            provider.GetService<IHomeNode>(),
            provider.GetService<INodeLinks>(),
            provider.GetService<ClerkOwner>());
    }
}
