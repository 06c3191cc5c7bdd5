using System.Diagnostics.Metrics;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Membership;

/// <summary>The autopilot in real silos. Its rules have their tests in Tests/Simulation.Tests.</summary>
[Slow]
public sealed class AutopilotTests(ITestOutputHelper output)
{
    private const string Secret = "tV3qk9XbR0mZ7wLf2HdYs8NcJ5uAe1GoP6iTxK4rBnE=";
    private static readonly string[] FirstGroups = [GroupNames.Members, GroupNames.Controller, "g1"];
    private static readonly TimeSpan Shortest = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task Cluster_Grows_AndRebuildsACorruptAndAnEmptyNode_AfterResume_WithTls()
    {
        using AutopilotLog log = new();
        await using RunningCluster cluster = await RunningCluster.StartAsync(options => options with
        {
            Replicas = 1, Secret = Secret, Autopilot = new AutopilotOptions { TimeUntilDead = Shortest },
            ConfigureLogging = logging => logging.AddProvider(log),
        });
        IClerk clerk = Service<IClerk>(cluster);
        for (int i = 0; i < 50; i++) await clerk.PutAsync($"key{i}", new string('x', 1000));
        AutopilotStatus off = await UntilAsync(cluster, "it shows its first step", static status => status.Steps.Length > 0);
        Assert.Equal(AutopilotStatus.Off, off.State);
        Assert.Equal(["n1"], (await cluster.ReplicaAsync("n1")).Members.Select(static member => member.Node));

        await SwitchAsync(cluster, isOn: true);
        await HasVotersAsync(cluster, "n1", "n2", "n3");
        // A step that times out may take effect without its line, so each pattern fits several steps.
        await log.HasAsync(200, LogLevel.Information, "(Add a learner of|Give n[23], n[23] a vote in) .+, because it has 1 of 3 voters");

        await cluster.SettledAsync(running: 3);
        await cluster.Cluster.StopNodeAsync("n2");
        string segment = Corrupt(Path.Combine(cluster.Data, "n2"));
        await cluster.Cluster.StartNodeAsync("n2");
        await HasVotersAsync(cluster, "n1", "n2", "n3");
        Assert.True(File.Exists(Path.Combine(cluster.Data, "n2", "damaged", segment)));
        await log.HasAsync(201, LogLevel.Warning, "(Begin to rebuild .+ on n2|Set the files of n2 aside), because .+ is damaged.*");
        await Eventually.Holds("the rebuilt node is ready", async () => (await ReadinessSurvey.CheckAsync(
            cluster.Cluster.GetServices("n2")!, judgesNode: true, TestContext.Current.CancellationToken)).Bad.Count == 0);

        await cluster.Cluster.StopNodeAsync("n3");
        Directory.Delete(Path.Combine(cluster.Data, "n3"), recursive: true);
        await cluster.Cluster.StartNodeAsync("n3");
        await HasVotersAsync(cluster, "n1", "n2", "n3");
        await log.HasAsync(200, LogLevel.Information, "(Add a learner of .+ on n3|Give n3 its vote in .+ back), because n3 has a new disk");
        Guid disk = (await cluster.ReplicaAsync("n3")).NodeId;
        await Eventually.Holds("the controller has the new disk", async () =>
            (await Service<IShardController>(cluster).GetMapAsync()).Nodes.Contains(new ControllerNode("n3", disk)), Expected.NoResponse);

        // Only the rebuilt replicas are left, and the record has outlasted all of this.
        await cluster.Cluster.RestartAsync();
        await cluster.Cluster.StopNodeAsync("n1");
        await Eventually.Holds("n2 and n3 serve", async () =>
            await Service<IClerk>(cluster, "n2").GetStringAsync("key7") is { Length: 1000 }, Expected.NoResponse);
        await UntilAsync(cluster, "it is still on", static status => status.State == AutopilotStatus.On);
        Assert.All(log.Steps, static line => Assert.Matches("^Autopilot: .+, because .+[.]$", line));
    }

