using System.Reflection;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>The part of a value that must be the same in its copy.</summary>
internal enum ComparedBy
{
    /// <summary>Only its type. The application decides about values that have its converters or callbacks.</summary>
    None,

    /// <summary>The whole value, by <see cref="object.Equals(object)"/>.</summary>
    Equality,

    /// <summary>The members that are state.</summary>
    Members,

    /// <summary>All fields, because nothing tells which of them are state.</summary>
    Fields,

    /// <summary>The items of a collection.</summary>
    Items,
}

/// <summary>How <see cref="StateComparison"/> compares the values of one type.</summary>
/// <param name="Method">The part that it compares.</param>
/// <param name="Fields">The fields that it compares.</param>
/// <param name="IsUnordered">Whether a copy of the collection may have another order.</param>
internal sealed record ComparisonPlan(ComparedBy Method, FieldInfo[] Fields, bool IsUnordered = false)
{
    /// <summary>Chooses the comparison for a type.</summary>
    public static ComparisonPlan Of(Type type, StateModel model)
    {
        JsonContract contract = model.ResolveContract(type);
        bool hasEquality = model.OrleansConverterOf(type) is not null
            && type.GetMethod("Equals", [typeof(object)])?.DeclaringType != typeof(object);
        if (contract is JsonPrimitiveContract || hasEquality) return new(ComparedBy.Equality, []);
        bool isPair = type.IsGenericType && type.GetGenericTypeDefinition() == typeof(KeyValuePair<,>);
        if ((model.HasConverter(type) && !isPair) || contract.OnSerializedCallbacks.Count + contract.OnDeserializedCallbacks.Count > 0)
            return new(ComparedBy.None, []);
        if (contract is JsonArrayContract or JsonDictionaryContract)
        {
            // JSON has only the items of a collection, not the further members of an application's class.
            FieldInfo[] further = [.. MemberReflection.WithId(type).Select(MemberReflection.FieldOf).OfType<FieldInfo>()];
            return new(ComparedBy.Items, further, HasNoOrder(type, contract));
        }

        if (contract is not JsonObjectContract) return new(ComparedBy.None, []);
        bool isOpaque = StateModel.IsFramework(type) || (!type.IsDefined(typeof(GenerateSerializerAttribute), inherit: false)
            && Array.TrueForAll(model.MembersOf(type), static member => member.Role == MemberRole.Derived));
        return isOpaque ? new(ComparedBy.Fields, MemberReflection.Fields(type)) : new(ComparedBy.Members, []);
    }

    // The order of these collections depends on hash codes, or is unknown.
    private static bool HasNoOrder(Type type, JsonContract contract) => StateModel.IsFramework(type)
        ? type.Namespace == "System.Collections.Frozen"
            || type.Name is "ConcurrentDictionary`2" or "ConcurrentBag`1" or "ImmutableDictionary`2" or "ImmutableHashSet`1" or "Hashtable"
        : contract is JsonDictionaryContract || type.GetInterface("ISet`1") is not null;
}
