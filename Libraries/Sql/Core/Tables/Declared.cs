using System.Reflection.Metadata;
using System.Text.Json;
using Quorleans.Providers.Shapes;

namespace Quorleans.Sql;

/// <summary>A type of the catalog. It decides how values are read that fit it; a converter may have written others.</summary>
internal sealed class Declared
{
    private bool? _isStruct;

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

    public Form Form { get; private init; }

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

    /// <summary>Whether the catalog lists it as a value type other than a number.</summary>
    public bool IsStruct => _isStruct ??= !Type.IsNullable
        && Catalog.Grains.SelectMany(static grain => grain.Readings ?? []).Any(state => state.Value?.Structs.Contains(Type.Name) == true);

    /// <summary>Whether a member of this type cannot be null.</summary>
    public bool RefusesNull => Default.ValueKind != JsonValueKind.Null;

    /// <summary>The JSON that the mark of a default value stands for. It is also null for a struct whose members are unknown.</summary>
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
        Form.Text when Type.Name == typeof(char).FullName => "\"\\u0000\"",
        Form.Struct when IsStruct => ObjectOf(Class!.Members.Select(static member => $"\"#{JsonEncodedText.Encode(member.Name)}\":null")),
        _ when TupleItems is [_, ..] items => ObjectOf(items.Select(static item => $"\"#{item.Name}\":null")),
        _ => "null",
    });

    /// <summary>The members of a value tuple, which has no entry in the catalog; empty for other types.</summary>
    public MemberShape[] TupleItems => field ??=
        Type.Name.StartsWith("System.ValueTuple`", StringComparison.Ordinal) && TypeName.TryParse(Type.Name, out TypeName? name)
            ? [.. name.GetGenericArguments().Select(static (item, i) =>
                new MemberShape(i < 7 ? $"Item{i + 1}" : "Rest", ShapeOf(item.FullName)))]
            : [];

    /// <summary>The type for a string that stays one, or becomes an enum. Its name tells the string's order.</summary>
    public Declared OfText => field ??= IsEnum ? this : new(Type, Catalog) { Form = Form.None };

    /// <summary>The type of a name, such as a <c>$type</c>. That of a nullable struct names <see cref="Nullable{T}"/>.</summary>
    public static TypeShape ShapeOf(string name)
    {
        const string nullable = "System.Nullable`1[";
        name = TypeShape.NameOf(name);
        return name.StartsWith(nullable, StringComparison.Ordinal) ? new(name[nullable.Length..^1]) { IsNullable = true } : new(name);
    }

    public static Declared Of(TypeShape? type, ShapeCatalog catalog) => type is null ? Unknown : new(type, catalog);

    private string ObjectOf(IEnumerable<string> members) =>
        $"{{{string.Join(',', members.Prepend($"\"$type\":\"{JsonEncodedText.Encode(Type.Name)}\""))}}}";
}
