using System.Text.Json;
using Quorleans.Providers.Shapes;

namespace Quorleans.Sql;

/// <summary>A column, or a part of a nested one. Its type follows from all values that it has seen.</summary>
internal sealed partial class Column
{
    private const int MaxDepth = 12, MaxFields = 500, MaxColumns = 2_000, MaxDigits = 38, ShortDigits = 12, SummableDigits = 9;
    private readonly Table _table;
    private readonly int _depth;
    private readonly OrderedDictionary<string, Column> _fields = [];
    private readonly HashSet<string> _names;
    private readonly List<(string Wanted, string Given)> _renamed = [];
    private int _digits = 1, _scale;
    private string? _grainType;
    private bool _hasSeveralGrainTypes;

    public Column(Table table, string name, int depth)
    {
        (_table, Name, _depth, _names) = (table, name, depth, depth == 0 ? ["_KEY", "_ETAG"] : []);
        Label = [.. ",\""u8, .. JsonEncodedText.Encode(name).EncodedUtf8Bytes, .. "\":"u8];
        table.ColumnCount++;
    }

    public string Name { get; }

    /// <summary>A comma, and the name as that of a member in JSON.</summary>
    public byte[] Label { get; }

    public Form Forms { get; private set; }

    /// <summary>The type for a column that has no values.</summary>
    public Declared Declared { get; set; } = Declared.Unknown;

    /// <summary>The name of its member, which <see cref="Name"/> differs from if two members have one name in SQL.</summary>
    public string Member { get; private init; } = "";

    /// <summary>The kinds of its texts, which decide their order.</summary>
    public TextOrder Texts { get; } = new();

    /// <summary>Whether a sum of its integers may exceed 64 bits.</summary>
    public bool HasLongIntegers => (Forms & (Form.Integer | Form.LargeInteger)) != 0 && _digits > SummableDigits;

    /// <summary>Whether it is JSON, and some values are numbers with a fraction.</summary>
    public bool HasJsonFractions { get; set; }

    /// <summary>The order of its values under each key, if they are the JSON values of a map; otherwise null.</summary>
    public JsonOrder? JsonOrder { get; set; }

    /// <summary>Whether its values have become text that has another order.</summary>
    public bool IsUnordered => Forms.HasFlag(Form.Text) && Texts.Advice is not null;

    /// <summary>Itself, and its parts at all levels.</summary>
    public IEnumerable<Column> All => Parts.SelectMany(static part => part.All).Prepend(this);

    /// <summary>Whether it has keys, which become text if their forms differ.</summary>
    public bool IsKey { get; set; }

    /// <summary>The number of its objects.</summary>
    public long Objects { get; set; }

    /// <summary>The number of the parent's objects that have this member.</summary>
    public long Present { get; set; }

    /// <summary>The parent's <see cref="Objects"/> at the last value.</summary>
    public long LastObject { get; set; }

    /// <summary>The classes of its objects.</summary>
    public List<Layout> Layouts { get; } = [];

    /// <summary>The field for the class of each object; null unless there are derived classes.</summary>
    public Column? ClassName { get; private set; }

    public IReadOnlyList<Column> Fields => _fields.Values;

    public Column Item => field ??= new(_table, Name, _depth + 1);

    public Column Key => field ??= new(_table, Name, _depth + 1) { IsKey = true };

    /// <summary>The digits after the point of each of its exact decimals, at all levels.</summary>
    public IEnumerable<int> Scales =>
        Forms.HasFlag(Form.Decimal) && !Forms.HasFlag(Form.Double) && !IsRounded ? [_scale] : Parts.SelectMany(static part => part.Scales);

    private IReadOnlyList<Column> Parts =>
        Forms switch { Form.List => [Item], Form.Map => [Key, Item], Form.Struct => Fields, _ => [] };

    private int Scale => Math.Max(_scale, Math.Min(_table.LeastScale, MaxDigits - _digits));

    private bool IsRounded => (Forms & Form.Numbers) != 0 && !IsKey && _digits + _scale > MaxDigits;

    /// <summary>Notes a value.</summary>
    /// <returns>False if the column has become JSON.</returns>
    public bool Accepts(Form form) => (Forms & form) != 0 || Widen(form);

    /// <summary>Notes a grain that is the key of a map.</summary>
    /// <returns>False if there are several grain types, whose keys alone may be equal.</returns>
    public bool AcceptsKeyOf(string grainType)
    {
        if (!_hasSeveralGrainTypes && (_grainType ??= grainType) != grainType) _table.IsStale = _hasSeveralGrainTypes = true;
        return !_hasSeveralGrainTypes;
    }

    /// <summary>Notes the digits of a number before and after its point.</summary>
    public void Fit(int digits, int scale) => (_digits, _scale) = (Math.Max(_digits, digits), Math.Max(_scale, scale));

    /// <summary>Gives up the typed form.</summary>
    public void BecomeJson()
    {
        _table.IsStale |= Forms is not (Form.None or Form.Json);
        Forms = Form.Json;
    }

    /// <summary>Adds <see cref="ClassName"/>.</summary>
    public void ShowClasses()
    {
        if (ClassName is not null) return;
        _table.IsStale |= Objects > 0;
        ClassName = Field("_type", "\0class");
    }

