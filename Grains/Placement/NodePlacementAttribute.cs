using System.ComponentModel;
using Orleans.Placement;

namespace Quorleans.Grains.Placement;

/// <summary>
/// Binds a grain to the node in its key (<c>group/node</c> or <c>node</c>): it is activated only on that node's silo, never migrated
/// and never collected. Derive from <see cref="NodeBoundGrain"/>, which refuses an activation on another silo.
/// </summary>
/// <remarks>
/// Placement only finds addresses. Safety must not depend on it, because two silos may believe for a while that they host a node. The lock
/// of the data directory and the ids in every Raft message ensure safety.
/// </remarks>
[AttributeUsage(AttributeTargets.Class)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NodePlacementAttribute() : PlacementAttribute(NodePlacement.Instance);
