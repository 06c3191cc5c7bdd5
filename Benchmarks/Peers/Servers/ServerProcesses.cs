using System.Diagnostics;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Peers.Servers;

/// <summary>Processes of another store.</summary>
internal sealed class ServerProcesses(string endpoints, IReadOnlyList<ChildProcess> processes) : IPeerServers
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30), Look = TimeSpan.FromMilliseconds(20);

    /// <inheritdoc/>
    public string Endpoints => endpoints;

    /// <inheritdoc/>
    public IReadOnlyList<int> ProcessIds => [.. processes.Select(static process => process.Id)];

    /// <summary>Starts processes and waits until the store serves.</summary>
    /// <param name="endpoints">Where its clients find it.</param>
    /// <param name="program">The program.</param>
    /// <param name="arguments">The arguments of each process.</param>
    /// <param name="isReady">Asks whether the store serves. May throw while it does not.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <param name="environment">Further variables of the processes.</param>
    public static async Task<IPeerServers> StartAsync(
        string endpoints, string program, string[][] arguments, Func<CancellationToken, Task<bool>> isReady,
        CancellationToken cancellationToken, IReadOnlyDictionary<string, string>? environment = null)
    {
        List<ChildProcess> processes = [];
        ServerProcesses servers = new(endpoints, processes);
        try
        {
            foreach (string[] one in arguments) processes.Add(await ChildProcess.StartAsync(program, one, environment: environment));
            long start = Stopwatch.GetTimestamp();
            while (!await AskAsync(isReady, cancellationToken))
            {
                if (processes.Find(static process => process.HasExited) is { } ended) throw new InvalidOperationException($"{program} ended with status {await ended.WaitAsync()}.\n{ended}");
                if (Stopwatch.GetElapsedTime(start) > Limit) throw new TimeoutException($"{program} is not ready after {Limit.TotalSeconds} s.\n{processes[0]}");
                await Task.Delay(Look, cancellationToken);
            }

            return servers;
        }
        catch
        {
            await servers.DisposeAsync();
            throw;
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (ChildProcess process in processes) await process.DisposeAsync();
    }

    private static async Task<bool> AskAsync(Func<CancellationToken, Task<bool>> isReady, CancellationToken cancellationToken)
    {
        try
        {
            return await isReady(cancellationToken);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or System.Net.Sockets.SocketException || (e is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            return false;
        }
    }
}
