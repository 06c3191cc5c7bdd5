using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.States;

/// <summary>Turns the JSON of Orleans' and the provider's serializer into the JSON that people and reports expect.</summary>
/// <remarks>
/// Ids, aliases and the types of .NET's collections are removed, lists become arrays, and a reference becomes a copy of its object. The
/// application's classes keep their <c>$type</c> without the assembly, because it tells derived classes apart. A reference stays a
/// <c>$ref</c> if it closes a cycle, or if copies would multiply the state's size.
/// </remarks>
internal sealed class PlainState
{
    private const int Growth = 16, FreeBytes = 1 << 20, MaxCopyDepth = 256;
    private static readonly byte[] AliasesName = Encoding.ASCII.GetBytes(TypeAliases.Member);
    private readonly ArrayBufferWriter<byte> _result;
    private readonly Dictionary<string, JsonElement> _objects = new(StringComparer.Ordinal);
    private readonly HashSet<string> _open = new(StringComparer.Ordinal);
    private readonly List<string> _references = [];
    private readonly long _mostBytes;

    private PlainState(ReadOnlyMemory<byte> json, JsonElement root)
    {
        _result = new ArrayBufferWriter<byte>(json.Length + 1);
        _mostBytes = Math.Min(int.MaxValue / 4, (long)json.Length * Growth + FreeBytes);
        if (json.Span.IndexOf("\"$ref\""u8) >= 0) FindIds(root);
    }

    /// <summary>Converts a state for which <see cref="StateText.IsJson"/> holds. The result has no white space.</summary>
    /// <param name="json">The state.</param>
    /// <param name="shape">Its class, if enums should appear by their names.</param>
    public static byte[] Of(ReadOnlyMemory<byte> json, ValueShape shape = default)
    {
        using JsonDocument document = Parse(json);
        PlainState plain = new(json, document.RootElement);
        plain.Write(document.RootElement, shape, 0);
        return plain._result.WrittenSpan.ToArray();
    }

    /// <summary>Finds a <c>$ref</c> whose <c>$id</c> is missing. The serializers would read it as null.</summary>
    /// <returns>The id, or null if all references have their objects.</returns>
    public static string? FindBrokenReference(ReadOnlyMemory<byte> json)
    {
        using JsonDocument document = Parse(json);
        PlainState plain = new(json, document.RootElement);
        return plain._references.Find(id => !plain._objects.ContainsKey(id));
    }

    private static JsonDocument Parse(ReadOnlyMemory<byte> json) =>
        JsonDocument.Parse(json, new JsonDocumentOptions { MaxDepth = StateText.MaxDepth });

    // The serializers put their own members first. A later member of the same name is an entry of a dictionary.
    private static string? Take(ref JsonElement.ObjectEnumerator members, ReadOnlySpan<byte> name)
    {
        JsonElement.ObjectEnumerator next = members;
        if (!next.MoveNext() || !Is(next.Current, name) || next.Current.Value.ValueKind != JsonValueKind.String) return null;
        members = next;
        return Encoding.UTF8.GetString(JsonMarshal.GetRawUtf8Value(next.Current.Value)[1..^1]);
    }

    private static bool Is(JsonProperty member, ReadOnlySpan<byte> name) => JsonMarshal.GetRawUtf8PropertyName(member).SequenceEqual(name);

    // The value of a dictionary's entry of this name would begin with an id or a type.
    private static bool IsAliases(JsonProperty member) =>
        Is(member, AliasesName) && JsonMarshal.GetRawUtf8Value(member.Value) is [(byte)'{', (byte)'"', not (byte)'$', ..];

    private static string? ReferenceOf(JsonElement value)
    {
        JsonElement.ObjectEnumerator members = value.EnumerateObject();
        return value.GetPropertyCount() == 1 ? FirstId(Take(ref members, "$ref"u8)) : null;
    }

    private static string? FirstId(string? id) => id?.Split(WrittenReferences.Again)[0];

    private void FindIds(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Array)
            foreach (JsonElement item in value.EnumerateArray()) FindIds(item);
        if (value.ValueKind != JsonValueKind.Object) return;
        JsonElement.ObjectEnumerator members = value.EnumerateObject();
        if (ReferenceOf(value) is { } reference) _references.Add(reference);
        if (FirstId(Take(ref members, "$id"u8)) is { } id) _objects.TryAdd(id, value);
        while (members.MoveNext()) FindIds(members.Current.Value);
    }

    private void Write(JsonElement value, ValueShape shape, int depth)
    {
        if (value.ValueKind == JsonValueKind.Array) WriteArray(value, shape.Item, depth);
        else if (value.ValueKind == JsonValueKind.Object) WriteObject(Resolve(value, depth), shape, depth);
        else if (shape.NameOf(value) is { } name)
            _result.Write(Encoding.UTF8.GetBytes($"\"{JsonEncodedText.Encode(name, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\""));
        else _result.Write(JsonMarshal.GetRawUtf8Value(value));
    }

    private JsonElement Resolve(JsonElement value, int depth) =>
        _references.Count > 0 && depth < MaxCopyDepth && _result.WrittenCount < _mostBytes && ReferenceOf(value) is { } id
        && !_open.Contains(id) && _objects.TryGetValue(id, out JsonElement target) ? target : value;

    private void WriteArray(JsonElement array, ValueShape items, int depth)
    {
        _result.Write("["u8);
        int start = _result.WrittenCount;
        foreach (JsonElement item in array.EnumerateArray())
        {
            if (_result.WrittenCount > start) _result.Write(","u8);
            Write(item, items, depth + 1);
        }

        _result.Write("]"u8);
    }

    private void WriteObject(JsonElement value, ValueShape shape, int depth)
    {
        JsonElement.ObjectEnumerator members = value.EnumerateObject();
        string? id = FirstId(Take(ref members, "$id"u8)), type = Take(ref members, "$type"u8);
        bool isOpened = id is not null && _open.Add(id);
        JsonElement.ObjectEnumerator rest = members;
        JsonProperty? first = rest.MoveNext() ? rest.Current : null;
        if ((id ?? type) is not null && first is { } only && !rest.MoveNext() && (Is(only, "$values"u8) || Is(only, "$value"u8)))
            Write(only.Value, shape.As(type), depth + 1);
        else
            WriteMembers(members, type, shape.As(type), depth);
        if (isOpened) _open.Remove(id!);
    }

    private void WriteMembers(JsonElement.ObjectEnumerator members, string? type, ValueShape shape, int depth)
    {
        _result.Write("{"u8);
        int start = _result.WrittenCount;
        if (type is not null && !type.StartsWith("System.", StringComparison.Ordinal))
        {
            int assembly = type.LastIndexOf(", ", StringComparison.Ordinal);
            _result.Write(Encoding.UTF8.GetBytes($"\"$type\":\"{(assembly > type.LastIndexOf(']') ? type[..assembly] : type)}\""));
        }

        while (members.MoveNext())
        {
            if (type is not null && IsAliases(members.Current)) continue;
            _result.Write(_result.WrittenCount > start ? ",\""u8 : "\""u8);
            _result.Write(JsonMarshal.GetRawUtf8PropertyName(members.Current));
            _result.Write("\":"u8);
            Write(members.Current.Value, shape.Of(members.Current), depth + 1);
        }

        _result.Write("}"u8);
    }
}
