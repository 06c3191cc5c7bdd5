using Quorleans.Clerk;
using Quorleans.Providers;
using Quorleans.Providers.Rewriting;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;

namespace Quorleans.Sql;

/// <summary>Copies the states of a snapshot into a file for each table. It reads no other keys, except for the catalog of shapes.</summary>
internal sealed class Spool(WorkFolder folder, GrainDatabaseOptions options) : IDisposable
{
    // The engine holds several copies of a row while it loads it.
    private const int MostTables = 1_000, CopiesOfARow = 12;

    // Longer fractions are not shared, because they would leave no room for the products of all other columns.
    private const int LeastScale = 2, MostSharedScale = 4;
    private readonly Dictionary<(GrainType Type, string State), Table> _tables = [];
    private readonly Dictionary<GrainType, StateScope> _scopes = [];
    private readonly Dictionary<GrainType, long> _skipped = [];
    private readonly Dictionary<GrainType, RewriteMark?> _marks = [];
    private long _states, _bytes;

    /// <summary>The names of two options, for errors.</summary>
    public (string Skip, string Memory) OptionNames { get; set; } = (nameof(options.SkipUnreadable), nameof(options.MemoryBytes));

    /// <summary>Receives the states and bytes that were read so far.</summary>
    public Action<long, long>? Progress { get; set; }

    /// <summary>Receives each table before the engine loads it.</summary>
    public Action<Table>? Loading { get; set; }

    /// <summary>Creates the error for a grain type that two scopes have.</summary>
    public Func<GrainType, StateScope[], Exception> Ambiguous { get; set; } =
        static (type, _) => Refuse($"The grain type '{type}' is stored under several services or prefixes.");

    /// <summary>The classes through which the states are read; null in a program that has only the catalog.</summary>
    public StateClasses? Classes { get; set; }

    public EnumTypes Enums { get; } = new();

    public WorkFolder Folder => folder;

    public long Skipped => _skipped.Values.Sum();

    /// <summary>Whether a name is that of a grain type or a table that was read.</summary>
    public bool Has(string name) => _tables.Keys.Any(table => Matches(name, table.Type.ToString()!));

    /// <summary>Reads the grain types that some names of types or tables stand for; all types for null.</summary>
    /// <exception cref="QuorleansStorageException">A state cannot be read.</exception>
    public async Task ReadAsync(
        RangeReader read, IEnumerable<StateScope> scopes, IReadOnlyCollection<string>? names, CancellationToken cancellationToken)
    {
        List<(StateScope Scope, ShapeCatalog Catalog, GrainShape Grain)> declared = [];
        foreach (StateScope scope in scopes)
        {
            ShapeCatalog catalog = await ShapeCatalog.ReadAsync(read, scope, cancellationToken);
            catalog = WithConvertedEnums(Classes?.Overlay(catalog, IsWanted) ?? catalog);
            GrainShape[] known = [.. catalog.Grains.Where(grain => IsWanted(grain.Type))];
            declared.AddRange(known.Select(grain => (scope, catalog, grain)));
            if (names is null) await ReadAsync(read, scope, null, catalog, cancellationToken);
            foreach (string type in names?.SelectMany(TypesOf).Union(known.Select(static grain => grain.Type)) ?? [])
                await ReadAsync(read, scope, GrainType.Create(type), catalog, cancellationToken);

            // Columns only become more general, so this ends.
            while (_tables.Values.FirstOrDefault(static table => table.IsStale) is { } stale)
            {
                foreach (Table table in _tables.Values.Where(table => table.Type == stale.Type)) table.Restart();
                _skipped.Remove(stale.Type);
                await ReadAsync(read, scope, stale.Type, catalog, cancellationToken);
            }
        }

        foreach ((StateScope scope, ShapeCatalog catalog, GrainShape grain) in declared)
        {
            GrainType type = GrainType.Create(grain.Type);
            if (_scopes.GetValueOrDefault(type, scope) != scope) continue;
            foreach (string state in grain.States.Keys) TableOf(scope, type, state, catalog);
        }

        bool IsWanted(string type) => names?.Any(name => Matches(name, type)) != false;
    }

    /// <summary>Names the tables, and completes their types.</summary>
    public Table[] Complete()
    {
        HashSet<string> taken = [];
        Table[] tables = [.. _tables.Values.OrderBy(static table => $"{table.Type}/{table.State}", StringComparer.Ordinal)];
        foreach (IGrouping<GrainType, Table> type in tables.GroupBy(static table => table.Type))
        {
            foreach (Table table in type)
            {
                string wanted = type.Count() == 1 ? $"{type.Key}" : $"{type.Key}/{table.State}";
                Table? other = Array.Find(tables, one => Engine.DifferInCase(one.Name, wanted));
                table.Name = taken.TakeName(wanted);
                other?.NameWarnings.Add($"\"{wanted}\" reads {other.Name}, because SQL ignores case; {wanted} is named \"{table.Name}\"");
                table.Value.Complete(table.Declared);
            }
        }

        // Where a sum meets another decimal, as in UNION or CASE, the engine keeps the shorter fraction.
        int scale = tables.SelectMany(static table => table.Value.Scales).Where(static one => one <= MostSharedScale)
            .Append(LeastScale).Max();
        foreach (Table table in tables) table.LeastScale = scale;
        return tables;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (Table table in _tables.Values) table.Dispose();
    }

