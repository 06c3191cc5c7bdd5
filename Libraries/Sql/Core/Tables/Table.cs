using System.Buffers;
using System.Data.Common;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;

namespace Quorleans.Sql;

/// <summary>The states of one name in one grain type: their columns, and the file with their rows until the engine has them.</summary>
internal sealed class Table : IDisposable
{
    private const int BufferBytes = 1 << 16;
    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly FileStream _file;
    private int _longestRow = 1 << 20;

    public Table(GrainType type, string state, ShapeCatalog catalog, EnumTypes enums, string path)
    {
        (Enums, Reading) = (enums, StateReading.Find(catalog, type, state));
        (Type, State, Keys, Declared) = (type, state, catalog.KeysOf(type), Declared.Of(catalog.StateOf(type, state), catalog));
        (Key, Value) = (new Column(this, "_key", 0) { IsKey = true }, new Column(this, "_value", 0));
        Key.Accepts(FormOf(Keys));

        // A buffer of the stream would fail again in Dispose after a full disk.
        _file = PrivateFiles.Open(path, FileMode.CreateNew, FileAccess.Write, FileShare.Read, bufferBytes: 0);
    }

    public GrainType Type { get; }

    public string State { get; }

    public string Name { get; set; } = "";

    public KeyKinds Keys { get; }

    public Declared Declared { get; }

    public EnumTypes Enums { get; }

    public StateReading? Reading { get; }

    /// <summary>The states that the application's class does not read, and the first one's error.</summary>
    public (long Count, string? First) Refused { get; set; }

    public Column Key { get; }

    /// <summary>The whole state. The fields of an object become the table's columns.</summary>
    public Column Value { get; }

    /// <summary>The number of columns at all levels.</summary>
    public int ColumnCount { get; set; }

    public long Rows { get; private set; }

    /// <summary>Whether a column has changed so that earlier rows must be written again.</summary>
    public bool IsStale { get; set; }

    /// <summary>The digits after the point that its decimals get at least.</summary>
    public int LeastScale { get; set; }

    /// <summary>The warnings about its name.</summary>
    public List<string> NameWarnings { get; } = [];

    public static Form FormOf(KeyKinds keys) =>
        keys switch { KeyKinds.Integer => Form.Integer, KeyKinds.Guid => Form.Uuid, _ => Form.Text };

    /// <summary>The warnings about the whole table, and about the columns that a query may use.</summary>
    public IEnumerable<string> FindWarnings(ColumnUse use)
    {
        if (Reading?.MigratesFrom is { } old)
        {
            yield return $"{Name} may lack states: MigrateFrom copies a state from the provider '{old}' only when its grain reads it; "
                + "import the rest or activate each grain, and then remove the option";
        }

        if (Refused.Count > 0)
            yield return $"{Name} shows {Refused.Count} of {Rows} states as stored, because their class cannot read them; {Refused.First}";
        foreach (string warning in NameWarnings.Concat(Value.FindWarnings(Name, use, use.IsAll))) yield return warning;
    }

    public void Add(ReadOnlySpan<byte> row)
    {
        (Rows, _longestRow) = (Rows + 1, Math.Max(_longestRow, row.Length));
        if (IsStale) return;
        if (_buffer.WrittenCount + row.Length > BufferBytes) Flush();
        if (row.Length > BufferBytes) _file.Write(row);
        else _buffer.Add(row);
    }

    /// <summary>Drops the rows, and keeps the columns.</summary>
    public void Restart()
    {
        (Rows, IsStale, Refused) = (0, false, default);
        _buffer.ResetWrittenCount();
        _file.SetLength(0);
        Value.Restart();
    }

    /// <summary>Moves the rows into the engine, which detects no type itself.</summary>
    public async Task LoadAsync(DbConnection engine, CancellationToken cancellationToken)
    {
        Flush();
        Dispose();
        IEnumerable<string> columns = Value.Forms == Form.Struct
            ? Value.Fields.Select(static field => $", {field.Load($"v.{Engine.Name(field.Name)}")} as {Engine.Name(field.Name)}")
            : [$", {Value.Load("v")} as _value"];
        await engine.RunAsync(
            $"create table {Engine.Name(Name)} as select k as _key{string.Concat(columns)}, e as _etag "
            + $"from read_json({Engine.Text(_file.Name)}, format = 'newline_delimited', records = true, auto_detect = false, "
            + $"hive_partitioning = false, maximum_object_size = {_longestRow + BufferBytes}, "
            + $"columns = {{k: '{Key.TypeOf(inSpool: true)}', e: 'VARCHAR', v: {Engine.Text(Value.TypeOf(inSpool: true))}}})",
            cancellationToken);
        File.Delete(_file.Name);
    }

    /// <inheritdoc/>
    public void Dispose() => _file.Dispose();

    private void Flush()
    {
        _file.Write(_buffer.WrittenSpan);
        _buffer.ResetWrittenCount();
    }
}
