using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.States;

/// <summary>A state in the JSON of Orleans' or the provider's serializer. It resolves ids, references and wrappers.</summary>
internal sealed class StateDocument : IDisposable
{
    private const int Growth = 16, FreeBytes = 1 << 20;
    private static readonly byte[] AliasesName = Encoding.ASCII.GetBytes(TypeAliases.Member);
    private readonly JsonDocument _document;

    // Most states have no references, and their ids are never read.
    private readonly Links? _links;

    /// <exception cref="JsonException">The bytes are no JSON.</exception>
    public StateDocument(ReadOnlyMemory<byte> json)
    {
        _document = JsonDocument.Parse(json, new JsonDocumentOptions { MaxDepth = StateText.MaxDepth });
        MostBytes = Math.Min(int.MaxValue / 4, (long)json.Length * Growth + FreeBytes);
        if (json.Span.IndexOf("\"$ref\""u8) >= 0) FindIds(Root, _links = new Links([], [], []));
    }

    public JsonElement Root => _document.RootElement;

    /// <summary>The size up to which copies of shared objects may let the state grow.</summary>
    public long MostBytes { get; }

    /// <summary>The id of a <c>$ref</c> whose object is missing, or null. The serializers would read it as null.</summary>
    public string? BrokenReference => _links?.References.Find(id => !_links.Objects.ContainsKey(id));

    /// <summary>Returns null unless <see cref="StateText.IsJson"/> holds.</summary>
    public static StateDocument? TryParse(ReadOnlyMemory<byte> json)
    {
        try
        {
            return Utf8.IsValid(json.Span) ? new StateDocument(json) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Reads a grain reference, which Orleans writes as <c>{"Id":{"Type":…,"Key":…},"Interface":…}</c>.</summary>
    /// <param name="value">Any value.</param>
    /// <param name="isId">Whether it is declared as a <see cref="GrainId"/>, which is written as the inner object.</param>
    public static (string Type, string Key)? GrainOf(JsonElement value, bool isId = false)
    {
        JsonElement id = value;
        bool isGrain = isId || (IsPair(value) && value.TryGetProperty("Interface"u8, out _) && value.TryGetProperty("Id"u8, out id));
        return isGrain && IsPair(id) && id.TryGetProperty("Type"u8, out JsonElement type) && id.TryGetProperty("Key"u8, out JsonElement key)
            ? (type.ToString(), key.ToString())
            : null;

        static bool IsPair(JsonElement element) => element.ValueKind == JsonValueKind.Object && element.GetPropertyCount() == 2;
    }

    /// <summary>Replaces a reference with its object. Other objects stay.</summary>
    /// <returns>False for a reference that closes a cycle, or is broken.</returns>
    public bool TryResolve(ref JsonElement value)
    {
        if (_links is null || ReferenceOf(value) is not { } id) return true;
        if (_links.Open.Contains(id) || !_links.Objects.TryGetValue(id, out JsonElement target)) return false;
        value = target;
        return true;
    }

    /// <summary>Begins to read an object. Until <see cref="Leave"/>, a reference to it closes a cycle.</summary>
    public Node Enter(JsonElement value)
    {
        Node node = new(value);
        if (_links is not null && FirstId(node.Id) is { } id && _links.Open.Add(id)) node.OpenId = id;
        return node;
    }

    public void Leave(in Node node)
    {
        if (node.OpenId is { } id) _links!.Open.Remove(id);
    }

    /// <inheritdoc/>
    public void Dispose() => _document.Dispose();

    private static string? ReferenceOf(JsonElement value) =>
        value.GetPropertyCount() == 1 && new Node(value) is { HasMember: true, Value.ValueKind: JsonValueKind.String } only
        && only.Name.SequenceEqual("$ref"u8) ? FirstId(JsonMarshal.GetRawUtf8Value(only.Value)) : null;

    private static string? FirstId(ReadOnlySpan<byte> quoted) =>
        quoted.IsEmpty ? null : Encoding.UTF8.GetString(quoted[1..^1]).Split(WrittenReferences.Again)[0];

    private static void FindIds(JsonElement value, Links links)
    {
        if (value.ValueKind == JsonValueKind.Array)
            foreach (JsonElement item in value.EnumerateArray()) FindIds(item, links);
        if (value.ValueKind != JsonValueKind.Object) return;
        if (ReferenceOf(value) is { } reference) links.References.Add(reference);
        Node node = new(value);
        if (FirstId(node.Id) is { } id) links.Objects.TryAdd(id, value);
        for (; node.HasMember; node.Next()) FindIds(node.Value, links);
    }

    /// <summary>A cursor over the members of an object, without the serializer's own. Names and texts keep their escapes.</summary>
    internal ref struct Node
    {
        private JsonElement.ObjectEnumerator _members;

        public Node(JsonElement value)
        {
            _members = value.EnumerateObject();
            Next();

            // The serializers put their own members first. A later member of the same name is an entry of a dictionary.
            if (IsText("$id"u8))
            {
                Id = JsonMarshal.GetRawUtf8Value(Value);
                Next();
            }

            if (!IsText("$type"u8)) return;
            Type = JsonMarshal.GetRawUtf8Value(Value);
            Next();
        }

        /// <summary>The <c>$id</c> in its quotes; empty for none.</summary>
        public ReadOnlySpan<byte> Id { get; }

        /// <summary>The <c>$type</c> in its quotes; empty for none.</summary>
        public ReadOnlySpan<byte> Type { get; }

        public string? OpenId { get; set; }

        public bool HasMember { get; private set; }

        public ReadOnlySpan<byte> Name { get; private set; }

        public JsonElement Value { get; private set; }

        /// <summary>At the first member: whether the object only stands for <see cref="Value"/>, as that of a list does.</summary>
        public readonly bool IsWrapper => HasMember && Id.Length + Type.Length > 0
            && (Name.SequenceEqual("$values"u8) || Name.SequenceEqual("$value"u8)) && _members is var rest && !rest.MoveNext();

        public void Next()
        {
            while (HasMember = _members.MoveNext())
            {
                JsonProperty member = _members.Current;
                Name = JsonMarshal.GetRawUtf8PropertyName(member);
                Value = member.Value;

                // The value of a dictionary's entry of this name would begin with an id or a type.
                bool isAliases = !Type.IsEmpty && Name.SequenceEqual(AliasesName)
                    && JsonMarshal.GetRawUtf8Value(Value) is [(byte)'{', (byte)'"', not (byte)'$', ..];
                if (!isAliases) return;
            }
        }

        private readonly bool IsText(ReadOnlySpan<byte> name) =>
            HasMember && Name.SequenceEqual(name) && Value.ValueKind == JsonValueKind.String;
    }

    private sealed record Links(Dictionary<string, JsonElement> Objects, List<string> References, HashSet<string> Open);
}
