namespace Quorleans.Hosting;

/// <summary>The result of <see cref="StartStep.ListenForPeers"/>: the parts that respond to other nodes before the log is open.</summary>
/// <param name="Bootstrap">Has or awaits the cluster's description.</param>
/// <param name="Service">Responds to requests, also to those of this process.</param>
/// <param name="NodeList">Keeps the list of nodes up to date; null if that list is fixed.</param>
/// <param name="Server">Listens at the peer port; null if the node has none.</param>
/// <param name="Metrics">Reports the expiry of the certificates; null without TLS.</param>
internal sealed record PeerEndpoint(
    Bootstrapper Bootstrap, PeerService Service, NodeListWatcher? NodeList, PeerServer? Server, CertificateMetrics? Metrics)
    : IAsyncDisposable
{
    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        Metrics?.Dispose();
        return Server?.DisposeAsync() ?? ValueTask.CompletedTask;
    }
}
