using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Quorleans.Providers.Keys;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;

namespace Quorleans.Sql;

// A key has the same form in its own row and in a reference, so that they join.
internal sealed partial class RowWriter
{
    private static (string Type, string Key)? GrainOf(JsonElement value, Declared declared) =>
        StateDocument.GrainOf(value, isId: declared.Type.Name == typeof(GrainId).FullName);

    private static (string Type, string Key)? GrainOfMapKey(ReadOnlySpan<byte> key, Declared declared)
    {
        try
        {
            return GrainOf(JsonElement.Parse(Layout.Unescape(key)), declared);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>An integer or Guid key as people write it; null for other keys.</summary>
    public static string? Print(ReadOnlySpan<byte> key, KeyKinds kinds) =>
        kinds is KeyKinds.None or KeyKinds.Text ? null : StoredKeys.Print(Encoding.UTF8.GetString(key), kinds);

    private bool TryWriteReference((string Type, string Key) grain, Column column)
    {
        if (grain.Type.Length == 0) return WriteRaw("null"u8);
        if (!column.Accepts(Form.Struct)) return false;
        (Column type, Column key) = (column.Field("_type", "\0type"), column.Field("_key", "\0key"));
        if (column.Forms == Form.Json) return false;
        key.IsKey = true;
        int start = BeginStruct(column);
        if (BeginField(column, type, start).Accepts(Form.Text)) WriteText(grain.Type);
        WriteKey(Encoding.UTF8.GetBytes(grain.Key), catalog.KeysOf(GrainType.Create(grain.Type)), BeginField(column, key, start));
        return WriteRaw("}"u8);
    }

    private void WriteKey(ReadOnlySpan<byte> key, KeyKinds kinds, Column column)
    {
        if (!Utf8.IsValid(key))
        {
            _json.ResetWrittenCount();
            KeyText.Append(_json, key);
            key = _json.WrittenSpan;
        }

        string? typed = Print(key, kinds);
        column.Accepts(typed is null || key.Contains((byte)'+') ? Form.Text : Table.FormOf(kinds));
        if (kinds == KeyKinds.Integer) column.Fit(typed?.Length ?? 0, 0);
        WriteEscaped(typed is null ? key : Encoding.UTF8.GetBytes(typed));
    }

    private void WriteMapKey(ReadOnlySpan<byte> key, Column column, Declared type)
    {
        CheckUnicode(key);
        key = WithPlainSigns(key);
        if (type.Form == Form.None && key is [(byte)'{', ..] && GrainOfMapKey(key, type) is { } grain && column.AcceptsKeyOf(grain.Type))
        {
            WriteKey(Encoding.UTF8.GetBytes(grain.Key), catalog.KeysOf(GrainType.Create(grain.Type)), column);
            return;
        }

        if (TryWriteEnum(key, column, type)) return;
        if (type.Form != Form.Text && key.IndexOf("{\\\"$ref\\\":"u8) >= 0) column.SharedKeys++;
        bool isTyped = (type.Form == Form.Integer && IsInteger(key)) || (type.Form == Form.Uuid && IsUuid(key));
        column.Accepts(isTyped ? type.Form : Form.Text);
        if (isTyped && type.Form == Form.Integer) column.Fit(key.Length, 0);
        column.Texts.Add(key, type);
        WriteQuoted(key);
    }
}
