using System.Collections.Concurrent;
using System.Runtime.Serialization;
using Newtonsoft.Json;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Everything that the serializer has learned about the application's types. Hot Reload replaces it as a whole.</summary>
internal sealed class StateContracts
{
    private readonly ConcurrentDictionary<Type, ReadPlan> _plans = [];
    private readonly int _reloads = HotReload.Count;
    private readonly Lazy<StateContracts> _next;

    public StateContracts(
        JsonSerializerSettings orleans, Serializer binary, TypeManifestOptions manifest, TypeResolver resolver, bool isStrict)
    {
        IsStrict = isStrict;
        _next = new(() => new(orleans, binary, manifest, resolver, isStrict));
        Writing = new JsonSerializerSettings(orleans);
        Names = new StateTypeNames(orleans.SerializationBinder!);
        JsonConverter[] converters = [.. Writing.Converters.Select(static converter => new OrleansConverter(converter)), new JsonValues()];
        Model = new StateModel(converters, binary, Names);
        Aliases = new TypeAliases(manifest, resolver);
        // The contracts name the converters. Json.NET would search this list for each value.
        Writing.Converters = [];
        Writing.MaxDepth = StateJsonSerializer.MaxDepth;
        // The search for loops takes equal records for the same one. References resolve cycles, and MaxDepth ends the remaining ones.
        Writing.ReferenceLoopHandling = ReferenceLoopHandling.Serialize;
        Writing.EqualityComparer = ReferenceEqualityComparer.Instance;
        Reading = new(Writing) { ContractResolver = new ReadingContracts(Model, runsCallbacks: true) };
        ReadingWithoutCallbacks = new(Writing) { ContractResolver = new ReadingContracts(Model, runsCallbacks: false) };
        Writing.ContractResolver = new WritingContracts(Model);
        Plain = new PlainTypes(this);
        Shapes = new BuildShapes(this, manifest);
    }

    /// <summary>This instance, or its replacement after a Hot Reload.</summary>
    public StateContracts Current => _reloads == HotReload.Count ? this : _next.Value.Current;

    /// <summary>Whether only declarations may decide where a stored value belongs.</summary>
    public bool IsStrict { get; }

    public StateModel Model { get; }

    public StateTypeNames Names { get; }

    public TypeAliases Aliases { get; }

    public PlainTypes Plain { get; }

    public BuildShapes Shapes { get; }

    public JsonSerializerSettings Writing { get; }

    public JsonSerializerSettings Reading { get; }

    public JsonSerializerSettings ReadingWithoutCallbacks { get; }

    public ReadPlan PlanOf(Type type) => _plans.GetOrAdd(type, static (type, self) => new(type, self), this);

    /// <summary>Begins the list of a record's types.</summary>
    public WrittenTypes NewTypeList() => new(Names, Aliases, Model);

    /// <summary>Creates the serializer that writes one record.</summary>
    public JsonSerializer NewWriter(WrittenReferences references, WrittenTypes types)
    {
        JsonSerializer serializer = JsonSerializer.Create(Writing);
        (serializer.ReferenceResolver, serializer.SerializationBinder) = (references, types);
#pragma warning disable SYSLIB0050 // Json.NET passes nothing else to the callbacks of a contract.
        serializer.Context = new StreamingContext(default, references);
#pragma warning restore SYSLIB0050
        return serializer;
    }

    /// <summary>Prepares the search for the types of a record.</summary>
    public ReadTypes TypesOf(BinaryData json, Type state) => new(Names, Aliases, Model, json.ToMemory(), state);
}
