using System.Net.Security;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Connections.Security;

namespace Quorleans.Hosting;

/// <summary>TLS on the connections of Orleans: between silos, and between clients and gateways.</summary>
internal static class OrleansTls
{
    /// <summary>Secures a silo's ports. Only nodes may use the silo port; clients may use the gateway.</summary>
    public static void UseCertificates(this ISiloBuilder silo, ClusterCertificates certificates) =>
        silo.Services.AddOptions<SiloConnectionOptions>().Configure<ILogger<ClusterCertificates>>((options, logger) =>
        {
            certificates.Logger = logger;
            options.ConfigureSiloInboundConnection(port => port.UseServerTls(Make(certificates, isForClients: false)));
            options.ConfigureSiloOutboundConnection(port => port.UseClientTls(Make(certificates, isForClients: false)));
            options.ConfigureGatewayInboundConnection(port => port.UseServerTls(Make(certificates, isForClients: true)));
        });

    /// <summary>Secures a client's connections to gateways, and adds its user to its calls.</summary>
    public static void UseCertificates(this IClientBuilder client, ClusterCertificates certificates, ClusterCredentials? credentials)
    {
        client.Services.AddOptions<ClientConnectionOptions>().Configure<ILogger<ClusterCertificates>>((options, logger) =>
        {
            certificates.Logger = logger;
            options.ConfigureConnection(port => port.UseClientTls(Make(certificates, isForClients: false)));
        });
        if (credentials is not null) client.AddOutgoingGrainCallFilter(new ClientLogin(credentials));
    }

    private static TlsOptions Make(ClusterCertificates certificates, bool isForClients) => new()
    {
        LocalServerCertificateSelector = (_, _) => certificates.Own,
        RemoteCertificateMode = RemoteCertificateMode.RequireCertificate,
        RemoteCertificateValidation = (certificate, chain, _) =>
            isForClients ? certificates.IsClient(certificate, chain) : certificates.IsNode(certificate, chain),
        OnAuthenticateAsServer = (_, tls) => certificates.Prepare((SslServerAuthenticationOptions)tls.SslServerAuthenticationOptions),
        OnAuthenticateAsClient = (_, tls) => certificates.Prepare((SslClientAuthenticationOptions)tls.SslClientAuthenticationOptions),
    };
}
