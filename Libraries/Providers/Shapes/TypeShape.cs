using System.Reflection.Metadata;

namespace Quorleans.Providers.Shapes;

/// <summary>The declared type of a state, a member or an item.</summary>
/// <param name="Name">Its full name without assemblies, such as <c>System.Int32</c> or <c>Shop.Box`1[Shop.Line]</c>.</param>
internal sealed record TypeShape(string Name)
{
    private static readonly TypeNameParseOptions LongNames = new() { MaxNodes = 1000 };

    /// <summary>Whether it is a <see cref="Nullable{T}"/> of the named type.</summary>
    public bool IsNullable { get; init; }

    /// <summary>The type of a dictionary's keys; otherwise null.</summary>
    public TypeShape? Key { get; init; }

    /// <summary>The type of a collection's items or a dictionary's values; otherwise null.</summary>
    public TypeShape? Item { get; init; }

    /// <summary>The <see cref="Name"/> for the text of a <c>$type</c>.</summary>
    public static string NameOf(string stored) => TypeName.TryParse(stored, out TypeName? name, LongNames) ? NameOf(name) : stored;

    /// <inheritdoc/>
    public override string ToString() => IsNullable ? Name + "?" : Name;

    private static string NameOf(TypeName name) =>
        name.IsArray ? $"{NameOf(name.GetElementType())}[{new string(',', name.GetArrayRank() - 1)}]"
        : name.IsConstructedGenericType
            ? $"{name.GetGenericTypeDefinition().FullName}[{string.Join(',', name.GetGenericArguments().Select(NameOf))}]"
        : name.FullName;
}
