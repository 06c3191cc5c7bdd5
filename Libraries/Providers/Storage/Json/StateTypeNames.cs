using System.Collections;
using System.Collections.Concurrent;
using System.Dynamic;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>The texts of <c>$type</c>. Orleans' binder decides which types are allowed, once for each name.</summary>
internal sealed partial class StateTypeNames(ISerializationBinder orleans) : ISerializationBinder
{
    /// <summary>The beginning of the names of the classes that the compiler generates for collection expressions.</summary>
    public const string CollectionExpression = "<>z__";

    // These only hold data, so any record may create them.
    private static readonly Type[] Dynamic = [typeof(ExpandoObject), typeof(JsonElement), typeof(JsonNode)];
    private static readonly ConcurrentDictionary<Type, Type> Substitutes = [];
    private readonly ConcurrentDictionary<(string?, string), Type> _types = [];
    private readonly ConcurrentDictionary<Type, string> _names = [];

    /// <summary>The further types that each state allows.</summary>
    public DeclaredTypes Declared => field ??= new(this);

    /// <summary>
    /// The type as which a value is read. Sequences of the compiler and of .NET's internals, such as <c>["a"]</c> or the result of
    /// <c>Where</c>, cannot be created by name. They become their public base class, or a list.
    /// </summary>
    public static Type Substitute(Type type) => Substitutes.GetOrAdd(type, static type =>
    {
        bool isInternal = !(type.IsGenericType ? type.GetGenericTypeDefinition() : type).IsVisible && !type.IsArray
            && (StateModel.IsFramework(type) || type.Name.StartsWith('<'));
        Type? sequence = !isInternal ? null : Array.Find(
            type.GetInterfaces(), static known => known.IsGenericType && known.GetGenericTypeDefinition() == typeof(IEnumerable<>));
        if (sequence is null) return type;
        for (Type? parent = type.BaseType; parent is { IsGenericType: true } or { IsPublic: false }; parent = parent.BaseType)
            if (parent.IsPublic && parent.IsAssignableTo(sequence)) return parent;
        return type.IsAssignableTo(typeof(IDictionary)) ? type : typeof(List<>).MakeGenericType(sequence.GenericTypeArguments);
    });

    /// <summary>The text that Json.NET writes for a type.</summary>
    public string Format(Type type) =>
        _names.GetOrAdd(type, static type => AssemblyDetails().Replace(Substitute(type).AssemblyQualifiedName!, ""));

    /// <summary>Whether Orleans allows a type in any record.</summary>
    public bool IsAllowed(Type type)
    {
        try
        {
            (string? assembly, string name) = Split(Format(type));
            return BindToType(assembly, name) is not null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return false;
        }
    }

    /// <summary>The two parts of a text, as Json.NET passes them to a binder.</summary>
    public static (string? Assembly, string Type) Split(string name)
    {
        int comma = name.IndexOf(',', name.LastIndexOf(']') + 1);
        return comma < 0 ? (null, name) : (name[(comma + 1)..].Trim(), name[..comma]);
    }

    /// <inheritdoc/>
    public void BindToName(Type serializedType, out string? assemblyName, out string? typeName) =>
        orleans.BindToName(Substitute(serializedType), out assemblyName, out typeName);

    /// <inheritdoc/>
    public Type BindToType(string? assemblyName, string typeName) => _types.GetOrAdd((assemblyName, typeName), static (name, binder) =>
    {
        (string? assembly, string type) = name;
        if (Array.Find(Dynamic, one => one.FullName == type) is { } known) return known;
        // Orleans' serializer writes these names, and cannot read them.
        bool isGenerated = type.StartsWith(CollectionExpression, StringComparison.Ordinal) && type.Contains('[');
        if (!isGenerated) return binder.BindToType(assembly, type);
        return binder.BindToType(typeof(List<>).Assembly.GetName().Name, typeof(List<>).FullName + type[type.IndexOf('[')..]);
    }, orleans);

    [GeneratedRegex(@", (Version|Culture|PublicKeyToken)=[^,\]]*")]
    private static partial Regex AssemblyDetails();
}
