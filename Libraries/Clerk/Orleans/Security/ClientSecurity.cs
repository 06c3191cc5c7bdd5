using Quorleans.Hosting;

namespace Quorleans.Clerk;

/// <summary>The certificates and the user of a client.</summary>
/// <param name="Gateways">The certificates for Orleans' gateways; null for none.</param>
/// <param name="Peers">The certificates for direct connections; null for none.</param>
/// <param name="Credentials">The user; null for none.</param>
internal sealed record ClientSecurity(ClusterCertificates? Gateways, ClusterCertificates? Peers, ClusterCredentials? Credentials)
{
    /// <summary>Whether the cluster checks the user of every grain call, and not only of calls to the store.</summary>
    public bool ChecksAllCalls { get; init; }

    /// <summary>The certificates with which the client connects to gateways; null if those connections have no TLS.</summary>
    public ClusterCertificates? GatewayTls => Gateways is { SendsTls: true } ? Gateways : null;

    /// <summary>Whether calls need <see cref="ClientLogin"/>: for a user, or for a secret that the gateways' TLS ignores.</summary>
    public bool NeedsLogin => Credentials is not null || (Peers?.Secret is not null && Gateways != Peers);

    /// <summary>Opens the certificates. With a secret and files, the files are for the gateways: an application has its own TLS.</summary>
    /// <exception cref="ClusterException">A file is missing or wrong.</exception>
    public static ClientSecurity Open(
        ClusterSecret? secret, TlsConfiguration? files, ClusterCredentials? credentials, TlsMode mode = TlsMode.Require)
    {
        ClusterCertificates? issued = secret is null ? null : new(secret, isNode: false, TimeProvider.System) { Mode = mode };
        ClusterCertificates? read = files is null ? null : new(files, TimeProvider.System);
        return new ClientSecurity(read ?? issued, issued ?? read, credentials);
    }
}
