using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>Stops and starts the nodes of an embedded cluster.</summary>
internal interface INodeAdmin
{
    /// <summary>The nodes and their states.</summary>
    Task<IReadOnlyList<NodeReport>> ListAsync(CancellationToken cancellationToken);

    /// <inheritdoc cref="ClusterNames.NodeOf"/>
    Task<string> FindNodeAsync(string name, CancellationToken cancellationToken) => Task.FromResult(name);

    /// <summary>Stops a node and waits until it is down.</summary>
    /// <param name="node">Its name.</param>
    /// <param name="abrupt">Whether to stop it without a hand-over and a flush, and to cut its connections.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    Task<NodeReport> StopAsync(string node, bool abrupt, CancellationToken cancellationToken);

    /// <summary>Starts a node and waits until it is up.</summary>
    Task<NodeReport> StartAsync(string node, CancellationToken cancellationToken);

    /// <summary>The state of the cluster, from one of its nodes.</summary>
    Task<ClusterOverview> GetOverviewAsync(CancellationToken cancellationToken);

    /// <summary>All events from a time on, in milliseconds since 1970.</summary>
    Task<EventList> GetEventsAsync(long sinceMs, CancellationToken cancellationToken);
}