    /// <summary>Finds or adds a field. With too many, the column becomes JSON and is returned itself.</summary>
    public Column Field(string name, string? identity = null)
    {
        if (_fields.TryGetValue(identity ?? name, out Column? known)) return known;
        if (_fields.Count < MaxFields && (_depth == 0 || _table.ColumnCount < MaxColumns))
        {
            string given = _names.TakeName(name);
            if (given != name && Fields.Any(other => Engine.DifferInCase(other.Name, name))) _renamed.Add((name, given));
            return _fields[identity ?? name] = new Column(_table, given, _depth + 1) { Member = name };
        }

        BecomeJson();
        return this;
    }

    /// <summary>Adds the members of a class.</summary>
    public void Declare(Declared type)
    {
        foreach (MemberShape member in (type.Class?.Members ?? []).OrderBy(static one => (one.Level, one.Id ?? uint.MaxValue)))
            Field(member.Name).Declared = new Declared(member.Type, type.Catalog);
    }

    /// <summary>Gives the parts without values their declared types, so that a query also runs on empty tables and lists.</summary>
    public void Complete(Declared type, params string[] outer)
    {
        if (Forms == Form.None && type.Form != Form.None && !outer.Contains(type.Type.Name) && Accepts(type.Form)) Declare(type);
        if (Forms == Form.Text && type.IsEnum && Texts.IsEmpty) Texts.Add(_table.Enums.Of(type));
        if (Forms == Form.Map)
            Key.Complete(type.Key is { Form: Form.Integer or Form.Uuid } or { IsEnum: true } ? type.Key : Declared.Unknown);
        if (Forms is Form.List or Form.Map) Item.Complete(type.Item, outer);
        if (Forms != Form.Struct) return;
        foreach (Column part in Fields) part.Complete(part.Declared, [.. outer, type.Type.Name]);
    }

    /// <summary>Forgets the counts before the rows are read again.</summary>
    public void Restart()
    {
        Objects = Present = LastObject = Misfits = UnknownDefaults = UnconvertedJson = SharedKeys = 0;
        foreach (Layout layout in Layouts) layout.Objects = layout.Stored = layout.Unconverted = 0;
        foreach (Column part in Parts) part.Restart();
    }

    /// <summary>The type in SQL.</summary>
    /// <param name="inSpool">Whether JSON and enums are text. The engine's reader would round the numbers of JSON.</param>
    public string TypeOf(bool inSpool) => Forms switch
    {
        Form.List => $"{Item.TypeOf(inSpool)}[]",
        Form.Map => $"MAP({Key.TypeOf(inSpool)}, {Item.TypeOf(inSpool)})",
        Form.Struct when Fields.Count > 0 =>
            $"STRUCT({string.Join(", ", Fields.Select(part => $"{Engine.Name(part.Name)} {part.TypeOf(inSpool)}"))})",
        Form.None or Form.Struct or Form.Json when !IsKey => inSpool ? "VARCHAR" : "JSON",
        Form.Text when !inSpool && Texts.Enum is { } type => type.Name,
        Form.Boolean => "BOOLEAN",
        Form.Integer => "BIGINT",
        Form.Uuid => "UUID",
        Form.Instant or (Form.Instant | Form.Timestamp) => "TIMESTAMPTZ",
        Form.Timestamp => "TIMESTAMP",
        Form.Date => "DATE",
        Form.Time => "TIME",
        Form.Interval => "INTERVAL",
        _ when IsKey || (Forms & Form.Texts) != 0 => "VARCHAR",
        _ when IsRounded || Forms.HasFlag(Form.Double) => "DOUBLE",
        _ when !Forms.HasFlag(Form.Decimal) => "HUGEINT",

        // The short type is faster, but products need room in it.
        _ => $"DECIMAL({(_digits + Scale <= ShortDigits ? 18 : MaxDigits)}, {Scale})",
    };

    /// <summary>The expression that turns a value of the spool into one of the table.</summary>
    public string Load(string value) => MarkUnordered($"({value}::{TypeOf(inSpool: false)})");

    // A cast cannot give a collation to a nested text. A lambda drops the collation of its result, unless that comes from a struct.
    private string MarkUnordered(string value)
    {
        string x = $"x{_depth}";
        return !HasUnordered(this) ? value : Forms switch
        {
            Form.List => $"list_transform(list_transform({value}, lambda {x}: {{v: {Item.MarkUnordered(x)}}}), lambda {x}: {x}['v'])",
            Form.Map => $"map_from_entries(list_transform(map_entries({value}), lambda {x}: "
                + $"{{key: {Key.MarkUnordered($"{x}['key']")}, value: {Item.MarkUnordered($"{x}['value']")}}}))",
            Form.Struct => $"case when {value} is not null then struct_update({value}" + string.Concat(Fields.Where(HasUnordered)
                .Select(part => $", {Engine.Name(part.Name)} := {part.MarkUnordered($"{value}[{Engine.Text(part.Name)}]")}")) + ") end",
            _ => $"({value} collate {TextOrder.Collation})",
        };

        static bool HasUnordered(Column column) => column.All.Any(static part => part.IsUnordered);
    }

    private bool Widen(Form form)
    {
        Form all = Forms | form;
        bool fits = IsKey || all == form || (all & ~Form.Numbers) == 0 || (all & ~Form.Texts) == 0;
        if (fits && Forms != Form.Json && (_depth < MaxDepth || form < Form.List)) Forms = all;
        else BecomeJson();
        return Forms != Form.Json;
    }
}
