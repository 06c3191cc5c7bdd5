using System.Text;
using System.Text.Json;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Finds the types of one record while it is read, also those that have moved or have been renamed since.</summary>
internal sealed class ReadTypes : ISerializationBinder
{
    private static readonly byte[] TableStart = Encoding.ASCII.GetBytes($"\",\"{TypeAliases.Member}\":");
    private readonly (StateTypeNames Names, TypeAliases Aliases, StateModel Model) _shared;
    private readonly (ReadOnlyMemory<byte> Json, Type Type) _state;
    private readonly Dictionary<string, string> _table = [];

    // Null as long as each name has been found as it is.
    private MovedTypes? _moved;

    /// <summary>Prepares the reading of a record as a type.</summary>
    public ReadTypes(StateTypeNames names, TypeAliases aliases, StateModel model, ReadOnlyMemory<byte> json, Type state)
    {
        (_shared, _state) = ((names, aliases, model), (json, state));
        if (json.Span.IndexOf(TableStart) is not (>= 0 and int at)) return;
        Utf8JsonReader table = new(json.Span[(at + TableStart.Length)..]);
        if (!table.Read() || table.TokenType != JsonTokenType.StartObject) return;
        while (table.Read() && table.TokenType == JsonTokenType.PropertyName)
        {
            string name = table.GetString()!;
            if (!table.Read() || table.TokenType != JsonTokenType.String) break;
            HasMoves |= aliases.Find(_table[name] = table.GetString()!)?.FullName != name;
        }
    }

    /// <summary>Whether an alias in the record belongs to a type of another name now.</summary>
    public bool HasMoves { get; }

    /// <summary>The full name of a stored type that the application lacks; null if all were found so far.</summary>
    public string? Missing { get; private set; }

    /// <summary>The number of calls of <see cref="BindToType"/>.</summary>
    public int Bindings { get; private set; }

    /// <summary>The type of a text, without <see cref="Nullable{T}"/>; null if the application lacks it or does not allow it.</summary>
    public Type? TryParse(string name)
    {
        try
        {
            Type type = Parse(name);
            return Nullable.GetUnderlyingType(type) ?? type;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The read may never need it.
            Missing = null;
            return null;
        }
    }

    /// <summary>The type of a text.</summary>
    public Type Parse(string name)
    {
        (string? assembly, string type) = StateTypeNames.Split(name);
        return BindToType(assembly, type);
    }

    /// <inheritdoc/>
    public void BindToName(Type serializedType, out string? assemblyName, out string? typeName) =>
        _shared.Names.BindToName(serializedType, out assemblyName, out typeName);

    /// <inheritdoc/>
    public Type BindToType(string? assemblyName, string typeName)
    {
        Bindings++;
        if (!HasMoves && _moved is null)
        {
            try
            {
                return _shared.Names.Declared.Bind(_state.Type, _shared.Model, assemblyName, typeName);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // If no type has moved, the call below throws again.
            }
        }

        _moved ??= new(_shared.Aliases, _shared.Model, _table, _state.Json, _state.Type);
        if (_moved.Resolve(assemblyName is null ? typeName : $"{typeName}, {assemblyName}") is { } type)
            (assemblyName, typeName) = StateTypeNames.Split(_shared.Names.Format(type));
        else Missing = _moved.Missing;

        // Orleans decides whether a type that the state does not declare is allowed.
        return _shared.Names.Declared.Bind(_state.Type, _shared.Model, assemblyName, typeName);
    }
}
