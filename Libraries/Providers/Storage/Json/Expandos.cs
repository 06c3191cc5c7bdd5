using System.Dynamic;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;
using Newtonsoft.Json.Linq;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Stores an <see cref="ExpandoObject"/> as a dictionary. Json.NET's own converter takes all metadata for variables.</summary>
/// <remarks>
/// Silos of 0.8 use that converter, and would read a number with a <c>$type</c> as an object. So the id has the types of single values:
/// <code>
/// {"$id":"1 count:Int32 price:Decimal","$type":"System.Dynamic.ExpandoObject, System.Linq.Expressions","count":2,"price":1.50}
/// </code>
/// </remarks>
internal static class Expandos
{
    /// <summary>Precedes a variable's name during a read, if Json.NET could take that name for metadata.</summary>
    public const char Escape = '\0';

    private static readonly Dictionary<string, Type> ShortNames = ((Type[])
    [
        typeof(sbyte), typeof(byte), typeof(short), typeof(ushort), typeof(int), typeof(uint), typeof(ulong), typeof(float), typeof(double),
        typeof(decimal), typeof(char), typeof(string), typeof(Guid), typeof(TimeSpan), typeof(DateTimeOffset), typeof(DateOnly),
        typeof(TimeOnly), typeof(Uri), typeof(Version), typeof(System.Numerics.BigInteger),
    ]).ToDictionary(static type => type.Name);

    /// <summary>The suffix of an object's id.</summary>
    public static string TagOf(ExpandoObject variables) => string.Concat(
        from variable in variables
        let type = TypeNameOf(variable.Value)
        where type is not null
        select $" {Uri.EscapeDataString(variable.Key)}:{Uri.EscapeDataString(type)}");

    /// <summary>The types in an id, by the names of their variables.</summary>
    public static Dictionary<string, Type> ParseTag(string id, Func<string, Type?> find)
    {
        Dictionary<string, Type> types = [];
        foreach (string entry in ReadReferences.FirstIdOf(id).Split(' '))
        {
            if (Array.ConvertAll(entry.Split(':'), Uri.UnescapeDataString) is not [var variable, var name]) continue;
            if (ShortNames.TryGetValue(name, out Type? known)) types[variable] = known;
            else if (find(name) is { IsEnum: true } type) types[variable] = type;
        }

        return types;
    }

    public static void AdaptWriting(JsonContract contract) => ((JsonContainerContract)contract).ItemConverter = new VariableWriter();

    public static void AdaptReading(JsonContract contract)
    {
        contract.Converter = new Reader();
        contract.OnDeserializedCallbacks.Add(static (variables, _) => Unescape((ExpandoObject)variables));
    }

    /// <summary>Replaces Json.NET's own converter, which wraps each list in one more object at each read. Any other stays.</summary>
    public static JsonConverter? Replace(JsonConverter? declared) =>
        declared?.GetType() == typeof(ExpandoObjectConverter) ? new Replacement(declared) : declared;

    private static string? TypeNameOf(object? value)
    {
        if (value is null || ValueWriter.IsEvident(value)) return null;
        Type type = value.GetType();
        if (type.IsEnum) return $"{type.FullName}, {type.Assembly.GetName().Name}";
        return ShortNames.GetValueOrDefault(type.Name) == type ? type.Name : null;
    }

    private static void Unescape(IDictionary<string, object?> variables)
    {
        if (!variables.Keys.Any(static name => name is [Escape, ..])) return;
        KeyValuePair<string, object?>[] all = [.. variables];
        variables.Clear();
        foreach ((string name, object? value) in all) variables[name is [Escape, .. var own] ? own : name] = value;
    }

    private sealed class VariableWriter : WritingConverter
    {
        public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer)
        {
            if (JsonValues.IsValue(value)) ValueWriter.Write(writer, value, typeof(object), serializer);
            else serializer.Serialize(writer, value, typeof(object));
        }
    }

    private sealed class Replacement(JsonConverter declared) : ReadingConverter
    {
        public override object? ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer)
        {
            // A dynamic member may hold any object, and relies on the converter to make an ExpandoObject of it.
            if (objectType != typeof(ExpandoObject) || reader is not StateJsonReader { Expandos: { } tokens })
                return declared.ReadJson(reader, objectType, existingValue, serializer);
            bool isNested = tokens.ReplacesConverter;
            tokens.ReplacesConverter = true;
            object? value = serializer.Deserialize<ExpandoObject>(reader);
            tokens.ReplacesConverter = isNested;
            return value;
        }
    }

    // Json.NET calls no converter for a type that only $type names. An imported record may have no $type.
    private sealed class Reader : ReadingConverter
    {
        public override object? ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer)
        {
            object? value = serializer.Deserialize<object>(reader);
            return value is JObject plain ? plain.ToObject<ExpandoObject>(new JsonSerializer()) : value;
        }
    }
}
