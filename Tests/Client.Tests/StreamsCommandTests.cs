using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Client.Tests.Fakes;
using Quorleans.Hosting;
using Quorleans.Providers.Streams.Subscribers;
using Quorleans.Tests.Shared;

namespace Quorleans.Client.Tests;

/// <summary>The console on the streams of a real cluster.</summary>
[Slow]
public sealed partial class StreamsCommandTests : IDisposable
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
        Assert.Matches(@"content: +System.Int32 -1\n.*\n  stack trace: at .*StreamsCommandTests", failed);
        Assert.Contains($"resend:      quorleans streams resend {failed.Split('\n')[0]} --gateway ", failed, StringComparison.Ordinal);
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

        await RunAsync(cluster, "put", "session", "1", "--ttl", "2h");
        Assert.InRange(Assert.Single(await JsonAsync(cluster, "get", "session")).GetProperty("ttlMs").GetInt64(), 3_600_000, 7_300_000);
        await RunAsync(cluster, "put", "session", "2");
        Assert.False(Assert.Single(await JsonAsync(cluster, "get", "session")).TryGetProperty("ttlMs", out _));

        // The queue's keys are reserved.
        string visible = (await RunAsync(cluster, "scan")).Out + (await RunAsync(cluster, "export")).Out;
        Assert.DoesNotContain("$streams", visible, StringComparison.Ordinal);
        Assert.Contains("head/tail", (await RunAsync(cluster, "export", "--prefix", "$streams/")).Out, StringComparison.Ordinal);
        Assert.Contains("cannot be written", (await RunAsync(cluster, "put", "$streams/a", "1")).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, 40)]
    [InlineData(true, 40)]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    public async Task Outbox_IsShown_AndItsEventsEnterTheQueueOnceAfterARestore(bool overwrites, int waiting)
    {
        string backup = Path.Combine(_folder.Path, "monday.qbackup");
        await using (EmbeddedCluster cluster = await StartAsync("old", keepsOutboxes: waiting > 0))
        {
            IServiceProvider silo = cluster.GetServices("n1")!;
            await silo.GetRequiredKeyedService<IControllable>("orders")
                .ExecuteCommand((int)PersistentStreamProviderCommand.StopAgents, null);
            await silo.GetRequiredService<IGrainFactory>().GetGrain<IOutboxGrain>("ann").Send(0, 40);
            Assert.Equal((waiting, 40 - waiting), (await FigureAsync(cluster, "outbox"), await FigureAsync(cluster, "backlog")));
            if (waiting > 0) Assert.Matches(@"\| +40 \|\n", (await RunAsync(cluster, "streams")).Out);
            Assert.Equal(0, (await RunAsync(cluster, "backup", backup)).Status);
        }

        await using (EmbeddedCluster cluster = await StartAsync("new"))
        {
            // The silo's relay is at work before the restore, and must wait for its end.
            IGrainFactory grains = cluster.GetServices("n1")!.GetRequiredService<IGrainFactory>();
            if (overwrites) await grains.GetGrain<IOutboxGrain>("bob").Send(-1, 1);
            (int status, _, string error) = await RunAsync(cluster, ["restore", backup, .. overwrites ? ["--overwrite"] : (string[])[]]);
            Assert.True(status == 0, error);
            await grains.GetGrain<IOutboxGrain>("ann").Send(40, 1);
            await Eventually.Holds("the last event arrives", async () => (await grains.GetGrain<IOutboxGrain>("ann").Get()).Contains(40));
            Assert.Equal(Enumerable.Range(0, 41), await grains.GetGrain<IOutboxGrain>("ann").Get());
            Assert.Equal(0, await FigureAsync(cluster, "outbox"));
        }
    }

    [Fact]
    public async Task Forget_RemovesOneClass_FromTheRecordOfASilo()
    {
        await using EmbeddedCluster cluster = await StartAsync("data");
        await Orders(cluster).OnNextAsync(1);
        string provider = (await JsonAsync(cluster, "streams"))[0].GetProperty("provider").GetString()!;
        SiloRecords records = new(cluster.GetServices("n1")!.GetRequiredService<IClerk>().ForSystemKeys(), provider);
        await records.PutAsync("gone:11111", new SiloRecord("127.0.0.1:11111@1", new() { ["warehouse"] = [], ["mail"] = [] }), Cancel);
        Assert.Equal((0, "ok\n", ""), await RunAsync(cluster, "streams", "forget", "warehouse"));
        Assert.Equal(ExitCode.NotMet, (await RunAsync(cluster, "streams", "forget", "warehouse")).Status);
        Assert.Equal(["mail"], (await records.WatchAsync(Cancel).FirstAsync(Cancel))["gone:11111"].Record.Classes.Keys);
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

    [Fact]
    public async Task RestoreOverARunningQueue_ThatDeliversMeanwhile_KeepsTheBackupsBacklog()
    {
        string backup = Path.Combine(_folder.Path, "monday.qbackup");
        await using EmbeddedCluster cluster = await StartAsync("data");
        IServiceProvider silo = cluster.GetServices("n1")!;
        int begun = 0, ended = 0;
        TaskCompletionSource gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await Orders(cluster).SubscribeAsync(async (_, _) =>
        {
            Interlocked.Increment(ref begun);
            await gate.Task;
            Interlocked.Increment(ref ended);
        });
        foreach (int number in (int[])[1, 2, 3]) await Orders(cluster).OnNextAsync(number);
        await Eventually.Holds("a delivery has begun", () => Volatile.Read(ref begun) > 0);
        Assert.Equal(0, (await RunAsync(cluster, "backup", backup)).Status);

        // The restore writes the items, and then waits for the backup's last byte.
        byte[] bytes = await File.ReadAllBytesAsync(backup, Cancel);
        long before = await VersionOfTrimmedAsync();
        Pipe input = new();
        var restore = RunAsync(cluster, input.Reader.AsStream(), "restore", "-", "--overwrite");
        await input.Writer.WriteAsync(bytes.AsMemory(..^1), Cancel);
        await Eventually.Holds("the positions are restored", async () => await VersionOfTrimmedAsync() > before, Expected.NoResponse);
        gate.SetResult();
        await Eventually.Holds("a delivery has ended", () => Volatile.Read(ref ended) > 0);

        // A reader saves its position when it stops.
        await silo.GetRequiredKeyedService<IControllable>("orders").ExecuteCommand((int)PersistentStreamProviderCommand.StopAgents, null);
        await input.Writer.WriteAsync(bytes.AsMemory(^1..), Cancel);
        await input.Writer.CompleteAsync();
        Assert.Equal(0, (await restore).Status);
        Assert.Equal(3, await FigureAsync(cluster, "backlog"));

        async Task<long> VersionOfTrimmedAsync() =>
            (await silo.GetRequiredService<IClerk>().ScanAllAsync(new() { Prefix = "$streams/{"u8.ToArray() }, Cancel).ToListAsync(Cancel))
            .Where(static item => item.Key.Span.EndsWith("/trimmed"u8)).Sum(static item => item.Version);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Restore_WithAnotherNumberOfQueues_IsRefused(bool isPiped)
    {
        const string Count = "$streams/providers/shop/orders", State = "$streams/{shop/orders/0}/head/state";
        string backup = Path.Combine(_folder.Path, "monday.qbackup");
        await using (FileStream file = File.Create(backup))
        {
            // The number may be in a later shard than a queue.
            using BackupWriter writer = new(file);
            foreach ((string key, string value) in ((string, string)[])[("a", "monday"), (State, "open"), (Count, "4")])
                await writer.AddAsync(Encoding.ASCII.GetBytes(key), Encoding.ASCII.GetBytes(value), Cancel);
            await writer.FinishAsync(Cancel);
        }

        using ClientHarness client = new();
        (client.Store["a"], client.Store[State], client.Store[Count]) = ("friday", "open", "8");
        client.Context.Input = () => File.OpenRead(backup);
        Assert.Equal(ExitCode.Usage, await client.RunAsync("restore", isPiped ? "-" : backup, "--overwrite"));
        Assert.Contains("shop/orders has 8 queues in the store, but 4 in the backup", client.Error, StringComparison.Ordinal);
        Assert.Equal((isPiped ? "monday" : "friday", "open", "8"), (client.Store["a"], client.Store[State], client.Store[Count]));
        Assert.Equal(0, await client.RunAsync("restore", backup, "--prefix", "monday/"));
    }

    [Fact]
    public async Task Restore_ThatIsInterrupted_StopsTheQueueUntilItIsRepeated_AndKeepsNoNewerPosition()
    {
        const string Queue = "$streams/{shop/orders/0}/";
        string backup = Path.Combine(_folder.Path, "monday.qbackup");
        using ClientHarness client = new();
        // The disk was full, so the queue has no trimmed position.
        (client.Store[Queue + "head/state"], client.Store[Queue + "head/tail"]) = ("open", "monday");
        Assert.Equal(0, await client.RunAsync("backup", backup));
        (client.Store[Queue + "head/tail"], client.Store[Queue + "trimmed"]) = ("friday", "friday");
        client.Context.Input = () => new MemoryStream(File.ReadAllBytes(backup)[..^1]);
        Assert.Equal(1, await client.RunAsync("restore", "-", "--overwrite"));
        Assert.Equal(("restoring", "friday", "friday"), Read());
        Assert.Equal(0, await client.RunAsync("restore", backup, "--overwrite"));
        Assert.Equal(("open", "monday", null), Read());

        (string?, string?, string?) Read() =>
            (client.Store[Queue + "head/state"], client.Store[Queue + "head/tail"], client.Store[Queue + "trimmed"]);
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

    private static Task<(int Status, string Out, string Error)> RunAsync(EmbeddedCluster cluster, params string[] arguments) =>
        RunAsync(cluster, Stream.Null, arguments);

    private static async Task<(int Status, string Out, string Error)> RunAsync(
        EmbeddedCluster cluster, Stream input, params string[] arguments)
    {
        using MemoryStream lines = new();
        using StringWriter error = new();
        using ClientOutput output = new(lines, error, false);
        ClientApplication console = new(new ClientContext
        {
            Output = output, Connector = new OrleansConnector(), NodeAdmin = static _ => throw new NotSupportedException(),
            DemoCluster = static () => throw new NotSupportedException(), Time = PacedTime.Still, Input = () => input,
        });
        string[] all = [.. arguments, "--gateway", cluster.Gateways[0].ToString(), "--timeout", "120"];
        return (await console.RunCommandAsync(all, Interrupts.None()), Encoding.UTF8.GetString(lines.ToArray()), error.ToString());
    }

    private async Task<EmbeddedCluster> StartAsync(string name, bool keepsOutboxes = false)
    {
        EmbeddedCluster cluster = new(new EmbeddedClusterOptions
        {
            DataDirectory = Path.Combine(_folder.Path, name), Nodes = 1, SiloPort = 0, GatewayPort = 0,
            ConfigureNode = node => keepsOutboxes ? node with { HighestVersion = 7 } : node,
            ConfigureSilo = static (_, silo) =>
            {
                silo.Services.AddQuorleansClerk(static clerk => clerk.OperationTimeout = Eventually.Timeout);
                silo.Services.Configure<SiloMessagingOptions>(static calls => calls.ResponseTimeout = TimeSpan.FromMinutes(1));
                silo.AddQuorleansGrainStorage("PubSubStore").AddQuorleansGrainStorageAsDefault();
                silo.AddQuorleansStreams(
                    "orders", static options => (options.Queues, options.MaxDeliveryTime) = (1, TimeSpan.FromSeconds(1)));
            },
        });
        await cluster.StartAsync(Cancel);
        return cluster;
    }
}
