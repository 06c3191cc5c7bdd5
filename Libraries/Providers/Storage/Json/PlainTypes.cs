using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Proves once for each type that JSON loses nothing of it, so that <see cref="PlainWriter"/> need not read it back.</summary>
/// <remarks>
/// A class or struct is plain if each stored member is a field or an automatic property, no callback or setting changes its JSON, and its
/// constructor either has no parameters or only assigns them. A read then sets each field to the written value. The types of the members
/// are judged when a value occurs.
/// </remarks>
internal sealed class PlainTypes(StateContracts contracts)
{
    private static readonly Type[] Keys = [typeof(string), typeof(int), typeof(long), typeof(Guid)];
    private static readonly Type[] Sorted = [typeof(SortedDictionary<,>), typeof(SortedList<,>), typeof(SortedSet<>)];

    private static readonly Type[] Hashed =
    [
        typeof(Dictionary<,>), typeof(HashSet<>), typeof(ConcurrentDictionary<,>), typeof(ImmutableDictionary<,>),
        typeof(ImmutableHashSet<>),
    ];

    private readonly ConcurrentDictionary<Type, PlainType?> _types = [];
    private readonly ConcurrentDictionary<Type, PlainSlot> _states = [];
    private readonly ConcurrentDictionary<(Type State, Type Value), bool> _declared = [];

    // The types whose proof this thread has begun. The new objects of a class may contain their own kind.
    [ThreadStatic] private static HashSet<Type>? _proving;

    private StateModel Model => contracts.Model;

    /// <summary>The description of a type; null if it is not plain.</summary>
    public PlainType? Of(Type type) => _types.TryGetValue(type, out PlainType? known) ? known : TryProve(type);

    /// <summary>The place of a whole state.</summary>
    public PlainSlot SlotOf(Type state) => _states.GetOrAdd(state, static (type, all) => new(type, all), contracts);

    /// <summary>Whether the record of a state may name a type.</summary>
    public bool IsAllowedIn(Type state, PlainType type) => type.IsAllowed || _declared.GetOrAdd(
        (state, type.Named),
        static (key, it) => it.contracts.TypesOf(BinaryData.Empty, key.State).TryParse(it.contracts.Names.Format(key.Value)) == it.Read,
        (contracts, type.Read));

    /// <summary>Whether Json.NET gives the values of a type an <c>$id</c>.</summary>
    public bool HasId(Type type) => contracts.Writing.ContractResolver!.ResolveContract(type) is var contract
        && contract is JsonContainerContract && contract.Converter is not { CanWrite: true }
        && (contract.IsReference ?? contract is not JsonArrayContract);

    /// <summary>Whether an attribute may change how Json.NET converts a value.</summary>
    public static bool ChangesJson(CustomAttributeData one) => MemberReflection.Hierarchy(one.AttributeType).Any(static level =>
        level.Namespace is "Newtonsoft.Json" or "Newtonsoft.Json.Serialization" or "System.Runtime.Serialization"
        || level.Name is "DefaultValueAttribute" or "MetadataTypeAttribute");

    // The contract shows the whole effect of these attributes.
    private static bool IsUnderstood(CustomAttributeData one) =>
        one.AttributeType == typeof(JsonIgnoreAttribute) || one.AttributeType == typeof(JsonConverterAttribute)
        || (one.AttributeType == typeof(JsonPropertyAttribute)
            && one.NamedArguments.All(static argument => argument.MemberName == nameof(JsonPropertyAttribute.PropertyName)));

    private static bool IsPlainCollection(Type type, CollectionShape shape)
    {
        Type? open = type.IsGenericType ? type.GetGenericTypeDefinition() : null;
        Type key = shape.KeyType ?? shape.ItemType;

        // The default order of strings depends on the thread's culture.
        if (Hashed.Contains(open) || (Sorted.Contains(open) && key != typeof(string))) return Keys.Contains(key);
        return open == typeof(List<>) || open == typeof(LinkedList<>) || shape.FromList is not null
            || type.Name.StartsWith(StateTypeNames.CollectionExpression, StringComparison.Ordinal);
    }

    private static bool IsPlain(StateMember member)
    {
        if (member.Original is not { ShouldSerialize: null, GetIsSpecified: null } || member.HiddenNames.Contains(TypeAliases.Member))
            return false;
        if (!member.IsHidden && !member.JsonName.All(static one => char.IsLetterOrDigit(one) || one is '_' or '-')) return false;

        // A converter could change the initial object that it is given.
        if (member.Original.Converter is { } converter
            && !(converter is { CanRead: true, CanWrite: true } && (member.Type.IsValueType || member.Type == typeof(string))))
        {
            return false;
        }

        return member.Role == MemberRole.Derived || (member.Role == MemberRole.Stored && (member.Info is not PropertyInfo property
            || property.GetAccessors(nonPublic: true).All(static one => one.IsGenerated())
            || (property.SetMethod is null && MemberReflection.FieldOf(property)?.IsGenerated() == false)));
    }

