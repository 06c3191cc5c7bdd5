using System.Data;
using System.Data.Common;
using System.Runtime.CompilerServices;
using Npgsql;
using Quorleans.Providers.States;

namespace Quorleans.Client.States.Databases;

/// <summary>The states and reminders of Orleans' ADO.NET providers on PostgreSQL, from one snapshot.</summary>
internal sealed class PostgresSource : DatabaseSource
{
    private const string States = "OrleansStorage", Reminders = "OrleansRemindersTable";
    private const int BatchRows = 1000, LeastTimeoutSeconds = 600;

    // Npgsql 11 refuses these settings, but a connection string that was copied from an older application may have them.
    private static readonly string[] FormerSettings =
        ["Multiplexing", "Write Coalescing Buffer Threshold Bytes", "WriteCoalescingBufferThresholdBytes"];

    private readonly NpgsqlConnectionStringBuilder _settings;
    private readonly SqlLayout _layout;

    /// <summary>Prepares the import.</summary>
    /// <param name="connection">A connection string of Npgsql.</param>
    /// <param name="selection">The part to copy.</param>
    /// <param name="layout">Finds the grains of rows.</param>
    /// <exception cref="ClientException">The connection string is not valid.</exception>
    public PostgresSource(string connection, DatabaseSelection selection, SqlLayout layout) : base(selection)
    {
        // The parser's own message may quote a password. After a wrong separator, the password is a part of another setting.
        _settings = TryParse(connection) is { Host.Length: > 0 } settings
            && !$"{settings.Host}{settings.Database}{settings.Username}".Contains('=')
            ? settings
            : throw ClientException.Usage(
                "--postgres needs the provider's connection string, such as \"Host=…;Database=…;Username=…;Password=…\"");
        _settings.Pooling = false;
        if (_settings.CommandTimeout != 0) _settings.CommandTimeout = Math.Max(_settings.CommandTimeout, LeastTimeoutSeconds);
        _layout = layout;
        Name = GrainText.Escape($"PostgreSQL at {_settings.Host} (database {_settings.Database ?? _settings.Username})");
    }

    /// <inheritdoc/>
    public override string Name { get; }

    /// <inheritdoc/>
    protected override string? Password => _settings.Password;

    /// <inheritdoc/>
    protected override async Task<IDatabaseReader> OpenAsync(CancellationToken cancellationToken)
    {
        Reader reader = new(new NpgsqlConnection(_settings.ConnectionString), _layout, Selection.Target);
        try
        {
            await reader.OpenAsync(cancellationToken);
            if (reader.Tables.Count == 0)
                throw ClientException.Usage($"{Name} has neither the table {States} nor {Reminders}; check Database and Search Path");
            if (Selection.HasStates && !reader.Tables.Contains(States)) throw Missing(States, "reminders");
            if (Selection.HasReminders && !reader.Tables.Contains(Reminders)) throw Missing(Reminders, "states");
            return reader;
        }
        catch
        {
            await reader.DisposeAsync();
            throw;
        }

        ClientException Missing(string table, string others) =>
            ClientException.Usage($"{Name} has no table {table}; add --only {others} if the application keeps nothing else there");
    }

    private static NpgsqlConnectionStringBuilder? TryParse(string connection)
    {
        try
        {
            DbConnectionStringBuilder settings = new() { ConnectionString = connection };
            foreach (string former in FormerSettings) settings.Remove(former);
            return new NpgsqlConnectionStringBuilder(settings.ConnectionString);
        }
        catch (Exception e) when (e is ArgumentException or FormatException or OverflowException or KeyNotFoundException)
        {
            return null;
        }
    }

    private sealed class Reader(NpgsqlConnection connection, SqlLayout layout, StateScope target) : IDatabaseReader
    {
        private const string Key = "GrainTypeString, GrainIdN0, GrainIdN1, GrainIdExtensionString";
        private int _cursors;

        /// <summary>Those of Orleans' tables that exist.</summary>
        public List<string> Tables { get; } = [];

        public async Task OpenAsync(CancellationToken cancellationToken)
        {
            await connection.OpenAsync(cancellationToken);
            await connection.BeginTransactionAsync(IsolationLevel.RepeatableRead, cancellationToken);
            await ExecuteAsync("SET TRANSACTION READ ONLY", null, cancellationToken);
            foreach (string table in (string[])[States, Reminders])
                if (await ExecuteAsync("SELECT to_regclass($1) IS NOT NULL", table, cancellationToken) is true) Tables.Add(table);
        }

