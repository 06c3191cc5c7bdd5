using System.Collections;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Reads .NET's collections with their written type, their comparer and keys of any type.</summary>
/// <param name="model">Describes the types.</param>
/// <param name="mayFill">Whether the member's initial collection may be filled. Otherwise it only provides the comparer.</param>
internal sealed class CollectionReader(StateModel model, bool mayFill) : ReadingConverter
{
    private const string GrainReferencePrefix = "GrainReference:";
    private static readonly JsonSerializer PlainKeys = new() { ContractResolver = new WithoutConverters() };

    /// <inheritdoc/>
    public override object? ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer)
    {
        if (reader.TokenType == JsonToken.Null) return null;
        Type unnamed = model.ResolveContract(objectType).CreatedType;
        if (reader.TokenType == JsonToken.StartArray) return ReadContent(reader, unnamed, null, existingValue, serializer);
        if (reader.TokenType != JsonToken.StartObject) throw Unexpected(reader, objectType);
        Advance(reader);

        // Each of these occurs once at most, in this order. Later ones are keys of a dictionary.
        if (ReadMetadata(reader, "$ref") is { } reference) return serializer.ReferenceResolver!.ResolveReference(serializer, reference);
        string? id = ReadMetadata(reader, "$id");
        Type type = unnamed;
        if (reader.Value is "$type")
        {
            type = ((ReadTypes)serializer.SerializationBinder).Parse(reader.ReadAsString() ?? "");
            if (!objectType.IsAssignableFrom(type)) throw Unexpected(reader, objectType);
            Advance(reader);
        }

        if (model.ResolveContract(type) is not JsonArrayContract) return ReadContent(reader, type, id, existingValue, serializer);
        if (reader.Value is not "$values") throw Unexpected(reader, type);
        Advance(reader);
        object? list = ReadContent(reader, type, id, existingValue, serializer);
        Advance(reader);
        return list;
    }

    /// <summary>Returns the empty collection to fill. Its comparer is that in the id, or else that of the initial collection.</summary>
    public static object Begin(CollectionShape shape, Type type, string? id, object? initial, bool mayFill, out object? comparer)
    {
        if (!type.IsInstanceOfType(initial)) initial = null;
        object? initialComparer = initial is null ? null : shape.ComparerOf(initial);
        comparer = ComparerTags.TryParse(id, out object? named) ? named : initialComparer;
        bool fills = mayFill && initial?.GetType() == type && Equals(comparer, initialComparer) && shape.TryRefill(initial, null);
        return fills ? initial! : shape.Begin(comparer);
    }

    /// <summary>Reads the next value of a dictionary.</summary>
    public static object? ReadValue(JsonReader reader, CollectionShape shape, JsonSerializer serializer)
    {
        // Read() would turn a text into a date, drop an offset, and round a decimal.
        Type value = Nullable.GetUnderlyingType(shape.ItemType) ?? shape.ItemType;
        if (value == typeof(string)) reader.ReadAsString();
        else if (value == typeof(decimal)) reader.ReadAsDecimal();
        else if (value == typeof(DateTimeOffset)) reader.ReadAsDateTimeOffset();
        else if (value == typeof(DateTime)) reader.ReadAsDateTime();
        else Advance(reader);
        return serializer.Deserialize(reader, shape.ItemType);
    }

    // The reader is at the beginning of a list, or at the first entry of a dictionary.
    private object? ReadContent(JsonReader reader, Type type, string? id, object? initial, JsonSerializer serializer)
    {
        bool isList = reader.TokenType == JsonToken.StartArray;
        if (model.CollectionOf(type) is { IsPlainSubclass: true }) return ReadSubclass(reader, type, id, initial, serializer);
        if (model.CollectionOf(type) is not { IsKnown: true } shape)
            return isList ? serializer.Deserialize(reader, type) : ReadRest(reader, id).ToObject(type, serializer);
        if (type.IsInterface || isList != shape.KeyType is null) throw Unexpected(reader, type);
        object target = Begin(shape, type, id, initial, mayFill, out object? comparer);
        if (id is not null && shape.IsFilledLater) serializer.ReferenceResolver!.AddReference(serializer, id, target);
        int count = 0;
        if (!isList) count = ReadEntries(reader, shape, target, serializer);
        else if (shape.HasUniqueKeys) count = ReadItems(reader, shape, target, serializer);
        else serializer.Populate(reader, target);
        target = shape.Finish(target, comparer);
        if (shape.HasUniqueKeys) shape.RequireCount(target, count);
        if (id is not null && !shape.IsFilledLater) serializer.ReferenceResolver!.AddReference(serializer, id, target);
        return target;
    }

    // The subclass's constructor chooses the comparer. Json.NET would fill it in the same way, but would not count the items.
    private object ReadSubclass(JsonReader reader, Type type, string? id, object? initial, JsonSerializer serializer)
    {
        CollectionShape shape = model.CollectionOf(type)!;
        bool isList = reader.TokenType == JsonToken.StartArray;
        if (isList != shape.KeyType is null) throw Unexpected(reader, type);
        object target = mayFill && initial?.GetType() == type ? initial : model.ResolveContract(type).DefaultCreator!();
        shape.TryRefill(target, null);
        if (id is not null) serializer.ReferenceResolver!.AddReference(serializer, id, target);
        int count = isList ? ReadItems(reader, shape, target, serializer) : ReadEntries(reader, shape, target, serializer);
        shape.RequireCount(target, count);
        return target;
    }

    private static int ReadItems(JsonReader reader, CollectionShape shape, object target, JsonSerializer serializer)
    {
        IList items = (IList)Activator.CreateInstance(typeof(List<>).MakeGenericType(shape.ItemType))!;
        serializer.Populate(reader, items);
        foreach (object? item in items) shape.Add(target, item);
        return items.Count;
    }

    private static int ReadEntries(JsonReader reader, CollectionShape shape, object target, JsonSerializer serializer)
    {
        int count = 0;
        for (; reader.TokenType == JsonToken.PropertyName; Advance(reader), count++)
        {
            object key = ReadKey((string)reader.Value!, shape, serializer) ?? throw Unexpected(reader, shape.KeyType!);
            shape.Put(target, key, ReadValue(reader, shape, serializer));
        }

        return count;
    }

    private static object? ReadKey(string name, CollectionShape shape, JsonSerializer serializer)
    {
        Type type = shape.KeyType!;
        if (type == typeof(string)) return name;
        if (!shape.HasComplexKeys) return new JValue(name).ToObject(type, PlainKeys);

        // Orleans' serializer writes a key's ToString(), which identifies grains completely.
        if (type == typeof(GrainId) && !name.StartsWith("{\"", StringComparison.Ordinal)) return GrainId.Parse(name);
        if (name.StartsWith(GrainReferencePrefix, StringComparison.Ordinal))
        {
            int end = name.LastIndexOf(':');
            GrainId grain = GrainId.Parse(name[GrainReferencePrefix.Length..end]);
            JObject id = new() { ["Type"] = grain.Type.ToString(), ["Key"] = grain.Key.ToString() };
            return new JObject { ["Id"] = id, ["Interface"] = name[(end + 1)..] }.ToObject(type, serializer);
        }

        using StateJsonReader reader = new(new StringReader(name));
        try
        {
            return serializer.Deserialize(reader, type);
        }
        catch (JsonReaderException e)
        {
            throw new JsonSerializationException($"The dictionary key '{name}' cannot be converted to {type}. {e.Message}");
        }
    }

    // Json.NET begins to read an object only at its brace, which the reader has passed.
    private static JObject ReadRest(JsonReader reader, string? id)
    {
        JObject rest = id is null ? [] : new() { ["$id"] = id };
        for (; reader.TokenType == JsonToken.PropertyName; Advance(reader))
        {
            string name = (string)reader.Value!;
            Advance(reader);
            rest[name] = JToken.ReadFrom(reader);
        }

        return rest;
    }

    private static string? ReadMetadata(JsonReader reader, string name)
    {
        if (!name.Equals(reader.Value)) return null;
        string? value = reader.ReadAsString();
        Advance(reader);
        return value;
    }

    private static void Advance(JsonReader reader)
    {
        if (!reader.Read()) throw new JsonSerializationException($"The JSON ends within '{reader.Path}'.");
    }

    private static JsonSerializationException Unexpected(JsonReader reader, Type type) => new($"The JSON at '{reader.Path}' is no {type}.");

    // Json.NET does not apply a type's converter to the keys of a dictionary.
    private sealed class WithoutConverters : DefaultContractResolver
    {
        protected override JsonConverter? ResolveContractConverter(Type objectType) => null;
    }
}
