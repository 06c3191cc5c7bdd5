using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>Names TLS as the cause when a cluster does not answer because of it.</summary>
internal static class TlsDiagnosis
{
    /// <summary>Tells the user how to give a secret or certificates.</summary>
    public const string Remedy = $"Use --secret-file, {ClusterSecret.Variable}, the options --tls-*, or a --config that names them";

    /// <summary>Throws if TLS keeps this process from every node that runs.</summary>
    /// <exception cref="ClientException">It does.</exception>
    public static Task CheckAsync(ClusterConfiguration cluster, CancellationToken cancellationToken) => ThrowAsync(
        ConfiguredDirectory.FindTlsProblemAsync(cluster, cluster.OpenClientCertificates(TimeProvider.System), Remedy, cancellationToken));

    /// <summary>Throws if TLS keeps this process from an HTTP port.</summary>
    /// <exception cref="ClientException">It does.</exception>
    public static Task CheckAsync(Endpoint port, ClusterCertificates? certificates, CancellationToken cancellationToken) =>
        ThrowAsync(FindProblemAsync(port, certificates, cancellationToken));

    /// <summary>Returns the reason if TLS keeps this process from an HTTP port, and null otherwise.</summary>
    public static Task<string?> FindProblemAsync(Endpoint port, ClusterCertificates? certificates, CancellationToken cancellationToken) =>
        TlsProbe.FindProblemAsync([port.ToDns()], certificates, arePeerPorts: false, Remedy, cancellationToken);

    private static async Task ThrowAsync(Task<string?> probe)
    {
        if (await probe is { } problem) throw new ClientException(problem);
    }
}
