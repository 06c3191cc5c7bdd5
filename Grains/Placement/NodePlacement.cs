using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Orleans.GrainDirectory;
using Orleans.Metadata;
using Orleans.Placement;

namespace Quorleans.Grains.Placement;

/// <summary>Places a grain only on the silo that hosts the node in its key. See <see cref="NodePlacementAttribute"/>.</summary>
/// <remarks>The name of this class is part of the wire format: silos publish it in their manifests.</remarks>
[Serializable, GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("Quorleans.HomePlacement")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NodePlacement : PlacementStrategy
{
    /// <summary>The only instance.</summary>
    public static NodePlacement Instance { get; } = new();

    /// <inheritdoc/>
    /// <remarks>The key names the grain's node, so no directory is needed, and no registration is lost with a silo.</remarks>
    public override bool IsUsingGrainDirectory => false;

    /// <inheritdoc/>
    /// <remarks>
    /// Sets all properties that keep the grain on its silo: the directory without entries, no migration, and no collection when idle. With Orleans'
    /// own directory, partition owners would keep the addresses of a lost silo.
    /// </remarks>
    public override void PopulateGrainProperties(
        IServiceProvider services, Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        base.PopulateGrainProperties(services, grainClass, grainType, properties);
        if (services.GetService<PlacementName>() is { IsOfFirstRelease: true })
            properties[WellKnownGrainTypeProperties.PlacementStrategy] = PlacementName.OfFirstRelease;
        new GrainDirectoryAttribute(NodeGrainDirectory.Name).Populate(services, grainClass, grainType, properties);
        new ImmovableAttribute(ImmovableKind.Any).Populate(services, grainClass, grainType, properties);
        new KeepAliveAttribute().Populate(services, grainClass, grainType, properties);
    }
}
