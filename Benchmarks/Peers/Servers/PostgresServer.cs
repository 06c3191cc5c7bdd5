using System.Globalization;
using System.Security.Cryptography;
using Npgsql;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Databases;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Peers.Servers;

/// <summary>A PostgreSQL server with synced commits and the tables of Orleans' providers, and its standbys.</summary>
internal sealed class PostgresServer(string connection) : IPeerServers
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(100), Timeout = TimeSpan.FromMinutes(1);
    private readonly List<ChildProcess> _servers = [];

    /// <inheritdoc/>
    public string Endpoints => connection;

    /// <inheritdoc/>
    public IReadOnlyList<int> ProcessIds => [.. _servers.Select(static server => server.Id)];

    /// <summary>Starts it.</summary>
    /// <param name="folder">An empty folder for all data.</param>
    /// <param name="settings">Further settings.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <param name="standbys">The number of standbys. A commit waits until any one of them has synced it.</param>
    /// <param name="environment">Further variables of the processes.</param>
    public static async Task<IPeerServers> StartAsync(
        string folder, string[] settings, CancellationToken cancellationToken, int standbys = 0,
        IReadOnlyDictionary<string, string>? environment = null)
    {
        string port = FreePort(), password = RandomNumberGenerator.GetHexString(32);
        string[] command = [.. await OrleansPostgres.CreateAsync(folder, port, password), .. settings];
        PostgresServer started = new(
            OrleansPostgres.Connection(port, password) + ";Maximum Pool Size=64;Max Auto Prepare=10;No Reset On Close=true");
        try
        {
            string[] copies = [.. Enumerable.Range(0, standbys).Select(i => Path.Combine(folder, $"standby{i}"))];
            foreach (string copy in copies) await CopyAsync(command[Array.IndexOf(command, "-D") + 1], copy, new(started.Endpoints));
            await RunAsync(standbys == 0 ? [] : ["--synchronous_standby_names=ANY 1 (*)"], OrleansPostgres.ReadyLine);
            foreach (string copy in copies) await RunAsync(["-D", copy, "-p", FreePort()], "started streaming WAL");
            await OrleansPostgres.CreateTablesAsync(started.Endpoints);
            return started;
        }
        catch
        {
            await started.DisposeAsync();
            throw;
        }

        async Task RunAsync(string[] arguments, string readyLine)
        {
            ChildProcess process = await ChildProcess.StartAsync(command[0], [.. command[1..], .. arguments], environment: environment);
            started._servers.Add(process);
            bool IsReady() => process.Error.Contains(readyLine, StringComparison.Ordinal);
            await Poll.UntilAsync(() => Task.FromResult(IsReady() || process.HasExited), Look, Timeout, cancellationToken);
            if (!IsReady()) throw new InvalidOperationException($"PostgreSQL has not started.\n{process}");
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (ChildProcess server in _servers)
        {
            if (!server.HasExited) await server.SignalAsync(OrleansPostgres.Signal);
            await server.WaitAsync();
            await server.DisposeAsync();
        }
    }

    private static string FreePort() => Ports.FindRun(1).ToString(CultureInfo.InvariantCulture);

    /// <summary>Makes a standby's files from those of a server that has not started yet.</summary>
    private static async Task CopyAsync(string data, string copy, NpgsqlConnectionStringBuilder primary)
    {
        await using ChildProcess cp = await ChildProcess.StartAsync("cp", ["-a", data, copy]);
        if (await cp.WaitAsync() != 0) throw new InvalidOperationException($"The files of a standby were not copied.\n{cp}");
        await File.WriteAllTextAsync(Path.Combine(copy, "standby.signal"), "");
        await File.AppendAllTextAsync(
            Path.Combine(copy, "postgresql.auto.conf"),
            $"primary_conninfo = 'host={primary.Host} port={primary.Port} user={primary.Username} password={primary.Password}'\n");
    }
}
