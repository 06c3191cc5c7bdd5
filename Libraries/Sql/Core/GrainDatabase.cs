using System.Data.Common;
using DuckDB.NET.Data;

namespace Quorleans.Sql;

/// <summary>A read-only copy of grain states at one moment. Dispose of it to free its memory and remove its files.</summary>
public sealed class GrainDatabase : IAsyncDisposable
{
    private const int MostWarnings = 100;
    private readonly WorkFolder _folder;
    private readonly List<string> _warnings = [];

    // It keeps the engine and its locked settings while the application closes and opens its own connection.
    private DuckDBConnection? _keeper;
    private int _isDisposed;

    private GrainDatabase(WorkFolder folder) => _folder = folder;

    /// <summary>An open connection in DuckDB's dialect, whose parameters are <c>@name</c> or <c>$name</c>. Not thread-safe.</summary>
    /// <remarks>A query that would round a number or misorder values throws a <see cref="DbException"/> with the remedy.</remarks>
    public DbConnection Connection { get; private set; } = null!;

    /// <summary>The number of states that <see cref="GrainDatabaseOptions.SkipUnreadable"/> has left out.</summary>
    public long SkippedStates { get; private set; }

    /// <summary>
    /// Describes each table and column that may differ from the grains' states, such as during a migration. Queries add their own warnings.
    /// </summary>
    public IReadOnlyList<string> Warnings => [.. Tables.SelectMany(static table => table.FindWarnings(ColumnUse.All)), .. _warnings];

    internal EnumTypes Enums { get; private set; } = new();

    internal IReadOnlyList<Table> Tables { get; private set; } = [];

    /// <summary>The only file that a statement may write.</summary>
    internal string ResultFile => _folder.PathOf("result");

    internal Action? Closed { get; set; }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 1) return default;
        using (_folder)
        using (_keeper)
        using (Connection) Closed?.Invoke();
        return default;
    }

    /// <summary>Creates a database. The function fills the spool, and releases its snapshot before the engine starts.</summary>
    internal static async Task<GrainDatabase> OpenAsync(
        GrainDatabaseOptions options, Func<Spool, Task> read, CancellationToken cancellationToken)
    {
        Engine.CheckPlatform();
        GrainDatabase database = new(new WorkFolder(options.Folder ?? Path.GetTempPath()));
        try
        {
            using Spool spool = new(database._folder, options);
            await read(spool);
            await database.LoadAsync(spool, options, cancellationToken);
            return database;
        }
        catch
        {
            await database.DisposeAsync();
            throw;
        }
    }

    /// <summary>Adds the warning of a query.</summary>
    internal void Warn(string warning)
    {
        if (_warnings.Count < MostWarnings && !_warnings.Contains(warning)) _warnings.Add(warning);
    }

    private async Task LoadAsync(Spool spool, GrainDatabaseOptions options, CancellationToken cancellationToken)
    {
        (Tables, Enums, SkippedStates, string file) = (spool.Complete(), spool.Enums, spool.Skipped, _folder.PathOf("_grains.db"));
        using (DuckDBConnection loader = Engine.Open(file, options, isReadOnly: false))
        {
            // Compression would take over a third of the load, and the tables are smaller than their spool without it.
            await loader.RunAsync(
                "set TimeZone = 'UTC'; set preserve_insertion_order = false; set force_compression = 'uncompressed'", cancellationToken);
            await loader.RunAsync(Enums.Complete(), cancellationToken);
            foreach (Table table in Tables)
            {
                spool.Loading?.Invoke(table);
                await table.LoadAsync(loader, cancellationToken);
            }

            // Closing would hide a full disk.
            await loader.RunAsync("checkpoint", cancellationToken);
        }

        _keeper = Engine.Open(file, options, isReadOnly: true);
        await _keeper.RunAsync(
            $"set global TimeZone = 'UTC'; set global Calendar = 'gregorian'; set allowed_paths = [{Engine.Text(ResultFile)}]; "
            + "set enable_external_access = false; set lock_configuration = true", cancellationToken);
        Connection = new CheckedConnection(this, _keeper.ConnectionString);
        await Connection.OpenAsync(cancellationToken);
    }
}
