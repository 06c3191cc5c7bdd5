using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.Grains;

namespace Quorleans.Hosting;

/// <summary>TLS on the connections of a silo: to and from other silos, and from clients.</summary>
internal static partial class OrleansTls
{
    /// <summary>Whether the application has called Orleans' <c>UseTls</c> for its silo or client.</summary>
    public static bool IsApplications(IServiceProvider services) =>
        ClientTls.HasUseTls<SiloConnectionOptions>(services) || ClientTls.HasUseTls<ClientConnectionOptions>(services);

    /// <summary>
    /// Secures the connections of a silo with the certificates of its <see cref="PeerClient"/>, unless it has none, or the
    /// application has its own. Only nodes may use the silo port; clients may use the gateway.
    /// </summary>
    public static void AddOrleansTls(this IServiceCollection services)
    {
        services.AddSingleton<SecretGuard>().AddSingleton<IClientGuard>(static provider => provider.GetRequiredService<SecretGuard>());
        services.AddOptions<SiloConnectionOptions>().Configure<IServiceProvider>(static (options, provider) =>
        {
            if (Find(provider) is not { } certificates) return;
            options.ConfigureSiloInboundConnection(port => Accept(port, certificates, isForClients: false));
            options.ConfigureGatewayInboundConnection(port => Accept(port, certificates, isForClients: true));
            options.ConfigureSiloOutboundConnection(port => ClientTls.Connect(port, certificates));
        });
    }

    private static ClusterCertificates? Find(IServiceProvider services)
    {
        if (services.GetRequiredService<PeerClient>().Certificates is not { } certificates) return null;
        ILogger logger = services.GetRequiredService<ILogger<ClusterCertificates>>();
        certificates.ReportTo(logger);
        if (services.GetRequiredService<SecretGuard>().Warning is { } warning) LogOpenTls(logger, warning);
        return IsApplications(services) ? null : certificates;
    }

    private static void Accept(IConnectionBuilder port, ClusterCertificates certificates, bool isForClients) =>
        port.UseTlsGate(
            certificates, () => port.UseServerTls(ClientTls.MakeOptions(certificates, isForClients)), isForClients ? IsInMemory : null);

    // Orleans' test clusters build their own client, which has no secret. Its transport has no socket, so no other process can use it.
    private static bool IsInMemory(ConnectionContext connection) => connection.GetType().Namespace == OrleansPrivates.TestTransport;

    [LoggerMessage(9201, LogLevel.Warning, "{Problem}")]
    private static partial void LogOpenTls(ILogger logger, string problem);
}
