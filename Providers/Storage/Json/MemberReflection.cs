using System.Buffers.Binary;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Finds the members of a state's type, and the fields behind them.</summary>
internal static class MemberReflection
{
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
    private const byte Nop = 0x00, LoadThis = 0x02, LoadField = 0x7B, Return = 0x2A, StoreLocal = 0x0A, Branch = 0x2B, LoadLocal = 0x06;

    /// <summary>The fields and properties with Orleans' <c>[Id]</c>, including those of base classes.</summary>
    public static List<MemberInfo> WithId(Type type) => [.. Hierarchy(type)
        .SelectMany(static level => level.GetFields(Declared).Concat<MemberInfo>(level.GetProperties(Declared)))
        .Where(static member => member.IsDefined(typeof(IdAttribute), inherit: false))];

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

    private static MemberInfo BaseOf(MemberInfo member) => (member as PropertyInfo)?.GetMethod?.GetBaseDefinition() ?? member;

    private static IEnumerable<Type> Hierarchy(Type type) => type.BaseType is { } parent ? Hierarchy(parent).Append(type) : [type];
}
