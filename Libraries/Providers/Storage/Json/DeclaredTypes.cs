using System.Collections.Concurrent;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Allows a state's own class and the declared types of its stored members, also without <c>[GenerateSerializer]</c>.</summary>
/// <remarks>
/// Orleans' list of allowed types keeps a record from choosing a type. The application has chosen these ones, and Json.NET would create
/// them for a record without any <c>$type</c>, too.
/// </remarks>
internal sealed class DeclaredTypes(StateTypeNames names)
{
    // A generic class can declare ever deeper forms of itself.
    private const int MostLevels = 32, MostTypes = 1000;

    // Only states with a type that Orleans has refused are here.
    private readonly ConcurrentDictionary<Type, Dictionary<(string?, string), Type>> _byState = [];

    /// <summary>Finds a type in the record of a state. Throws as Orleans' binder does.</summary>
    public Type Bind(Type state, StateModel model, string? assembly, string name)
    {
        if (_byState.GetValueOrDefault(state)?.GetValueOrDefault((assembly, name)) is { } known) return known;
        try
        {
            return names.BindToType(assembly, name);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (_byState.GetOrAdd(state, Find, model).TryGetValue((assembly, name), out Type? declared)) return declared;
            throw;
        }
    }

    private static IEnumerable<Type> Within(Type type, StateModel model) =>
        type.IsArray ? [type.GetElementType()!]
        : StateModel.IsFramework(type) ? type.GenericTypeArguments
        : model.HasConverter(type) ? []
        : model.ResolveContract(type) switch
        {
            JsonObjectContract => model.MembersOf(type).Where(static one => one.Role != MemberRole.Derived).Select(static one => one.Type),
            JsonArrayContract { CollectionItemType: { } item } => [item],
            JsonDictionaryContract { DictionaryKeyType: { } key, DictionaryValueType: { } value } => [key, value],
            _ => [],
        };

    private Dictionary<(string?, string), Type> Find(Type state, StateModel model)
    {
        Dictionary<(string?, string), Type> found = [];
        Type[] level = [state];
        for (int i = 0; i < MostLevels && found.Count < MostTypes; i++)
            level = [.. level.Where(IsNew).SelectMany(one => Within(one, model))];
        return found;

        bool IsNew(Type type) => found.TryAdd(StateTypeNames.Split(names.Format(type)), type);
    }
}
