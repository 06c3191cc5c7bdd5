using System.Buffers.Text;
using System.Collections;
using System.Globalization;
using System.Text.Json;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Reads the JSON that <see cref="PlainWriter"/> writes, with the result that Json.NET would have.</summary>
/// <remarks>
/// Each object must name exactly its declared type, ids must count from 0, and members must be in the writer's order; some may be missing.
/// The reader gives up at anything else, such as a reference, an unknown member or a local time.
/// </remarks>
internal ref struct PlainReader(PlainTypes types, ReadOnlySpan<byte> record)
{
    private const int ClockLength = 19, LongestClockLength = 27, OffsetLength = 6;
    private Utf8JsonReader _json = new(record, new JsonReaderOptions { MaxDepth = StateJsonSerializer.MaxDepth / 2 });
    private int _ids;

    /// <summary>Returns the state; null if the record is not plain.</summary>
    public object? TryRead(Type declared)
    {
        try
        {
            return _json.Read() && ReadValue(declared, initial: null) is { } state && !_json.Read() ? state : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // Json.NET accepts more than the standard, and texts that are no Unicode.
            return null;
        }
    }

    private bool TryReadNullable(Type declared, object? initial, out object? value)
    {
        Type? nullable = declared.IsValueType ? Nullable.GetUnderlyingType(declared) : declared;
        value = null;
        if (_json.TokenType == JsonTokenType.Null) return nullable is not null;
        return (value = ReadValue(nullable ?? declared, initial)) is not null;
    }

    private object? ReadValue(Type type, object? initial) => _json.TokenType switch
    {
        JsonTokenType.String => type == typeof(string) ? _json.GetString() : ReadText(type),
        JsonTokenType.Number when type.IsEnum =>
            types.Of(type) is not null && _json.TryGetInt32(out int choice) ? Enum.ToObject(type, choice) : null,
        JsonTokenType.Number => ReadNumber(type),
        JsonTokenType.True or JsonTokenType.False when type == typeof(bool) => _json.GetBoolean(),
        JsonTokenType.StartObject when !type.IsValueType && types.Of(type) is { } plain => ReadObject(type, plain, initial),
        _ => null,
    };

    private object? ReadNumber(Type type) => Type.GetTypeCode(type) switch
    {
        TypeCode.Int32 when _json.TryGetInt32(out int number) => number,
        TypeCode.Int64 when _json.TryGetInt64(out long number) => number,
        TypeCode.Int16 when _json.TryGetInt16(out short number) => number,
        TypeCode.Byte when _json.TryGetByte(out byte number) => number,
        TypeCode.UInt32 when _json.TryGetUInt32(out uint number) => number,
        TypeCode.UInt16 when _json.TryGetUInt16(out ushort number) => number,
        TypeCode.SByte when _json.TryGetSByte(out sbyte number) => number,
        TypeCode.Decimal when _json.ValueSpan is { Length: <= PlainWriter.MaxDecimalLength } digits && !digits.ContainsAny("eE"u8)
            && _json.TryGetDecimal(out decimal number) => number,
        TypeCode.Double when _json.ValueSpan.ContainsAny(".E"u8) && _json.TryGetDouble(out double number) && double.IsFinite(number)
            && ExactNumbers.Fits(_json.ValueSpan, number) => number,
        _ => null,
    };

    private object? ReadText(Type type)
    {
        ReadOnlySpan<byte> text = _json.ValueSpan;
        if (_json.ValueIsEscaped) return null;
        if (type == typeof(Guid)) return _json.TryGetGuid(out Guid id) ? id : null;
        if (type == typeof(TimeSpan))
            return Utf8Parser.TryParse(text, out TimeSpan span, out int used) && used == text.Length ? span : null;
        if (type == typeof(DateTime))
            return IsClock(text.TrimEnd((byte)'Z')) && _json.TryGetDateTime(out DateTime time) ? time : null;
        return type == typeof(DateTimeOffset) && text is [.., (byte)'+' or (byte)'-', _, _, (byte)':', _, _]
            && IsClock(text[..^OffsetLength]) && _json.TryGetDateTimeOffset(out DateTimeOffset zoned) ? zoned : null;

        // A date, seconds, and at most seven digits of a fraction.
        static bool IsClock(ReadOnlySpan<byte> clock) => clock.Length is >= ClockLength and <= LongestClockLength
            && clock[ClockLength - 3] == ':' && !clock[(ClockLength - 2)..].ContainsAny("+-Z"u8);
    }

    private object? ReadObject(Type type, PlainType plain, object? initial)
    {
        if (initial is not null && (initial.GetType() != type || plain.Collection?.ComparerOf(initial) is not null)) return null;
        if (!type.IsArray && !(TryReadText("$id"u8) && IsNextId(_json.ValueSpan))) return null;
        if (!TryReadText("$type"u8) || !_json.ValueSpan.SequenceEqual(plain.Utf8Name)) return null;
        if (type == typeof(byte[]))
            return TryReadText("$value"u8) && _json.TryGetBytesFromBase64(out byte[]? all) && Next(JsonTokenType.EndObject) ? all : null;
        if (plain.Collection is not { } shape) return ReadMembers(initial ?? plain.Create!(), plain.Members, plain.Required);

        object items = !type.IsArray && shape.TryRefill(initial, null) ? initial! : shape.Begin(comparer: null);
        if (!(shape.KeyType is null ? TryReadItems(items, shape) : TryReadEntries(items, shape))) return null;
        if (!type.IsArray) return items;
        Array array = Array.CreateInstanceFromArrayType(type, ((ICollection)items).Count);
        ((ICollection)items).CopyTo(array, 0);
        return array;
    }

    private object? ReadMembers(object target, PlainMember[] members, int required)
    {
        for (int next = 0; Next(JsonTokenType.PropertyName);)
        {
            if (next == 0 && _json.ValueTextEquals(TypeAliases.Member))
            {
                _json.Skip();
                continue;
            }

            while (next < members.Length && !_json.ValueSpan.SequenceEqual(members[next].Utf8Name)) next++;
            if (next == members.Length || !_json.Read()) return null;
            PlainMember member = members[next++];
            if (member.Setter is not { } setter)
            {
                if (_json.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray) return null;
                continue;
            }

            if (!TryReadNullable(member.Declared, member.MayFill ? setter.GetValue(target) : null, out object? value)) return null;
            setter.SetValue(target, value);
            required--;
        }

        return required > 0 ? null : target;
    }

    private bool TryReadItems(object items, CollectionShape shape)
    {
        if (!(Next(JsonTokenType.PropertyName) && _json.ValueSpan.SequenceEqual("$values"u8) && Next(JsonTokenType.StartArray)))
            return false;
        while (!Next(JsonTokenType.EndArray))
        {
            if (!TryReadNullable(shape.ItemType, initial: null, out object? item)) return false;
            shape.Add(items, item);
        }

        return Next(JsonTokenType.EndObject);
    }

    private bool TryReadEntries(object entries, CollectionShape shape)
    {
        while (Next(JsonTokenType.PropertyName))
        {
            string name = _json.GetString()!;
            object? key = Type.GetTypeCode(shape.KeyType) switch
            {
                TypeCode.String => name is ['$' or '#', ..] ? null : name,
                TypeCode.Int32 => int.TryParse(name, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int n) ? n : null,
                TypeCode.Int64 => long.TryParse(name, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long n) ? n : null,
                _ => Guid.TryParseExact(name, "D", out Guid id) ? id : null,
            };
            if (key is null || !_json.Read() || !TryReadNullable(shape.ItemType, initial: null, out object? value)) return false;
            shape.Put(entries, key, value);
        }

        return true;
    }

    private bool IsNextId(ReadOnlySpan<byte> id) => Utf8Parser.TryParse(id, out int number, out int used) && number == _ids++
        && (used == id.Length || id[used..].SequenceEqual(" Default"u8));

    private bool TryReadText(ReadOnlySpan<byte> name) =>
        Next(JsonTokenType.PropertyName) && _json.ValueSpan.SequenceEqual(name) && Next(JsonTokenType.String);

    private bool Next(JsonTokenType token) => _json.Read() && _json.TokenType == token;
}
