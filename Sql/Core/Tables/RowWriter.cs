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
    private int _wrappers;

    /// <summary>The line of a state. It is valid until the next call.</summary>
    /// <exception cref="InvalidDataException">The state cannot be a row.</exception>
    public ReadOnlySpan<byte> Write(Table table, WholeState state)
    {
        using StateDocument document = _document = StateDocument.TryParse(state.Content) ?? throw new InvalidDataException("it is no JSON");
        if (document.BrokenReference is not null) throw new InvalidDataException("it has a $ref without its object");
        _wrappers = 0;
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

    private void Write(JsonElement value, Column column, Declared type)
    {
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
        _json.ResetWrittenCount();
        new PlainState(_document, _json).Write(value);
        for (Utf8JsonReader json = new(_json.WrittenSpan, new JsonReaderOptions { MaxDepth = int.MaxValue }); json.Read();)
            if (json.ValueIsEscaped) CheckUnicode(json.ValueSpan);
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
            Write(item, column.Item, type.Item);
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
        }

        return WriteRaw("}"u8);
    }

    private bool TryWriteStruct(ref StateDocument.Node node, JsonElement value, Column column, Layout layout)
    {
        if (!column.Accepts(Form.Struct)) return false;
        int start = BeginStruct(column);
        if (column.ClassName is { } name && BeginField(column, name, start).Accepts(Form.Text)) WriteQuoted(layout.Name.EncodedUtf8Bytes);
        for (; node.HasMember; node.Next())
        {
            (Column field, Declared type) = layout.Find(node.Name, value);

            // The column has become too wide, so all rows will be written again.
            if (column.Forms == Form.Json) break;
            if (field.LastObject == column.Objects) throw new InvalidDataException($"it repeats the member {field.Name}");
            bool isDefault = node.Name is [(byte)'#', ..] && node.Value.ValueKind == JsonValueKind.Null && type.Form != Form.None;
            Write(isDefault ? type.Default : node.Value, BeginField(column, field, start), type);
        }

        return WriteRaw("}"u8);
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
