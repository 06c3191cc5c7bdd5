using System.Reflection.Metadata;
using System.Text.Json;
using Newtonsoft.Json.Serialization;
using Quorleans.Providers.States;
using JsonProperty = System.Text.Json.JsonProperty;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Translates the type names of one record, some of which the application has changed since it was written.</summary>
/// <remarks>
/// A stored name stands for the first of these: the type with the alias that the record lists for the name; the type of that name; the
/// type that has the name as an alias. Records of earlier versions list no aliases, so the rest is inferred from the state's declarations.
/// </remarks>
internal sealed class MovedTypes
{
    private static readonly TypeNameParseOptions LongNames = new() { MaxNodes = 1000 };
    private readonly TypeAliases _aliases;
    private readonly StateModel _model;
    private readonly Dictionary<string, string> _table;

    // By the whole texts of $type; and by the full names of the types within them.
    private readonly Dictionary<string, Type> _texts = [];
    private readonly Dictionary<string, Type?> _parts = [];

    // A wrong guess would drop data at the next write. So a guessed class must know all members that are stored for it.
    private readonly Dictionary<Type, string> _guessed = [];
    private readonly HashSet<string> _refuted = [];
    private readonly bool _isInferred;

    /// <summary>Infers the types of a record.</summary>
    /// <param name="aliases">The application's aliases.</param>
    /// <param name="model">Describes the types.</param>
    /// <param name="table">The aliases that the record lists, by stored names.</param>
    /// <param name="json">The record.</param>
    /// <param name="state">The type as which it is read.</param>
    public MovedTypes(TypeAliases aliases, StateModel model, Dictionary<string, string> table, ReadOnlyMemory<byte> json, Type state)
    {
        (_aliases, _model, _table) = (aliases, model, table);
        if (!StateText.IsJson(json.Span)) return;
        using JsonDocument document = JsonDocument.Parse(json, new JsonDocumentOptions { MaxDepth = StateText.MaxDepth });
        Infer(document.RootElement, state);
        foreach (string name in _refuted) _parts[name] = null;
        _texts.Clear();
        _isInferred = true;
    }

    /// <summary>The full name of the last type that was not found.</summary>
    public string? Missing { get; private set; }

    /// <summary>The type of a text of <c>$type</c>, or null.</summary>
    /// <param name="text">The text.</param>
    /// <param name="declared">The declared type of its value, if that is known.</param>
    public Type? Resolve(string text, Type? declared = null)
    {
        if (_texts.TryGetValue(text, out Type? known)) return known;
        Missing = null;
        try
        {
            if (!TypeName.TryParse(text, out TypeName? name, LongNames)) return null;
            return Resolve(name, declared) is { } type ? _texts[text] = type : null;
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException)
        {
            // The arguments do not fit the generic type any more.
            return null;
        }
    }

    private static Type Open(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : type;

    // Walks the JSON beside the declared types.
    private void Infer(JsonElement value, Type? declared)
    {
        Type? type = declared is null ? null : Nullable.GetUnderlyingType(declared) ?? declared;
        if (value.ValueKind == JsonValueKind.Array)
            foreach (JsonElement item in value.EnumerateArray()) Infer(item, ItemTypeOf(type) ?? type);
        if (value.ValueKind != JsonValueKind.Object) return;
        if (value.TryGetProperty("$type"u8, out JsonElement text) && text.ValueKind == JsonValueKind.String)
            type = Resolve(text.GetString()!, type);
        StateMember[]? members = type is not null && _model.ResolveContract(type) is JsonObjectContract ? _model.MembersOf(type) : null;
        foreach (JsonProperty stored in value.EnumerateObject())
        {
            string name = stored.Name;
            StateMember? member = members?.FirstOrDefault(one => one.Original.PropertyName == name || one.HiddenNames.Contains(name));
            bool isUnknown = members is not null && member is null && name is not (['$', ..] or TypeAliases.Member);
            if (isUnknown && _guessed.TryGetValue(Open(type!), out string? guess)) _refuted.Add(guess);
            Infer(stored.Value, name == "$values" ? type : ItemTypeOf(type) ?? member?.Type);
        }
    }

    private Type? ItemTypeOf(Type? type) => type is null ? null : _model.CollectionOf(type)?.ItemType;

    private Type? Resolve(TypeName name, Type? declared)
    {
        if (name.IsArray)
        {
            Type? element = Resolve(name.GetElementType(), ItemTypeOf(declared));
            return name.IsSZArray ? element?.MakeArrayType() : element?.MakeArrayType(name.GetArrayRank());
        }

        if (!name.IsConstructedGenericType) return ResolvePart(name, declared);

        // The arguments of List<Line> are those of a member's IReadOnlyList<Line>.
        TypeName[] stored = [.. name.GetGenericArguments()];
        Type[]? expected = declared?.GenericTypeArguments is { } those && those.Length == stored.Length ? those : null;
        Type[] arguments = [.. stored.Select((argument, i) => Resolve(argument, expected?[i])).OfType<Type>()];
        if (arguments.Length < stored.Length) return null;
        TypeName definition = name.GetGenericTypeDefinition();
        bool isGenerated = definition.FullName.StartsWith(StateTypeNames.CollectionExpression, StringComparison.Ordinal);
        return (isGenerated ? typeof(List<>) : ResolvePart(definition, declared))?.MakeGenericType(arguments);
    }

    private Type? ResolvePart(TypeName name, Type? declared)
    {
        string? alias = _table.GetValueOrDefault(name.FullName);
        bool isSeen = _parts.TryGetValue(name.FullName, out Type? type);
        if (!isSeen)
        {
            type = alias is null ? null : _aliases.Find(alias);
            if (type is null && !_aliases.TryLoad(name.AssemblyQualifiedName, out type)) type = _aliases.Find(name.FullName);

            // The writer has moved the class and made its former name an alias. This silo still has that name.
            if (type is null && alias is not null && _aliases.TryLoad(alias, out Type? former)) type = former;
        }

        if (type is null && alias is null && !(isSeen && _isInferred) && (type = Guess(name.Name, declared)) is not null)
            _guessed[type] = name.FullName;
        if (type is null) Missing = name.FullName;
        return _parts[name.FullName] = type;
    }

    // The only aliased type of that name that fits the declaration; or else the declared type, if no other can stand in its place.
    private Type? Guess(string name, Type? declared)
    {
        Type? open = declared is null ? null : Open(declared);
        bool isKnown = open is not null && (_aliases.Has(open) || open.IsEnum);
        if (isKnown && open!.Name == name) return open;
        Type[] fitting = [.. _aliases.Types.Where(type => open is null
            || MemberReflection.Hierarchy(type).Concat(type.GetInterfaces()).Any(parent => Open(parent) == open))];
        Type[] named = Array.FindAll(fitting, type => type.Name == name);
        if (named.Length > 0) return named is [{ } only] ? only : null;
        return isKnown && !open!.IsAbstract && fitting.All(type => type == open) ? open : null;
    }
}
