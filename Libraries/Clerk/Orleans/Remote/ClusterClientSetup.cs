using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Quorleans.Clerk;

/// <summary>Connects an Orleans client to a cluster. Every way to connect ends here.</summary>
/// <remarks>
/// <code>
/// UseQuorleansClustering (both kinds), UseEmbeddedCluster ─────────────────────▶ UseCluster(directory)
/// AddQuorleansClerk("host"), options.Connect, the CLI ─▶ ClusterConnector ─────▶   TLS, login, gateway list,
///                                                        (a host of its own)       GatewayClients, direct connections
/// </code>
/// </remarks>
internal static class ClusterClientSetup
{
    /// <summary>Adds TLS, the login, the gateway list, a gateway for each node and direct connections.</summary>
    /// <param name="client">The client's builder.</param>
    /// <param name="makeDirectory">Creates the directory. It must not resolve the Orleans client.</param>
    /// <param name="needsLogin">Whether calls may need <see cref="ClientLogin"/>. Any filter slows all calls, so others get none.</param>
    public static void UseCluster(this IClientBuilder client, Func<IServiceProvider, ClusterDirectory> makeDirectory, bool needsLogin)
    {
        IServiceCollection services = client.Services;
        services.AddSingleton(makeDirectory);
        services.AddSingleton(static provider => provider.GetRequiredService<ClusterDirectory>().GatewayList);
        services.AddOptions<ClientConnectionOptions>().Configure<IServiceProvider>(Secure);
        services.PostConfigure<ClientConnectionOptions>(static options => options.ConfigureConnection(WholeMessageWriter.AddTo));
        services.AddOptions<ClerkOptions>().PostConfigure<ClusterDirectory>(static (clerk, directory) => directory.Complete(clerk));
        if (needsLogin)
        {
            services.AddSingleton<IOutgoingGrainCallFilter>(
                static provider => new ClientLogin(provider.GetRequiredService<ClusterDirectory>().Security));
        }

        services.AddSingleton<INodeLinks>(static provider => new ClientConnections(
            provider.GetRequiredService<ClusterDirectory>().Peers, provider.GetRequiredService<ILogger<ClientConnections>>()));
        services.AddSingleton(static provider => new GatewayClients(
            provider.GetRequiredService<ClusterDirectory>(), other => CopySettings(provider, other), TimeProvider.System,
            provider.GetRequiredService<ILogger<GatewayClients>>())
        {
            Own = provider.GetRequiredService<IGrainFactory>,
        });
        services.AddSingleton<INodeGateways>(static provider => provider.GetRequiredService<GatewayClients>());
        services.AddHostedService(static provider => provider.GetRequiredService<GatewayClients>());
    }

    private static void Secure(ClientConnectionOptions options, IServiceProvider provider)
    {
        if (provider.GetRequiredService<ClusterDirectory>().Security.Gateways is not { } certificates) return;
        certificates.ReportTo(provider.GetRequiredService<ILogger<ClusterCertificates>>());
        if (!ClientTls.HasUseTls<ClientConnectionOptions>(provider))
            options.ConfigureConnection(port => ClientTls.Connect(port, certificates));
    }

    // The other client also gets the application's own TLS and call filters, because the silos may demand them.
    private static void CopySettings(IServiceProvider own, IClientBuilder other)
    {
        other.Services.AddSingleton(own.GetRequiredService<IOptions<ClusterOptions>>());
        other.Services.AddSingleton(own.GetRequiredService<IOptions<ClientConnectionOptions>>());
        foreach (IOutgoingGrainCallFilter filter in own.GetServices<IOutgoingGrainCallFilter>())
            if (!UntracedCalls.IsTracing(filter)) other.Services.AddSingleton(filter);
        int largest = own.GetRequiredService<IOptions<ClientMessagingOptions>>().Value.MaxMessageBodySize;
        other.Configure<ClientMessagingOptions>(options => options.MaxMessageBodySize = largest);
    }
}
