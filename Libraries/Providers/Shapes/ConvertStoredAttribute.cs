using System.Reflection;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers;

/// <summary>
/// Marks a method <c>static void Convert(JsonObject json)</c> of a state's class, or of a class within a state. It changes the JSON of
/// earlier versions into the current one, before each read of such an object.
/// </summary>
/// <remarks>
/// It gets the stored form: the items of a list are in <c>$values</c>, and a shared object may be a <c>$ref</c>. It may set plain arrays
/// and objects. It also gets the JSON of the current version; a write is refused if the method changes that.
/// </remarks>
[AttributeUsage(AttributeTargets.Method, Inherited = false)]
public sealed class ConvertStoredAttribute : Attribute
{
    /// <summary>Raise it whenever the method gives other results. Indexes and other builds notice the change by it. Default: 1.</summary>
    public int Version { get; set; } = 1;

    /// <summary>The marked methods of a class, in the order of the source, after those of its base classes.</summary>
    internal static IEnumerable<MethodInfo> MethodsOf(Type type) => MemberReflection.Hierarchy(type)
        .Where(static level => !StateModel.IsFramework(level))
        .SelectMany(static level => level.GetMethods(MemberReflection.Declared | BindingFlags.Static)
            .Where(static method => method.IsDefined(typeof(ConvertStoredAttribute))).OrderBy(static method => method.MetadataToken));
}
