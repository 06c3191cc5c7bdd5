using System.ComponentModel;
using Orleans.Runtime.Placement;

namespace Quorleans.Grains.Placement;

/// <summary>Places grains with <see cref="NodePlacement"/> on the silo that hosts their node.</summary>
/// <param name="silos">Finds the silos of nodes.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NodePlacementDirector(SiloLocator silos) : IPlacementDirector
{
    /// <inheritdoc/>
    /// <exception cref="GrainInterfaces.NodeUnavailableException">No active silo hosts the node. Orleans does not retry after this exception, so the
    /// caller gets it immediately.</exception>
    /// <remarks>A placement hint, such as the target of a migration, is ignored.</remarks>
    public Task<SiloAddress> OnAddActivation(PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        string node = NodeGrainKey.Of(target.GrainIdentity).Node;
        return silos.TryFind(node, out SiloAddress? silo)
            ? Task.FromResult(silo)
            : Task.FromException<SiloAddress>(GrainInterfaces.NodeUnavailableException.NodeIsNotUp(node, target.GrainIdentity.ToString()));
    }
}
