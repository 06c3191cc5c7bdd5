using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Streams;

namespace Quorleans.Providers.Streams.Subscribers;

/// <summary>Whether a subscriber's grain class can get events.</summary>
internal enum ClassState
{
    /// <summary>A running silo has the class.</summary>
    Running,

    /// <summary>Only silos that are down have it. Its events wait.</summary>
    Down,

    /// <summary>Its silos have returned without it, or an operator has removed it from their records.</summary>
    Removed,

    /// <summary>Neither a running silo nor a record has had it since this silo started.</summary>
    Unknown,
}

/// <summary>The classes in the records of all silos.</summary>
/// <param name="Patterns">The namespace patterns of each class, once for each silo that has it.</param>
/// <param name="Ever">The classes that the records have had since this silo started.</param>
internal sealed record RecordedClasses(ILookup<GrainType, string[]> Patterns, HashSet<GrainType> Ever);

/// <summary>The grain classes of the cluster at one moment, and their implicit subscriptions.</summary>
internal sealed class SubscriberClasses
{
    // The key of an implicit subscriber whose real key cannot be derived. No call is sent to it.
    private static readonly IdSpan NoKey = IdSpan.Create("(the stream key does not fit)");
    private readonly IServiceProvider _services;
    private readonly IReadOnlyDictionary<GrainType, GrainBindings> _running;
    private readonly RecordedClasses _recorded;
    private readonly List<(GrainType Class, IStreamNamespacePredicate? Namespaces, string? Mapper)> _rules = [];

    /// <summary>Combines Orleans' view with the records, which only count for classes that no running silo has.</summary>
    public SubscriberClasses(IServiceProvider services, IReadOnlyDictionary<GrainType, GrainBindings> running, RecordedClasses recorded)
    {
        (_services, _running, _recorded) = (services, running, recorded);
        _rules.AddRange(
            from grain in running
            from binding in grain.Value.Bindings
            where binding.GetValueOrDefault(WellKnownGrainTypeProperties.BindingTypeKey)
                == WellKnownGrainTypeProperties.StreamBindingTypeValue
            select (grain.Key, PredicateOf(binding.GetValueOrDefault(WellKnownGrainTypeProperties.StreamBindingPatternKey)),
                binding.GetValueOrDefault(WellKnownGrainTypeProperties.StreamIdMapperKey)));
        _rules.AddRange(
            from grain in recorded.Patterns
            where !running.ContainsKey(grain.Key)
            from pattern in grain.SelectMany(static patterns => patterns).Distinct()
            select (grain.Key, PredicateOf(pattern), (string?)null));
    }

    /// <summary>Whether a subscriber stands for a class whose key type does not fit the stream's key.</summary>
    public static bool HasNoKey(GrainId subscriber) => subscriber.Key == NoKey;

    /// <summary>The class of a grain type, which for a generic grain has no type arguments.</summary>
    public static GrainType ClassOf(GrainType type) =>
        GenericGrainType.TryParse(type, out GenericGrainType generic) ? generic.GetUnconstructedGrainType().GrainType : type;

    /// <summary>Whether it was created from these objects.</summary>
    public bool IsMadeOf(object running, RecordedClasses recorded) =>
        ReferenceEquals(running, _running) && ReferenceEquals(recorded, _recorded);

    /// <summary>The state of a subscriber's class. Clients and grain services have none, and count as running.</summary>
    public ClassState StateOf(GrainType type)
    {
        if (type.IsClient() || type.IsSystemTarget()) return ClassState.Running;
        type = ClassOf(type);
        if (_running.ContainsKey(type)) return ClassState.Running;
        if (_recorded.Patterns.Contains(type)) return ClassState.Down;
        return _recorded.Ever.Contains(type) ? ClassState.Removed : ClassState.Unknown;
    }

    /// <summary>The classes that subscribe to a stream implicitly.</summary>
    public IEnumerable<GrainType> SubscribersOf(StreamId stream) => RulesOf(stream).Select(static rule => rule.Class).Distinct();

    /// <summary>The grain of a running class that subscribes to a stream implicitly; null if there is none.</summary>
    /// <param name="type">The class.</param>
    /// <param name="stream">The stream.</param>
    /// <param name="error">Null, or the reason why the result <see cref="HasNoKey"/>.</param>
    public GrainId? GrainOf(GrainType type, StreamId stream, out string? error)
    {
        error = null;
        if (!_running.TryGetValue(type, out GrainBindings? bindings)) return null;
        if (RulesOf(stream).Where(rule => rule.Class == type).Take(1).ToList() is not [var (_, _, mapper)]) return null;
        if (OwnStreams.AddresseeOf(stream) is { } addressee) return ClassOf(addressee.Type) == type ? addressee : null;
        try
        {
            IdSpan key = _services
                .GetRequiredKeyedService<IStreamIdMapper>(string.IsNullOrWhiteSpace(mapper) ? DefaultStreamIdMapper.Name : mapper)
                .GetGrainKeyId(bindings, stream);
            if (!key.AsSpan().IsEmpty) return GrainId.Create(type, key);
            error = "The key is empty.";
        }
        catch (Exception e)
        {
            error = e.Message;
        }

        return GrainId.Create(type, NoKey);
    }

    private static bool Matches(IStreamNamespacePredicate? predicate, string name)
    {
        // If this silo cannot tell, the events wait.
        try
        {
            return predicate?.IsMatch(name) ?? true;
        }
        catch (Exception)
        {
            return true;
        }
    }

    private IEnumerable<(GrainType Class, IStreamNamespacePredicate? Namespaces, string? Mapper)> RulesOf(StreamId stream) =>
        stream.GetNamespace() is var name && string.IsNullOrWhiteSpace(name) ? [] : _rules.Where(rule => Matches(rule.Namespaces, name));

    // Null if the predicate is a class that only other silos have.
    private IStreamNamespacePredicate? PredicateOf(string? pattern)
    {
        try
        {
            foreach (IStreamNamespacePredicateProvider provider in _services.GetServices<IStreamNamespacePredicateProvider>())
                if (provider.TryGetPredicate(pattern!, out IStreamNamespacePredicate? predicate)) return predicate;
            return null;
        }
        catch (Exception)
        {
            return null;
        }
    }
}
