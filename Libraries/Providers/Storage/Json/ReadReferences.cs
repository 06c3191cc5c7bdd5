using System.Buffers;
using System.Text;
using System.Text.Json;
using Newtonsoft.Json.Serialization;
using JsonSerializer = Newtonsoft.Json.JsonSerializer;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Resolves the references of one record while it is read.</summary>
internal sealed class ReadReferences : IReferenceResolver
{
    private static readonly byte[] Again = Encoding.ASCII.GetBytes(WrittenReferences.Again);
    private readonly Dictionary<string, object> _objects = new(StringComparer.Ordinal);
    private readonly ReadOnlyMemory<byte> _json;
    private readonly LongTexts? _texts;
    private readonly bool _hasLocalExtremes, _hasExpandos;
    private Dictionary<string, int>? _unread;

    /// <summary>Prepares the reading of a record.</summary>
    /// <param name="json">The record.</param>
    /// <param name="serializer">A serializer for this record alone.</param>
    public ReadReferences(ReadOnlyMemory<byte> json, JsonSerializer serializer)
    {
        _texts = LongTexts.TakeFrom(ref json);
        _json = HasRepetitions(json.Span) ? WithoutRepetitions(json.Span) : json;
        _hasLocalExtremes = StateJsonReader.HasLocalExtremes(json.Span);
        _hasExpandos = ExpandoTokens.OccurIn(json.Span);
        Serializer = serializer;
        serializer.ReferenceResolver = this;
    }

    /// <summary>The serializer that uses these references.</summary>
    public JsonSerializer Serializer { get; }

    /// <summary>The objects that were read, by their ids.</summary>
    public IReadOnlyDictionary<string, object> Objects => _objects;

    // Within a text, quotes are escaped. So these bytes always begin an object.
    private static ReadOnlySpan<byte> Definition => "{\"$id\":\""u8;

    /// <summary>Whether Orleans' serializer has written a record: its first id is 1.</summary>
    public static bool IsOfOrleans(ReadOnlySpan<byte> json) =>
        json.IndexOf(Definition) is >= 0 and int first && IdAt(json[first..]) is [(byte)'1'];

    /// <summary>Whether some JSON may repeat an object.</summary>
    public static bool HasRepetitions(ReadOnlySpan<byte> json) => json.IndexOf(Again) >= 0;

    /// <summary>The id of an object, without the number of its repetition.</summary>
    public static string FirstIdOf(string reference) =>
        reference.IndexOf(WrittenReferences.Again, StringComparison.Ordinal) is >= 0 and int end ? reference[..end] : reference;

    /// <summary>Opens the record, or the object at an offset.</summary>
    public StateJsonReader Open(int offset = 0) => new(new StreamReader(BinaryData.FromBytes(_json[offset..]).ToStream(), Encoding.UTF8))
    {
        ChecksDates = _hasLocalExtremes, Texts = _texts, Expandos = _hasExpandos ? new(Serializer) : null,
    };

    /// <inheritdoc/>
    public void AddReference(object context, string reference, object value) => _objects.TryAdd(reference, value);

    /// <inheritdoc/>
    public object ResolveReference(object context, string reference)
    {
        reference = FirstIdOf(reference);
        return _objects.GetValueOrDefault(reference) ?? ReadSkipped(reference)!;
    }

    /// <inheritdoc/>
    public string GetReference(object context, object value) => throw new NotSupportedException();

    /// <inheritdoc/>
    public bool IsReferenced(object context, object value) => throw new NotSupportedException();

    // The object is defined in a member that was skipped: a computed property, or one that the class has lost since.
    private object? ReadSkipped(string id)
    {
        _unread ??= FindDefinitions(_json.Span);
        // The removal ends a cycle through the parameters of constructors, which no order of reading can close.
        if (!_unread.Remove(id, out int offset)) return null;
        using StateJsonReader reader = Open(offset);
        return Serializer.Deserialize<object>(reader);
    }

    private static Dictionary<string, int> FindDefinitions(ReadOnlySpan<byte> json)
    {
        Dictionary<string, int> offsets = new(StringComparer.Ordinal);
        for (int at = 0; json[at..].IndexOf(Definition) is >= 0 and int next; at += next + Definition.Length)
            offsets.TryAdd(Encoding.UTF8.GetString(IdAt(json[(at + next)..])), at + next);
        return offsets;
    }

    /// <summary>Replaces each repetition of an object with a reference.</summary>
    public static ReadOnlyMemory<byte> WithoutRepetitions(ReadOnlySpan<byte> json)
    {
        ArrayBufferWriter<byte> result = new(json.Length);
        while (json.IndexOf(Definition) is >= 0 and int next)
        {
            result.Write(json[..next]);
            json = json[next..];
            ReadOnlySpan<byte> id = IdAt(json);
            if (id.IndexOf(Again) < 0)
            {
                result.Write(Definition);
                json = json[Definition.Length..];
                continue;
            }

            result.Write([.. "{\"$ref\":\""u8, .. id, .. "\"}"u8]);
            Utf8JsonReader repetition = new(json, new JsonReaderOptions { MaxDepth = StateJsonSerializer.MaxDepth });
            repetition.Read();
            repetition.Skip();
            json = json[(int)repetition.BytesConsumed..];
        }

        result.Write(json);
        return result.WrittenMemory;
    }

    private static ReadOnlySpan<byte> IdAt(ReadOnlySpan<byte> definition)
    {
        ReadOnlySpan<byte> rest = definition[Definition.Length..];
        return rest[..Math.Max(0, rest.IndexOf((byte)'"'))];
    }
}
