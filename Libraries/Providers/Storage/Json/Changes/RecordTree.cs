using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using JsonConvert = Newtonsoft.Json.JsonConvert;

namespace Quorleans.Providers.Storage.Json.Changes;

/// <summary>A record as nodes that can be changed. Its text defines each object at its first use, wherever that is now.</summary>
internal sealed class RecordTree
{
    /// <summary>Precedes a dictionary's key in the tree if the key has the name of metadata.</summary>
    public const char Escape = '\0';

    private const int MostHops = 2;
    private static readonly JsonDocumentOptions Syntax = new() { MaxDepth = StateJsonSerializer.MaxDepth };

    public JsonNode? Root { get; set; }

    /// <summary>The nodes with an <c>$id</c>, also those that were removed.</summary>
    public Dictionary<string, JsonObject> Definitions { get; } = [];

    /// <summary>For some nodes, the members that this build keeps without knowing them.</summary>
    public Dictionary<JsonObject, JsonObject> Newer { get; } = [];

    /// <summary>The classes of these nodes.</summary>
    public Dictionary<JsonObject, Type> Owners { get; } = [];

    /// <summary>The objects of the state that the nodes stand for.</summary>
    public Dictionary<JsonObject, object> Objects { get; } = [];

    /// <summary>Returns null for a text that only Json.NET may accept.</summary>
    public static RecordTree? TryParse(ReadOnlySpan<byte> json)
    {
        try
        {
            RecordTree tree = new();
            tree.Root = tree.Read(JsonElement.Parse(json, Syntax));
            return tree;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>The string of a member, or null.</summary>
    public static string? TextOf(JsonObject node, string name) =>
        node[name] is JsonValue value && value.TryGetValue(out string? text) ? text : null;

    /// <summary>Whether a name is that of a member or an entry.</summary>
    public static bool IsContent(string name) => name is not ("$id" or "$type" or "$ref" or TypeAliases.Member);

    /// <summary>The id that a reference or a repetition stands for; null for a definition.</summary>
    public static string? TargetOf(JsonObject node) =>
        TextOf(node, "$ref")?.Split(WrittenReferences.Again)[0]
        ?? (TextOf(node, "$id")?.Split(WrittenReferences.Again) is [var first, _] ? first : null);

    /// <summary>The definition of a reference or a repetition; any other node itself.</summary>
    public JsonNode? Resolve(JsonNode? node) =>
        node is JsonObject one && TargetOf(one) is { } id && Definitions.TryGetValue(id, out JsonObject? found) ? found : node;

    /// <summary>Gives the references below a node copies of their targets' members, so that a conversion can read these.</summary>
    /// <remarks>They remain references, and the text has no copies. Those to an object around the node get none.</remarks>
    public void ShowShared(JsonObject owner)
    {
        HashSet<JsonNode> around = [];
        for (JsonNode? node = owner; node is not null; node = node.Parent) around.Add(node);
        List<(JsonObject Reference, JsonObject Content)> found = [];
        Find(owner);
        foreach ((JsonObject reference, JsonObject content) in found)
            foreach ((string name, JsonNode? value) in content) reference[name] = value?.DeepClone();

        void Find(JsonNode? node)
        {
            if (node is JsonObject one && TextOf(one, "$ref") is not null) found.Add((one, (JsonObject)Copy(one, 0)!));
            else foreach (JsonNode? part in (node as JsonObject)?.Select(static it => it.Value) ?? node as JsonArray ?? []) Find(part);
        }

        JsonNode? Copy(JsonNode? node, int hops)
        {
            if (node is JsonArray items) return new JsonArray([.. items.Select(item => Copy(item, hops))]);
            if (node is not JsonObject one) return node?.DeepClone();
            (JsonObject target, JsonObject copy) = ((JsonObject)Resolve(one)!, []);
            if ((TextOf(one, "$ref") ?? TextOf(target, "$id")) is { } id) copy["$ref"] = id;
            if (around.Contains(target) || (target != one && ++hops > MostHops)) return copy;
            foreach ((string name, JsonNode? value) in target.Where(static member => member.Key != "$id")) copy[name] = Copy(value, hops);
            return copy;
        }
    }

    /// <summary>Fills <see cref="Objects"/>.</summary>
    public void Link(IEnumerable<KeyValuePair<string, object>> objects)
    {
        foreach ((string id, object value) in objects)
            if (Definitions.TryGetValue(id, out JsonObject? node)) Objects[node] = value;
    }

    /// <summary>The text.</summary>
    /// <param name="isForStore">Whether it has the <see cref="Newer"/> members, and the repetitions for Orleans' serializer.</param>
    public BinaryData Write(bool isForStore)
    {
        (ArrayBufferWriter<byte> text, HashSet<JsonObject> written) = (new(1024), []);
        WriteValue(Root, 0);
        return new BinaryData(text.WrittenMemory);

        void WriteValue(JsonNode? node, int depth)
        {
            if (node is JsonObject or JsonArray) RequireDepth(depth);
            if (node is JsonObject members) WriteObject(members, depth);
            else if (node is JsonArray items) WriteAll("[]"u8, items, item => WriteValue(item, depth + 1));
            else if (node is JsonValue value && value.TryGetValue(out JsonElement raw)) text.Write(JsonMarshal.GetRawUtf8Value(raw));
            else Encoding.UTF8.GetBytes(node?.ToJsonString() ?? "null", text);
        }

        void WriteObject(JsonObject node, int depth)
        {
            JsonObject definition = (JsonObject)Resolve(node)!;
            if (written.Add(definition) || TextOf(definition, "$id") is not { } id) node = definition;
            else if (node == definition || !isForStore) node = new() { ["$ref"] = id };
            WriteAll("{}"u8, isForStore && Newer.TryGetValue(node, out JsonObject? newer) ? node.Concat(newer) : node, member =>
            {
                Encoding.UTF8.GetBytes(JsonConvert.ToString(member.Key is [Escape, .. var key] ? key : member.Key), text);
                text.Write(":"u8);
                WriteValue(member.Value, depth + 1);
            });
        }

        void WriteAll<T>(ReadOnlySpan<byte> brackets, IEnumerable<T> parts, Action<T> write)
        {
            text.Write(brackets[..1]);
            int start = text.WrittenCount;
            foreach (T part in parts)
            {
                if (text.WrittenCount > start) text.Write(","u8);
                write(part);
            }

            text.Write(brackets[1..]);
        }
    }

    /// <summary>Ends a walk that references have made deeper than a record may be.</summary>
    public static void RequireDepth(int depth)
    {
        if (depth >= StateJsonSerializer.MaxDepth)
            throw new StateRefusedException($"The state has more than {StateJsonSerializer.MaxDepth} levels of nested objects and lists.");
    }

    private JsonNode? Read(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Array) return new JsonArray([.. value.EnumerateArray().Select(Read)]);
        if (value.ValueKind != JsonValueKind.Object) return JsonValue.Create(value);
        JsonObject node = [];
        foreach (JsonProperty member in value.EnumerateObject())
        {
            string name = member.Name;
            bool isKey = name switch
            {
                "$id" or "$ref" => node.Count > 0,
                "$type" => node.Count > (node.ContainsKey("$id") ? 1 : 0),
                _ => name is [Escape, ..],
            };
            node[isKey ? Escape + name : name] = Read(member.Value);
        }

        if (TextOf(node, "$id") is { } id) Definitions.TryAdd(id, node);
        return node;
    }
}
