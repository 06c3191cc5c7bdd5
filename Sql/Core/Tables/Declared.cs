using System.Text.Json;
using Quorleans.Providers.Shapes;

namespace Quorleans.Sql;

/// <summary>A type of the catalog. It decides how values are read that fit it; a converter may have written others.</summary>
internal sealed class Declared
{
    private const int MostNames = 1_000;
    private readonly Dictionary<decimal, byte[]> _names = [];

    public Declared(TypeShape type, ShapeCatalog catalog)
    {
        (Type, Catalog) = (type, catalog);
        if (catalog.Find(type.Name) is { } known) Class = catalog.VersionsOf(known).MaxBy(static version => version.Last);
        Form = type.Name.Split('.') is not ["System", var name] ? Form.None : name switch
        {
            "Boolean" => Form.Boolean,
            "Byte" or "SByte" or "Int16" or "UInt16" or "Int32" or "UInt32" or "Int64" or "UInt64" => Form.Integer,
            "Decimal" => Form.Decimal,
            "Single" or "Double" => Form.Double,
            "String" or "Char" or "Uri" or "Byte[]" => Form.Text,
            "Guid" => Form.Uuid,
            "DateTimeOffset" => Form.Instant,
            "DateTime" => Form.Timestamp,
            "DateOnly" => Form.Date,
            "TimeOnly" => Form.Time,
            "TimeSpan" => Form.Interval,
            _ => Form.None,
        };
        if (Form == Form.None && type.Item is not null) Form = type.Key is null ? Form.List : Form.Map;
        if (Class is not null) Form = IsEnum ? Form.Text : Form.Struct;
    }

    /// <summary>The type of values that the catalog does not describe.</summary>
    public static Declared Unknown { get; } = new(new TypeShape(""), ShapeCatalog.Empty);

    public TypeShape Type { get; }

    public ShapeCatalog Catalog { get; }

    public Form Form { get; }

    /// <summary>The last deployed version of the class or enum, also if it has another name.</summary>
    public ClassShape? Class { get; }

    public bool IsEnum => Class?.Values is not null;

    /// <summary>The names of an enum that no row shows, because their number has an earlier name.</summary>
    public IEnumerable<(string Hidden, string Shown)> HiddenNames =>
        from value in Class?.Values ?? []
        let shown = Class!.NameOf(value.Value)
        where shown != value.Key
        select (value.Key, shown);

    public Declared Item => field ??= Of(Type.Item, Catalog);

    public Declared Key => field ??= Of(Type.Key, Catalog);

    /// <summary>The JSON that the mark of a default value stands for.</summary>
    public JsonElement Default => field.ValueKind != JsonValueKind.Undefined ? field : field = JsonElement.Parse(Form switch
    {
        _ when Type.IsNullable => "null",
        _ when IsEnum || (Form & Form.Numbers) != 0 => "0",
        Form.Boolean => "false",
        Form.Uuid => $"\"{Guid.Empty}\"",
        Form.Instant => "\"0001-01-01T00:00:00Z\"",
        Form.Timestamp => "\"0001-01-01T00:00:00\"",
        Form.Date => "\"0001-01-01\"",
        Form.Time or Form.Interval => "\"00:00:00\"",
        _ => "null",
    });

    public static Declared Of(TypeShape? type, ShapeCatalog catalog) => type is null ? Unknown : new(type, catalog);

    /// <summary>The name of an enum's number with JSON's escapes, or else its digits.</summary>
    public byte[] NameOf(decimal number)
    {
        if (_names.TryGetValue(number, out byte[]? name)) return name;
        name = JsonEncodedText.Encode(Class!.NameOf(number) ?? FormattableString.Invariant($"{number}")).EncodedUtf8Bytes.ToArray();
        return _names.Count < MostNames ? _names[number] = name : name;
    }
}
