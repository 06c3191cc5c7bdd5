using System.ComponentModel;
using Quorleans.GrainInterfaces;

namespace Quorleans.Grains.Placement;

/// <summary>
/// The base class of grains with <see cref="NodePlacementAttribute"/>. It refuses an activation on a silo that does not host the grain's node.
/// </summary>
/// <param name="silos">Finds the silos of nodes.</param>
/// <param name="silo">This silo.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract class NodeBoundGrain(SiloLocator silos, ILocalSiloDetails silo) : Grain, IGuardedGrain
{
    /// <summary>The grain's key: its group, if any, and its node.</summary>
    protected NodeGrainKey Key { get; private set; }

    /// <inheritdoc/>
    /// <exception cref="NodeUnavailableException">This silo does not host the grain's node. The caller had an old address, and its next call is
    /// placed again.</exception>
    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        Key = NodeGrainKey.Of(this.GetGrainId());
        bool isHere = silos.IsHostedBy(Key.Node, silo)
            // A silo is not active in its own view before it has joined. Until then only the node's name decides.
            && (!silos.TryFind(Key.Node, out SiloAddress? host) || host.Generation <= silo.SiloAddress.Generation);
        return isHere
            ? base.OnActivateAsync(cancellationToken)
            : throw NodeUnavailableException.NodeIsNotUp(Key.Node, $"{this.GetGrainId()} on silo {silo.Name} {silo.SiloAddress}");
    }
}
