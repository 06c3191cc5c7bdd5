using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Metadata;
using Orleans.Serialization.Serializers;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Rewriting;

/// <summary>Finds the running build's classes for the states in a provider's scope, which other providers may share. Thread-safe.</summary>
internal sealed class StateClasses(IServiceProvider services, string provider)
{
    private const int MostStates = 10_000;
    private readonly GrainClasses _grains = services.GetRequiredService<GrainClasses>();
    private readonly ConcurrentDictionary<(GrainType, string), StateClass?> _known = [];

    /// <summary>The build's grain class of a type, or null.</summary>
    public Type? GrainOf(GrainType type) =>
        !_grains.All.TryGetValue(GrainShape.NameOf(type), out Type? grain) ? null
        : !grain.IsGenericTypeDefinition ? grain
        : services.GetRequiredService<GrainClassMap>().TryGetGrainClass(type, out Type? closed) ? closed : null;

    /// <summary>The class of a state; null if no grain of this build reads it.</summary>
    public StateClass? Find(GrainType type, string name)
    {
        if (_known.TryGetValue((type, name), out StateClass? known)) return known;
        if (_known.Count >= MostStates) _known.Clear();
        return _known[(type, name)] = Create(type, name);
    }

    /// <summary>The build's <see cref="GrainShape.Readings"/> of a grain class.</summary>
    public Dictionary<string, StateReading?> ReadingsOf(Type grain) => GrainClasses.DeclarationsOf(grain)
        .Select(static state => state.Provider).Append(provider).Distinct().Where(SharesScope)
        .SelectMany(name => StateReading.Of(grain, name, ContractsOf(name), OptionsOf(name).MigrateFrom))
        .DistinctBy(static entry => entry.Key).ToDictionary();

    /// <summary>A catalog in which this build is the deployed one. During a rolling upgrade, the stored one describes another.</summary>
    /// <param name="stored">The stored catalog.</param>
    /// <param name="isWanted">Selects grain types by their names.</param>
    public ShapeCatalog Overlay(ShapeCatalog stored, Func<string, bool> isWanted)
    {
        (List<GrainShape> grains, List<ClassShape> classes) = ([], []);
        foreach ((string type, Type grain) in _grains.All.Where(one => isWanted(one.Key)))
        {
            GrainShape? known = stored.FindGrain(type);
            Dictionary<string, TypeShape> states = new(known?.States ?? []);
            foreach ((string? name, string owner, Type state) in GrainClasses.DeclarationsOf(grain).Where(one => SharesScope(one.Provider)))
            {
                if (state.ContainsGenericParameters || ContractsOf(owner)?.Shapes is not { } shapes) continue;
                if (name is not null) states[name] = shapes.TypeOf(state);
                classes.AddRange(shapes.Within(state).Select(one => shapes.Of(one)! with { First = long.MaxValue, Last = long.MaxValue }));
            }

            grains.Add(new(type, known?.Keys ?? GrainShape.KeysOf(grain), states)
            {
                Readings = StateReading.Merge(known?.Readings, ReadingsOf(grain)),
            });
        }

        return new([.. grains.UnionBy(stored.Grains, static grain => grain.Type)], [.. stored.Classes, .. classes.Distinct()]);
    }

    private StateClass? Create(GrainType type, string name)
    {
        if (GrainOf(type) is not { } grain) return null;
        (string? declared, string owner, Type state) =
            GrainClasses.StatesOf(grain).Where(one => one.Name == name).OrderBy(one => !SharesScope(one.Provider)).FirstOrDefault();

        // The states of journals, transactions and factories name their classes themselves.
        if (declared is null) (owner, state) = (provider, typeof(object));
        return SharesScope(owner) && (declared is not null || ContractsOf(owner) is not null)
            ? StateClass.Create(state, OptionsOf(owner), services.GetRequiredService<IActivatorProvider>())
            : null;
    }

    private bool SharesScope(string other) => Equals(OptionsOf(other).ClerkKey, OptionsOf(provider).ClerkKey)
        && services.GetKeyedService<StateIndexes>(other)?.Scope == services.GetRequiredKeyedService<StateIndexes>(provider).Scope;

    private StateContracts? ContractsOf(string name) => (OptionsOf(name).GrainStorageSerializer as StateJsonSerializer)?.Contracts;

    private QuorleansGrainStorageOptions OptionsOf(string name) =>
        services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>().Get(name);
}
