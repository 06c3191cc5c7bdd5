using System.Diagnostics;
using Quorleans.Clerk;
using Quorleans.Client;
using Quorleans.Tests.Shared.Capacity;

namespace Quorleans.Chaos;

/// <summary>Data larger than the nodes' heaps: loaded before the faults, read and written during them, and verified in full.</summary>
/// <param name="world">The processes.</param>
/// <param name="bytes">The size of all values.</param>
/// <param name="log">Receives progress and violations.</param>
internal sealed class ColdData(ChaosWorld world, long bytes, Log log)
{
    private const int ValueBytes = 2048, Clients = 16;
    private static readonly TimeSpan BetweenOperations = TimeSpan.FromMilliseconds(10), Progress = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan BulkTimeout = TimeSpan.FromMinutes(2);
    private readonly KnownData _data = new(bytes, ValueBytes);
    private readonly Tally _reads = new(), _writes = new();

    /// <summary>Writes every key.</summary>
    public Task LoadAsync(CancellationToken cancellationToken) => InBulkAsync("loaded", _data.WriteAllAsync, cancellationToken);

    /// <summary>Reads and writes random keys until it is asked to stop. Each key has one client, which knows the key's value.</summary>
    public Task RunAsync(IClerk clerk, CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, Clients).Select(client => Task.Run(() => WorkAsync(clerk, client, stop), CancellationToken.None)));

    /// <summary>Verifies every value.</summary>
    public async Task CheckAsync()
    {
        try
        {
            await InBulkAsync("verified", _data.ReadAllAsync, CancellationToken.None);
            log.Say($"cold data: {_reads.Count} reads and {_writes.Count} writes during the round, and every value is right");
        }
        catch (InvalidDataException e)
        {
            log.Violate($"cold data: {e.Message}");
        }
    }

    private async Task WorkAsync(IClerk clerk, int client, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            int number = KnownData.Pick(client, Clients, _data.Keys);
            try
            {
                if (Random.Shared.Next(2) == 0)
                {
                    await _data.ReadAsync(clerk, number);
                    _reads.Add(1);
                }
                else if (await _data.WriteAsync(clerk, number))
                {
                    _writes.Add(1);
                }
            }
            catch (ClerkException e) when (e.Error != ClerkError.MemoryFull)
            {
                // The faults cause these. The data knows whether a write may have happened.
            }
            catch (Exception e) when (e is InvalidDataException or ClerkException)
            {
                log.Violate($"cold data: {e.Message}");
                return;
            }

            await Pause.ForAsync(BetweenOperations, stop);
        }
    }

    private async Task InBulkAsync(string done, Func<IClerk, Tally, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        ConnectOptions options = new()
        {
            Gateways = "", Config = world.Cluster.Config, Timeout = BulkTimeout, ConfigureClerk = KnownData.UseLargeBatches,
        };
        await using ICluster client = await new OrleansConnector().ConnectAsync(options, cancellationToken);
        long start = Stopwatch.GetTimestamp();
        Tally tally = new();
        Task working = work(client.Clerk, tally, cancellationToken);
        do
        {
            await working.WaitAsync(Progress, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            log.Say($"cold data: {tally.Count} of {_data.Keys} keys {done} in {Stopwatch.GetElapsedTime(start).TotalSeconds:F0} s");
        }
        while (!working.IsCompleted);
        await working;
    }
}
