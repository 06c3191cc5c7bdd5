using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Connections.Security;

namespace Quorleans;

/// <summary>TLS on the connections that Orleans opens: from a client to gateways, and from a silo to other silos.</summary>
internal static class ClientTls
{
    /// <summary>Whether the application has called Orleans' <c>UseTls</c>.</summary>
    /// <typeparam name="T">The options of a client's or a silo's connections.</typeparam>
    public static bool HasUseTls<T>(IServiceProvider services)
        where T : class => FindUseTls<T>(services).Any();

    /// <summary>The options of each call of Orleans' <c>UseTls</c>; null where they cannot be found.</summary>
    /// <typeparam name="T">The options of a client's or a silo's connections.</typeparam>
    /// <remarks><c>UseTls</c> leaves no trace but the delegate with which it configures these options.</remarks>
    public static IEnumerable<TlsOptions?> FindUseTls<T>(IServiceProvider services)
        where T : class =>
        from configure in services.GetServices<IConfigureOptions<T>>().OfType<ConfigureNamedOptions<T>>()
        where configure.Action?.Method.Module == typeof(TlsOptions).Module
        let closure = configure.Action!.Target
        select closure?.GetType().GetFields().Select(field => field.GetValue(closure)).OfType<TlsOptions>().FirstOrDefault();

    /// <summary>Secures outgoing connections, unless the certificates' mode says otherwise. The peer must be a node.</summary>
    public static void Connect(IConnectionBuilder port, ClusterCertificates certificates)
    {
        if (certificates.SendsTls) port.UseClientTls(MakeOptions(certificates, acceptsClients: false));
    }

    /// <summary>Creates Orleans' options for either side of a connection.</summary>
    /// <param name="certificates">The certificates.</param>
    /// <param name="acceptsClients">Whether the peer may be a client; otherwise it must be a node.</param>
    public static TlsOptions MakeOptions(ClusterCertificates certificates, bool acceptsClients) => new()
    {
        LocalServerCertificateSelector = (_, _) => certificates.Own,
        HandshakeTimeout = ClusterCertificates.HandshakeTimeout,
        RemoteCertificateMode = RemoteCertificateMode.RequireCertificate,
        RemoteCertificateValidation = (certificate, chain, _) =>
            acceptsClients ? certificates.IsClient(certificate, chain) : certificates.IsNode(certificate, chain),
        OnAuthenticateAsServer = (_, tls) => certificates.Prepare((SslServerAuthenticationOptions)tls.SslServerAuthenticationOptions),
        OnAuthenticateAsClient = (_, tls) => certificates.Prepare((SslClientAuthenticationOptions)tls.SslClientAuthenticationOptions),
    };
}
