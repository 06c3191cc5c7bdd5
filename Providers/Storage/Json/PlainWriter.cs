using System.Collections;
using System.Globalization;
using Newtonsoft.Json;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Writes the JSON of one state that is certain to be read back unchanged, with the bytes that Json.NET would write.</summary>
/// <remarks>
/// The state must be a tree of <see cref="PlainTypes"/>: each value has exactly its declared type, no object occurs twice, collections have
/// their default comparers, and each number, time or text has an exact form in JSON. The writer gives up at the first other value.
/// </remarks>
internal sealed class PlainWriter(PlainTypes types, JsonOutput json)
{
    /// <summary>The characters of the longest decimal. Json.NET's reader may round the last of 29 digits.</summary>
    public const int MaxDecimalLength = 27;

    // A list takes two levels of JSON.
    private const int MaxDepth = StateJsonSerializer.MaxDepth / 4;

    // Byte arrays are converted in pieces. Base64 needs a multiple of 3.
    private const int PieceLength = 3 << 12;
    private readonly HashSet<object> _seen = new(16, ReferenceEqualityComparer.Instance);
    private readonly List<Type> _written = [];
    private int _ids, _depth;
    private bool _hasAliases;

    /// <summary>Returns the record; null if the state is not plain.</summary>
    public BinaryData? TryWrite(object? state, Type declared)
    {
        try
        {
            if (state is null || !TryWriteValue(state, declared)) return null;
        }
        catch (JsonSerializationException)
        {
            // The getter of a computed property has failed.
            return null;
        }

        if (!json.TryFinish()) return new PlainWriter(types, json).TryWrite(state, declared);
        if (!_hasAliases) return new BinaryData(json.Bytes);
        WrittenTypes list = types.NewList();
        foreach (Type type in _written) list.Note(type);
        list.AddAliases(json);
        return new BinaryData(json.Bytes);
    }

    /// <summary>Writes the members of an object. Returns false if a value is not plain.</summary>
    public bool TryWriteMembers(object target, PlainType type)
    {
        foreach (PlainMember member in type.Members)
        {
            object? value = member.Value.GetValue(target);
            if (member.IsWritten?.Invoke(target, value) == false) continue;
            json.Write(member.Label);
            if (!TryWriteValue(value, member.Type)) return false;
        }

        return true;
    }

    private bool TryWriteValue(object? value, Type declared)
    {
        if (value is null) return Write("null");
        if (value.GetType() != declared) return false;
        return value switch
        {
            string text => TryWriteText(text),
            int or long or short or byte or uint or ushort or sbyte => json.TryWrite((ISpanFormattable)value),
            bool flag => Write(flag ? "true" : "false"),
            decimal => json.TryWrite((ISpanFormattable)value, MaxDecimalLength),
            double number => double.IsFinite(number) && Write(JsonConvert.ToString(number)),
            Guid or TimeSpan => Write("\"") && json.TryWrite((ISpanFormattable)value) && Write("\""),
            DateTime time => time.Kind != DateTimeKind.Local && WriteTime(time.ToString("O", CultureInfo.InvariantCulture)),
            DateTimeOffset time => WriteTime(time.ToString("O", CultureInfo.InvariantCulture)),
            Enum choice => types.Of(declared) is not null && Write(((int)(object)choice).ToString(CultureInfo.InvariantCulture)),
            _ => types.Of(declared) is { } type && TryWriteObject(value, declared, type),
        };
    }

    private bool TryWriteObject(object value, Type declared, PlainType type)
    {
        // All empty arrays of a type are usually one object.
        if (++_depth > MaxDepth || (value is not Array { Length: 0 } && !_seen.Add(value))) return false;
        if (_written.Count == 0 || _written[^1] != declared) _written.Add(declared);
        _hasAliases |= type.HasAliases;
        if (value is Array) json.Write("{\"$type\":");
        else WriteId(type.Collection?.TagOf(value));
        json.Write(type.Name);
        bool isPlain = declared == typeof(byte[]) ? WriteBytes((byte[])value)
            : type.Collection is { } shape ? shape.ComparerOf(value) is null && TryWriteItems((IEnumerable)value, shape)
            : TryWriteMembers(value, type);
        _depth--;
        return isPlain && Write("}");
    }

    private void WriteId(string? tag)
    {
        Span<char> digits = stackalloc char[10];
        (_ids++).TryFormat(digits, out int length, default, CultureInfo.InvariantCulture);
        json.Write("{\"$id\":\"");
        json.Write(digits[..length]);
        json.Write(tag);
        json.Write("\",\"$type\":");
    }

    private bool TryWriteItems(IEnumerable items, CollectionShape shape)
    {
        Type type = Nullable.GetUnderlyingType(shape.ItemType) ?? shape.ItemType;
        if (items is IDictionary entries)
        {
            foreach (DictionaryEntry entry in entries)
            {
                // The format's own names begin with these characters.
                if (Convert.ToString(entry.Key, CultureInfo.InvariantCulture) is not { } key || key is ['$' or '#', ..]) return false;
                if (!(Write(",") && TryWriteText(key) && Write(":") && TryWriteValue(entry.Value, type))) return false;
            }

            return true;
        }

        json.Write(",\"$values\":[");
        string separator = "";
        foreach (object? item in items)
        {
            if (!(Write(separator) && TryWriteValue(item, type))) return false;
            separator = ",";
        }

        return Write("]");
    }

    private bool WriteBytes(byte[] bytes)
    {
        json.Write(",\"$value\":\"");
        for (int at = 0; at < bytes.Length; at += PieceLength)
            json.Write(Convert.ToBase64String(bytes, at, Math.Min(PieceLength, bytes.Length - at)));
        return Write("\"");
    }

    private bool TryWriteText(string text)
    {
        // UTF-8 cannot hold half of a surrogate pair.
        for (ReadOnlySpan<char> rest = text; rest.IndexOfAnyInRange('\ud800', '\udfff') is >= 0 and int at; rest = rest[(at + 2)..])
            if (at + 1 == rest.Length || !char.IsSurrogatePair(rest[at], rest[at + 1])) return false;
        json.WriteText(text);
        return true;
    }

    // Json.NET omits the zeros at the end of a fraction.
    private bool WriteTime(string time)
    {
        int zone = "2000-01-01T00:00:00.0000000".Length;
        json.Write('"');
        json.Write(time.AsSpan(0, zone).TrimEnd('0').TrimEnd('.'));
        json.Write(time.AsSpan(zone));
        json.Write('"');
        return true;
    }

    private bool Write(string text)
    {
        json.Write(text);
        return true;
    }
}
