using System.Buffers.Binary;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Finds the members of a state's type, and the fields behind them.</summary>
internal static class MemberReflection
{
    /// <summary>Selects the instance members that one class declares.</summary>
    public const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private const byte Nop = 0x00, LoadThis = 0x02, LoadField = 0x7B, Return = 0x2A, StoreLocal = 0x0A, Branch = 0x2B, LoadLocal = 0x06;

    /// <summary>All instance fields, including those of base classes.</summary>
    public static FieldInfo[] Fields(Type type) => [.. Hierarchy(type).SelectMany(static level => level.GetFields(Declared))];

    /// <summary>The field that holds a member's value; null if the getter computes the value.</summary>
    public static FieldInfo? FieldOf(MemberInfo member)
    {
        if (member is not PropertyInfo { DeclaringType: { } owner } property) return member as FieldInfo;
        if (owner.GetField($"<{property.Name}>k__BackingField", Declared) is { } automatic) return automatic;

        // Only the getter's code proves that "Items => _items" returns the field unchanged. A naming convention would not.
        ReadOnlySpan<byte> code = property.GetMethod?.GetMethodBody()?.GetILAsByteArray();
        ReadOnlySpan<byte> token = code switch
        {
            [LoadThis, LoadField, _, _, _, _, Return] => code[2..],
            [Nop, LoadThis, LoadField, _, _, _, _, StoreLocal, Branch, 0, LoadLocal, Return] => code[3..],
            _ => [],
        };
        if (token.IsEmpty) return null;
        FieldInfo? field = owner.Module.ResolveField(BinaryPrimitives.ReadInt32LittleEndian(token), owner.GetGenericArguments(), null);
        return property.PropertyType.IsAssignableFrom(field?.FieldType) ? field : null;
    }

    /// <summary>Whether two members are the same, or one overrides the other.</summary>
    public static bool IsSame(this MemberInfo member, MemberInfo? other) =>
        other is not null && BaseOf(member).HasSameMetadataDefinitionAs(BaseOf(other));

    /// <summary>Whether the compiler has added the member.</summary>
    public static bool IsGenerated(this MemberInfo member) => member.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false);

    /// <summary>The automatic property of a backing field; any other member itself.</summary>
    public static MemberInfo OwnerOf(MemberInfo member) =>
        member.Name is ['<', ..] ? member.DeclaringType!.GetProperty(NameOf(member), Declared) ?? member : member;

    /// <summary>The name of a member in the source code.</summary>
    public static string NameOf(MemberInfo member) =>
        member.Name is ['<', ..] ? member.Name[1..member.Name.IndexOf('>', StringComparison.Ordinal)] : member.Name;

    /// <summary>Reads a field or property.</summary>
    public static object? GetValue(this MemberInfo member, object target) =>
        member is FieldInfo field ? field.GetValue(target) : ((PropertyInfo)member).GetValue(target);

    /// <summary>A type after all of its base classes.</summary>
    public static IEnumerable<Type> Hierarchy(Type type) => type.BaseType is { } parent ? Hierarchy(parent).Append(type) : [type];

    private static MemberInfo BaseOf(MemberInfo member) => (member as PropertyInfo)?.GetMethod?.GetBaseDefinition() ?? member;
}
