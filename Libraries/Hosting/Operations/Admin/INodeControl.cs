namespace Quorleans.Hosting;

/// <summary>
/// The nodes of a process without an application. The server runs them, and <see cref="AdminApi"/> and <see cref="OperatorGrain"/> stop
/// and start single ones.
/// </summary>
internal interface INodeControl : IAsyncDisposable
{
    /// <summary>The nodes of this process.</summary>
    IReadOnlyList<NodeStatus> Nodes { get; }

    /// <summary>Whether the process ends with its node. An abrupt stop then never returns, and only a supervisor starts nodes.</summary>
    bool EndsWithNode { get; }

    /// <inheritdoc cref="EmbeddedCluster.GetServices"/>
    IServiceProvider? GetServices(string node);

    /// <summary>Starts all nodes, and ends when their silos are members of the cluster.</summary>
    Task StartAsync(CancellationToken cancellationToken);

    /// <inheritdoc cref="EmbeddedCluster.StopAsync"/>
    Task StopAsync(CancellationToken cancellationToken);

    /// <inheritdoc cref="EmbeddedCluster.StopNodeAsync"/>
    Task StopNodeAsync(string node, bool abrupt, CancellationToken cancellationToken);

    /// <inheritdoc cref="EmbeddedCluster.StartNodeAsync"/>
    Task StartNodeAsync(string node, CancellationToken cancellationToken);
}
