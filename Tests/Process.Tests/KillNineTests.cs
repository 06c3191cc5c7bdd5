using System.Text.Json;
using Quorleans.Processes.Tests.History;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

public sealed class KillNineTests(ITestOutputHelper output) : IDisposable
{
    // Kills at any time, also while it starts; but most of them under load, or they would prove little.
    private const int EveryEarlyKill = 4, FirstEarlyKill = 1;
    private static readonly TimeSpan LatestEarlyKill = TimeSpan.FromSeconds(2.5), LongestLoad = TimeSpan.FromMilliseconds(600);
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    public void Dispose() => _data.Dispose();

    [Fact, Slow]
    public async Task KillNine_AgainAndAgain_LosesNothingAcknowledged()
    {
        int kills = LongRun.Rounds(2);
        int seed = Environment.TickCount;
        Random random = new(seed);
        output.WriteLine($"{kills} kills, seed {seed}");
        SiloSetup setup = new(Path.Combine(_data.Path, "data"));
        SiloProcess silo = await SiloProcess.StartAsync(setup);
        int underLoad = 0;
        try
        {
            await using TestClient client = await TestClient.ConnectAsync(setup);
            await using Load load = Load.OfAppends(client.Clerk, _data.Path);
            for (int i = 0; i < kills; i++)
            {
                if (i % EveryEarlyKill == FirstEarlyKill)
                {
                    await Pause.ForAsync(LatestEarlyKill * random.NextDouble());
                }
                else
                {
                    await load.FlowsAsync();
                    await Pause.ForAsync(LongestLoad * random.NextDouble());
                    underLoad++;
                }

                await silo.KillAsync();
                await silo.DisposeAsync();
                silo = await SiloProcess.BeginAsync(setup);
            }

            await load.FlowsAsync();
            output.WriteLine((await load.StopAsync()).ToString());
            Dictionary<string, string> final = await ReadAllAsync(setup);
            AppendOperation[] operations = [.. AppendHistory.Read(load.History)];
            AppendOperation[] appends = [.. operations.Where(static operation => !operation.IsRead)];
            int acknowledged = appends.Count(static append => append.Acknowledged);
            output.WriteLine($"{underLoad} kills under load; {acknowledged} appends acknowledged, {appends.Length - acknowledged} unknown, {operations.Length - appends.Length} reads");
            Assert.Empty(AppendComparer.Compare(operations, final));
            Assert.True(acknowledged > 20 * underLoad, $"{acknowledged} acknowledged appends are no load.");
            await silo.StopAsync();
        }
        finally
        {
            await silo.DisposeAsync();
        }
    }

    private static async Task<Dictionary<string, string>> ReadAllAsync(SiloSetup setup)
    {
        ClientRun scan = await ClientProcess.RunAsync(setup, "scan", "--limit", "0", "--json");
        Assert.True(scan.Status == 0, scan.Error);
        Dictionary<string, string> items = [];
        foreach (string line in scan.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            using JsonDocument item = JsonDocument.Parse(line);
            items.Add(item.RootElement.GetProperty("key").GetString()!, item.RootElement.GetProperty("value").GetString()!);
        }

        return items;
    }
}