    private static ShapeCatalog WithConvertedEnums(ShapeCatalog catalog) => new(catalog.Grains,
    [
        .. catalog.Classes,
        .. catalog.Grains.SelectMany(static grain => grain.Readings ?? []).SelectMany(static state => state.Value?.Enums ?? [])
            .Select(static shape => shape with { Last = long.MaxValue }),
    ]);

    private static string NameOf(Table table, StateEntry entry) =>
        $"state '{entry.Name}' of {table.Type}/{RowWriter.Print(entry.Grain.Key.AsSpan(), table.Keys) ?? entry.Grain.Key.ToString()}";

    private static bool Matches(string name, string type) => $"{name}/".StartsWith($"{type}/", StringComparison.OrdinalIgnoreCase);

    // Both a type and a state may have a slash. Orleans' own names of types are in lower case.
    private static IEnumerable<string> TypesOf(string name) =>
        from end in Enumerable.Range(1, name.Length)
        where end == name.Length || name[end] == '/'
        from type in (string[])[name[..end], name[..end].ToLowerInvariant()]
        select type;

    private static QuorleansStorageException Refuse(string message) => new(ClerkError.Invalid, OperationOutcome.DidNotHappen, message);

    private async Task ReadAsync(
        RangeReader read, StateScope scope, GrainType? type, ShapeCatalog catalog, CancellationToken cancellationToken)
    {
        RowWriter writer = new(catalog);
        StateSnapshot snapshot = new(read) { ShowsDamaged = true, IsOrdered = false };

        // Each pass sees the damaged records that name no type.
        _skipped.Remove(default);
        await foreach (WholeState state in snapshot.ReadAsync(scope, type, cancellationToken))
        {
            Progress?.Invoke(++_states, _bytes += state.Content.Length);
            (StateEntry entry, string? problem) = (state.Entry, state.Damage);
            Table? table = entry.Grain.IsDefault ? null : TableOf(entry.Scope, entry.Grain.Type, entry.Name, catalog);
            if (table is not null && problem is null && entry.Record.Exists)
            {
                (ReadOnlyMemory<byte> json, RowSource source) = await InterpretAsync(read, table, state, cancellationToken);
                problem = Add(table, state with { Content = json }, source, writer);
            }

            if (problem is null) continue;
            if (!options.SkipUnreadable) throw Refuse($"{problem} {OptionNames.Skip} leaves out such states.");
            _skipped[state.Entry.Grain.Type] = _skipped.GetValueOrDefault(state.Entry.Grain.Type) + 1;
        }
    }

    // Any record may be outdated: an initializer, a setter or the clock can change a value although all members are stored.
    private async ValueTask<(ReadOnlyMemory<byte> Json, RowSource Source)> InterpretAsync(
        RangeReader read, Table table, WholeState state, CancellationToken cancellationToken)
    {
        try
        {
            if (Classes?.Find(table.Type, table.State) is { } type && type.Knows(state.Content.Span))
                return (await type.ShowAsync(state.Content, cancellationToken), RowSource.Class);
        }
        catch (Exception e) when (StateClass.IsRefusal(e))
        {
            table.Refused = (table.Refused.Count + 1, table.Refused.First ?? $"the first is the {NameOf(table, state.Entry)}: {e.Message}");
        }

        if (table.Reading is not { Conversions.Count: > 0 } reading) return (state.Content, RowSource.Record);
        if (!_marks.TryGetValue(table.Type, out RewriteMark? mark))
            _marks[table.Type] = mark = await RewriteMark.ReadAsync(read, state.Entry.Scope, table.Type, cancellationToken);
        return (state.Content, mark?.Covers(reading, state.Entry.Record.Write) == true ? RowSource.ConvertedRecord : RowSource.Record);
    }

    /// <returns>The reason why the state is unreadable, or null.</returns>
    private string? Add(Table table, WholeState state, RowSource source, RowWriter writer)
    {
        try
        {
            ReadOnlySpan<byte> row = writer.Write(table, state, source);
            long needed = (long)row.Length * CopiesOfARow;
            if (needed > options.MemoryBytes)
                throw Refuse($"The {NameOf(table, state.Entry)} needs {(needed >> 20) + 1} MiB. Raise {OptionNames.Memory}.");
            table.Add(row);
            return null;
        }
        catch (InvalidDataException e)
        {
            return $"Cannot read the {NameOf(table, state.Entry)}: {e.Message}.";
        }
    }

    private Table TableOf(StateScope scope, GrainType type, string state, ShapeCatalog catalog)
    {
        if (!_scopes.TryAdd(type, scope) && _scopes[type] != scope) throw Ambiguous(type, [_scopes[type], scope]);
        if (_tables.TryGetValue((type, state), out Table? table)) return table;
        if (_tables.Count == MostTables) throw Refuse($"The states need more than {MostTables} tables. Select fewer grain types.");
        return _tables[(type, state)] = new Table(type, state, catalog, Enums, folder.PathOf($"{_tables.Count}.jsonl"));
    }
}
