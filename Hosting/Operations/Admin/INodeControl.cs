namespace Quorleans.Hosting;

/// <summary>Stops and starts the nodes of a process without an application, for <see cref="AdminApi"/> and the operator's grain.</summary>
internal interface INodeControl
{
    /// <summary>The nodes of this process.</summary>
    IReadOnlyList<NodeStatus> Nodes { get; }

    /// <summary>Whether the process ends with its node. An abrupt stop then never returns, and only a supervisor starts nodes.</summary>
    bool EndsWithNode { get; }

    /// <inheritdoc cref="EmbeddedCluster.StopNodeAsync"/>
    Task StopNodeAsync(string node, bool abrupt, CancellationToken cancellationToken);

    /// <inheritdoc cref="EmbeddedCluster.StartNodeAsync"/>
    Task StartNodeAsync(string node, CancellationToken cancellationToken);
}
