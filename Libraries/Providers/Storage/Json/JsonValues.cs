using System.Text.Json;
using System.Text.Json.Nodes;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using Newtonsoft.Json.Serialization;
using JsonProperty = Newtonsoft.Json.Serialization.JsonProperty;
using JsonSerializer = Newtonsoft.Json.JsonSerializer;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Stores a <see cref="JsonElement"/> or a <see cref="JsonNode"/> as a string with its JSON.</summary>
/// <remarks>Within a string, its numbers keep their digits, and a name such as <c>$ref</c> means nothing to the record.</remarks>
internal sealed class JsonValues : JsonConverter
{
    private const string TextName = "json";

    // The text of an element has all that its own parser has allowed.
    private static readonly JsonDocumentOptions Syntax = new()
    {
        MaxDepth = StateJsonSerializer.MaxDepth, AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip,
    };

    public static bool IsValue(object? value) => value is JsonElement or JsonNode;

    public static bool IsFor(Type type) => IsElement(type) || type.IsAssignableTo(typeof(JsonNode));

    public static bool AreEqual(object value, object copy)
    {
        if (!IsValue(copy)) return false;
        string expected = TextOf(value);
        string actual = TextOf(copy);
        if (expected == actual) return true;
        if (expected == "" || actual == "") return false;
        return JsonElement.DeepEquals(JsonElement.Parse(expected, Syntax), JsonElement.Parse(actual, Syntax));
    }

    /// <summary>Writes a value whose declared type is <see cref="object"/>.</summary>
    public static void WriteWithType(JsonWriter writer, object value, WrittenTypes types)
    {
        writer.WriteStartObject();
        writer.WritePropertyName("$type");
        writer.WriteValue(types.Format(value is JsonNode ? typeof(JsonNode) : typeof(JsonElement)));
        writer.WritePropertyName(TextName);
        writer.WriteValue(TextOf(value));
        writer.WriteEndObject();
    }

    /// <summary>Creates the contract for reading. After a <c>$type</c>, Json.NET calls its constructor and not its converter.</summary>
    public static JsonContract CreateContract(Type type) => new JsonObjectContract(type)
    {
        Converter = new JsonValues(),
        OverrideCreator = arguments => Parse((string?)arguments[0] ?? "", type)!,
        CreatorParameters = { new JsonProperty { PropertyName = TextName, PropertyType = typeof(string) } },
    };

    /// <inheritdoc/>
    public override bool CanConvert(Type objectType) => IsFor(objectType);

    /// <inheritdoc/>
    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer)
    {
        // Earlier versions could store only empty nodes, and must still read these.
        if (value is JsonObject { Count: 0 } or JsonArray { Count: 0 }) writer.WriteRawValue(TextOf(value));
        else writer.WriteValue(TextOf(value!));
    }

    /// <inheritdoc/>
    public override object? ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer) =>
        reader.TokenType switch
        {
            JsonToken.Null => objectType == typeof(JsonElement) ? default(JsonElement) : null,
            JsonToken.String => Parse((string)reader.Value!, objectType),
            _ => Parse(ReadUnquoted(reader), objectType),
        };

    private static bool IsElement(Type type) => type == typeof(JsonElement) || type == typeof(JsonElement?);

    private static string TextOf(object value) => value switch
    {
        JsonElement { ValueKind: JsonValueKind.Undefined } => "",
        JsonElement element => element.GetRawText(),
        _ => ((JsonNode)value).ToJsonString(),
    };

    private static object? Parse(string text, Type type)
    {
        if (!IsElement(type)) return JsonNode.Parse(text, documentOptions: Syntax);
        return text == "" ? default(JsonElement) : JsonElement.Parse(text, Syntax);
    }

    // The value comes from an import, or from Json.NET's own rules. These keep nothing of an element but its kind.
    private static string ReadUnquoted(JsonReader reader)
    {
        DateParseHandling dates = reader.DateParseHandling;
        reader.DateParseHandling = DateParseHandling.None;
        JToken value = JToken.ReadFrom(reader);
        reader.DateParseHandling = dates;
        if (value is JObject stored && $"{stored["$type"]}".Contains("System.Text.Json.", StringComparison.Ordinal))
        {
            if ((string?)stored[TextName] is { } text) return text;
            if ($"{stored["$type"]}".Contains(nameof(JsonElement), StringComparison.Ordinal)) return "";
            stored.Remove("$id");
            stored.Remove("$type");
            value = stored["$values"] ?? stored;
        }

        return value.ToString(Formatting.None, []);
    }
}
