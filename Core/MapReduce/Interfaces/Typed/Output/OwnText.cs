using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quorleans.MapReduce;

/// <summary>Tells whether <c>ToString</c> shows a value's content. For a list it shows a type's name, also inside a record.</summary>
internal static class OwnText
{
    private static readonly ConditionalWeakTable<Type, Facts> Known = [];

    public static bool ShowsContent(object? value)
    {
        if (value is null) return true;
        RuntimeHelpers.EnsureSufficientExecutionStack();
        Facts facts = Known.GetValue(value.GetType(), Examine);
        foreach (MemberInfo member in facts.OpenMembers)
        {
            if (!ShowsContent(TypeFacts.ValueOf(member, value))) return false;
        }

        return facts.HasText;
    }

    private static Facts Examine(Type type)
    {
        if (!HasText(type)) return new Facts(HasText: false, []);

        // A declared collection decides for all values, so that a record whose list is null has the form of the others.
        if (DeclaresTextless(type, [])) return new Facts(HasText: false, []);
        return new Facts(HasText: true, PrintedMembers(type).FindAll(static member => !IsSingleValue(TypeOf(member))));
    }

    private static bool DeclaresTextless(Type type, HashSet<Type> seen)
    {
        if (seen.Count > ObjectLayout.MaxDepth || !seen.Add(type)) return false;
        if (!HasText(type)) return type.IsSealed || typeof(IEnumerable).IsAssignableFrom(type);
        return PrintedMembers(type).Exists(member => DeclaresTextless(TypeOf(member), seen));
    }

    private static bool HasText(Type type)
    {
        if (TypeFacts.Is(type, typeof(Memory<>)) || TypeFacts.Is(type, typeof(ReadOnlyMemory<>)))
            return type.GenericTypeArguments[0] == typeof(char);
        Type? author = ToStringOf(type)?.DeclaringType;
        return author is not null && author != typeof(object) && author != typeof(ValueType);
    }

    private static List<MemberInfo> PrintedMembers(Type type)
    {
        bool isPlainRecord = TypeFacts.IsGenerated(ToStringOf(type))
            && type.GetMember("PrintMembers", TypeFacts.Own).All(TypeFacts.IsGenerated);
        return isPlainRecord || TypeFacts.IsTuple(type) ? TypeFacts.PublicMembers(type) : [];
    }

    private static bool IsSingleValue(Type type) => type.IsSealed && PrintedMembers(type).Count == 0;

    private static MethodInfo? ToStringOf(Type type) => type.GetMethod(nameof(ToString), Type.EmptyTypes);

    private static Type TypeOf(MemberInfo member) => Nullable.GetUnderlyingType(TypeFacts.TypeOf(member)) ?? TypeFacts.TypeOf(member);

    /// <param name="OpenMembers">The printed members whose declared type does not decide, such as <see cref="object"/>.</param>
    private sealed record Facts(bool HasText, List<MemberInfo> OpenMembers);
}
