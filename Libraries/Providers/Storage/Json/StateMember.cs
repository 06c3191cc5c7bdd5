using System.Reflection;
using System.Runtime.CompilerServices;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>How a member gets its value when a state is read.</summary>
internal enum MemberRole
{
    /// <summary>It is computed from other members, or is not part of the state. Its value in the record is skipped.</summary>
    Derived,

    /// <summary>It is set, or passed to the constructor.</summary>
    Stored,

    /// <summary>It cannot be set, and a parameter of the constructor has its name.</summary>
    Parameter,

    /// <summary>It is not set, but the collection or object that it returns is filled, as Orleans' serializer does it.</summary>
    Filled,
}

/// <summary>The value that a member of a new object has.</summary>
internal enum InitialValue
{
    /// <summary>Null, a string or a value type.</summary>
    None,

    /// <summary>An object that belongs to this member alone, and so may be changed.</summary>
    Own,

    /// <summary>An object that others may have, too, such as a static default; or a new one for each call of the getter.</summary>
    Foreign,
}

/// <summary>A field or property of a state.</summary>
/// <param name="info">The field or property.</param>
/// <param name="original">Its description by Json.NET's default rules.</param>
internal sealed class StateMember(MemberInfo info, JsonProperty original)
{
    /// <summary>Begins the JSON names that Orleans' serializer must skip. No C# name has this character.</summary>
    public const string HiddenMark = "#";

    /// <summary>Precedes the name of a struct's member that a record lacks, so that the read gives it its initializer.</summary>
    public const string InitialMark = "#new:";

    /// <summary>The field or property.</summary>
    public MemberInfo Info => info;

    /// <summary>Its description by Json.NET's default rules.</summary>
    public JsonProperty Original => original;

    /// <summary>Its declared type.</summary>
    public Type Type => original.PropertyType!;

    /// <summary>The default value of <see cref="Type"/>.</summary>
    public object? Default { get; } = original.PropertyType is { IsValueType: true } type && Nullable.GetUnderlyingType(type) is null
        ? RuntimeHelpers.GetUninitializedObject(type)
        : null;

    /// <summary>Whether Orleans' serializer does not know the member: it has an id, but is not public or no data member.</summary>
    public bool IsHidden { get; init; }

    /// <summary>
    /// Its JSON names that begin with <see cref="HiddenMark"/>. The first is written if the member is hidden, or for a default value that
    /// Orleans' serializer could not read. All are read, so a private field keeps its value when it gets a public getter.
    /// </summary>
    public List<string> HiddenNames { get; } = [];

    /// <summary>The name under which its value is written.</summary>
    public string JsonName => IsHidden ? HiddenNames[0] : original.PropertyName!;

    /// <summary>How it gets its value.</summary>
    public MemberRole Role { get; set; }

    /// <summary>Sets it, if need be through its field. Null if that is impossible.</summary>
    public IValueProvider? Setter { get; init; }

    /// <summary>Whether a parameter of the type's constructor has its name.</summary>
    public bool IsParameter { get; init; }

    /// <summary>Whether it is one of the <see cref="OrleansMembers"/>, and so is stored even if not <see cref="IsWritten"/>.</summary>
    public bool IsKept { get; init; }

    /// <summary>Whether its value must be the same after it was written and read.</summary>
    public bool IsCompared { get; init; }

    /// <summary>Its value in a new object.</summary>
    public InitialValue Initial { get; set; }

    /// <summary>The type of that value; null if there is none.</summary>
    public Type? InitialType { get; set; }

    /// <summary>Whether an attribute changes how Json.NET converts its items. Json.NET applies these only without a converter.</summary>
    public bool HasItemSettings => original is not
    {
        ItemConverter: null, ItemIsReference: null, ItemTypeNameHandling: null, TypeNameHandling: null, IsReference: null,
    };

    /// <summary>Its attributes, also those of its field and its parameter.</summary>
    public Attribute[] FindAttributes() => AttributesOf(info);

    /// <inheritdoc cref="FindAttributes"/>
    public static Attribute[] AttributesOf(MemberInfo info) =>
    [
        .. info.GetCustomAttributes(), .. MemberReflection.FieldOf(info)?.GetCustomAttributes() ?? [],
        .. info.DeclaringType!.GetConstructors().SelectMany(static constructor => constructor.GetParameters())
            .Where(parameter => info.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase))
            .SelectMany(static parameter => parameter.GetCustomAttributes()),
    ];

    /// <summary>Reads its value.</summary>
    public object? Get(object target) => original.ValueProvider!.GetValue(target);

    /// <summary>Whether the application's own <c>ShouldSerialize…</c> or <c>…Specified</c> lets Json.NET write it.</summary>
    public bool IsWritten(object target) =>
        original.ShouldSerialize?.Invoke(target) != false && original.GetIsSpecified?.Invoke(target) != false;
}

/// <summary>Reads a member, and sets it by a function.</summary>
internal sealed class MemberAccess(StateMember member, Action<object, object?> set) : IValueProvider
{
    /// <inheritdoc/>
    public object? GetValue(object target) => member.Get(target);

    /// <inheritdoc/>
    public void SetValue(object target, object? value) => set(target, value);
}
