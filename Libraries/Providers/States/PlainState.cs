using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Quorleans.Providers.States;

/// <summary>Turns the JSON of Orleans' and the provider's serializer into the JSON that people and reports expect.</summary>
/// <remarks>
/// Ids, aliases and the types of .NET's collections are removed, lists become arrays, and a reference becomes a copy of its object. The
/// application's classes keep their <c>$type</c> without the assembly, because it tells derived classes apart. A reference stays a
/// <c>$ref</c> if it closes a cycle, or if copies would multiply the state's size.
/// </remarks>
internal readonly struct PlainState(StateDocument document, ArrayBufferWriter<byte> result)
{
    private const int MaxCopyDepth = 256;

    /// <summary>Converts a state for which <see cref="StateText.IsJson"/> holds. The result has no white space.</summary>
    /// <param name="json">The state.</param>
    /// <param name="shape">Its class, if enums should appear by their names.</param>
    public static byte[] Of(ReadOnlyMemory<byte> json, ValueShape shape = default)
    {
        using StateDocument document = new(json);
        ArrayBufferWriter<byte> result = new(json.Length + 1);
        new PlainState(document, result).Write(document.Root, shape);
        return result.WrittenSpan.ToArray();
    }

    /// <summary>See <see cref="StateDocument.BrokenReference"/>.</summary>
    public static string? FindBrokenReference(ReadOnlyMemory<byte> json)
    {
        using StateDocument document = new(json);
        return document.BrokenReference;
    }

    /// <summary>Converts a value of the document.</summary>
    public void Write(JsonElement value, ValueShape shape = default, int depth = 0)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Array: WriteArray(value, shape.Item, depth); break;
            case JsonValueKind.Object: WriteObject(value, shape, depth); break;
            case JsonValueKind.Number when shape.NameOf(value) is { } name:
                result.Add(Encoding.UTF8.GetBytes($"\"{JsonEncodedText.Encode(name, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\""));
                break;
            default: result.Add(JsonMarshal.GetRawUtf8Value(value)); break;
        }
    }

    private void WriteArray(JsonElement array, ValueShape items, int depth)
    {
        result.Add("["u8);
        int start = result.WrittenCount;
        foreach (JsonElement item in array.EnumerateArray())
        {
            if (result.WrittenCount > start) result.Add(","u8);
            Write(item, items, depth + 1);
        }

        result.Add("]"u8);
    }

    private void WriteObject(JsonElement value, ValueShape shape, int depth)
    {
        if (depth < MaxCopyDepth && result.WrittenCount < document.MostBytes) _ = document.TryResolve(ref value);
        StateDocument.Node node = document.Enter(value);
        if (node.IsWrapper) Write(node.Value, shape.As(node.Type), depth + 1);
        else WriteMembers(ref node, shape.As(node.Type), depth);
        document.Leave(node);
    }

    private void WriteMembers(ref StateDocument.Node node, ValueShape shape, int depth)
    {
        result.Add("{"u8);
        int start = result.WrittenCount;
        if (node.Type is [_, .. var type, _] && !type.StartsWith("System."u8))
        {
            int assembly = type.LastIndexOf(", "u8);
            result.Add("\"$type\":\""u8);
            result.Add(assembly > type.LastIndexOf((byte)']') ? type[..assembly] : type);
            result.Add("\""u8);
        }

        for (; node.HasMember; node.Next())
        {
            result.Add(result.WrittenCount > start ? ",\""u8 : "\""u8);
            result.Add(node.Name);
            result.Add("\":"u8);
            Write(node.Value, shape.Of(node.Name), depth + 1);
        }

        result.Add("}"u8);
    }
}
