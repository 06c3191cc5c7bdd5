using System.Reflection;
using System.Runtime.Serialization;
using Newtonsoft.Json;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Finds the members that Orleans' generated serializer keeps. Each of them is stored, or its state is refused.</summary>
internal static class OrleansMembers
{
    /// <summary>The fields and properties that have an id, including those of base classes.</summary>
    /// <remarks>Besides <c>[Id]</c>, the parameters of a record have one, and so do properties with <c>GenerateFieldIds</c>.</remarks>
    public static List<MemberInfo> Of(Type type) => [.. MemberReflection.Hierarchy(type).SelectMany(DeclaredIn)];

    /// <summary>Whether a class itself has <c>[GenerateSerializer]</c>.</summary>
    public static bool HasSerializer(Type level) => level.IsDefined(typeof(GenerateSerializerAttribute), inherit: false);

    /// <summary>Whether a member has <c>[Id]</c>.</summary>
    public static bool HasId(MemberInfo member) => member.IsDefined(typeof(IdAttribute), inherit: false);

    /// <summary>Whether Json.NET may ignore a member only because of an attribute for data contracts.</summary>
    public static bool IsOnlyNoDataMember(MemberInfo member) =>
        Attribute.IsDefined(member, typeof(IgnoreDataMemberAttribute)) && !Attribute.IsDefined(member, typeof(JsonIgnoreAttribute));

    private static IEnumerable<MemberInfo> DeclaredIn(Type level)
    {
        MemberInfo[] members = [.. level.GetFields(MemberReflection.Declared), .. level.GetProperties(MemberReflection.Declared)];
        if (level == typeof(Exception)) return members.Where(static member => member.Name is "_message" or "_innerException");
        if (level.GetCustomAttribute<GenerateSerializerAttribute>(inherit: false) is not { } generated) return members.Where(HasId);
        bool isRecord = level.GetMethod("PrintMembers", MemberReflection.Declared, [typeof(System.Text.StringBuilder)]) is not null;
        string?[] parameters =
        [
            .. level.GetConstructors(MemberReflection.Declared).SelectMany(static constructor => constructor.GetParameters())
                .Where(parameter => isRecord || parameter.IsDefined(typeof(IdAttribute))).Select(static parameter => parameter.Name),
        ];

        // A class without ids gets them from a setting of its project.
        bool keepsAll = !members.Any(HasId) && (generated.GenerateFieldIds == GenerateFieldIds.PublicProperties || !isRecord);
        return members.Where(member => HasId(member) || (member is PropertyInfo { GetMethod.IsPublic: true } property
            && (keepsAll || parameters.Contains(member.Name, StringComparer.OrdinalIgnoreCase))
            && property.GetIndexParameters().Length == 0
            && (property.SetMethod is not null || MemberReflection.FieldOf(property)?.IsGenerated() == true)));
    }
}
