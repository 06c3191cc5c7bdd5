using System.Globalization;
using System.Security.Cryptography;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Databases;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Peers.Servers;

/// <summary>One PostgreSQL server with synced commits, and the tables of Orleans' providers.</summary>
internal sealed class PostgresServer(ChildProcess server, string connection) : IPeerServers
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(100), Timeout = TimeSpan.FromMinutes(1);

    /// <inheritdoc/>
    public string Endpoints => connection;

    /// <inheritdoc/>
    public IReadOnlyList<int> ProcessIds => [server.Id];

    /// <summary>Starts it in an empty folder, with further settings.</summary>
    public static async Task<IPeerServers> StartAsync(string folder, string[] settings, CancellationToken cancellationToken)
    {
        string port = Ports.FindRun(1).ToString(CultureInfo.InvariantCulture), password = RandomNumberGenerator.GetHexString(32);
        string[] command = await OrleansPostgres.CreateAsync(folder, port, password);
        ChildProcess process = await ChildProcess.StartAsync(command[0], [.. command[1..], .. settings]);
        PostgresServer started = new(
            process, OrleansPostgres.Connection(port, password) + ";Maximum Pool Size=64;Max Auto Prepare=10;No Reset On Close=true");
        try
        {
            bool IsReady() => process.Error.Contains(OrleansPostgres.ReadyLine, StringComparison.Ordinal);
            await Poll.UntilAsync(() => Task.FromResult(IsReady() || process.HasExited), Look, Timeout, cancellationToken);
            if (!IsReady()) throw new InvalidOperationException($"PostgreSQL has not started.\n{process}");
            await OrleansPostgres.CreateTablesAsync(started.Endpoints);
            return started;
        }
        catch
        {
            await started.DisposeAsync();
            throw;
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (!server.HasExited) await server.SignalAsync(OrleansPostgres.Signal);
        await server.WaitAsync();
        await server.DisposeAsync();
    }
}
