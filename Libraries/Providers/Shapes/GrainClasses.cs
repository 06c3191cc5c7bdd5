using System.Reflection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Providers;

namespace Quorleans.Providers.Shapes;

/// <summary>The grain classes of the running build, and the states that they declare.</summary>
internal sealed class GrainClasses(IOptions<GrainTypeOptions> options, GrainTypeResolver resolver)
{
    private const string Default = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME;

    /// <summary>The classes by their <see cref="GrainShape.Type"/>.</summary>
    public Dictionary<string, Type> All => field ??= options.Value.Classes
        .GroupBy(grain => GrainShape.NameOf(resolver.GetGrainType(grain))).ToDictionary(static one => one.Key, static one => one.First());

    /// <summary>Whether a type belongs to Orleans, whose own states are not recorded.</summary>
    public static bool IsOfOrleans(Type type) => IsOfOrleans(type.Assembly);

    public static bool IsOfOrleans(Assembly assembly) => ProductOf(assembly) == ProductOf(typeof(GrainId).Assembly);

    /// <summary>The states that a class declares. A grain may create further ones at run time.</summary>
    public static IEnumerable<(string Name, string Provider, Type Class)> StatesOf(Type grain) =>
        DeclarationsOf(grain).Where(static state => state.Name is not null).Select(static one => (one.Name!, one.Provider, one.Class));

    /// <summary>The states, and without a name the classes that Orleans stores within its own: journals and transactions.</summary>
    public static IEnumerable<(string? Name, string Provider, Type Class)> DeclarationsOf(Type grain)
    {
        foreach (ParameterInfo parameter in grain.GetConstructors().SelectMany(static constructor => constructor.GetParameters()))
        {
            if (parameter.ParameterType.GenericTypeArguments is not [{ } type]) continue;
            IFacetMetadata? facet = parameter.GetCustomAttributes().OfType<IFacetMetadata>().FirstOrDefault();
            if (facet is IPersistentStateConfiguration state)
                yield return (string.IsNullOrEmpty(state.StateName) ? parameter.Name! : state.StateName, Named(state.StorageName), type);
            else if (facet?.GetType().GetProperty("StorageName") is { } storage)
                yield return (null, Named(storage.GetValue(facet) as string), type);
        }

        for (Type? type = grain; type is not null; type = type.BaseType)
        {
            if (!type.IsGenericType || !IsOfOrleans(type)) continue;
            string provider = Named(grain.GetCustomAttribute<StorageProviderAttribute>()?.ProviderName);
            foreach (Type argument in type.GenericTypeArguments)
                yield return (type.GetGenericTypeDefinition() == typeof(Grain<>) ? "state" : null, provider, argument);
        }
    }

    /// <summary>The stored names of the journal and the transactional states of a class. A journal has no single class.</summary>
    public static IEnumerable<(string Name, string Provider, Type? Class)> WrappedOf(Type grain)
    {
        if (Journals.NameOf(grain) is { } journal)
            yield return (journal, Named(grain.GetCustomAttribute<StorageProviderAttribute>()?.ProviderName), null);
        foreach (ParameterInfo parameter in grain.GetConstructors().SelectMany(static constructor => constructor.GetParameters()))
        {
            IFacetMetadata? facet = parameter.GetCustomAttributes().OfType<IFacetMetadata>().FirstOrDefault();
            if (facet is null or IPersistentStateConfiguration || parameter.ParameterType.GenericTypeArguments is not [{ } type]) continue;
            if (facet.GetType().GetProperty("StorageName") is not { } storage) continue;
            if (facet.GetType().GetProperty("StateName")?.GetValue(facet) is string name)
                yield return (name, Named(storage.GetValue(facet) as string), type);
        }
    }

    /// <summary>The name under which a grain type stores the journal that Orleans asks for.</summary>
    public string JournalNameOf(GrainType type, string requested) =>
        All.TryGetValue(GrainShape.NameOf(type), out Type? grain) ? Journals.StoredName(grain, requested) : requested;

    /// <summary>The application's grain types that declare a state in a provider. Those with reminders count for the default one.</summary>
    public IEnumerable<string> UsersOf(string provider) => All
        .Where(one => (provider == Default && one.Value.IsAssignableTo(typeof(IRemindable)))
            || DeclarationsOf(one.Value).Any(state => state.Provider == provider))
        .Where(static one => !IsOfOrleans(one.Value)).Select(static one => one.Key);

    /// <summary>The types that the application's grains store in a provider.</summary>
    public IEnumerable<Type> StoredIn(string provider) => UsersOf(provider).SelectMany(type => DeclarationsOf(All[type]))
        .Where(state => state.Provider == provider).Select(static state => state.Class);

    private static string Named(string? provider) => string.IsNullOrWhiteSpace(provider) ? Default : provider;

    private static string? ProductOf(Assembly assembly) => assembly.GetCustomAttribute<AssemblyProductAttribute>()?.Product;
}
