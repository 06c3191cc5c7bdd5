using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Metadata;
using Orleans.Runtime.Placement;
using Quorleans.Clerk;
using Quorleans.Providers;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Storage;

namespace Quorleans.Hosting;

/// <summary>The strategy of <c>UseQuorleansPlacement</c>. <see cref="GrainHomes"/> has its rule.</summary>
internal sealed class DataPlacement : PlacementStrategy
{
    // Not Orleans' property for placement: a silo without this strategy would fail all calls to the class.
    private const string Property = "quorleans-beside-data";

    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<ShardLeaders>();
        services.TryAddKeyedSingleton<IPlacementDirector, Director>(typeof(DataPlacement));
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IGrainPropertiesProvider, Marker>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IPlacementStrategyResolver, Resolver>());
        OrleansPrivates.Moves.AddTo(services);
        if (OrleansPrivates.Moves.IsPossible)
            services.TryAddEnumerable(ServiceDescriptor.Singleton<IActivationWorkingSetObserver, GrainMover>());
    }

    /// <summary>Whether a class has a state in the store, and no placement of its own.</summary>
    public static bool IsOn(GrainProperties grain) => grain.Properties.ContainsKey(Property)
        && !grain.Properties.ContainsKey(WellKnownGrainTypeProperties.PlacementStrategy) && !StateLeaderPlacementAttribute.IsOn(grain);

    /// <summary>Whether a running silo has such a class.</summary>
    public static bool IsUsed(IServiceProvider silo) => silo.GetRequiredService<IClusterManifestProvider>().Current.AllGrainManifests
        .Any(static manifest => manifest.Grains.Values.Any(IsOn));

    // A grain without such a state has no data to be near, and a move would lose what it keeps in memory.
    private sealed class Marker(IServiceProviderIsKeyedService services) : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (GrainClasses.IsOfOrleans(grainClass)) return;
            IEnumerable<string> providers = GrainClasses.DeclarationsOf(grainClass).Select(static state => state.Provider);
            if (providers.Any(name => services.IsKeyedService(typeof(RegisteredStorage), name))) properties[Property] = "1";
        }
    }

    private sealed class Resolver(IClusterManifestProvider manifests) : IPlacementStrategyResolver
    {
        public bool TryResolvePlacementStrategy(
            GrainType grainType, GrainProperties? properties, [NotNullWhen(true)] out PlacementStrategy? result)
        {
            properties = StateLeaderPlacement.OwnPropertiesOf(grainType, manifests) ?? properties;
            result = properties is not null && IsOn(properties) ? new DataPlacement() : null;
            return result is not null;
        }
    }

    private sealed class Director(ShardLeaders leaders, PlacementStrategy fallback, PlacementDirectorResolver directors)
        : IPlacementDirector
    {
        public Task<SiloAddress> OnAddActivation(PlacementStrategy strategy, PlacementTarget target, IPlacementContext context) =>
            Find(target, context) is { } home
                ? Task.FromResult(home)
                : directors.GetPlacementDirector(fallback).OnAddActivation(fallback, target, context);

        private SiloAddress? Find(PlacementTarget target, IPlacementContext context)
        {
            if (leaders.Look(out _) is not { IsSpread: true } homes) return null;
            SiloAddress[] compatible = context.GetCompatibleSilos(target);
            return IPlacementDirector.GetPlacementHint(target.RequestContextData, compatible)
                ?? homes.HomeOf(leaders.ShardOf(target.GrainIdentity), target.GrainIdentity.GetUniformHashCode(), compatible);
        }
    }
}
