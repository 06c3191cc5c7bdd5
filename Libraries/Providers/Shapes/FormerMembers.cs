using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quorleans.Providers.Shapes;

/// <summary>The former members of classes, from their own attributes and from those of the process's assemblies.</summary>
internal sealed class FormerMembers
{
    private static readonly ConditionalWeakTable<Assembly, FormerMemberAttribute[]> ByAssembly = [];

    // The silo's assembly is loaded by now, and Orleans' serializer has loaded the projects with grains.
    private readonly ILookup<string, FormerMemberAttribute> _byClass = AppDomain.CurrentDomain.GetAssemblies()
        .SelectMany(static assembly => ByAssembly.GetValue(assembly, Read)).ToLookup(static one => one.ClassName);

    /// <summary>The name by which a <see cref="FormerMemberAttribute"/> finds a class.</summary>
    public static string ClassNameOf(Type type) => (type.IsGenericType ? type.GetGenericTypeDefinition() : type).FullName ?? type.Name;

    /// <summary>The former names of a member.</summary>
    /// <param name="type">A class that declares or inherits the member.</param>
    /// <param name="member">Its stored name, without a leading <c>#</c>.</param>
    /// <param name="attributes">Its attributes.</param>
    public IEnumerable<string> NamesOf(Type type, string member, IEnumerable<Attribute> attributes) =>
        attributes.OfType<FormerNameAttribute>().Select(static one => one.Name.TrimStart('#')).Concat(Follow(type, member).Skip(1));

    /// <summary>The members that a class and its base classes retire.</summary>
    public RetiredShape[] RetiredOf(Type type) =>
    [
        .. BuildShapes.LevelsOf(type).SelectMany((owner, level) => owner.GetCustomAttributes<RetiredMemberAttribute>()
            .Select(one => new RetiredShape(one.Name?.TrimStart('#') ?? "", one.Id, level))
            .Concat(NamesRetiredFromOutside(type, owner).Select(name => new RetiredShape(name, Id: null, level))))
            .OrderBy(static one => one.Name, StringComparer.Ordinal),
    ];

    // Reading the attributes of an unrelated assembly would load its dependencies, which may be absent.
    private static FormerMemberAttribute[] Read(Assembly assembly)
    {
        string? own = typeof(FormerMemberAttribute).Assembly.GetName().Name;
        bool mayDeclare = !assembly.IsDynamic && Array.Exists(assembly.GetReferencedAssemblies(), one => one.Name == own);
        return mayDeclare ? [.. assembly.GetCustomAttributes<FormerMemberAttribute>().Where(static one => one.Name is not null)] : [];
    }

    // A state that nobody has written since a rename still has the earlier name, so that one is retired, too.
    private IEnumerable<string> NamesRetiredFromOutside(Type type, Type owner) => _byClass[ClassNameOf(owner)]
        .Where(static one => one.RenamedTo is null).SelectMany(one => Follow(type, one.Name.TrimStart('#'))).Distinct();

    // Returns a name, and all that lead to it. After the renames A to B and B to C, the member C has two former names.
    private List<string> Follow(Type type, string name)
    {
        FormerMemberAttribute[] declared = [.. BuildShapes.LevelsOf(type).SelectMany(level => _byClass[ClassNameOf(level)])];
        List<string> names = [name];
        for (int next = 0; next < names.Count; next++)
        {
            string later = names[next];
            string[] earlier =
                [.. declared.Where(one => one.RenamedTo?.TrimStart('#') == later).Select(static one => one.Name.TrimStart('#'))];
            names = [.. names.Union(earlier)];
        }

        return names;
    }
}
