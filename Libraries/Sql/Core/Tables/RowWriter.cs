using System.Buffers;
using System.Text;
using System.Text.Json;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;

namespace Quorleans.Sql;

/// <summary>Turns states into the JSON lines that the engine loads, and shows each value to its column on the way.</summary>
internal sealed partial class RowWriter(ShapeCatalog catalog)
{
    private const int MostWrappers = 64;
    private readonly ArrayBufferWriter<byte> _row = new(), _json = new();
    private StateDocument _document = null!;
    private Table _table = null!;
    private RowSource _source;
    private int _wrappers;

    /// <summary>The line of a state. It is valid until the next call.</summary>
    /// <exception cref="InvalidDataException">The state cannot be a row.</exception>
    public ReadOnlySpan<byte> Write(Table table, WholeState state, RowSource source)
    {
        using StateDocument document = _document = StateDocument.TryParse(state.Content) ?? throw new InvalidDataException("it is no JSON");
        if (document.BrokenReference is not null) throw new InvalidDataException("it has a $ref without its object");
        (_table, _source, _wrappers) = (table, source, 0);
        _row.ResetWrittenCount();
        _row.Add("{\"k\":"u8);
        WriteKey(state.Entry.Grain.Key.AsSpan(), table.Keys, table.Key);
        _row.Add(",\"e\":\""u8);
        Encoding.UTF8.GetBytes(state.Entry.ETag.Text, _row);
        _row.Add("\",\"v\":"u8);
        try
        {
            Write(document.Root, table.Value, table.Declared);
        }
        catch (InvalidOperationException e)
        {
            throw new InvalidDataException("it has a text that is no valid Unicode", e);
        }

        _row.Add("}\n"u8);
        return _row.WrittenSpan;
    }

    // After a change of its type, a member may be stored in a form that only the application's read interprets.
    private static bool Fits(JsonElement value, Declared type) => type.Form == Form.None || value.ValueKind switch
    {
        JsonValueKind.Null => !type.RefusesNull,
        JsonValueKind.Number => type.IsEnum || (type.Form & Form.Numbers) != 0,
        JsonValueKind.String => type.Form < Form.List,
        JsonValueKind.Array => type.Form == Form.List,
        JsonValueKind.Object => type.Form >= Form.List || value.TryGetProperty("$value"u8, out _),
        _ => type.Form == Form.Boolean,
    };

    private void Write(JsonElement value, Column column, Declared type)
    {
        if (_source != RowSource.Class && !Fits(value, type)) column.Misfits++;
        bool isWritten = value.ValueKind switch
        {
            JsonValueKind.Null => WriteRaw("null"u8),
            _ when column.Forms == Form.Json => false,
            JsonValueKind.Object => TryWriteObject(value, column, type),
            JsonValueKind.Array => TryWriteList(value, column, type),
            JsonValueKind.String => TryWriteText(value, column, type),
            JsonValueKind.Number => TryWriteNumber(value, column, type),
            var truth => column.Accepts(Form.Boolean) && WriteRaw(truth == JsonValueKind.True ? "true"u8 : "false"u8),
        };
        if (!isWritten) WriteJson(value, column);
        if (_row.WrittenCount >= _document.MostBytes) throw new InvalidDataException("copies of its shared objects are too large");
    }

    private void WriteJson(JsonElement value, Column column)
    {
        column.BecomeJson();
        bool mayBeConverted = _source == RowSource.Record && _table.Reading is { Conversions.Count: > 0 };
        if (mayBeConverted && value.ValueKind is JsonValueKind.Object or JsonValueKind.Array) column.UnconvertedJson++;
        _json.ResetWrittenCount();
        new PlainState(_document, _json).Write(value);
        for (Utf8JsonReader json = new(_json.WrittenSpan, new JsonReaderOptions { MaxDepth = int.MaxValue }); json.Read();)
            if (json.ValueIsEscaped) CheckUnicode(json.ValueSpan);
        column.HasJsonFractions |= _json.WrittenSpan is { Length: < 64 } text && text.Contains((byte)'.')
            && Number().IsMatch(Encoding.UTF8.GetString(text.Trim((byte)'"')));
        WriteEscaped(_json.WrittenSpan);
    }

    private bool TryWriteList(JsonElement list, Column column, Declared type)
    {
        if (!column.Accepts(Form.List)) return false;
        _row.Add("["u8);
        int start = _row.WrittenCount;
        foreach (JsonElement item in list.EnumerateArray())
        {
            if (_row.WrittenCount > start) _row.Add(","u8);

            // The rows of an array with several dimensions have no type of their own.
            bool isRow = item.ValueKind == JsonValueKind.Array && type.Type.Name.EndsWith(",]", StringComparison.Ordinal);
            Write(item, column.Item, isRow ? type : type.Item);
        }

        return WriteRaw("]"u8);
    }

