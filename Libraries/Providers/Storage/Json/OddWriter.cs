using System.Buffers;
using System.Globalization;
using System.Text;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>A value that is not plain, in a plain object or collection.</summary>
/// <param name="Value">The value.</param>
/// <param name="Slot">Its place.</param>
/// <param name="CreateOwner">For a member: creates the object in which a read sets it.</param>
/// <param name="Collection">For an item: its collection.</param>
internal readonly record struct OddValue(object Value, PlainSlot Slot, Func<object>? CreateOwner, CollectionShape? Collection)
{
    /// <summary>Whether it lies in a member that Orleans' serializer skips.</summary>
    public bool IsHidden { get; init; }

    /// <summary>Whether it lies in a computed member, which each read skips.</summary>
    public bool IsSkipped { get; init; }
}

/// <summary>Writes the odd values of one state with Json.NET, reads them back, and compares them.</summary>
internal sealed class OddWriter
{
    // The JSON of the odd values stays in memory. The check of a whole state needs less of it for large values.
    private const int MostCharacters = LongTexts.LeastBytes;
    private const string Opening = "{\"\":";
    private readonly StateContracts _contracts;
    private readonly JsonOutput _output;
    private readonly WrittenReferences _references;
    private readonly JsonSerializer _serializer;
    private readonly ArrayBufferWriter<char> _text = new();
    private readonly List<(OddValue Odd, byte[] Json)> _written = [];
    private int _largestLength;

    /// <param name="contracts">Describes the types.</param>
    /// <param name="output">The record.</param>
    /// <param name="types">The record's types.</param>
    /// <param name="isPlain">Whether <see cref="PlainWriter"/> has written an object.</param>
    public OddWriter(StateContracts contracts, JsonOutput output, WrittenTypes types, Func<object, bool> isPlain)
    {
        (_contracts, _output, _references) = (contracts, output, new(contracts.Model) { IsOutside = isPlain });
        _serializer = contracts.NewWriter(_references, types);
    }

    /// <summary>The characters so far.</summary>
    public int Length { get; private set; }

    /// <summary>The member with the largest value.</summary>
    public PlainMember? Largest { get; private set; }

    /// <inheritdoc cref="StateComparison.Doubts"/>
    public IReadOnlyCollection<string> Doubts { get; private set; } = [];

    public bool HasWritten(object value) => _references.Knows(value);

    /// <summary>Adds a value to the record. Returns false if its JSON or its reading depends on the rest of the state.</summary>
    /// <param name="odd">The value.</param>
    /// <param name="member">The member that contains it.</param>
    /// <param name="ids">The record's next id.</param>
    public bool TryWrite(OddValue odd, PlainMember? member, ref int ids)
    {
        if (DependsOnOwner(odd.Value.GetType(), odd.Slot)) return false;
        _text.ResetWrittenCount();
        _references.Count = ids;
        using LimitedText text = new(_text, MostCharacters - Length);
        using StateJsonWriter writer = new(text) { AutoCompleteOnClose = false };
        writer.WriteStartObject();
        writer.WritePropertyName("", escape: false);
        using (odd.IsHidden ? _references.Hide() : default)
        {
            if (odd.Slot is PlainMember { Property.Converter: { } converter } && !_references.IsReferenced(this, odd.Value))
                converter.WriteJson(writer, odd.Value, _serializer);
            else if (odd.Slot is PlainMember) _serializer.Serialize(writer, odd.Value, odd.Slot.Declared);
            else ValueWriter.Write(writer, odd.Value, odd.Slot.Declared, _serializer);
        }

        // The code of an odd object could change a plain one that it refers to.
        if (_references.LeadsOutside || writer is not { WriteState: WriteState.Object, Path: "" }) return false;
        ReadOnlySpan<char> json = _text.WrittenSpan[Opening.Length..];
        byte[] bytes = new byte[Encoding.UTF8.GetByteCount(json)];
        Encoding.UTF8.GetBytes(json, bytes);
        _written.Add((odd, bytes));
        _output.Write(json);
        (ids, Length) = (_references.Count, Length + json.Length);
        if (json.Length > _largestLength) (Largest, _largestLength) = (member, json.Length);
        return true;
    }

    /// <summary>Whether each value is read as it was written.</summary>
    public bool AreReadBack(Type state)
    {
        // The code of a later value may change an earlier one, so all are read before the first comparison.
        OddReader reader = new(_contracts, _contracts.TypesOf(BinaryData.Empty, state));
        List<(object Value, object? Copy)> pairs = new(_written.Count);
        StateComparison comparison = new(_contracts.Model);
        foreach ((OddValue odd, byte[] json) in _written)
        {
            if (odd.IsSkipped) reader.Skip(json);
            else if (odd.Slot is not PlainMember member) pairs.Add((odd.Value, reader.ReadItem(json, odd.Collection!)));
            else
            {
                object owner = odd.CreateOwner!();
                reader.ReadMember(json, member, owner);
                if (member.Member.IsCompared || member.Member.Original.Converter is null) pairs.Add((odd.Value, member.Member.Get(owner)));
                else comparison.Observe(member.Member, odd.Value, owner);
            }
        }

        Doubts = comparison.Doubts;
        return !reader.HasFailed && pairs.TrueForAll(pair => comparison.Compare(pair.Value, pair.Copy) is null);
    }

    // Within an object, Json.NET may omit a value's id, and names the declared type of a nullable struct or a covariant array.
    private bool DependsOnOwner(Type type, PlainSlot slot) =>
        (slot.OmitsId && _contracts.Plain.HasId(type)) || (slot.Type.IsSealed && type != slot.Type) || (slot.NamesNullable
            && !_contracts.Model.HasConverter(slot.Declared)
            && (_contracts.Model.HasConverter(type) || _contracts.Model.ResolveContract(type) is JsonContainerContract));

    private sealed class LimitedText(ArrayBufferWriter<char> text, int room) : TextWriter(CultureInfo.InvariantCulture)
    {
        public override Encoding Encoding => Encoding.Unicode;

        public override void Write(char value) => Write(new ReadOnlySpan<char>(in value));

        public override void Write(string? value) => Write(value.AsSpan());

        public override void Write(char[] buffer, int index, int count) => Write(buffer.AsSpan(index, count));

        public override void Write(ReadOnlySpan<char> buffer) =>
            text.Write(buffer.Length <= room - text.WrittenCount ? buffer : throw new JsonWriterException("The odd values are too large."));
    }
}
