using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.Clerk;

/// <summary>A connection to a cluster by the addresses of its gateways.</summary>
public sealed class ClerkConnectionOptions
{
    /// <summary>
    /// Gateways as <c>host:port</c>, with a DNS name or an IP address. One that is up is enough. The client learns the nodes' addresses
    /// from a silo, and uses those that it can reach, too.
    /// </summary>
    public IList<string> Gateways { get; } = [];

    /// <summary>The cluster id of the cluster's silos. Default: that of a cluster of the program <c>Quorleans.Silo</c>.</summary>
    public string ClusterId { get; set; } = OrleansIds.ClusterId;

    /// <summary>The service id of the cluster's silos. Default: that of a cluster of the program <c>Quorleans.Silo</c>.</summary>
    public string ServiceId { get; set; } = OrleansIds.ServiceId;

    /// <summary>
    /// The cluster's secret, for mutual TLS; several with commas during a rotation. An empty text means none. Default: null, which means
    /// <c>QuorleansOptions.Secret</c> for <c>options.Connect</c> without <see cref="Tls"/>, and otherwise none.
    /// </summary>
    public string? Secret { get; set; }

    /// <summary>
    /// A file with the <see cref="Secret"/>, instead of that option. A relative path begins at the current directory, as those of
    /// <see cref="Tls"/> do. A secret that is plainly not random is refused. Default: null.
    /// </summary>
    public string? SecretFile { get; set; }

    /// <summary>
    /// The files with the client's certificate, its key and the authority of the silos. With a <see cref="Secret"/> too, the files are for
    /// the gateways and the secret is for direct connections. Default: null, none.
    /// </summary>
    public TlsConfiguration? Tls { get; set; }

    /// <summary>
    /// The user, in a cluster that has users. It is sent only with TLS. Default: null, which means the environment variables
    /// <c>QUORLEANS_USER</c> and <c>QUORLEANS_PASSWORD</c>.
    /// </summary>
    public ClusterCredentials? Credentials { get; set; }

    /// <summary>
    /// Options of the Clerk. An option that keeps its default here has the value of the host's <c>Configure&lt;ClerkOptions&gt;</c>. The
    /// nodes, limits and shard function come from the cluster, unless they are set.
    /// </summary>
    public ClerkOptions Clerk { get; set; } = new();

    /// <summary>Checks the settings, and opens the certificates.</summary>
    /// <param name="inherited">The application's secret, for options with neither a secret nor certificate files.</param>
    /// <exception cref="ClusterException">The secret is too short, a file is missing or wrong, or the user's name is.</exception>
    internal ClientSecurity OpenSecurity((ClusterSecret? Secret, TlsMode Mode) inherited)
    {
        // The binder of configurations does not enforce required properties.
        if (Tls is { } files && Array.Exists([files.Authority, files.Certificate, files.Key], string.IsNullOrEmpty))
            throw Wrong($"{nameof(Tls)} needs the paths {nameof(files.Authority)}, {nameof(files.Certificate)} and {nameof(files.Key)}");
        if (Credentials is { } user && (string.IsNullOrEmpty(user.User) || user.User.Contains(':', StringComparison.Ordinal)))
            throw Wrong($"{nameof(Credentials)} needs a {nameof(user.User)} without a colon");
        (ClusterSecret? secret, TlsMode mode) = Secret is null && Tls is null && string.IsNullOrEmpty(SecretFile) ? inherited
            : (ClusterSecret.FromOptions(Secret is "" ? null : Secret, SecretFile, "", "The connection's option "), TlsMode.Require);
        return ClientSecurity.Open(secret, Tls, Credentials ?? ClusterCredentials.FromEnvironment(), mode);

        static ClusterException Wrong(string what) => new(ClusterError.Configuration, $"The connection's option {what}.");
    }
}
