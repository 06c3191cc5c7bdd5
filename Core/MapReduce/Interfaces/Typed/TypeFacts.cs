using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quorleans.MapReduce;

/// <summary>Reflection on the types of records, keys and values.</summary>
internal static class TypeFacts
{
    /// <summary>The instance members that a type declares itself.</summary>
    public const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>A name for messages, such as <c>List&lt;String&gt;</c>.</summary>
    public static string Name(Type type) =>
        type.IsGenericType ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(Name))}>" : type.Name;

    public static bool IsOfFramework(Type type) => $"{type.Namespace}.".StartsWith("System.", StringComparison.Ordinal);

    public static bool Is(Type type, Type definition) => type.IsGenericType && type.GetGenericTypeDefinition() == definition;

    /// <summary>Whether a type is a tuple, a key/value pair or anonymous. Such a type compares and prints all its parts.</summary>
    public static bool IsTuple(Type type) => IsOfFramework(type)
        ? typeof(ITuple).IsAssignableFrom(type) || Is(type, typeof(KeyValuePair<,>))
        : IsGenerated(type) && type.Name.Contains("AnonymousType", StringComparison.Ordinal);

    /// <summary>Whether the compiler has written a member, as it does for records.</summary>
    public static bool IsGenerated(MemberInfo? member) => member?.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false) == true;

    /// <summary>A type's base types below <see cref="object"/> and <see cref="ValueType"/>, and then the type itself.</summary>
    public static List<Type> WithBases(Type type)
    {
        List<Type> types = [];
        for (Type? at = type; at is not null && at != typeof(object) && at != typeof(ValueType); at = at.BaseType) types.Insert(0, at);
        return types;
    }

    /// <summary>The public properties and fields that can be read. Each kind is in the order of its declarations.</summary>
    public static List<MemberInfo> PublicMembers(Type type)
    {
        List<MemberInfo> members = [];
        foreach (Type part in WithBases(type))
        {
            foreach (MemberInfo member in InOrder<MemberInfo>([.. part.GetProperties(Own), .. part.GetFields(Own)]))
            {
                if (!IsReadable(member)) continue;
                members.RemoveAll(hidden => hidden.Name == member.Name);
                members.Add(member);
            }
        }

        return members;
    }

    /// <summary>Sorts the members of one type by their declarations. Reflection's own order may differ between processes.</summary>
    public static T[] InOrder<T>(T[] members)
        where T : MemberInfo
    {
        Array.Sort(members, static (left, right) => left.MetadataToken.CompareTo(right.MetadataToken));
        return members;
    }

    public static Type TypeOf(MemberInfo member) => member is PropertyInfo property ? property.PropertyType : ((FieldInfo)member).FieldType;

    public static object? ValueOf(MemberInfo member, object owner) =>
        member is PropertyInfo property ? property.GetValue(owner) : ((FieldInfo)member).GetValue(owner);

    private static bool IsReadable(MemberInfo member) => member is PropertyInfo property
        ? property is { GetMethod.IsPublic: true, PropertyType.IsByRefLike: false } && property.GetIndexParameters().Length == 0
        : ((FieldInfo)member).IsPublic;
}
