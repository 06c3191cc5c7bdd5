using Microsoft.Extensions.Logging;

namespace Quorleans.Clerk;

/// <summary>The direct connections of this process's Clerks.</summary>
/// <param name="peers">Has the cluster's name, the addresses of the nodes, the certificates and the user.</param>
/// <param name="logger">Receives the reasons for refused connections; null for none.</param>
internal sealed class ClientConnections(IPeerDirectory peers, ILogger? logger = null) : INodeLinks, IDisposable
{
    // The pause grows to 3.2 s: a firewall may refuse every attempt, and meanwhile Orleans carries the calls.
    private const int MostDoublings = 5;

    private readonly ConnectionPool<ClientConnection> _pool = new(
        peers, new RefusalLog(TimeProvider.System) { Logger = logger }, MostDoublings,
        (target, cancellationToken) => ClientConnection.ConnectAsync(target, peers.Cluster ?? "", peers.Credentials, cancellationToken));

    /// <inheritdoc/>
    public INodeLink? Find(string node, int bytes) =>
        bytes < DirectConnection.MaximumBytes / 2 && peers.Cluster is not null ? _pool.Find(node) : null;

    /// <summary>Ends all connections.</summary>
    public void Dispose() => _pool.Dispose();
}
