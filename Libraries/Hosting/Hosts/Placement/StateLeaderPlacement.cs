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

    /// <summary>This silo's properties of a class. Orleans asks a resolver once, with those of any silo, which may be older.</summary>
    public static GrainProperties? OwnPropertiesOf(GrainType type, IClusterManifestProvider manifests)
    {
        if (GenericGrainType.TryParse(type, out GenericGrainType generic)) type = generic.GetUnconstructedGrainType().GrainType;
        return manifests.LocalGrainManifest.Grains.GetValueOrDefault(type);
    }

    private sealed class Resolver(IClusterManifestProvider manifests) : IPlacementStrategyResolver
    {
        public bool TryResolvePlacementStrategy(
            GrainType grainType, GrainProperties? properties, [NotNullWhen(true)] out PlacementStrategy? result)
        {
            properties = OwnPropertiesOf(grainType, manifests) ?? properties;
            result = properties is not null && StateLeaderPlacementAttribute.IsOn(properties) ? new StateLeaderPlacement() : null;
            return result is not null;
        }
    }
}
