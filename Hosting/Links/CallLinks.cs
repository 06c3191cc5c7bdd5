using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>The links of this process's Clerks. A cluster with certificates has none, because links are not encrypted.</summary>
/// <param name="peers">Has the nodes.</param>
internal sealed class CallLinks(PeerClient peers) : LinkRoutes<CallLink>(peers), INodeLinks
{
    /// <inheritdoc/>
    public INodeLink? Find(string node, int bytes) => Peers.AllowsLinks && bytes < PeerLink.MaximumBytes / 2 ? Find(node) : null;

    /// <inheritdoc/>
    /// <remarks>Up to 3.2 s: a firewall may refuse every attempt, and meanwhile Orleans carries the calls.</remarks>
    protected override int MostDoublings => 5;

    /// <inheritdoc/>
    protected override Task<CallLink?> ConnectAsync(Uri place, ConfiguredNode node, CancellationToken cancellationToken) =>
        CallLink.ConnectAsync(place, Peers.Configuration.Cluster, node.Name, TimeProvider.System, cancellationToken);
}