    private bool TryWriteObject(JsonElement value, Column column, Declared type)
    {
        if (!_document.TryResolve(ref value)) return false;
        StateDocument.Node node = _document.Enter(value);
        bool isWritten;
        if (node.IsWrapper)
        {
            isWritten = ++_wrappers < MostWrappers;
            if (isWritten) WriteWrapped(node, column, type);
            _wrappers--;
        }
        else if (node.Type.IsEmpty && node.Id.IsEmpty && type.Form == Form.None && GrainOf(value, type) is { } grain)
        {
            isWritten = TryWriteReference(grain, column);
        }
        else
        {
            Layout layout = Layout.Of(column, node.Type, type, catalog);
            isWritten = layout.IsMap ? TryWriteMap(ref node, column, type) : TryWriteStruct(ref node, value, column, layout);
        }

        _document.Leave(node);
        return isWritten;
    }

    // A value in an `object` member names its own type, and a fraction is in quotes there.
    private void WriteWrapped(in StateDocument.Node node, Column column, Declared type)
    {
        if (type.Form == Form.None && node.Type is [_, .. var name, _] && node.Name.SequenceEqual("$value"u8))
            type = new Declared(new TypeShape(TypeShape.NameOf(Layout.Unescape(name))), catalog);
        Write(node.Value, column, type);
    }

    private bool TryWriteMap(ref StateDocument.Node node, Column column, Declared type)
    {
        if (!column.Accepts(Form.Map)) return false;
        _row.Add("{"u8);
        for (int start = _row.WrittenCount; node.HasMember; node.Next())
        {
            if (_row.WrittenCount > start) _row.Add(","u8);
            WriteMapKey(node.Name, column.Key, type.Key);
            _row.Add(":"u8);
            Write(node.Value, column.Item, type.Item);
            if (column.Item.Forms == Form.Json && node.Value.ValueKind != JsonValueKind.Null)
                (column.Item.JsonOrder ??= new()).Add(node.Name, _json.WrittenSpan);
        }

        return WriteRaw("}"u8);
    }

    private bool TryWriteStruct(ref StateDocument.Node node, JsonElement value, Column column, Layout layout)
    {
        if (!column.Accepts(Form.Struct)) return false;
        int start = BeginStruct(column);
        layout.Objects++;
        if (_source != RowSource.Class) layout.Stored++;
        if (_source == RowSource.Record) layout.Unconverted++;
        if (column.ClassName is { } name && BeginField(column, name, start).Accepts(Form.Text)) WriteQuoted(layout.Name.EncodedUtf8Bytes);
        for (; node.HasMember; node.Next())
        {
            if (layout.Retires(node.Name)) continue;
            (Column field, Declared type) = layout.Find(node.Name, value);

            // The column has become too wide, so all rows will be written again.
            if (column.Forms == Form.Json) break;
            if (field.LastObject == column.Objects) throw new InvalidDataException($"it repeats the member {field.Name}");
            bool isDefault = node.Name is [(byte)'#', ..] && node.Value.ValueKind == JsonValueKind.Null;
            Declared hint = type == Declared.Unknown ? layout.HintFor(field, _table.Reading) : type;
            JsonElement member = isDefault ? DefaultOf(hint, field) : node.Value;
            Write(member, BeginField(column, field, start), hint != type && member.ValueKind == JsonValueKind.String ? hint.OfText : type);
        }

        return WriteRaw("}"u8);
    }

    private JsonElement DefaultOf(Declared type, Column field)
    {
        // A catalog of version 0.7 does not tell structs from classes. The default of a collection or a GrainId is as good as null.
        bool mayBeStruct = type.IsStruct || (type is { Form: Form.Struct, Type.IsNullable: false } && _table.Reading is null);
        bool isUnknown = mayBeStruct && !type.RefusesNull && type.Type.Item is null && type.Type.Name != typeof(GrainId).FullName;
        if (isUnknown && (_source != RowSource.Class || type.IsStruct)) field.UnknownDefaults++;
        return type.Default;
    }

    private int BeginStruct(Column column)
    {
        column.Objects++;
        _row.Add("{"u8);
        return _row.WrittenCount;
    }

    private Column BeginField(Column parent, Column field, int start)
    {
        (field.LastObject, field.Present) = (parent.Objects, field.Present + 1);
        _row.Add(field.Label.AsSpan(_row.WrittenCount > start ? 0 : 1));
        return field;
    }
}

/// <summary>The origin of a row's JSON.</summary>
internal enum RowSource
{
    /// <summary>The stored record, of any version of its class.</summary>
    Record,

    /// <summary>A stored record that needs no conversion, because its grain type was rewritten.</summary>
    ConvertedRecord,

    /// <summary>The object that the application has read from the record.</summary>
    Class,
}
