using System.Collections.Concurrent;
using System.Reflection;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Describes the types of states. Its contracts are Json.NET's default ones, which Orleans' serializer uses.</summary>
/// <param name="converters">Orleans' converters.</param>
/// <param name="binary">Orleans' serializer for calls. It is the reference for the members that are state.</param>
/// <param name="names">Knows the types that Orleans allows.</param>
internal sealed class StateModel(JsonConverter[] converters, Serializer binary, StateTypeNames names) : DefaultContractResolver
{
    private readonly ConcurrentDictionary<JsonProperty, MemberInfo> _sources = [];
    private readonly ConcurrentDictionary<Type, StateMember[]> _members = [];
    private readonly ConcurrentDictionary<Type, CollectionShape?> _collections = [];
    private readonly ConcurrentDictionary<Type, ComparisonPlan> _plans = [];

    /// <summary>Orleans' serializer for calls.</summary>
    public Serializer Binary => binary;

    /// <summary>Whether a type belongs to .NET.</summary>
    public static bool IsFramework(Type type) =>
        type.Namespace is { } name && (name == "System" || name.StartsWith("System.", StringComparison.Ordinal));

    /// <summary>Whether Json.NET passes members to a constructor, instead of setting them in a new object.</summary>
    public static bool HasParameters(JsonObjectContract contract) =>
        contract.CreatorParameters.Count > 0 && (contract.OverrideCreator is not null || contract.DefaultCreator is null);

    /// <summary>Orleans' converter for a type, or null.</summary>
    public JsonConverter? OrleansConverterOf(Type type) => converters.FirstOrDefault(converter => converter.CanConvert(type));

    /// <summary>Whether any converter handles a type.</summary>
    public bool HasConverter(Type type) =>
        ResolveContract(type) is not { Converter: null, InternalConverter: null } || OrleansConverterOf(type) is not null;

    /// <summary>The description of a generic collection; null for other types.</summary>
    public CollectionShape? CollectionOf(Type type) =>
        _collections.GetOrAdd(type, static (type, model) => CollectionShape.Create(type, model), this);

    /// <summary>How values of a type are compared with their copies.</summary>
    public ComparisonPlan PlanOf(Type type) => _plans.GetOrAdd(type, ComparisonPlan.Of, this);

    /// <summary>The members of a type that has an object contract, without those that the application has excluded.</summary>
    public StateMember[] MembersOf(Type type) =>
        _members.GetOrAdd(Nullable.GetUnderlyingType(type) ?? type, static (type, model) => model.FindMembers(type), this);

    /// <summary>The members that each write stores, if a type is a struct whose parameterless constructor Json.NET skips.</summary>
    public IEnumerable<StateMember> InitializedOf(Type type) => !type.IsValueType || IsFramework(type) || type.GetConstructor([]) is null
        ? []
        : MembersOf(type).Where(static member => member is
        {
            Role: MemberRole.Stored, Setter: not null,
            Original: { ShouldSerialize: null, GetIsSpecified: null, DefaultValueHandling: null },
        });

    /// <summary>Whether the application has excluded a member, with <c>[JsonIgnore]</c> or <c>[NonSerialized]</c>.</summary>
    public bool IsExcluded(MemberInfo member) =>
        base.CreateProperty(member, MemberSerialization.Fields).Ignored && !OrleansMembers.IsOnlyNoDataMember(member);

    /// <summary>The fields that no member stores, if a class is allowed only as one of the <see cref="DeclaredTypes"/>.</summary>
    /// <remarks>Such a class has no ids that tell its state from its caches, so each field counts unless it is excluded.</remarks>
    public MemberInfo[] UnstoredFieldsOf(Type type)
    {
        FieldInfo?[] known =
        [
            .. ((JsonObjectContract)ResolveContract(type)).Properties.Where(static one => one.Ignored).Select(one => _sources[one])
                .Concat(MembersOf(type).Where(static one => one.Role == MemberRole.Stored).Select(static one => one.Info))
                .Select(MemberReflection.FieldOf),
        ];
        MemberInfo[] fields =
        [
            .. MemberReflection.Fields(type).Where(one => one.DeclaringType is { } owner && !IsFramework(owner)
                && !OrleansMembers.HasSerializer(owner) && !TransientFields.Contains(one)
                && !known.Any(one.IsSame) && !IsExcluded(MemberReflection.OwnerOf(one))),
        ];
        return fields.Length == 0 || names.IsAllowed(type) ? [] : fields;
    }

    /// <summary>Whether <see cref="Binary"/> has a codec for a type.</summary>
    public bool CanOrleansSerialize(Type type)
    {
        try
        {
            return binary.CanSerialize(type);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The codec of a member or a base class is missing.
            return false;
        }
    }

    /// <inheritdoc/>
    protected override JsonProperty CreateProperty(MemberInfo member, MemberSerialization memberSerialization)
    {
        JsonProperty property = base.CreateProperty(member, memberSerialization);
        _sources[property] = member;
        return property;
    }

