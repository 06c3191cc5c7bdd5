using System.ComponentModel;

namespace Quorleans.Clerk;

/// <summary>
/// Connections to the gateways of single nodes. An Orleans client connects to all gateways but sends all calls to a grain through the same one. If the silo behind that gateway
/// is paused or disconnected, these calls hang although the grain's silo is alive, until Orleans evicts the paused silo. With separate connections, a client calls each node through
/// the node's own gateway, and through another one if that is silent.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeGateways
{
    /// <summary>The connected gateways. The list only grows, because broken connections are restored.</summary>
    IReadOnlyList<NodeGateway> Open { get; }
}

/// <summary>A connection to one node's gateway.</summary>
/// <param name="Node">The node.</param>
/// <param name="Grains">Creates grain references whose calls use the connection.</param>
/// <param name="Connections">Counts its interruptions.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NodeGateway(string Node, IGrainFactory Grains, ConnectionWatch Connections);
