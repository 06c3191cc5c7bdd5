using System.Buffers;
using System.Collections;
using System.Text;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Reads the odd values of one record with Json.NET, each as the only member or item of its owner.</summary>
internal sealed class OddReader : IReferenceResolver, IArrayPool<char>
{
    // The plain objects around a value may take the other half.
    private const int MaxDepth = (StateJsonSerializer.MaxDepth / 2) - 1;
    private readonly Dictionary<string, object> _objects = new(StringComparer.Ordinal);
    private readonly JsonSerializer _serializer;

    public OddReader(StateContracts contracts, ReadTypes types)
    {
        _serializer = JsonSerializer.Create(contracts.Reading);
        (_serializer.SerializationBinder, _serializer.ReferenceResolver, _serializer.MaxDepth) = (types, this, MaxDepth);
    }

    /// <summary>Whether the results are void: a reference has left the odd values, or a converter has not read exactly its value.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>The ids of the objects so far.</summary>
    public IEnumerable<string> Ids => _objects.Keys;

    public void ReadMember(ReadOnlySpan<byte> json, PlainMember member, object owner)
    {
        using StateJsonReader reader = Open(json, string.Concat("{", member.Label.AsSpan(1)), "}");
        _serializer.Populate(reader, owner);
        HasFailed |= reader.Read();
    }

    public object? ReadItem(ReadOnlySpan<byte> json, CollectionShape shape)
    {
        using StateJsonReader reader = Open(json, "[", "]");
        reader.Read();
        object? item;
        if (shape.KeyType is null)
        {
            object items = shape.Begin(comparer: null);
            _serializer.Populate(reader, items);
            item = ((IEnumerable)items).Cast<object?>().Single();
        }
        else
        {
            item = CollectionReader.ReadValue(reader, shape, _serializer);
            HasFailed |= !reader.Read();
        }

        HasFailed |= reader.Read();
        return item;
    }

    public void Skip(ReadOnlySpan<byte> json)
    {
        using StateJsonReader reader = Open(json, "[", "]");
        reader.Read();
        reader.Skip();
        HasFailed |= reader.TokenType != JsonToken.EndArray || reader.Read();
    }

    void IReferenceResolver.AddReference(object context, string reference, object value) => _objects.TryAdd(reference, value);

    object IReferenceResolver.ResolveReference(object context, string reference)
    {
        HasFailed |= !_objects.TryGetValue(ReadReferences.FirstIdOf(reference), out object? value);
        return value!;
    }

    string IReferenceResolver.GetReference(object context, object value) => throw new NotSupportedException();

    bool IReferenceResolver.IsReferenced(object context, object value) => throw new NotSupportedException();

    char[] IArrayPool<char>.Rent(int minimumLength) => ArrayPool<char>.Shared.Rent(minimumLength);

    void IArrayPool<char>.Return(char[]? array) => ArrayPool<char>.Shared.Return(array ?? []);

    private StateJsonReader Open(ReadOnlySpan<byte> json, string before, string after)
    {
        if (ReadReferences.HasRepetitions(json)) json = ReadReferences.WithoutRepetitions(json).Span;
        return new(new StringReader(before + Encoding.UTF8.GetString(json) + after))
        {
            ChecksDates = StateJsonReader.HasLocalExtremes(json), ArrayPool = this, MaxDepth = MaxDepth,
            Expandos = ExpandoTokens.OccurIn(json) ? new(_serializer) : null,
        };
    }
}
