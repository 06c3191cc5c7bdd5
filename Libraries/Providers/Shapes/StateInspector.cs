using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Metadata;
using Orleans.Storage;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Shapes;

/// <summary>Reads stored states of one scope as the grains of a build would.</summary>
/// <param name="services">The build's services.</param>
/// <param name="providers">Its providers with this scope; none for a provider that is created at run time.</param>
/// <param name="catalog">The scope's catalog.</param>
internal sealed class StateInspector(IServiceProvider services, string[] providers, ShapeCatalog catalog)
{
    private const int MostReaders = 10_000;
    private readonly GrainClasses _grains = services.GetRequiredService<GrainClasses>();
    private readonly Dictionary<(GrainType, string), Reader> _readers = [];
    private BuildHistory? _history;

    private delegate IEnumerable<ClassChange>? Reader(BinaryData content);

    /// <summary>The changes that a state meets; null if its class is unknown.</summary>
    public IEnumerable<ClassChange>? Inspect(StateEntry state, ReadOnlyMemory<byte> content)
    {
        try
        {
            if (_readers.Count == MostReaders) _readers.Clear();
            if (!_readers.TryGetValue((state.Grain.Type, state.Name), out Reader? read))
                _readers[(state.Grain.Type, state.Name)] = read = ReaderOf(state.Grain.Type, state.Name);
            return read(new BinaryData(content));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return [new(ClassProblemKind.Unreadable, e.Message) { Source = $"{state.Grain.Type}/{state.Name}" }];
        }
    }

    private IGrainStorageSerializer SerializerOf(string provider) =>
        services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>().Get(provider).GrainStorageSerializer;

    private Reader ReaderOf(GrainType type, string name)
    {
        if (!_grains.All.TryGetValue(GrainShape.NameOf(type), out Type? grain)) return _ => [ClassChange.WithoutClass(type.ToString()!)];
        if (grain.IsGenericTypeDefinition && services.GetRequiredService<GrainClassMap>().TryGetGrainClass(type, out Type? closed))
            grain = closed;
        foreach ((string declared, string provider, Type state) in GrainClasses.StatesOf(grain))
        {
            if (declared != name || !providers.Contains(provider)) continue;
            return (Reader)new Func<IGrainStorageSerializer, Reader>(ReaderOf<object>).Method.GetGenericMethodDefinition()
                .MakeGenericMethod(state).Invoke(this, [SerializerOf(provider)])!;
        }

        if (catalog.StateOf(type, name) is not null) return _ => [ClassChange.Undeclared(grain, name)];
        AbandonedStates abandoned = new(grain, catalog.FindGrain(GrainShape.NameOf(type)), services);

        // The states of journals, transactions, subscriptions and tenants name their classes themselves.
        Reader? any = providers.Select(SerializerOf).DefaultIfEmpty(services.GetRequiredService<StateJsonSerializer>())
            .OfType<StateJsonSerializer>().Select(ReaderOf<object>).FirstOrDefault();
        return content =>
        {
            if (abandoned.Inspect(name, content) is { } change) return [change];
            return content.ToMemory().Span.StartsWith("{\"$"u8) ? any?.Invoke(content) : null;
        };
    }

    private Reader ReaderOf<T>(IGrainStorageSerializer serializer)
    {
        if (serializer is not StateJsonSerializer own)
        {
            return content =>
            {
                serializer.Deserialize<T>(content);
                return [];
            };
        }

        BuildHistory history = _history ??= new(own.Contracts.Shapes, catalog, providers.SelectMany(_grains.StoredIn));
        HashSet<Type> within = history.Shapes.Within([typeof(T)], out bool isCut);
        if (isCut) return content => [.. own.Inspect<T>(content, history, isSuspect: true), ClassChange.TooManyTypes(typeof(T))];
        bool isSuspect = within.Count == 0 || within.Any(type => history.Of(type)!.FindDangers().Any() || history.Of(type)!.Own.Members
            .Any(static member => member.Type.Name.Contains("System.Object", StringComparison.Ordinal)));
        return content => own.Inspect<T>(content, history, isSuspect);
    }
}