        public async IAsyncEnumerable<GrainItem> ReadStatesAsync(
            string service, [EnumeratorCancellation] CancellationToken cancellationToken)
        {
            await RequireUniqueAsync(service, cancellationToken);
            const string query = $"SELECT {Key}, GrainIdHash, PayloadBinary FROM {States} WHERE ServiceId = $1";
            await foreach (NpgsqlDataReader row in QueryAsync(query, service, cancellationToken))
            {
                (string name, byte[]? content) = (row.GetString(0), row.IsDBNull(5) ? null : row.GetFieldValue<byte[]>(5));
                foreach (GrainId grain in layout.GrainsOf(name, KeyOf(row), row.GetInt32(4), content))
                    yield return new StateItem(target, grain, name, content);
            }

            layout.RequireMapped();
        }

        public IAsyncEnumerable<GrainItem> ReadRemindersAsync(string service, CancellationToken cancellationToken)
        {
            const string query = $"SELECT GrainId, ReminderName, StartTime, Period::bigint FROM {Reminders} WHERE ServiceId = $1";
            return QueryAsync(query, service, cancellationToken).Select(ItemOf);

            GrainItem ItemOf(NpgsqlDataReader row) => new ReminderItem(target, new ReminderEntry
            {
                GrainId = GrainId.TryParse(row.GetString(0), out GrainId grain)
                    ? grain
                    : throw ClientException.Usage($"{Reminders} has the grain {GrainText.Quote(row.GetString(0))}, which is not TYPE/KEY"),
                ReminderName = row.GetString(1),
                StartAt = DateTime.SpecifyKind(row.GetDateTime(2), DateTimeKind.Utc),
                Period = TimeSpan.FromMilliseconds(row.GetInt64(3)),
            });
        }

        public IAsyncEnumerable<string> ListServicesAsync(CancellationToken cancellationToken) =>
            QueryAsync(
                string.Join(" UNION ", Tables.Select(static table => $"SELECT DISTINCT ServiceId FROM {table}")), null, cancellationToken)
                .Select(static row => row.GetString(0));

        // A lost connection ends the transaction, and so fails the next read.
        public void RequireComplete()
        {
        }

        public ValueTask DisposeAsync() => connection.DisposeAsync();

        private static SqlKey KeyOf(NpgsqlDataReader row) =>
            new(row.GetInt64(1), row.GetInt64(2), row.IsDBNull(3) ? null : row.GetString(3));

        // The table has no unique key. Two rows of one state come from concurrent first writes, or from a change of the hasher.
        private async Task RequireUniqueAsync(string service, CancellationToken cancellationToken)
        {
            const string query =
                $"SELECT {Key}, array_agg(GrainIdHash) FROM {States} WHERE ServiceId = $1 GROUP BY {Key} HAVING count(*) > 1";
            await foreach (NpgsqlDataReader row in QueryAsync(query, service, cancellationToken))
            {
                (string name, SqlKey key, int[] hashes) = (row.GetString(0), KeyOf(row), row.GetFieldValue<int[]>(4));
                if (layout.Skips(name) || hashes.Select(key.FormOf).OfType<KeyForm>().Distinct().Count() == hashes.Length) continue;
                throw ClientException.Usage($"{States} has {hashes.Length} rows for the state {GrainText.Quote(name)} of the key "
                    + $"{GrainText.Quote(key.Spell(key.Forms()[0]))} (GrainIdN0 = {key.N0}, GrainIdN1 = {key.N1}); "
                    + "delete the outdated ones. If they belong to grains with different kinds of keys, use MigrateFrom");
            }
        }

        // Without a cursor, the driver would read all remaining rows before it reports an error or an interruption.
        private async IAsyncEnumerable<NpgsqlDataReader> QueryAsync(
            string query, string? argument, [EnumeratorCancellation] CancellationToken cancellationToken)
        {
            string cursor = $"rows{++_cursors}";
            await ExecuteAsync($"DECLARE {cursor} NO SCROLL CURSOR FOR {query}", argument, cancellationToken);
            await using NpgsqlCommand fetch = new($"FETCH {BatchRows} FROM {cursor}", connection);
            for (int count = BatchRows; count == BatchRows;)
            {
                await using NpgsqlDataReader rows = await fetch.ExecuteReaderAsync(cancellationToken);
                for (count = 0; await rows.ReadAsync(cancellationToken); count++) yield return rows;
            }
        }

        private async Task<object?> ExecuteAsync(string text, string? argument, CancellationToken cancellationToken)
        {
            await using NpgsqlCommand command = new(text, connection);
            if (argument is not null) command.Parameters.Add(new NpgsqlParameter { Value = argument });
            return await command.ExecuteScalarAsync(cancellationToken);
        }
    }
}
