using System.IO.Enumeration;
using System.Reflection;

namespace Quorleans.Clerk;

/// <summary>A type or an instance member in <see cref="OrleansPrivates"/>. It is looked up at its first use.</summary>
/// <param name="owner">The type's full name, a comma, and its assembly.</param>
/// <param name="name">The member; null for the type itself.</param>
/// <param name="signature">
/// <c>T</c> for a field, <c>T { get; }</c> for a property, and <c>T (A, B)</c> for a method. A star matches any text.
/// </param>
internal sealed class PrivateMember(string owner, string? name = null, string signature = "*")
{
    private const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
    private Lazy<MemberInfo?>? _found;

    /// <summary>The type or member; null if it is missing or has changed.</summary>
    public MemberInfo? Found => (_found ??= new(() => In(Type.GetType(owner)))).Value;

    /// <summary>The member, once its <see cref="PrivateUse"/> has been checked.</summary>
    public FieldInfo Field => (FieldInfo)Found!;

    /// <inheritdoc cref="Field"/>
    public PropertyInfo Property => (PropertyInfo)Found!;

    /// <inheritdoc cref="Field"/>
    public MethodInfo Method => (MethodInfo)Found!;

    /// <summary>Finds the member in a given type, such as a constructed form of its generic owner.</summary>
    /// <remarks>A call filter sees all overloads of a name, so there must be no other.</remarks>
    public MemberInfo? In(Type? type)
    {
        if (name is null || type is null) return type;
        MemberInfo[] candidates = type.GetMember(name, Any);

        // Orleans may rename a private field in any release. It is still the same field if no other one has its type.
        if (candidates.Length == 0 && signature != "*") candidates = [.. type.GetFields(Any).Where(HasSignature)];
        return candidates is [{ } only] && HasSignature(only) ? only : null;
    }

    /// <inheritdoc/>
    public override string ToString() => owner.Split(',', '`')[0].Split('.')[^1] + (name is null ? "" : $".{name}");

    private static string Describe(MemberInfo member) => member switch
    {
        FieldInfo one => Describe(one.FieldType),
        PropertyInfo one => $"{Describe(one.PropertyType)} {{ get; }}",
        MethodInfo one => $"{Describe(one.ReturnType)} ({List(one.GetParameters().Select(static parameter => parameter.ParameterType))})",
        Type { IsGenericType: true } one => $"{one.Name.Split('`')[0]}<{List(one.GetGenericArguments())}>",
        _ => member.Name,
    };

    private static string List(IEnumerable<Type> types) => string.Join(", ", types.Select(Describe));

    private bool HasSignature(MemberInfo member) => FileSystemName.MatchesSimpleExpression(signature, Describe(member), ignoreCase: false);
}
