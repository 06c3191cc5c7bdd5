namespace Quorleans;

/// <summary>Reads the clocks of a store's nodes for a <see cref="ClusterClock"/>.</summary>
internal interface INodeClocks
{
    /// <summary>Lists the nodes; none if this machine's clock is the only one that can be asked.</summary>
    Task<IReadOnlyList<string>> ListAsync(CancellationToken cancellationToken);

    /// <summary>Reads a node's clock. It throws if the node does not answer.</summary>
    Task<DateTimeOffset> ReadAsync(string node, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>Lists the dead nodes that the autopilot has given up. They stay in the list of nodes, but have no vote.</summary>
    Task<IReadOnlyList<string>> ListDepartedAsync(CancellationToken cancellationToken);
}
