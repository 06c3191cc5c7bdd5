using System.Reflection;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>The part of a value that must be the same in its copy.</summary>
internal enum ComparedBy
{
    /// <summary>Only its type.</summary>
    None,

    /// <summary>The whole value, by <see cref="object.Equals(object)"/>.</summary>
    Equality,

    /// <summary>The members that are state, and the listed fields.</summary>
    Members,

    /// <summary>The listed fields and properties, because the JSON does not show which members it has.</summary>
    Fields,

    /// <summary>The items of a collection.</summary>
    Items,
}

/// <summary>How <see cref="StateComparison"/> compares the values of one type.</summary>
/// <param name="Method">The part that it compares.</param>
/// <param name="Fields">The fields and properties that it compares.</param>
/// <param name="IsUnordered">Whether a copy of the collection may have another order.</param>
internal sealed record ComparisonPlan(ComparedBy Method, MemberInfo[] Fields, bool IsUnordered = false)
{
    /// <summary>
    /// The fields of a type that Orleans serializes by other code than its own, such as a surrogate. Only that code knows
    /// which of them are state. Empty for other types.
    /// </summary>
    public MemberInfo[] CodecFields { get; init; } = [];

    /// <summary>Whether the type has an <c>[OnDeserialized]</c> method, which may change a copy on purpose.</summary>
    public bool HasCallback { get; init; }

    /// <summary>Chooses the comparison for a type.</summary>
    public static ComparisonPlan Of(Type type, StateModel model)
    {
        JsonContract contract = model.ResolveContract(type);
        bool hasEquality = model.OrleansConverterOf(type) is not null
            && type.GetMethod("Equals", [typeof(object)])?.DeclaringType != typeof(object);
        bool isPrimitive = contract is JsonPrimitiveContract && !OrleansMembers.HasSerializer(type);
        if (isPrimitive || type.IsEnum || hasEquality || ProtobufMessages.IsMessage(type)) return new(ComparedBy.Equality, []);

        // [OnSerialized] changes the state itself after it was written.
        if (model.OrleansConverterOf(type) is not null || contract.OnSerializedCallbacks.Count > 0) return new(ComparedBy.None, []);
        ComparisonPlan plan = Of(type, contract, model) with { HasCallback = contract.OnDeserializedCallbacks.Count > 0 };
        bool isComplete = plan.Method == ComparedBy.Items || type.IsAssignableTo(typeof(Exception));
        MemberInfo[] foreign = isComplete ? [] :
        [
            .. MemberReflection.Fields(type).Except(plan.Fields).Where(field => !StateModel.IsFramework(field.DeclaringType!)
                && !OrleansMembers.HasSerializer(field.DeclaringType!) && !model.IsExcluded(MemberReflection.OwnerOf(field))),
        ];
        return foreign.Length > 0 && model.CanOrleansSerialize(type) ? plan with { CodecFields = foreign } : plan;
    }

    private static ComparisonPlan Of(Type type, JsonContract contract, StateModel model)
    {
        MemberInfo[] kept = [.. OrleansMembers.Of(type).Where(member => !model.IsExcluded(MemberReflection.OwnerOf(member)))];
        bool isPair = type.IsGenericType && type.GetGenericTypeDefinition() == typeof(KeyValuePair<,>);
        bool hasConverter = model.HasConverter(type) && !isPair;

        // JSON has only the items of a collection, not the further members of an application's class.
        if (!hasConverter && contract is JsonArrayContract or JsonDictionaryContract)
            return new(ComparedBy.Items, kept, HasNoOrder(type, contract));
        if (hasConverter || contract is not JsonObjectContract) return new(kept.Length > 0 ? ComparedBy.Fields : ComparedBy.None, kept);
        bool isOpaque = StateModel.IsFramework(type) || (!OrleansMembers.HasSerializer(type)
            && Array.TrueForAll(model.MembersOf(type), static member => member.Role == MemberRole.Derived));
        if (!isOpaque) return new(ComparedBy.Members, model.UnstoredFieldsOf(type));
        return new(ComparedBy.Fields, [.. MemberReflection.Fields(type).Where(field => MayHoldData(field, model))]);
    }

    private static bool MayHoldData(FieldInfo field, StateModel model)
    {
        if (StateModel.IsFramework(field.DeclaringType!)) return true;
        return !TransientFields.Contains(field) && !model.IsExcluded(MemberReflection.OwnerOf(field));
    }

    // The order of these collections depends on hash codes, or is unknown.
    private static bool HasNoOrder(Type type, JsonContract contract) => StateModel.IsFramework(type)
        ? type.Namespace == "System.Collections.Frozen"
            || type.Name is "ConcurrentDictionary`2" or "ConcurrentBag`1" or "ImmutableDictionary`2" or "ImmutableHashSet`1" or "Hashtable"
        : contract is JsonDictionaryContract || type.GetInterface("ISet`1") is not null;
}
