using System.Net;
using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>Names TLS as the cause when a cluster does not answer because of it.</summary>
internal static class TlsDiagnosis
{
    /// <summary>Throws if TLS keeps this process from every node that runs.</summary>
    /// <exception cref="ClientException">It does.</exception>
    public static Task CheckAsync(ClusterConfiguration cluster, CancellationToken cancellationToken) => CheckAsync(
        cluster.Nodes.Select(static node => new Endpoint(node.Host ?? node.Address.ToString(), node.Peer)),
        cluster.OpenClientCertificates(TimeProvider.System), cancellationToken);

    /// <summary>Throws if each of these ports that is open has TLS. For a process without certificates.</summary>
    /// <exception cref="ClientException">They have.</exception>
    public static Task CheckPlainAsync(IEnumerable<Endpoint> ports, CancellationToken cancellationToken) =>
        CheckAsync(ports, null, cancellationToken);

    private static async Task CheckAsync(IEnumerable<Endpoint> ports, ClusterCertificates? certificates, CancellationToken cancellationToken)
    {
        (Endpoint Port, bool IsOpen, string? Problem)[] all = await Task.WhenAll(ports.Select(async port =>
        {
            (bool isOpen, string? problem) = await TlsProbe.RunAsync(new DnsEndPoint(port.Host, port.Port), certificates, cancellationToken);
            return (port, isOpen, problem);
        }));
        (Endpoint Port, bool IsOpen, string? Problem)[] open = [.. all.Where(static one => one.IsOpen)];
        if (open.Length > 0 && Array.TrueForAll(open, static one => one.Problem is not null))
        {
            string remedy = certificates is null ? $". Use --secret-file, {ClusterSecret.Variable}, or a --config that names them" : "";
            throw new ClientException($"cannot connect to the node at {open[0].Port}: {open[0].Problem}{remedy}");
        }
    }
}