    private PlainType? TryProve(Type type)
    {
        if (!(_proving ??= []).Add(type)) return null;
        try
        {
            return _types[type] = Prove(type);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Its constructor fails. The check of each write reports that.
            return _types[type] = null;
        }
        finally
        {
            _proving.Remove(type);
        }
    }

    private PlainType? Prove(Type named)
    {
        StateTypeNames names = contracts.Names;
        PlainType plain = new(named, JsonConvert.ToString(names.Format(named)))
        {
            HasAliases = contracts.Aliases.Within(named).Length > 0, HasId = HasId(named), IsAllowed = names.IsAllowed(named),
        };
        Type type = plain.Written;
        if (type.IsAbstract || Model.HasConverter(type) || Model.HasConverter(named)) return null;
        (string? assembly, string name) = StateTypeNames.Split(names.Format(named));
        if (plain.IsAllowed && names.BindToType(assembly, name) != StateTypeNames.Substitute(named)) return null;
        if (type == typeof(byte[])) return plain;
        if (Model.CollectionOf(plain.Read) is { } shape)
            return IsPlainCollection(type, shape) ? plain with { Collection = shape, Item = new(shape.ItemType, contracts) } : null;
        if (Model.ResolveContract(type) is not JsonObjectContract contract || !HasPlainMembers(type, contract)) return null;

        // A computed property may have the former name of a member that the record lacks.
        StateMember[] members = Model.MembersOf(type);
        bool needsAll = contracts.PlanOf(type).Defaults.Length > 0 || Array.Exists(members, static one => one.Role == MemberRole.Derived);
        plain = plain with
        {
            Members = Describe(named, members), Required = needsAll ? contracts.PlanOf(type).StoredCount : 0,
            Create = () => RuntimeHelpers.GetUninitializedObject(type), IsComparedByCodec = Model.PlanOf(type).CodecFields.Length > 0,
        };
        if (StateModel.HasParameters(contract)) return PlainConstructors.OnlyAssigns(type, members) ? plain : null;
        if (type.IsValueType) return type.GetConstructor([]) is null ? plain : null;
        if (contract.DefaultCreator is not { } create) return null;
        plain = plain with { Create = create, Prototype = create() };
        FilledObjects filled = new(this);
        return filled.TryAdd(plain.Prototype, plain) && filled.TryAdd(create(), plain) ? plain : null;
    }

    private bool HasPlainMembers(Type type, JsonObjectContract contract)
    {
        Type[] levels = [.. MemberReflection.Hierarchy(type).Skip(type.IsValueType ? 2 : 1)];
        FieldInfo[] fields = MemberReflection.Fields(type);
        bool isTuple = type.IsValueType && Array.TrueForAll(fields, static one => one.IsPublic);
        if (levels.Length == 0 || (levels.Any(StateModel.IsFramework) && !isTuple) || type.IsExplicitLayout) return false;
        if (ProtobufMessages.IsMessage(type) || contracts.PlanOf(type).NeverFits) return false;
        if (levels.Concat(type.GetInterfaces()).SelectMany(static level => level.GetMembers(MemberReflection.Declared).Append(level))
            .SelectMany(static member => member.CustomAttributes).Any(static one => ChangesJson(one) && !IsUnderstood(one))) return false;

        // Json.NET ignores case when it matches names.
        StateMember[] members = Model.MembersOf(type);
        string[] names = [.. contract.Properties.Select(static one => one.PropertyName!), .. members.SelectMany(one => one.HiddenNames)];
        if (names.Distinct(StringComparer.OrdinalIgnoreCase).Count() < names.Length || !members.All(IsPlain)) return false;

        // Each stored member needs a field of its own. Further fields, such as caches, must be of no interest to the check.
        FieldInfo?[] stored = [.. members.Where(one => one.Role == MemberRole.Stored).Select(one => MemberReflection.FieldOf(one.Info))];
        return fields.Count(one => stored.Any(one.IsSame)) == stored.Length
            && (stored.Length == fields.Length || Model.PlanOf(type) is { Method: ComparedBy.Members, Fields: [], CodecFields: [] });
    }

    private PlainMember[] Describe(Type type, StateMember[] members)
    {
        JsonObjectContract written = (JsonObjectContract)contracts.Writing.ContractResolver!.ResolveContract(type);
        JsonPropertyCollection read = ((JsonObjectContract)contracts.Reading.ContractResolver!.ResolveContract(type)).Properties;
        return
        [
            .. written.Properties.Where(static one => one is { Ignored: false, Readable: true })
                .Select(one => new PlainMember(Named(one.PropertyName!), written, one, read[one.PropertyName!], contracts)),
        ];

        StateMember Named(string name) => members.Single(member => member.JsonName == name || member.HiddenNames.Contains(name));
    }
}