    private StateMember[] FindMembers(Type type)
    {
        JsonObjectContract contract = (JsonObjectContract)ResolveContract(type);
        List<MemberInfo> ids = OrleansMembers.Of(type);
        (JsonProperty Property, MemberInfo Info, FieldInfo? Field)[] known = [.. contract.Properties.Select(property =>
        {
            MemberInfo info = _sources[property];
            return (property, info, MemberReflection.FieldOf(info));
        })];

        // A field belongs to one member. Further getters of it are derived.
        List<FieldInfo> taken = [.. known.Where(static member => member.Property is { Ignored: false, Readable: true, Writable: true })
            .Select(static member => member.Field).OfType<FieldInfo>()];
        List<MemberInfo> unnamed = [.. ids];
        List<StateMember> members = [];
        foreach ((JsonProperty property, MemberInfo info, FieldInfo? field) in known)
        {
            if (property.Ignored && IsExcluded(info)) unnamed.RemoveAll(id => id.IsSame(info) || (id.IsSame(field) && id.IsGenerated()));
            if (property.Ignored || !property.Readable) continue;
            bool isTaken = !property.Writable && taken.Exists(other => other.IsSame(field));
            StateMember member = Describe(contract, property, info, isTaken ? null : field, ids);
            members.Add(member);
            if (member.Role != MemberRole.Stored) continue;
            if (field is not null) taken.Add(field);
            member.HiddenNames.Add(HiddenName(info, ids));
            if (unnamed.Find(id => id.IsSame(field) && !id.IsSame(info)) is { } backing) member.HiddenNames.Add(HiddenName(backing, ids));
            unnamed.RemoveAll(id => IsHeldBy(id, info, field));
        }

        members.AddRange(DescribeHidden(unnamed, ids));
        InitialValues.Find(type, contract, members);
        return [.. members];
    }

    private static bool IsHeldBy(MemberInfo id, MemberInfo info, FieldInfo? field) =>
        id.IsSame(info) || id.IsSame(field) || (info is FieldInfo && info.IsSame(MemberReflection.FieldOf(id)));

    // A converter of a number or a time may round it on purpose.
    private static bool HasIdsWithin(Type type) => type.HasElementType
        ? HasIdsWithin(type.GetElementType()!)
        : OrleansMembers.Of(type).Count > 0 || type.GenericTypeArguments.Any(HasIdsWithin);

    private StateMember Describe(
        JsonObjectContract contract, JsonProperty property, MemberInfo info, FieldInfo? field, List<MemberInfo> ids)
    {
        bool hasSetter = property.Writable || info is PropertyInfo { SetMethod: not null };
        IValueProvider? setter = hasSetter ? property.ValueProvider : field is null ? null : CreateMemberValueProvider(field);
        bool isParameter = HasParameters(contract) && (contract.CreatorParameters.GetClosestMatchProperty(property.PropertyName!)
            ?? contract.CreatorParameters.GetClosestMatchProperty(info.Name)) is not null;

        // In a class with ids, they say which members are state. In another class, all automatic or settable members are.
        bool usesIds = ids.Exists(id => id.DeclaringType == info.DeclaringType && OrleansMembers.HasId(id));
        bool isKept = ids.Exists(id => IsHeldBy(id, info, field));
        bool isAutomatic = field is not null && (hasSetter || field.IsGenerated() || info is FieldInfo);
        bool isState = isKept || (field is not null && isParameter)
            || ((isAutomatic || property.Writable) && !usesIds && !IsFramework(info.DeclaringType!));
        bool isStored = property.Writable || (isState && setter is not null);
        return new StateMember(info, property)
        {
            Role = isStored ? MemberRole.Stored : isParameter ? MemberRole.Parameter : MemberRole.Derived,
            Setter = setter,
            IsParameter = isParameter,
            IsKept = isKept,
            IsCompared = isStored && isState
                && (property is { Converter: null, ItemConverter: null } || HasIdsWithin(property.PropertyType!)),
        };
    }

    private IEnumerable<StateMember> DescribeHidden(List<MemberInfo> hidden, List<MemberInfo> ids)
    {
        // A property and its override may both have an id.
        foreach (MemberInfo info in hidden.Where(one => hidden.Find(one.IsSame) == one))
        {
            JsonProperty property = CreateProperty(info, MemberSerialization.Fields);
            MemberInfo? target = info is PropertyInfo { SetMethod: not null } ? info : MemberReflection.FieldOf(info);
            if (IsExcluded(info) || target is null) continue;
            yield return new StateMember(info, property)
            {
                IsHidden = true,
                HiddenNames = { HiddenName(info, ids) },
                Role = MemberRole.Stored,
                Setter = CreateMemberValueProvider(target),
                IsKept = true,
                IsCompared = property.Converter is null || HasIdsWithin(property.PropertyType!),
            };
        }
    }

    // A derived class may repeat the name of a private member of its base class.
    private static string HiddenName(MemberInfo info, List<MemberInfo> ids) =>
        ids.Exists(id => id.Name == info.Name && !id.IsSame(info) && info.DeclaringType!.IsSubclassOf(id.DeclaringType!))
            ? $"{StateMember.HiddenMark}{info.DeclaringType!.Name}:{info.Name}"
            : StateMember.HiddenMark + info.Name;
}
