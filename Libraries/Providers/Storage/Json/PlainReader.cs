using System.Globalization;
using System.Text;
using System.Text.Json;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Reads the JSON that <see cref="PlainWriter"/> writes, with the result that Json.NET would have.</summary>
/// <remarks>
/// Members must be in the writer's order; some may be missing. Odd values go to an <see cref="OddReader"/>. The reader gives up at anything
/// that needs a <see cref="RecordAdapter"/>, such as an unknown member.
/// </remarks>
internal ref struct PlainReader(StateContracts contracts, Type declared, BinaryData record)
{
    // The results of ReadValue that are no values. After Odd, the reader is still within the value.
    private static readonly object Odd = new(), GivenUp = new();
    private readonly BinaryData _data = record;
    private readonly ReadOnlySpan<byte> _record = record;
    private ReadTypes _types = null!;
    private Utf8JsonReader _json = new(record, new JsonReaderOptions { MaxDepth = StateJsonSerializer.MaxDepth / 2 });

    // The plain objects by their ids, if the record has references. An object that cannot be referred to is null.
    private Dictionary<string, object?>? _objects;
    private OddReader? _odd;

    /// <summary>Returns the state; null if Json.NET must read the whole record.</summary>
    public object? TryRead()
    {
        try
        {
            _types = contracts.TypesOf(_data, declared);
            if (_types.HasMoves || ReadReferences.IsOfOrleans(_record) || !_json.Read()) return null;
            if (_record.IndexOf("$ref"u8) >= 0 || ReadReferences.HasRepetitions(_record)) _objects = new(StringComparer.Ordinal);
            object? state = ReadValue(contracts.Plain.SlotOf(declared), initial: null);
            bool hasEqualIds = _objects is not null && _odd?.Ids.Any(_objects.ContainsKey) == true;
            return state == Odd || state == GivenUp || hasEqualIds || _json.Read() ? null : state;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Json.NET accepts more than the standard, and texts that are no Unicode. It also reports the errors of odd values.
            return null;
        }
    }

    private object? ReadValue(PlainSlot slot, object? initial) => _json.TokenType switch
    {
        JsonTokenType.Null => slot.TakesNull ? null : GivenUp,
        JsonTokenType.StartObject => ReadObject(slot, initial),

        // Json.NET takes an empty text for null, whose effect depends on the owner's constructor.
        JsonTokenType.String when _json.ValueSpan.IsEmpty && slot.IsValueType => GivenUp,
        _ => PlainScalars.TryRead(ref _json, slot) ?? Odd,
    };

    private object ReadObject(PlainSlot slot, object? initial)
    {
        _json.Read();
        if (TryReadText("$ref"u8)) return ReadReference(slot, initial);
        bool hasId = TryReadText("$id"u8);
        ReadOnlySpan<byte> id = hasId ? _json.ValueSpan : default;
        if (hasId && (_json.ValueIsEscaped || id.Contains((byte)'=') || !_json.Read())) return Odd;
        if (!TryReadText("$type"u8) || FindType(slot) is not { } type || !type.CanMeet(initial, slot.MayFill)) return Odd;
        if ((hasId && !type.HasId) || (type.Item is { HasOddItems: true } && !IsAtEmptyCollection())) return Odd;
        string? key = hasId && _objects is not null ? Encoding.UTF8.GetString(id) : null;
        if (key is not null && !_objects!.TryAdd(key, null)) return GivenUp;
        if (type.Collection is not null) return ReadCollection(slot, type, id, initial);
        if (type.Create is null) return ReadBytes();
        object target = (slot.MayFill ? initial : null) ?? type.Create();
        if (key is not null && type.Prototype is not null) _objects![key] = target;
        if (!TryReadMembers(target, type)) return GivenUp;
        if (key is not null && target is not ValueType) _objects![key] = target;
        return target;
    }

    private object ReadCollection(PlainSlot slot, PlainType type, scoped ReadOnlySpan<byte> id, object? initial)
    {
        CollectionShape shape = type.Collection!;
        string? tagged = id.Contains((byte)' ') ? Encoding.UTF8.GetString(id) : null;
        object items = CollectionReader.Begin(shape, type.Read, tagged, initial, slot.MayFill && shape.IsKnown, out object? comparer);
        bool isRead = shape.KeyType is null ? TryReadItems(items, type, out int count) : TryReadEntries(items, type, out count);
        if (!isRead) return GivenUp;
        object collection = shape.FromList?.Invoke(items) ?? shape.Finish(items, comparer);
        return shape.HasUniqueKeys && shape.CountOf(collection) < count ? GivenUp : collection;
    }

    private object ReadReference(PlainSlot slot, object? initial) => _objects!.GetValueOrDefault(_json.GetString()!) is { } known
        && slot.Find(known.GetType())?.CanMeet(initial, slot.MayFill) == true && Next(JsonTokenType.EndObject) ? known : Odd;

    private object ReadBytes() => _json.Read() && TryReadText("$value"u8) && _json.TryGetBytesFromBase64(out byte[]? bytes)
        && Next(JsonTokenType.EndObject) ? bytes : GivenUp;

    private PlainType? FindType(PlainSlot slot)
    {
        ReadOnlySpan<byte> name = _json.ValueSpan;
        PlainType? type = slot.Recall(name);
        if (type is null && (name.SequenceEqual(slot.Plan?.Utf8Name) ? slot.Type : _types.TryParse(_json.GetString()!)) is { } named)
            type = slot.Find(named) is { } found && name.SequenceEqual(found.Utf8Name) ? found : null;
        return type is not null && contracts.Plain.IsAllowedIn(declared, type) ? type : null;
    }

    private readonly bool IsAtEmptyCollection() =>
        _record[(int)_json.BytesConsumed..] is var rest && (rest.StartsWith("}"u8) || rest.StartsWith(",\"$values\":[]"u8));

    private bool TryReadMembers(object target, PlainType type)
    {
        (PlainMember[] members, int required) = (type.Members, type.Required);
        for (int next = 0; Next(JsonTokenType.PropertyName);)
        {
            if (next == 0 && _json.ValueSpan.SequenceEqual("#aliases"u8) && _json.TrySkip()) continue;
            while (next < members.Length && !_json.ValueSpan.SequenceEqual(members[next].Utf8Name)) next++;
            if (next == members.Length || !_json.Read()) return false;
            (PlainMember member, int start, int depth) = (members[next++], (int)_json.TokenStartIndex, _json.CurrentDepth);
            if (member.Setter is not { } setter)
            {
                if (_json.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray && TakeOdd(member, start, depth).IsEmpty)
                    return false;
                continue;
            }

            required--;
            object? value = ReadValue(member, member.InitialIn(target));
            if (value == GivenUp) return false;
            if (value != Odd) setter.SetValue(target, value);
            else if (TakeOdd(member, start, depth) is { IsEmpty: false } json) OpenOdd().ReadMember(json, member, target);
            else return false;
            if (_odd is { HasFailed: true }) return false;
        }

        return required <= 0;
    }

    private bool TryReadItems(object items, PlainType type, out int count)
    {
        count = 0;
        if (!(Next(JsonTokenType.PropertyName) && _json.ValueSpan.SequenceEqual("$values"u8) && Next(JsonTokenType.StartArray)))
            return false;
        while (!Next(JsonTokenType.EndArray))
        {
            if (!TryReadItem(type, out object? item)) return false;
            type.Collection!.Add(items, item);
            count++;
        }

        return Next(JsonTokenType.EndObject);
    }

    private bool TryReadEntries(object entries, PlainType type, out int count)
    {
        for (count = 0; Next(JsonTokenType.PropertyName); count++)
        {
            string name = _json.GetString()!;
            object? key = Type.GetTypeCode(type.Collection!.KeyType) switch
            {
                TypeCode.String => name is ['$' or '#', ..] ? null : name,
                TypeCode.Int32 => int.TryParse(name, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int n) ? n : null,
                TypeCode.Int64 => long.TryParse(name, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long n) ? n : null,
                _ => Guid.TryParseExact(name, "D", out Guid id) ? id : null,
            };
            if (key is null || !_json.Read() || !TryReadItem(type, out object? value)) return false;
            type.Collection.Put(entries, key, value);
        }

        return true;
    }

    private bool TryReadItem(PlainType owner, out object? item)
    {
        (int start, int depth) = ((int)_json.TokenStartIndex, _json.CurrentDepth);
        if ((item = ReadValue(owner.Item!, initial: null)) != Odd) return item != GivenUp;
        if (TakeOdd(owner.Item!, start, depth) is not { IsEmpty: false } json) return false;
        item = OpenOdd().ReadItem(json, owner.Collection!);
        return !_odd!.HasFailed;
    }

    /// <summary>Goes to the end of a value, and returns its JSON; nothing if it needs a <see cref="RecordAdapter"/>.</summary>
    private ReadOnlySpan<byte> TakeOdd(PlainSlot slot, int start, int depth)
    {
        while (_json.TrySkip() && _json.CurrentDepth > depth) _json.Read();
        ReadOnlySpan<byte> json = _record[start..(int)_json.BytesConsumed];
        return slot.Plan is not { } plan || new RecordFit(contracts, _types, json).Fits(plan) ? json : default;
    }

    private OddReader OpenOdd() => _odd ??= new(contracts, _types);

    private bool TryReadText(ReadOnlySpan<byte> name) =>
        _json.TokenType == JsonTokenType.PropertyName && _json.ValueSpan.SequenceEqual(name) && Next(JsonTokenType.String);

    private bool Next(JsonTokenType token) => _json.Read() && _json.TokenType == token;
}
