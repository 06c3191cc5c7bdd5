using System.Text;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Names the types of one record while it is written, and adds their aliases to it.</summary>
/// <remarks>
/// <c>$type</c> keeps the name in .NET, because silos of earlier versions may not know the alias. They skip the additional member:
/// <code>
/// {"$id":"0","$type":"Shop.Basket, Shop","#aliases":{"Shop.Basket":"basket-state"},"Product":"tea"}
/// </code>
/// </remarks>
internal sealed class WrittenTypes(StateTypeNames names, TypeAliases aliases, StateModel model) : ISerializationBinder
{
    private readonly List<Type> _types = [];

    /// <summary>The types so far.</summary>
    public List<Type> All => _types;

    /// <summary>The text of <c>$type</c>.</summary>
    public string Format(Type type)
    {
        Note(type);
        return names.Format(type);
    }

    /// <inheritdoc/>
    public void BindToName(Type serializedType, out string? assemblyName, out string? typeName)
    {
        Note(serializedType);
        names.BindToName(serializedType, out assemblyName, out typeName);
    }

    /// <inheritdoc/>
    public Type BindToType(string? assemblyName, string typeName) => names.BindToType(assemblyName, typeName);

    /// <summary>Lists the aliases in the record's first object that can take a further member. A collection cannot.</summary>
    public void AddAliases(JsonOutput json)
    {
        Dictionary<string, string>? table = null;
        foreach (Type type in _types)
            foreach ((string name, string alias) in aliases.Within(type)) (table ??= [])[name] = alias;
        if (table is null) return;
        foreach (Type type in _types.Where(SkipsUnknownMembers))
        {
            // Within a text, quotes are escaped.
            byte[] metadata = Encoding.UTF8.GetBytes($"\"$type\":{JsonConvert.ToString(names.Format(type))}");
            if (json.Bytes.Span.IndexOf(metadata) is not (>= 0 and int at)) continue;
            IEnumerable<string> entries = table.Select(static one => $"{JsonConvert.ToString(one.Key)}:{JsonConvert.ToString(one.Value)}");
            json.Insert(at + metadata.Length, Encoding.UTF8.GetBytes($",\"{TypeAliases.Member}\":{{{string.Join(',', entries)}}}"));
            return;
        }
    }

    private bool SkipsUnknownMembers(Type type) => !model.HasConverter(type) && model.ResolveContract(type)
        is JsonObjectContract { ExtensionDataSetter: null, MissingMemberHandling: not MissingMemberHandling.Error };

    /// <summary>Adds a type of the record.</summary>
    public void Note(Type type)
    {
        // A state has few types, and the latest one is often the next.
        for (int i = _types.Count - 1; i >= 0; i--)
            if (ReferenceEquals(_types[i], type)) return;
        _types.Add(type);
    }
}
