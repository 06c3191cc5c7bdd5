using System.Collections.Concurrent;
using System.Reflection;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Describes the types of states. Its contracts are Json.NET's default ones, which Orleans' serializer uses.</summary>
/// <param name="converters">Orleans' converters.</param>
internal sealed class StateModel(JsonConverter[] converters) : DefaultContractResolver
{
    private readonly ConcurrentDictionary<JsonProperty, MemberInfo> _sources = [];
    private readonly ConcurrentDictionary<Type, StateMember[]> _members = [];
    private readonly ConcurrentDictionary<Type, CollectionShape?> _collections = [];
    private readonly ConcurrentDictionary<Type, ComparisonPlan> _plans = [];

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
        List<MemberInfo> ids = MemberReflection.WithId(type);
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
            if (property.Ignored) unnamed.RemoveAll(id => id.IsSame(info) || (id.IsSame(field) && id.IsGenerated()));
            if (property.Ignored || !property.Readable) continue;
            bool isTaken = !property.Writable && taken.Exists(other => other.IsSame(field));
            StateMember member = Describe(contract, property, info, isTaken ? null : field, ids);
            members.Add(member);
            if (member.Role != MemberRole.Stored) continue;
            if (field is not null) taken.Add(field);
            member.HiddenNames.Add(HiddenName(info, ids));
            if (unnamed.Find(id => id.IsSame(field) && !id.IsSame(info)) is { } backing) member.HiddenNames.Add(HiddenName(backing, ids));
            unnamed.RemoveAll(id => id.IsSame(info) || id.IsSame(field));
        }

        // With the other modes, the application has listed the members.
        if (contract.MemberSerialization == MemberSerialization.OptOut) members.AddRange(DescribeHidden(unnamed, ids));
        InitialValues.Find(type, contract, members);
        return [.. members];
    }

    private StateMember Describe(
        JsonObjectContract contract, JsonProperty property, MemberInfo info, FieldInfo? field, List<MemberInfo> ids)
    {
        bool hasSetter = property.Writable || info is PropertyInfo { SetMethod: not null };
        IValueProvider? setter = hasSetter ? property.ValueProvider : field is null ? null : CreateMemberValueProvider(field);
        bool isParameter = HasParameters(contract) && (contract.CreatorParameters.GetClosestMatchProperty(property.PropertyName!)
            ?? contract.CreatorParameters.GetClosestMatchProperty(info.Name)) is not null;

        // In a class with ids, they say which members are state. In another class, all automatic properties and public fields are.
        bool usesIds = ids.Exists(id => id.DeclaringType == info.DeclaringType);
        bool isAutomatic = field is not null && (hasSetter || field.IsGenerated() || info is FieldInfo);
        bool isState = ids.Exists(id => id.IsSame(info) || id.IsSame(field))
            || (field is not null && isParameter)
            || (isAutomatic && !usesIds && !IsFramework(info.DeclaringType!));
        bool isStored = property.Writable || (isState && setter is not null);
        return new StateMember(info, property)
        {
            Role = isStored ? MemberRole.Stored : isParameter ? MemberRole.Parameter : MemberRole.Derived,
            Setter = setter,
            IsParameter = isParameter,
            IsCompared = isStored && isState && property is { Converter: null, ItemConverter: null },
        };
    }

    private IEnumerable<StateMember> DescribeHidden(List<MemberInfo> hidden, List<MemberInfo> ids)
    {
        foreach (MemberInfo info in hidden)
        {
            JsonProperty property = CreateProperty(info, MemberSerialization.Fields);
            MemberInfo? target = info is PropertyInfo { SetMethod: not null } ? info : MemberReflection.FieldOf(info);
            if (property.Ignored || target is null) continue;
            yield return new StateMember(info, property)
            {
                IsHidden = true,
                HiddenNames = { HiddenName(info, ids) },
                Role = MemberRole.Stored,
                Setter = CreateMemberValueProvider(target),
                IsCompared = property.Converter is null,
            };
        }
    }

    // A derived class may repeat the name of a private member of its base class.
    private static string HiddenName(MemberInfo info, List<MemberInfo> ids) =>
        ids.Exists(id => id.Name == info.Name && !id.IsSame(info) && info.DeclaringType!.IsSubclassOf(id.DeclaringType!))
            ? $"{StateMember.HiddenMark}{info.DeclaringType!.Name}:{info.Name}"
            : StateMember.HiddenMark + info.Name;
}
