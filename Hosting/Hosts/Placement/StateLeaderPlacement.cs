using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Runtime.Placement;
using Quorleans.Providers;

namespace Quorleans.Hosting;

/// <summary>The strategy of grains with <see cref="StateLeaderPlacementAttribute"/>.</summary>
internal sealed class StateLeaderPlacement : PlacementStrategy
{
    /// <summary>Registers the strategy with a silo.</summary>
    public static void AddTo(IServiceCollection services) => services.AddSingleton<IPlacementStrategyResolver, Resolver>()
        .AddKeyedSingleton<IPlacementDirector, StateLeaderDirector>(typeof(StateLeaderPlacement));

    /// <summary>Whether a running silo has a class with the attribute.</summary>
    public static bool IsUsed(IServiceProvider silo) => silo.GetRequiredService<IClusterManifestProvider>().Current.AllGrainManifests
        .Any(static manifest => manifest.Grains.Values.Any(StateLeaderPlacementAttribute.IsOn));

    private sealed class Resolver(IClusterManifestProvider manifests) : IPlacementStrategyResolver
    {
        public bool TryResolvePlacementStrategy(
            GrainType grainType, GrainProperties? properties, [NotNullWhen(true)] out PlacementStrategy? result)
        {
            // Orleans asks once, with the properties of any silo. In a rolling upgrade, that silo may lack the attribute.
            if (GenericGrainType.TryParse(grainType, out GenericGrainType generic))
                grainType = generic.GetUnconstructedGrainType().GrainType;
            if (manifests.LocalGrainManifest.Grains.TryGetValue(grainType, out GrainProperties? own)) properties = own;
            result = properties is not null && StateLeaderPlacementAttribute.IsOn(properties) ? new StateLeaderPlacement() : null;
            return result is not null;
        }
    }
}
