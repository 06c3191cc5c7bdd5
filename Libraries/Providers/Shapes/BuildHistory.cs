using System.Collections.Concurrent;

namespace Quorleans.Providers.Shapes;

/// <summary>Places the running build's classes among the versions of one catalog.</summary>
/// <param name="shapes">The build's classes.</param>
/// <param name="catalog">The catalog.</param>
/// <param name="declared">The types that the build's grains declare, and that its silos therefore record when they start.</param>
internal sealed class BuildHistory(BuildShapes shapes, ShapeCatalog catalog, IEnumerable<Type> declared)
{
    private readonly ConcurrentDictionary<Type, ClassHistory?> _classes = [];

    public BuildShapes Shapes => shapes;

    public ShapeCatalog Catalog => catalog;

    /// <summary>The classes and enums within the declared types.</summary>
    public HashSet<Type> Declared => field ??= shapes.Within(declared);

    /// <summary>The history of a class or an enum; null for other types.</summary>
    public ClassHistory? Of(Type type) =>
        _classes.GetOrAdd(type, static (type, self) => self.Shapes.Of(type) is { } own ? new(type, own, self) : null, this);

    /// <summary>Whether two types are the same, apart from renamed classes.</summary>
    public bool AreSame(TypeShape? before, TypeShape? after) => catalog.AreSame(
        before, after, name => catalog.Find(name) ?? Declared.Select(shapes.Of).FirstOrDefault(shape => shape!.Name == name));

    /// <summary>Whether each value of a type fits another one.</summary>
    public bool IsWidened(TypeShape? before, TypeShape? after)
    {
        if (before is null || after is null) return before == after;
        if (before.IsNullable && !after.IsNullable) return false;
        if (before.Item is not null)
            return (IsSet(before) || !IsSet(after)) && IsWidened(before.Item, after.Item) && IsWidened(before.Key, after.Key);
        if (NumberOf(before) is not { } from || NumberOf(after) is not { } to)
            return AreSame(before with { IsNullable = after.IsNullable }, after);

        // The codes of signed integers are odd.
        return from == to || to switch
        {
            TypeCode.Decimal => from < TypeCode.Single,
            TypeCode.Double => from is < TypeCode.Int64 or TypeCode.Single,
            TypeCode.Single => from < TypeCode.Int32,
            _ => from < to && ((int)to % 2 == 1 || (int)from % 2 == 0),
        };

        static bool IsSet(TypeShape type) => type.Name.Split('[')[0].EndsWith("Set`1", StringComparison.Ordinal);
    }

    /// <summary>Whether a member could have changed from one type to the other, and kept its value.</summary>
    public static bool AreSimilar(TypeShape? before, TypeShape? after) => before is null || after is null ? before == after
        : before.Item is not null || after.Item is not null ? AreSimilar(before.Item, after.Item) && AreSimilar(before.Key, after.Key)
        : before.Name == after.Name || (NumberOf(before) is not null && NumberOf(after) is not null);

    private static TypeCode? NumberOf(TypeShape type) =>
        type.Name.Split('.') is ["System", var name] && Enum.TryParse(name, out TypeCode code)
        && Storage.Json.Changes.ExactNumbers.IsNumber(code) ? code : null;
}
