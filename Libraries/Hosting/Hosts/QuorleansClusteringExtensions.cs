using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>
/// Connects silos and clients through the membership table that the cluster itself stores. Orleans' own providers can be used instead.
/// </summary>
public static class QuorleansClusteringExtensions
{
    /// <summary>Makes the silo a member of the cluster.</summary>
    public static ISiloBuilder UseQuorleansClustering(this ISiloBuilder silo, ClusterConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(silo);
        ArgumentNullException.ThrowIfNull(configuration);
        silo.UseTransport(configuration);
        AddTable(silo.Services, configuration with { IsSilo = true });
        silo.Services.AddSingleton<IMembershipTable>(static services =>
            new RaftMembershipTable(services.GetRequiredService<MembersClient>(), TimeProvider.System)
            {
                Silo = services.GetRequiredService<ILocalSiloDetails>(), CleanupClock = services.GetMembershipClock(),
            });
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(JoinLock.Create);
        // Search a group on its first nodes, and then on all others, because it may have moved.
        silo.Services.AddOptions<ClerkOptions>().PostConfigure<PeerClient>(static (clerk, peers) => clerk.Nodes = peers.Configuration.NodesToAsk(clerk.Nodes));
        return silo;
    }

    /// <summary>Connects the client to the cluster's active silos.</summary>
    public static IClientBuilder UseQuorleansClustering(this IClientBuilder client, ClusterConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(configuration);
        ConfiguredDirectory.AddTo(client, configuration);
        return client;
    }

    /// <summary>Sets the ids and the size of messages of a silo in this cluster.</summary>
    internal static void UseTransport(this ISiloBuilder silo, ClusterConfiguration configuration)
    {
        silo.Configure<ClusterOptions>(SetIds);
        silo.Services.PostConfigure<SiloMessagingOptions>(options => options.MaxMessageBodySize = Math.Max(options.MaxMessageBodySize, configuration.MaxMessageBytes));
    }

    /// <summary>The clock of the timers of Orleans' membership. The times in its entries are those of the system's clock.</summary>
    internal static TimeProvider GetMembershipClock(this IServiceProvider services) => services.GetKeyedService<TimeProvider>(TimeProviderNames.Membership) ?? TimeProvider.System;

    private static void SetIds(ClusterOptions options) => (options.ClusterId, options.ServiceId) = (OrleansIds.ClusterId, OrleansIds.ServiceId);

    private static void AddTable(IServiceCollection services, ClusterConfiguration configuration)
    {
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddSingleton(configuration);
        services.AddOrleansTls();
        services.TryAddSingleton(static provider => new PeerClient(provider.GetRequiredService<ClusterConfiguration>(), TimeProvider.System));
        services.TryAddSingleton(static provider => new MembersClient(provider.GetRequiredService<PeerClient>(), TimeProvider.System));
    }
}
