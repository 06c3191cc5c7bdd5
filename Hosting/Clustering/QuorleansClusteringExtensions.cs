using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>
/// Connects silos and clients through the membership table that the cluster itself stores. Orleans' own providers can be used instead.
/// </summary>
public static class QuorleansClusteringExtensions
{
    // A client can use another provider or a configured gateway, so it need not wait as long as a silo.
    private static readonly TimeSpan ClientTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Makes the silo a member of the cluster.</summary>
    /// <param name="silo">The silo's builder.</param>
    /// <param name="configuration">The cluster.</param>
    /// <returns>The same builder.</returns>
    public static ISiloBuilder UseQuorleansClustering(this ISiloBuilder silo, ClusterConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(silo);
        ArgumentNullException.ThrowIfNull(configuration);
        silo.UseTransport(configuration);
        AddTable(silo.Services, configuration with { IsSilo = true }, timeout: null);
        silo.Services.AddSingleton<IMembershipTable>(static services =>
            new RaftMembershipTable(services.GetRequiredService<MembersClient>(), services.GetMembershipClock()) { Silo = services.GetRequiredService<ILocalSiloDetails>() });
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(JoinTurn.Create);
        // Search a group on its first nodes, and then on all others, because it may have moved.
        silo.Services.AddOptions<ClerkOptions>().PostConfigure<PeerClient>(static (clerk, peers) => clerk.Nodes = peers.Configuration.NodesToAsk(clerk.Nodes));
        return silo;
    }

    /// <summary>Connects the client to the cluster's active silos.</summary>
    /// <param name="client">The client's builder.</param>
    /// <param name="configuration">The cluster.</param>
    /// <returns>The same builder.</returns>
    public static IClientBuilder UseQuorleansClustering(this IClientBuilder client, ClusterConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(configuration);
        client.Configure<ClusterOptions>(SetIds);
        client.Configure<GatewayOptions>(static options => options.GatewayListRefreshPeriod = TimeSpan.FromSeconds(1));
        AddTable(client.Services, configuration, ClientTimeout);
        client.Services.PostConfigure<ClientMessagingOptions>(options => options.MaxMessageBodySize = Math.Max(options.MaxMessageBodySize, configuration.MaxMessageBytes));
        client.Services.PostConfigure<ClerkOptions>(clerk => (clerk.Limits, clerk.Nodes) = (configuration.Limits, configuration.NodesToAsk(clerk.Nodes)));
        if (configuration is { SendsTls: true, Credentials: { } user }) client.AddOutgoingGrainCallFilter(new ClientLogin(user));
        client.Services.AddSingleton<IGatewayListProvider>(static services => new RaftGatewayList(services.GetRequiredService<MembersClient>(), services.GetRequiredService<PeerClient>(), TimeProvider.System));
        client.Services.AddSingleton(static services => new NodeGateways(
            services.GetRequiredService<PeerClient>(), TimeProvider.System, services.GetRequiredService<ILogger<NodeGateways>>())
        {
            Cluster = services.GetRequiredService<IOptions<ClusterOptions>>().Value,
        });
        client.Services.AddSingleton<INodeLinks>(static services =>
            new ClientConnections(services.GetRequiredService<PeerClient>(), services.GetService<ILogger<ClientConnections>>()));
        client.Services.AddSingleton<INodeGateways>(static services => services.GetRequiredService<NodeGateways>());
        client.Services.AddHostedService(static services => services.GetRequiredService<NodeGateways>());
        return client;
    }

    /// <summary>Sets the ids and the size of messages of a silo in this cluster.</summary>
    internal static void UseTransport(this ISiloBuilder silo, ClusterConfiguration configuration)
    {
        silo.Configure<ClusterOptions>(SetIds);
        silo.Services.PostConfigure<SiloMessagingOptions>(options => options.MaxMessageBodySize = Math.Max(options.MaxMessageBodySize, configuration.MaxMessageBytes));
    }

    /// <summary>The clock of Orleans' membership, whose times the table keeps.</summary>
    internal static TimeProvider GetMembershipClock(this IServiceProvider services) => services.GetKeyedService<TimeProvider>(TimeProviderNames.Membership) ?? TimeProvider.System;

    private static void SetIds(ClusterOptions options) => (options.ClusterId, options.ServiceId) = (OrleansIds.ClusterId, OrleansIds.ServiceId);

    private static void AddTable(IServiceCollection services, ClusterConfiguration configuration, TimeSpan? timeout)
    {
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddSingleton(configuration);
        services.AddOrleansTls();
        services.TryAddSingleton(static provider => new PeerClient(provider.GetRequiredService<ClusterConfiguration>(), TimeProvider.System));
        services.TryAddSingleton(provider =>
        {
            MembersClient members = new(provider.GetRequiredService<PeerClient>(), TimeProvider.System);
            if (timeout is { } limit) members.Timeout = limit;
            return members;
        });
    }
}
