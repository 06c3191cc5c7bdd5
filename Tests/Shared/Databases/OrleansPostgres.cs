using Npgsql;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Tests.Shared.Databases;

/// <summary>Prepares Debian's PostgreSQL for Orleans' ADO.NET providers, on loopback and with a password.</summary>
internal static class OrleansPostgres
{
    /// <summary>The server prints this when it serves.</summary>
    public const string ReadyLine = "ready to accept connections";

    /// <summary>The signal that ends the server and its children at once.</summary>
    public const string Signal = "QUIT";

    private const string Versions = "/usr/lib/postgresql";

    // The tables have the columns that Orleans' providers use, and the queries take their parameters.
    private const string Tables = """
        CREATE TABLE OrleansQuery (QueryKey text PRIMARY KEY, QueryText text);
        CREATE TABLE OrleansStorage (GrainIdHash int, GrainIdN0 bigint, GrainIdN1 bigint, GrainTypeHash int, GrainTypeString varchar(512),
            GrainIdExtensionString varchar(512), ServiceId varchar(150), PayloadBinary bytea, Version int);
        CREATE INDEX ON OrleansStorage (GrainIdHash);
        CREATE TABLE OrleansRemindersTable (ServiceId varchar(150), GrainId varchar(150), ReminderName varchar(150),
            StartTime timestamptz(3), Period bigint, GrainHash int, Version int, UNIQUE (ServiceId, GrainId, ReminderName));
        """;

    private const string State =
        "GrainIdHash = @GrainIdHash AND (GrainIdN0, GrainIdN1, GrainTypeString, GrainIdExtensionString, ServiceId) "
        + "IS NOT DISTINCT FROM (@GrainIdN0, @GrainIdN1, @GrainTypeString, @GrainIdExtensionString, @ServiceId)";

    private const string Reminders = "OrleansRemindersTable WHERE ServiceId = @ServiceId";
    private const string Reminder = $"{Reminders} AND GrainId = @GrainId AND ReminderName = @ReminderName";

    private static readonly Dictionary<string, string> Queries = new()
    {
        ["ReadFromStorageKey"] = $"SELECT PayloadBinary, Version FROM OrleansStorage WHERE {State}",
        ["WriteToStorageKey"] = $"""
            WITH changed AS (UPDATE OrleansStorage SET PayloadBinary = @PayloadBinary, Version = Version + 1
                    WHERE {State} AND Version = @GrainStateVersion RETURNING Version),
                added AS (INSERT INTO OrleansStorage SELECT @GrainIdHash, @GrainIdN0, @GrainIdN1, @GrainTypeHash, @GrainTypeString,
                        @GrainIdExtensionString, @ServiceId, @PayloadBinary, 1
                    WHERE @GrainStateVersion IS NULL AND NOT EXISTS (SELECT FROM OrleansStorage WHERE {State}) RETURNING Version)
            SELECT coalesce((TABLE changed), (TABLE added), @GrainStateVersion) AS NewGrainStateVersion
            """,
        ["ClearStorageKey"] =
            $"UPDATE OrleansStorage SET PayloadBinary = NULL, Version = Version + 1 "
            + $"WHERE {State} AND Version = @GrainStateVersion RETURNING Version",
        ["ReadReminderRowKey"] = $"SELECT * FROM {Reminder}",
        ["ReadReminderRowsKey"] = $"SELECT * FROM {Reminders} AND GrainId = @GrainId",
        ["ReadRangeRows1Key"] = $"SELECT * FROM {Reminders} AND GrainHash > @BeginHash AND GrainHash <= @EndHash",
        ["ReadRangeRows2Key"] = $"SELECT * FROM {Reminders} AND (GrainHash > @BeginHash OR GrainHash <= @EndHash)",
        ["UpsertReminderRowKey"] = """
            INSERT INTO OrleansRemindersTable AS r VALUES (@ServiceId, @GrainId, @ReminderName, @StartTime, @Period, @GrainHash, 0)
            ON CONFLICT (ServiceId, GrainId, ReminderName) DO UPDATE SET StartTime = @StartTime, Period = @Period, Version = r.Version + 1
            RETURNING Version
            """,
        ["DeleteReminderRowKey"] =
            $"WITH gone AS (DELETE FROM {Reminder} AND Version = @Version RETURNING 1) SELECT count(*) > 0 FROM gone",
        ["DeleteReminderRowsKey"] = $"DELETE FROM {Reminders}",
    };

    /// <summary>The folder of the server's programs; null if it is not installed.</summary>
    public static string? Folder => Directory.Exists(Versions)
        ? Directory.GetDirectories(Versions).Select(static one => $"{one}/bin").FirstOrDefault(static one => File.Exists($"{one}/initdb"))
        : null;

    /// <summary>The connection string of the server.</summary>
    public static string Connection(string port, string password) =>
        $"Host=127.0.0.1;Port={port};Database=postgres;Username=shop;Password={password};Timeout=120;GSS Encryption Mode=Disable";

    /// <summary>Creates the server's files in an empty folder.</summary>
    /// <returns>The command that runs the server. More settings may follow it.</returns>
    public static async Task<string[]> CreateAsync(string folder, string port, string password)
    {
        string data = Path.Combine(folder, "data"), file = Path.Combine(folder, "password");
        await File.WriteAllTextAsync(file, password);

        // PostgreSQL refuses to run as root. Its package adds this user.
        string[] user = Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"] : [];
        if (Environment.IsPrivilegedProcess) await CompleteAsync(["chown", "-R", "postgres", folder]);
        string[] login = ["-U", "shop", "--pwfile", file, "-A", "scram-sha-256"];
        await CompleteAsync([.. user, $"{Folder}/initdb", "-D", data, .. login, "-E", "UTF8", "--no-locale", "-N"]);
        return [.. user, $"{Folder}/postgres", "-D", data, "-h", "127.0.0.1", "-p", port, "-k", "", "--enable_seqscan=off", "--jit=off"];
    }

    /// <summary>Creates the tables and queries of Orleans' providers.</summary>
    public static async Task CreateTablesAsync(string connection)
    {
        await ExecuteAsync(connection, Tables);
        foreach ((string key, string text) in Queries)
            await ExecuteAsync(connection, "INSERT INTO OrleansQuery VALUES ($1, $2)", key, text);
    }

    /// <summary>Runs a statement.</summary>
    public static async Task ExecuteAsync(string connection, string text, params string[] arguments)
    {
        await using NpgsqlConnection open = new(connection);
        await open.OpenAsync();
        await using NpgsqlCommand command = new(text, open);
        foreach (string argument in arguments) command.Parameters.Add(new NpgsqlParameter { Value = argument });
        await command.ExecuteNonQueryAsync();
    }

    private static async Task CompleteAsync(string[] command)
    {
        await using ChildProcess process = await ChildProcess.StartAsync(command[0], command[1..]);
        if (await process.WaitAsync() != 0) throw new InvalidOperationException($"{string.Join(' ', command)} has failed.\n{process}");
    }
}
