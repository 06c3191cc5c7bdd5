using Quorleans.Clerk;
using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>The secret and the certificate files of a command line.</summary>
internal sealed record SecurityOptions
{
    /// <summary>The secret of <c>--secret-file</c>, which replaces that of a configuration file.</summary>
    public ClusterSecret? Secret { get; init; }

    /// <summary>The secret of the environment. A configuration file with a secret or certificates wins.</summary>
    public ClusterSecret? DefaultSecret { get; init; }

    /// <summary>The files of <c>--tls-ca</c>, <c>--tls-cert</c> and <c>--tls-key</c>.</summary>
    public TlsConfiguration? Files { get; init; }

    /// <summary>The user for a cluster that is named by addresses. Default: that of the environment.</summary>
    public ClusterCredentials? Credentials { get; init; } = ClusterCredentials.FromEnvironment();

    /// <summary>The secret for a cluster without a configuration file; null if there is none.</summary>
    public ClusterSecret? AnySecret => Secret ?? DefaultSecret;

    /// <summary>Opens the certificates.</summary>
    /// <param name="configuration">The result of <see cref="ReadConfiguration"/>; null for a cluster that is named by addresses.</param>
    /// <exception cref="ClientException">A file is missing or wrong.</exception>
    public ClientSecurity Open(ClusterConfiguration? configuration = null) => Explain(() =>
        configuration is null ? ClientSecurity.Open(AnySecret, Files, Credentials)
        : ClientSecurity.Open(
            configuration.Secret, Files ?? (configuration.SendsTls ? configuration.Tls : null), configuration.Credentials,
            configuration.TlsMode));

    /// <summary>Reads a configuration file, and applies these options to it.</summary>
    /// <remarks>The files replace those of the configuration. If it has none, they are for an application's own TLS.</remarks>
    /// <exception cref="ClientException">A file is missing or wrong.</exception>
    public ClusterConfiguration ReadConfiguration(string path, bool isPartial = false) => Explain(() =>
    {
        ClusterConfiguration cluster = ClusterConfigurationFile.Read(path, Secret, isPartial);
        if ((Secret ?? (cluster is { Secret: null, Tls: null } ? DefaultSecret : null)) is { } secret)
            cluster = cluster.WithSecret(secret, cluster.TlsMode);
        if (Files is not null) cluster = cluster.Tls is null ? cluster with { HasApplicationTls = true } : cluster with { Tls = Files };
        // Report a missing file now. Later it would look like a cluster that does not answer.
        if (cluster.Tls is not null) _ = cluster.OpenCertificates(TimeProvider.System);
        return cluster;
    });

    private static T Explain<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (ClusterException e)
        {
            throw ClientException.Usage(e.Message);
        }
    }
}
