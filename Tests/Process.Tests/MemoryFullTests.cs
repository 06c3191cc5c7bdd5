using System.Globalization;
using System.Text;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.Hosting;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

public sealed class MemoryFullTests(ITestOutputHelper output)
{
    private const long MiB = 1 << 20;
    private static readonly NodeServiceOptions Node = new() { Node = "n1", DataDirectory = "data" };

    [Fact, Slow]
    public Task LimitedHeap_OfOneNodeWithSmallKeys_RefusesWrites_AndServesAfterAKill() => FillAndRestartAsync(nodes: 1, valueBytes: 10);

    [Fact, Slow]
    public Task LimitedHeap_OfThreeNodesWithLargeValues_RefusesWrites_AndServesAfterAKill() =>
        FillAndRestartAsync(nodes: 3, valueBytes: 500_000);

    [Theory]
    [InlineData(false, 1, null, 500)]
    [InlineData(true, 1, null, 400)]
    [InlineData(false, 5, null, 100)]
    [InlineData(true, 1, 900, 900)]
    [InlineData(false, 3, 900, 300)]
    public void Budget_IsAPartOfTheHeap_OrTheConfiguredOne(bool hasApplication, int nodes, int? configured, int expected) =>
        Assert.Equal(expected * MiB, new MemoryBudget(1000 * MiB, hasApplication, nodes).Apply(Node, configured * MiB).MemoryBudgetBytes);

    [Theory]
    [InlineData(512)]
    [InlineData(1001 * MiB)]
    public void Budget_IsRefused_IfItIsTinyOrAboveTheHeap(long bytes) => Assert.Equal(
        ClusterError.Configuration, Assert.Throws<ClusterException>(() => new MemoryBudget(1000 * MiB, false).Apply(Node, bytes)).Error);

    [Fact]
    public void Budget_IsReadFromTheClusterFile_ForAllNodesAndForOne()
    {
        const string json = """
            { "cluster": "c", "memoryBudgetBytes": 5000000000,
              "nodes": [{ "name": "n1", "silo": 1, "gateway": 2, "http": 3, "peer": 4, "memoryBudgetBytes": 20000000 }] }
            """;
        ClusterConfiguration cluster = ClusterConfigurationFile.Parse(Encoding.UTF8.GetBytes(json), "");
        Assert.Equal((5_000_000_000, 20_000_000), (cluster.MemoryBudgetBytes, cluster.Nodes[0].MemoryBudgetBytes));
        byte[] tiny = Encoding.UTF8.GetBytes(json.Replace("20000000", "512", StringComparison.Ordinal));
        ClusterException refusal = Assert.Throws<ClusterException>(() => ClusterConfigurationFile.Parse(tiny, ""));
        Assert.Contains("has 512 as \"memoryBudgetBytes\"", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(79, 100, null)]
    [InlineData(80, 100, "memory-space")]
    [InlineData(100, 100, "memory-full")]
    [InlineData(0, 0, null)] // an earlier program
    public void Alarm_ComesBeforeTheRefusals(int data, int limit, string? kind) =>
        Assert.Equal(kind, MemoryAlarm.Of(new NodeDetails { Node = "n1", DataBytes = data * MiB, DataLimitBytes = limit * MiB })?.Kind);

    private async Task FillAndRestartAsync(int nodes, int valueBytes)
    {
        using TestDirectory data = TestDirectory.OnDisk();

        // Up to version 3 all data is in memory.
        SiloSetup setup = WithHeap(new SiloSetup(data.Path) { Nodes = nodes, HighestVersion = 3 }, 256);
        await using (SiloProcess silo = await SiloProcess.StartAsync(setup))
        {
            await using TestClient client = await TestClient.ConnectAsync(setup);
            int keys = 0, together = Math.Min(2000, 2_000_000 / valueBytes);
            ClerkException refusal = await Assert.ThrowsAsync<ClerkException>(async () =>
            {
                for (; keys * (100L + valueBytes) < 256 * MiB; keys += together)
                    await Task.WhenAll(Enumerable.Range(keys, together).Select(i => client.Clerk.PutAsync(Key(i), new byte[valueBytes])));
            });
            output.WriteLine($"{keys} keys, then: {refusal.Message}");
            Assert.Equal(ClerkError.MemoryFull, refusal.Error);
            Assert.Matches("Memory is full", (await ClientProcess.RunAsync(setup, "put", "new", "v")).OneErrorLine);
            Assert.Matches("refuse writes that add data", (await ClientProcess.RunAsync(setup, "doctor")).Output);
            await silo.KillAsync();
        }

        await using (SiloProcess silo = await SiloProcess.BeginAsync(WithHeap(setup, 80)))
        {
            InvalidOperationException ended = await Assert.ThrowsAsync<InvalidOperationException>(silo.WaitReadyAsync);
            output.WriteLine(ended.Message);
            Assert.Matches(@"needs about [\d.]+ MiB of memory to open its data", silo.Error);
        }

        await using (await SiloProcess.StartAsync(setup))
        {
            await using TestClient client = await TestClient.ConnectAsync(setup);
            Assert.Equal(valueBytes, (await client.Clerk.GetAsync(Key(0))).Value.Length);
            Assert.True(await client.Clerk.DeleteAsync(Key(0)));
        }
    }

    private static byte[] Key(int number) => Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"user/{number:D7}"));

    private static SiloSetup WithHeap(SiloSetup setup, int mebibytes) => setup with
    {
        Environment = new Dictionary<string, string>
        {
            ["DOTNET_GCHeapHardLimit"] = (mebibytes * MiB).ToString("x", CultureInfo.InvariantCulture),
        },
    };
}
