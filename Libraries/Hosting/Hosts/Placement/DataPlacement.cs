using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Metadata;
using Orleans.Placement.Rebalancing;
using Orleans.Placement.Repartitioning;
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
        services.Replace(ServiceDescriptor.Singleton(new Choice(IsWanted: true)));
        AddServices(services);
    }

    /// <summary>Adds the placement unless the application has, or will have, a placement of its own for all classes.</summary>
    public static void AddAsDefaultTo(IServiceCollection services)
    {
        // The resolvers themselves cannot be asked for, because they depend on the properties that this choice decides.
        services.TryAddSingleton(_ => new Choice(IsWanted: !HasOwnPlacement(services)));
        AddServices(services);
    }

    /// <summary>Whether a silo has called for this placement, also if its own one has won.</summary>
    public static bool IsAddedTo(IServiceProvider silo) => silo.GetService<Choice>() is not null;

    private static bool HasOwnPlacement(IServiceCollection services)
    {
        ILookup<Type, Type?> classes = services.Where(static service => !service.IsKeyedService)
            .ToLookup(static service => service.ServiceType, static service => service.ImplementationType);
        bool hasStrategy = !classes[typeof(PlacementStrategy)].SequenceEqual([typeof(ResourceOptimizedPlacement)]);
        bool hasResolver = classes[typeof(IPlacementStrategyResolver)].Any(static resolver =>
            resolver?.Assembly != typeof(PlacementStrategyResolver).Assembly && resolver?.Assembly != typeof(DataPlacement).Assembly);
        bool movesGrains = classes.Contains(typeof(IActivationRebalancer)) || classes.Contains(typeof(IImbalanceToleranceRule));
        return hasStrategy || hasResolver || movesGrains;
    }

    private static void AddServices(IServiceCollection services)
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

    private sealed record Choice(bool IsWanted);

    // A grain without such a state has no data to be near, and a move would lose what it keeps in memory.
    private sealed class Marker(Choice choice, IServiceProviderIsKeyedService services) : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (!choice.IsWanted || GrainClasses.IsOfOrleans(grainClass)) return;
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
