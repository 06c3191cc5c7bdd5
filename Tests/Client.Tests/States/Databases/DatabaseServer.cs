using System.Globalization;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Databases;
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

    /// <summary>For a connection that must succeed. With it, one that must fail may take minutes.</summary>
    public virtual string PatientConnection => Connection;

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

    public override string PatientConnection => Connection + ",connectTimeout=120000";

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
        ConfigurationOptions.Parse(PatientConnection + ",asyncTimeout=120000,syncTimeout=120000,allowAdmin=true");
}

internal sealed class PostgresServer : DatabaseServer
{
    public override string Option => "--postgres";

    public override string Connection => OrleansPostgres.Connection(Port, Password);

    protected override string Signal => OrleansPostgres.Signal;

    private string Pooled => Connection + ";Maximum Pool Size=8;Max Auto Prepare=10;No Reset On Close=true;Command Timeout=120";

    public override void AddStorage(ISiloBuilder silo, string name, bool isBinary = false)
    {
        if (isBinary) OldApplication.UseBinarySerializer(silo, name);
        silo.AddAdoNetGrainStorage(name, options => (options.Invariant, options.ConnectionString) = ("Npgsql", Pooled));
    }

    public override void AddReminders(ISiloBuilder silo) =>
        silo.UseAdoNetReminderService(options => (options.Invariant, options.ConnectionString) = ("Npgsql", Pooled));

    public Task ExecuteAsync(string text, params string[] arguments) => OrleansPostgres.ExecuteAsync(Pooled, text, arguments);

    protected override async Task CreateAsync()
    {
        Assert.SkipWhen(OrleansPostgres.Folder is null, "postgresql is not installed.");
        string[] command = await OrleansPostgres.CreateAsync(Folder.Path, Port, Password);
        await RunAsync([.. command, "-F"], OrleansPostgres.ReadyLine);
        await OrleansPostgres.CreateTablesAsync(Pooled);
    }
}
