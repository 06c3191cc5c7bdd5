using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;

namespace Quorleans.Providers.Storage.Json;

/// <summary>The application's types with Orleans' <c>[Alias]</c>, which identifies a type when its name changes.</summary>
internal sealed class TypeAliases
{
    /// <summary>The member in which a record lists the aliases of its types, by their full names.</summary>
    public const string Member = StateMember.HiddenMark + "aliases";

    private readonly Dictionary<string, Type> _types;
    private readonly Dictionary<Type, string> _aliases = [];
    private readonly ConcurrentDictionary<Type, (string, string)[]> _within = [];
    private readonly TypeResolver _resolver;

    /// <summary>Collects the aliases.</summary>
    public TypeAliases(TypeManifestOptions manifest, TypeResolver resolver)
    {
        (_types, _resolver) = (new(manifest.WellKnownTypeAliases, StringComparer.Ordinal), resolver);
        foreach ((string alias, Type type) in manifest.WellKnownTypeAliases)
        {
            _aliases[type] = alias;
            // Orleans uses only the first attribute. Further ones give former names.
            foreach (AliasAttribute further in type.GetCustomAttributes<AliasAttribute>(inherit: false)) _types.TryAdd(further.Alias, type);
        }
    }

    /// <summary>All types that have an alias. Generic ones are open.</summary>
    public IReadOnlyCollection<Type> Types => _aliases.Keys;

    /// <summary>Whether a type has an alias.</summary>
    public bool Has(Type type) => _aliases.ContainsKey(type);

    /// <summary>The type with an alias, or null. An alias that Orleans' code fix makes of a nested class has dots.</summary>
    public Type? Find(string alias) => _types.GetValueOrDefault(alias) ?? _types.GetValueOrDefault(alias.Replace('+', '.'));

    /// <summary>Finds a type by its name, with or without its assembly.</summary>
    public bool TryLoad(string name, [NotNullWhen(true)] out Type? type)
    {
        try
        {
            return _resolver.TryResolveType(name, out type);
        }
        catch (Exception e) when (e is TypeLoadException or IOException or ArgumentException)
        {
            // The assembly is missing, or the text is no name.
            type = null;
            return false;
        }
    }

    /// <summary>The aliases of a type, its elements and its arguments. One that equals the type's name need not be stored.</summary>
    public (string Name, string Alias)[] Within(Type type) => _within.GetOrAdd(type, static (type, self) =>
    {
        if (type.HasElementType) return self.Within(type.GetElementType()!);
        if (type.IsConstructedGenericType)
            return [.. type.GenericTypeArguments.Prepend(type.GetGenericTypeDefinition()).SelectMany(self.Within)];
        return self._aliases.TryGetValue(type, out string? alias) && alias != type.FullName ? [(type.FullName!, alias)] : [];
    }, this);
}
