using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Client.Tests.Fakes;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Client.Tests;

/// <summary>The console on the streams of a real cluster.</summary>
public sealed class StreamsCommandTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Streams_ShowsTheBacklog_AndFailedEventsAreSentAgainOrDiscarded()
    {
        await using EmbeddedCluster cluster = await StartAsync("data");
        Assert.Equal((0, "no stream provider has stored an event\n", ""), await RunAsync(cluster, "streams"));
        ConcurrentQueue<int> received = [];
        TaskCompletionSource gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
        bool isBroken = true;
        await Orders(cluster).SubscribeAsync(async (number, _) =>
        {
            await gate.Task;
            if (isBroken && number < 0) throw new InvalidDataException("No such product.");
            received.Enqueue(number);
        });
        foreach (int number in (int[])[-1, -2, 3]) await Orders(cluster).OnNextAsync(number);
        JsonElement queue = Assert.Single(await JsonAsync(cluster, "streams", "--provider", "orders"));
        Assert.Equal((3, 0), (queue.GetProperty("backlog").GetInt32(), queue.GetProperty("setAside").GetInt32()));
        Assert.True(queue.GetProperty("ageMs").GetInt64() > 0);

        gate.SetResult();
        await Eventually.Holds("the backlog is empty", async () => await FigureAsync(cluster, "kept") == 3);
        Assert.Matches(@"/orders +\| +0 \| +0 \| +0 bytes \| +\| +2 \| +3 \|", (await RunAsync(cluster, "streams")).Out);
        string failed = (await RunAsync(cluster, "streams", "failed")).Out;
        Assert.Contains("InvalidDataException: No such product.", failed, StringComparison.Ordinal);
        string second = (await JsonAsync(cluster, "streams", "failed"))[1].GetProperty("id").GetString()!;
        Assert.Equal(ExitCode.Usage, (await RunAsync(cluster, "streams", "discard")).Status);
        Assert.Equal(ExitCode.Usage, (await RunAsync(cluster, "streams", "discard", "--all", "--provider", "other")).Status);
        Assert.Equal((0, "ok, 1 events discarded\n", ""), await RunAsync(cluster, "streams", "discard", second));
        Assert.Equal(ExitCode.NotMet, (await RunAsync(cluster, "streams", "resend", second)).Status);

        isBroken = false;
        Assert.Equal((0, "ok, 1 events sent again\n", ""), await RunAsync(cluster, "streams", "resend", "--all"));
        await Eventually.Holds("the event arrives", () => received.Count == 2);
        Assert.Equal([3, -1], received);
        Assert.Equal("no events are set aside\n", (await RunAsync(cluster, "streams", "failed")).Out);

        // The queue's keys are reserved.
        string visible = (await RunAsync(cluster, "scan")).Out + (await RunAsync(cluster, "export")).Out;
        Assert.DoesNotContain("$streams", visible, StringComparison.Ordinal);
        Assert.Contains("head/tail", (await RunAsync(cluster, "export", "--prefix", "$streams/")).Out, StringComparison.Ordinal);
        Assert.Contains("cannot be written", (await RunAsync(cluster, "put", "$streams/a", "1")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restore_BringsEventsBack_AndATokenNewerThanTheBackupSkipsNoNewEvent()
    {
        string backup = Path.Combine(_folder.Path, "monday.qbackup");
        ConcurrentQueue<(int Number, StreamSequenceToken? Token)> before = [], rewound = [], resumed = [];
        await using (EmbeddedCluster cluster = await StartAsync("old"))
        {
            await SubscribeAsync(cluster, before, null);
            await Task.WhenAll(Enumerable.Range(0, 50).Select(number => Orders(cluster).OnNextAsync(number)));
            Assert.Equal(0, (await RunAsync(cluster, "backup", backup)).Status);
            await Task.WhenAll(Enumerable.Range(50, 50).Select(number => Orders(cluster).OnNextAsync(number)));
            await Eventually.Holds("all events arrive", () => before.Count == 100);
        }

        await using (EmbeddedCluster cluster = await StartAsync("new"))
        {
            (int status, _, string error) = await RunAsync(cluster, "restore", backup);
            Assert.True(status == 0, error);
            // The silo reads the queue during the restore. It must find the tail only after the records.
            IClerk clerk = cluster.GetServices("n1")!.GetRequiredService<IClerk>();
            List<ScanItem> keys = await clerk.ScanAllAsync(new() { Prefix = "$streams/{"u8.ToArray() }, Cancel).ToListAsync(Cancel);
            long tail = keys.Single(static key => key.Key.Span.EndsWith("/head/tail"u8)).Version;
            Assert.All(keys.Where(static key => key.Key.Span.IndexOf("}/r/"u8) > 0), record => Assert.True(record.Version < tail));

            await SubscribeAsync(cluster, rewound, before.First().Token);
            await SubscribeAsync(cluster, resumed, before.Last().Token);
            await Orders(cluster).OnNextAsync(100);
            await Eventually.Holds("the events arrive", () => rewound.Count >= 51 && !resumed.IsEmpty);
            Assert.Equal([.. Enumerable.Range(0, 50), 100], rewound.Select(static one => one.Number));
            Assert.Equal(100, Assert.Single(resumed).Number);

            // The queue's end goes back while the silo reads it.
            Assert.Equal(0, (await RunAsync(cluster, "restore", backup, "--overwrite")).Status);
            await Orders(cluster).OnNextAsync(101);
            await Eventually.Holds("the next event arrives", () => resumed.Last().Number == 101);
            await Eventually.Holds("the backlog is empty", async () => await FigureAsync(cluster, "backlog") == 0);
        }
    }

    [Fact]
    public async Task RestoreOverARunningQueue_WithTheSameEnd_DeliversTheBackupsBacklogAgain()
    {
        string backup = Path.Combine(_folder.Path, "monday.qbackup");
        await using EmbeddedCluster cluster = await StartAsync("data");
        ConcurrentQueue<int> received = [];
        TaskCompletionSource gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await Orders(cluster).SubscribeAsync(async (number, _) =>
        {
            await gate.Task;
            received.Enqueue(number);
        });
        foreach (int number in (int[])[1, 2, 3]) await Orders(cluster).OnNextAsync(number);
        Assert.Equal(0, (await RunAsync(cluster, "backup", backup)).Status);
        gate.SetResult();
        await Eventually.Holds("the backlog is empty", async () => await FigureAsync(cluster, "backlog") == 0);

        received.Clear();
        Assert.Equal(0, (await RunAsync(cluster, "restore", backup, "--overwrite")).Status);
        await Eventually.Holds("the events arrive again", () => received.Distinct().Count() == 3);
    }

    private static IAsyncStream<int> Orders(EmbeddedCluster cluster) =>
        cluster.GetServices("n1")!.GetRequiredKeyedService<IStreamProvider>("orders").GetStream<int>(StreamId.Create("orders", "ann"));

    private static Task<StreamSubscriptionHandle<int>> SubscribeAsync(
        EmbeddedCluster cluster, ConcurrentQueue<(int, StreamSequenceToken?)> received, StreamSequenceToken? from) =>
        Orders(cluster).SubscribeAsync(
            (int number, StreamSequenceToken? token) =>
            {
                received.Enqueue((number, token));
                return Task.CompletedTask;
            },
            from!);

    private static async Task<int> FigureAsync(EmbeddedCluster cluster, string name) =>
        (await JsonAsync(cluster, "streams"))[0].GetProperty(name).GetInt32();

    private static async Task<JsonElement[]> JsonAsync(EmbeddedCluster cluster, params string[] arguments) =>
    [
        .. (await RunAsync(cluster, [.. arguments, "--json"])).Out.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => JsonSerializer.Deserialize<JsonElement>(line)),
    ];

    private static async Task<(int Status, string Out, string Error)> RunAsync(EmbeddedCluster cluster, params string[] arguments)
    {
        using MemoryStream lines = new();
        using StringWriter error = new();
        using ClientOutput output = new(lines, error, false);
        ClientApplication console = new(new ClientContext
        {
            Output = output, Connector = new PatientConnector(), NodeAdmin = static _ => throw new NotSupportedException(),
            DemoCluster = static () => throw new NotSupportedException(), Time = PacedTime.Still,
        });
        string[] all = [.. arguments, "--gateway", cluster.Gateways[0].ToString(), "--timeout", "120"];
        return (await console.RunCommandAsync(all, Interrupts.None()), Encoding.UTF8.GetString(lines.ToArray()), error.ToString());
    }

    private async Task<EmbeddedCluster> StartAsync(string name)
    {
        EmbeddedCluster cluster = new(new EmbeddedClusterOptions
        {
            DataDirectory = Path.Combine(_folder.Path, name), Nodes = 1, SiloPort = 0, GatewayPort = 0,
            ConfigureSilo = static (_, silo) =>
            {
                silo.Services.AddQuorleansClerk(static clerk => clerk.OperationTimeout = Eventually.Timeout);
                silo.Services.Configure<SiloMessagingOptions>(static calls => calls.ResponseTimeout = TimeSpan.FromMinutes(1));
                silo.AddQuorleansGrainStorage("PubSubStore");
                silo.AddQuorleansStreams(
                    "orders", static options => (options.Queues, options.MaxDeliveryTime) = (1, TimeSpan.FromSeconds(1)));
            },
        });
        await cluster.StartAsync(Cancel);
        return cluster;
    }

    /// <summary>Repeats the connection, whose probe gives a gateway only two seconds.</summary>
    private sealed class PatientConnector : IClusterConnector
    {
        public async Task<ICluster> ConnectAsync(ConnectOptions options, CancellationToken cancellationToken)
        {
            ICluster? connected = null;
            await Eventually.Holds("the console connects", async () =>
                (connected = await new OrleansConnector().ConnectAsync(options, cancellationToken)) is not null);
            return connected!;
        }
    }
}
