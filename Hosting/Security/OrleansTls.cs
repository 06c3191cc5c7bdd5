using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Connections.Security;

namespace Quorleans.Hosting;

/// <summary>TLS on the connections of Orleans: between silos, and between clients and gateways.</summary>
internal static class OrleansTls
{
    /// <summary>Whether the application has called Orleans' <c>UseTls</c> for its silo or client.</summary>
    public static bool IsApplications(IServiceProvider services) =>
        HasUseTls<SiloConnectionOptions>(services) || HasUseTls<ClientConnectionOptions>(services);

    /// <summary>
    /// Secures the connections of a silo or client with the certificates of its <see cref="PeerClient"/>, unless it has none, or the
    /// application has its own. Only nodes may use the silo port; clients may use the gateway.
    /// </summary>
    public static void AddOrleansTls(this IServiceCollection services)
    {
        services.AddOptions<SiloConnectionOptions>().Configure<IServiceProvider>(static (options, provider) =>
        {
            if (Find(provider) is not { } certificates) return;
            options.ConfigureSiloInboundConnection(port => Accept(port, certificates, isForClients: false));
            options.ConfigureGatewayInboundConnection(port => Accept(port, certificates, isForClients: true));
            options.ConfigureSiloOutboundConnection(port => Connect(port, certificates));
        });
        services.AddOptions<ClientConnectionOptions>().Configure<IServiceProvider>(static (options, provider) =>
        {
            if (Find(provider) is { } certificates) options.ConfigureConnection(port => Connect(port, certificates));
        });
    }

    /// <summary>Secures a client's connections to gateways, and adds its user to its calls.</summary>
    public static void UseCertificates(this IClientBuilder client, ClusterCertificates certificates, ClusterCredentials? credentials)
    {
        client.Configure<ClientConnectionOptions>(options => options.ConfigureConnection(port => Connect(port, certificates)));
        if (credentials is not null && certificates.SendsTls) client.AddOutgoingGrainCallFilter(new ClientLogin(credentials));
    }

    // UseTls leaves no trace but the delegate with which it configures these options.
    private static bool HasUseTls<T>(IServiceProvider services)
        where T : class => services.GetServices<IConfigureOptions<T>>().OfType<ConfigureNamedOptions<T>>()
        .Any(static configure => configure.Action?.Method.Module == typeof(TlsOptions).Module);

    private static ClusterCertificates? Find(IServiceProvider services)
    {
        if (services.GetRequiredService<PeerClient>().Certificates is not { } certificates) return null;
        certificates.Refusals.Logger ??= services.GetRequiredService<ILogger<ClusterCertificates>>();
        return IsApplications(services) ? null : certificates;
    }

    private static void Accept(IConnectionBuilder port, ClusterCertificates certificates, bool isForClients) =>
        port.UseTlsGate(certificates, () => port.UseServerTls(Make(certificates, isForClients)));

    private static void Connect(IConnectionBuilder port, ClusterCertificates certificates)
    {
        if (certificates.SendsTls) port.UseClientTls(Make(certificates, isForClients: false));
    }

    private static TlsOptions Make(ClusterCertificates certificates, bool isForClients) => new()
    {
        LocalServerCertificateSelector = (_, _) => certificates.Own,
        HandshakeTimeout = ClusterCertificates.HandshakeTimeout,
        RemoteCertificateMode = RemoteCertificateMode.RequireCertificate,
        RemoteCertificateValidation = (certificate, chain, _) =>
            isForClients ? certificates.IsClient(certificate, chain) : certificates.IsNode(certificate, chain),
        OnAuthenticateAsServer = (_, tls) => certificates.Prepare((SslServerAuthenticationOptions)tls.SslServerAuthenticationOptions),
        OnAuthenticateAsClient = (_, tls) => certificates.Prepare((SslClientAuthenticationOptions)tls.SslClientAuthenticationOptions),
    };
}
