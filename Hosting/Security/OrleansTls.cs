using System.Net.Security;
using Orleans.Configuration;
using Orleans.Connections.Security;

namespace Quorleans.Hosting;

/// <summary>TLS on the connections of Orleans: between silos, and between clients and gateways.</summary>
internal static class OrleansTls
{
    /// <summary>Secures a silo's ports. Only nodes may use the silo port; clients may use the gateway.</summary>
    public static void UseCertificates(this ISiloBuilder silo, ClusterCertificates certificates) => silo.Configure<SiloConnectionOptions>(options =>
    {
        options.ConfigureSiloInboundConnection(port => port.UseServerTls(Make(certificates, isForClients: false)));
        options.ConfigureSiloOutboundConnection(port => port.UseClientTls(Make(certificates, isForClients: false)));
        options.ConfigureGatewayInboundConnection(port => port.UseServerTls(Make(certificates, isForClients: true)));
    });

    /// <summary>Secures a client's connections to gateways, and adds its user to its calls.</summary>
    public static void UseCertificates(this IClientBuilder client, ClusterCertificates certificates, ClusterCredentials? credentials)
    {
        client.Configure<ClientConnectionOptions>(options => options.ConfigureConnection(port => port.UseClientTls(Make(certificates, isForClients: false))));
        if (credentials is not null) client.AddOutgoingGrainCallFilter(new ClientLogin(credentials));
    }

    private static TlsOptions Make(ClusterCertificates certificates, bool isForClients) => new()
    {
        LocalServerCertificateSelector = (_, _) => certificates.Own,
        LocalClientCertificateSelector = (_, _, _, _, _) => certificates.Own,
        RemoteCertificateMode = RemoteCertificateMode.RequireCertificate,
        RemoteCertificateValidation = (certificate, _, _) => isForClients ? certificates.IsClient(certificate) : certificates.IsNode(certificate),
        OnAuthenticateAsServer = static (_, tls) => ((SslServerAuthenticationOptions)tls.SslServerAuthenticationOptions).CertificateChainPolicy = ClusterCertificates.OfflinePolicy(),
        OnAuthenticateAsClient = static (_, tls) => ((SslClientAuthenticationOptions)tls.SslClientAuthenticationOptions).CertificateChainPolicy = ClusterCertificates.OfflinePolicy(),
    };
}
