using System.Globalization;
using Npgsql;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;
using StackExchange.Redis;

namespace Quorleans.Client.Tests.States.Databases;

/// <summary>Debian's Redis or PostgreSQL on loopback, with a password and a folder of its own.</summary>
internal abstract class DatabaseServer : IAsyncDisposable
{
    public const string Password = "password-of-the-test-server";
    private ChildProcess? _process;

    /// <summary>The option of <c>grains import</c>.</summary>
    public abstract string Option { get; }

    public abstract string Connection { get; }

    protected TestDirectory Folder { get; } = TestDirectory.OnDisk();

    protected string Port { get; } = Ports.FindRun(1).ToString(CultureInfo.InvariantCulture);

    /// <summary>The signal that ends the server and its children at once.</summary>
    protected abstract string Signal { get; }

    public static async Task<T> StartAsync<T>() where T : DatabaseServer, new()
    {
        T server = new();
        try
        {
            await server.CreateAsync();
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    /// <summary>Adds Orleans' storage provider for this server.</summary>
    public abstract void AddStorage(ISiloBuilder silo, string name, bool isBinary = false);

    /// <summary>Adds Orleans' reminder service for this server.</summary>
    public abstract void AddReminders(ISiloBuilder silo);

    public async Task StopAsync()
    {
        if (_process is not { } process) return;
        _process = null;
        await using (process)
        {
            if (!process.HasExited) await process.SignalAsync(Signal);
            await process.WaitAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        Folder.Dispose();
    }

    protected abstract Task CreateAsync();

    protected async Task RunAsync(string[] command, string readyLine)
    {
        ChildProcess process = _process = await ChildProcess.StartAsync(command[0], command[1..]);
        await Eventually.Holds($"{Option} starts", () =>
        {
            Assert.False(process.HasExited, process.ToString());
            return process.ToString().Contains(readyLine, StringComparison.Ordinal);
        });
    }
}

internal sealed class RedisServer : DatabaseServer
{
    private const string Program = "/usr/bin/redis-server";

    public override string Option => "--redis";

    public override string Connection => $"127.0.0.1:{Port},password={Password},defaultDatabase=2";

    protected override string Signal => "KILL";

    public override void AddStorage(ISiloBuilder silo, string name, bool isBinary = false)
    {
        if (isBinary) OldApplication.UseBinarySerializer(silo, name);
        silo.AddRedisGrainStorage(name, options => options.ConfigurationOptions = Patient());
    }

    public override void AddReminders(ISiloBuilder silo) =>
        silo.UseRedisReminderService(options => options.ConfigurationOptions = Patient());

    public async Task ExecuteAsync(string command, params object[] arguments)
    {
        await using ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync(Patient());
        await redis.GetDatabase().ExecuteAsync(command, arguments);
    }

    protected override Task CreateAsync()
    {
        Assert.SkipUnless(File.Exists(Program), "redis-server is not installed.");
        return RunAsync(
            [Program, "--bind", "127.0.0.1", "--port", Port, "--requirepass", Password, "--dir", Folder.Path, "--save", ""],
                "Ready to accept");
    }

    private ConfigurationOptions Patient() =>
        ConfigurationOptions.Parse(Connection + ",connectTimeout=120000,asyncTimeout=120000,syncTimeout=120000,allowAdmin=true");
}

internal sealed class PostgresServer : DatabaseServer
{
    private const string Versions = "/usr/lib/postgresql";

    // The tables have the columns that Orleans' providers use, and the queries take their parameters.
    private const string Tables = """
        CREATE TABLE OrleansQuery (QueryKey text PRIMARY KEY, QueryText text);
        CREATE TABLE OrleansStorage (GrainIdHash int, GrainIdN0 bigint, GrainIdN1 bigint, GrainTypeHash int, GrainTypeString varchar(512),
            GrainIdExtensionString varchar(512), ServiceId varchar(150), PayloadBinary bytea, Version int);
        CREATE INDEX ON OrleansStorage (GrainIdHash);
        CREATE TABLE OrleansRemindersTable (
            ServiceId varchar(150), GrainId varchar(150), ReminderName varchar(150), StartTime timestamptz(3),
            Period bigint, GrainHash int, Version int, UNIQUE (ServiceId, GrainId, ReminderName));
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
            $"UPDATE OrleansStorage SET PayloadBinary = NULL, Version = Version + 1 WHERE {State} AND Version = "
                + "@GrainStateVersion RETURNING Version",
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

    public override string Option => "--postgres";

    public override string Connection =>
        $"Host=127.0.0.1;Port={Port};Database=postgres;Username=shop;Password={Password};Timeout=120;GSS Encryption Mode=Disable";

    protected override string Signal => "QUIT";

    private string Pooled => Connection + ";Maximum Pool Size=8;Max Auto Prepare=10;No Reset On Close=true;Command Timeout=120";

    public override void AddStorage(ISiloBuilder silo, string name, bool isBinary = false)
    {
        if (isBinary) OldApplication.UseBinarySerializer(silo, name);
        silo.AddAdoNetGrainStorage(name, options => (options.Invariant, options.ConnectionString) = ("Npgsql", Pooled));
    }

    public override void AddReminders(ISiloBuilder silo) =>
        silo.UseAdoNetReminderService(options => (options.Invariant, options.ConnectionString) = ("Npgsql", Pooled));

    public async Task ExecuteAsync(string text, params string[] arguments)
    {
        await using NpgsqlConnection connection = new(Pooled);
        await connection.OpenAsync();
        await using NpgsqlCommand command = new(text, connection);
        foreach (string argument in arguments) command.Parameters.Add(new NpgsqlParameter { Value = argument });
        await command.ExecuteNonQueryAsync();
    }

    protected override async Task CreateAsync()
    {
        string? programs = Directory.Exists(Versions)
            ? Directory.GetDirectories(Versions).Select(static one => $"{one}/bin").FirstOrDefault(static one =>
                File.Exists($"{one}/initdb"))
            : null;
        Assert.SkipWhen(programs is null, "postgresql is not installed.");
        string data = Path.Combine(Folder.Path, "data"), password = Path.Combine(Folder.Path, "password");
        await File.WriteAllTextAsync(password, Password);

        // PostgreSQL refuses to run as root. Its package adds this user.
        string[] user = Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"] : [];
        if (Environment.IsPrivilegedProcess) await CompleteAsync(["chown", "-R", "postgres", Folder.Path]);
        await CompleteAsync(
            [.. user, $"{programs}/initdb", "-D", data, "-U", "shop", "--pwfile", password, "-A", "scram-sha-256", "-E", "UTF8",
                "--no-locale", "-N"]);
        await RunAsync(
            [.. user, $"{programs}/postgres", "-D", data, "-h", "127.0.0.1", "-p", Port, "-k", "", "-F", "--enable_seqscan=off",
                "--jit=off"],
            "ready to accept connections");
        await ExecuteAsync(Tables);
        foreach ((string key, string text) in Queries) await ExecuteAsync("INSERT INTO OrleansQuery VALUES ($1, $2)", key, text);
    }

    private static async Task CompleteAsync(string[] command)
    {
        await using ChildProcess process = await ChildProcess.StartAsync(command[0], command[1..]);
        Assert.True(await process.WaitAsync() == 0, process.ToString());
    }
}