    [Fact]
    public async Task ReplicaWithADamagedRun_IsRepairedWithoutARebuild_WhileClientsReadTheRightValues()
    {
        const int keys = 2000;
        await using RunningCluster cluster = await RunningCluster.StartAsync(static options => options with
        {
            MemoryBudgetBytes = 3 * (6 << 20), Autopilot = new AutopilotOptions { TimeUntilDead = Shortest },
        });
        OrleansClerk clerk = await cluster.ConnectAsync();
        foreach (int[] some in Enumerable.Range(0, keys).Chunk(50))
            await Task.WhenAll(some.Select(i => clerk.PutAsync($"key{i}", ValueOf(i))));
        ReplicaStatus damaged = await cluster.ReplicaAsync(await cluster.LeaderAsync());
        long repairs = 0;
        using MeterListener listener = new();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument.Name == "quorleans.storage.repairs") self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => repairs += value);
        listener.Start();

        // A merge may replace a file, and a cached key hides its block.
        await Eventually.Holds("a shard is repaired", async () =>
        {
            // Only the leader reads, and a pause of the machine may have caused an election.
            string leader = await cluster.LeaderAsync();
            if (leader != damaged.Node)
                await Service<IGrainFactory>(cluster).GetGrain<IRaftReplicaGrain>($"g1/{leader}").TransferLeadership(damaged.Node);
            foreach (string run in Directory.GetFiles(Path.Combine(cluster.Data, damaged.Node), "run-g1-*")) DamageOneByte(run);
            await ReadAllAsync();
            listener.RecordObservableInstruments();
            return repairs > 0;
        }, Expected.FailedCall, Expected.NoResponse, Expected.Of<FileNotFoundException>);
        await Eventually.Holds("no damage is left", async () => (await cluster.ReplicaAsync(damaged.Node)).Detail is null);
        Assert.Equal(damaged.MemberId, (await cluster.ReplicaAsync(damaged.Node)).MemberId);
        await cluster.SettledAsync(running: 3);
        await ReadAllAsync();

        static string ValueOf(int key) => Filler.Text(key, 4000);

        async Task ReadAllAsync()
        {
            foreach (int[] some in Enumerable.Range(0, keys).Chunk(200))
                Assert.Equal(some.Select(ValueOf), await Task.WhenAll(some.Select(i => clerk.GetStringAsync($"key{i}"))));
        }
    }

    [Fact]
    public async Task AddedNode_CarriesData_ADeadOneIsReplacedAndRaisesNoAlarm_AndManualCommandsAreRecorded()
    {
        await using RunningCluster cluster = await RunningCluster.StartAsync(static options =>
            options with { Nodes = 4, Autopilot = new AutopilotOptions { Enabled = true, TimeUntilDead = Shortest } });
        OrleansClerk clerk = await cluster.ConnectAsync();
        IShardController controller = Service<IShardController>(cluster);
        for (int i = 0; i < 100; i++) await clerk.PutAsync($"key{i}", $"{i}");
        await Eventually.Holds("n4 owns three quarters of the shards", async () => await controller.GetMapAsync() is var map
            && map.Shards.Count(shard => !shard.IsMoving && map.Find(shard.Owner)!.Value.IsOn("n4")) == 48, Expected.NoResponse);
        AutopilotStatus spread = await UntilAsync(cluster, "it rests", static status => status is { Steps: [], Waits: [] });
        Assert.Empty(spread.Manual);

        await cluster.Cluster.StopNodeAsync("n3", abrupt: true);
        await HasVotersAsync(cluster, "n1", "n2", "n4");
        ClusterObserver observer = new(
            () => cluster.Cluster.GetServices("n1"),
            () => [.. cluster.Cluster.Nodes.Select(static node => new NodeOverview(node.Node, node.State.ToString(), null, null, null))],
            static () => "n1", null, TimeProvider.System);
        ClusterOverview overview = null!;
        await Eventually.Holds("nobody waits for n3", async () => (overview = await observer.LookAsync()).Nodes.Count == 3
            && overview.Autopilot?.Planner is not null && (await controller.GetMapAsync()).Nodes.Length == 3, Expected.NoResponse);
        Assert.Equal(["n3"], StatusPage.Read(JsonSerializer.SerializeToUtf8Bytes(overview, JsonSerializerOptions.Web)).Autopilot!.Departed);
        // A live node that answers one survey late raises these alarms, too.
        await Eventually.Holds("no alarm misses a node", async () => (overview = await observer.LookAsync()).Nodes.Count == 3
            && overview.Groups.All(static group => group.Leader is not null)
            && !overview.Alarms.Any(static alarm => alarm.Kind is "node-down" or "no-spare-vote"));
        for (int i = 0; i < 100; i++) Assert.Equal($"{i}", await clerk.GetStringAsync($"key{i}"));

        await SwitchAsync(cluster, isOn: false);
        await new GroupAdministrator(Service<IGrainFactory>(cluster), ["n1", "n2", "n4"]).RemoveReplicaAsync("g1", "n4");
        await controller.MoveAsync(new ShardId(0), 1);
        await UntilAsync(cluster, "it keeps the manual changes", static status => status is
        {
            State: AutopilotStatus.Paused, Steps: [], Manual: ["g1 stays away from n4.", "No group is created, and no shard moves."],
        });
        await SwitchAsync(cluster, isOn: true, forgetsManual: true);
        await HasVotersAsync(cluster, "n1", "n2", "n4");
    }

    // Flips one bit of a value that was acknowledged long before the last one.
    private static string Corrupt(string directory)
    {
        string segment = Directory.GetFiles(directory, "wal-*.log").Order(StringComparer.Ordinal).First();
        byte[] bytes = File.ReadAllBytes(segment);
        bytes[bytes.AsSpan().IndexOf("xxxxxxxx"u8)] ^= 0x40;
        File.WriteAllBytes(segment, bytes);
        return Path.GetFileName(segment);
    }

    private static void DamageOneByte(string path)
    {
        using FileStream file = new(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        file.Position = file.Length / 2;
        file.WriteByte(0xA5);
    }

    private static T Service<T>(RunningCluster cluster, string node = "n1") => (T)cluster.Cluster.GetServices(node)!.GetService(typeof(T))!;

    private static async Task<IAutopilotGrain> PlannerAsync(RunningCluster cluster)
    {
        string node = await cluster.Cluster.FindLeaderAsync(GroupNames.Members)
            ?? throw Eventually.NotYet("members has no leader.");
        return Service<IGrainFactory>(cluster, node).GetGrain<IAutopilotGrain>(node);
    }

    private static async Task SwitchAsync(RunningCluster cluster, bool isOn, bool forgetsManual = false)
    {
        await UntilAsync(cluster, "the planner has a plan", static status => status.Planner is not null);
        Assert.Null(await (await PlannerAsync(cluster)).Switch(isOn, forgetsManual));
    }

    private static async Task<AutopilotStatus> UntilAsync(RunningCluster cluster, string what, Func<AutopilotStatus, bool> condition)
    {
        AutopilotStatus status = null!;
        await Eventually.Holds(what, async () => condition(status = await (await PlannerAsync(cluster)).Plan())
            ? true
            : throw Eventually.NotYet(JsonSerializer.Serialize(status)), Expected.FailedCall);
        return status;
    }

    private async Task HasVotersAsync(RunningCluster cluster, params string[] nodes)
    {
        TimeSpan took = await Eventually.Holds($"all groups have working voters on {string.Join(", ", nodes)}", async () =>
        {
            ShardMap map = await Service<IShardController>(cluster).GetMapAsync();
            foreach (string group in FirstGroups.Union(map.Groups.Select(static place => GroupNames.Of(place.Gid))))
            {
                TestGroup seen = await cluster.Cluster.ReadGroupAsync(group);
                ReplicaStatus? leader = seen.Leader;
                IEnumerable<string>? working = leader?.Members.Select(member =>
                    member.IsVoter && seen.Replicas.Any(one => one.IsRunning && one.MemberId == member.Id) ? member.Node : "none");
                // Until a change is committed, the group may still need a node that the test destroys next.
                if (leader is { IsChanging: true } || working?.Order(StringComparer.Ordinal).SequenceEqual(nodes) != true)
                    throw Eventually.NotYet($"{group}: {JsonSerializer.Serialize(await (await PlannerAsync(cluster)).Plan())}");
            }

            return true;
        }, Expected.FailedCall, Expected.NoResponse);
        output.WriteLine($"{string.Join(", ", nodes)} after {took.TotalSeconds:F1} s");
    }
}
