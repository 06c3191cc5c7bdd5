using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Quorleans.GrainInterfaces;
using Quorleans.Processes.Tests.History;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>A cluster of three processes without a database, shared by all tests, which may leave it in any state.</summary>
[Slow]
public sealed class ClusterTests(SharedCluster shared, ITestOutputHelper output) : IClassFixture<SharedCluster>, IDisposable
{
    private static readonly TimeSpan Calm = TimeSpan.FromMilliseconds(500);
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    public void Dispose() => _data.Dispose();

    // A failed disk, an abrupt stop by command, and kill -9.
    [Fact]
    public async Task TheLeadersDeath_OfEachNodeInTurn_LosesNothing_AndNoWriteFails()
    {
        ClusterProcesses cluster = await shared.AllUpAsync();
        await using TestClient client = await TestClient.ConnectAsync(cluster);
        await using ContinuousWriter writer = new(client.Clerk);
        await using Load load = Load.OfAppends(client.Clerk, _data.Path);
        List<double> gaps = [];
        for (int i = 0; i < LongRun.Rounds(3); i++)
        {
            string node = cluster.Nodes[i % 3];
            await shared.AllUpAsync();
            await LeadsAsync(cluster, node);
            await load.FlowsAsync();
            long since = Stopwatch.GetTimestamp();
            if (i == 0)
            {
                (int status, string error) = await shared.FailDiskAsync(node);
                Assert.True(status == 5, $"{node} ended with status {status}:\n{error}");
                Assert.Contains("disk failed", error, StringComparison.Ordinal);
                Assert.Contains($"node replace {node}", error, StringComparison.Ordinal);
            }
            else if (i == 1)
            {
                ClientRun abrupt = await cluster.ClientAsync("node", "stop", node, "--abrupt");
                Assert.True(abrupt.Status == 0, abrupt.Error);
                Assert.Equal(137, (await cluster.WaitEndAsync(node)).Status);
            }
            else
            {
                await cluster.KillAsync(node);
            }

            await writer.FlowsAsync(Calm);
            gaps.Add(writer.LongestGap(since).TotalMilliseconds);
            await load.FlowsAsync();
            await cluster.StartAsync(node);
            await CatchesUpAsync(client, cluster.Nodes, node);
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{node} died: no write acknowledged for {gaps[^1]:F0} ms"));
        }

        gaps.Sort();
        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{gaps.Count} deaths: median {gaps[gaps.Count / 2]:F0} ms, longest {gaps[^1]:F0} ms"));
        await writer.DisposeAsync();
        Assert.Empty(writer.Failures);
        output.WriteLine((await load.StopAsync()).ToString());
        AppendOperation[] operations = [.. AppendHistory.Read(load.History)];
        Assert.Empty(AppendComparer.Compare(operations, await ReadAllAsync(cluster, IsOfTheWorkload)));
        Assert.True(operations.Count(static operation => operation is { IsRead: false, Acknowledged: true }) > 500, "That was no load.");
    }

    [Fact]
    public async Task WritesGoOn_WhileTheLeadersProcessIsPaused_NoReadIsStale_AndOnceEvictedItEndsWithItsNamedStatus()
    {
        ClusterProcesses cluster = await shared.AllUpAsync();
        await using TestClient client = await TestClient.ConnectAsync(cluster);
        await using ContinuousWriter writer = new(client.Clerk, "p");
        await writer.FlowsAsync(Calm);
        string? leader = null;
        await Eventually.Holds("a leader is known", async () => (leader = await client.LeaderAsync([.. cluster.Nodes])) is not null,
            Expected.FailedCall);

        // Long enough for an election, and too short for an eviction.
        await cluster[leader!].SignalAsync("STOP");
        await Pause.ForAsync(TimeSpan.FromSeconds(3));
        await cluster[leader!].SignalAsync("CONT");
        await NoReadIsStaleAsync(client, writer);

        await shared.AllUpAsync();
        await LeadsAsync(cluster, leader!);
        await writer.FlowsAsync(Calm);
        long since = Stopwatch.GetTimestamp();
        await cluster[leader!].SignalAsync("STOP");
        try
        {
            Task evicted = IsDeadAsync(client, leader!);
            await client.Clerk.PutAsync("paused"u8.ToArray(), "yes"u8.ToArray());
            Assert.False(evicted.IsCompleted, "The client has waited for the eviction of the paused process.");
            await evicted;
        }
        finally
        {
            await cluster[leader!].SignalAsync("CONT");
        }

        await NoReadIsStaleAsync(client, writer);
        await writer.FlowsAsync(TimeSpan.Zero);
        TimeSpan gap = writer.LongestGap(since);
        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{leader} was paused until it was evicted: no write acknowledged for {gap.TotalMilliseconds:F0} ms"));
        await writer.DisposeAsync();
        Assert.Empty(writer.Failures);
        (int status, string error) = await cluster.WaitEndAsync(leader!);
        Assert.True(status == 3, $"{leader} ended with status {status}:\n{error}");
        Assert.Contains("evicted", error, StringComparison.Ordinal);
    }

    // It learns only during its farewell that the others think it dead.
    [Fact]
    public async Task APausedProcess_ThatIsToldToStopWhileItSleeps_EndsWhenItWakes()
    {
        ClusterProcesses cluster = await shared.AllUpAsync();
        await using TestClient client = await TestClient.ConnectAsync(cluster);
        await cluster["n1"].SignalAsync("STOP");
        try
        {
            await IsDeadAsync(client, "n1");
            await cluster["n1"].SignalAsync("TERM");
        }
        finally
        {
            await cluster["n1"].SignalAsync("CONT");
        }

        (int status, string error) = await cluster.WaitEndAsync("n1");
        Assert.True(status is 0 or 3, $"n1 ended with status {status}:\n{error}");
        if (status == 3) Assert.Contains("evicted", error, StringComparison.Ordinal);
    }

    // The first one is stopped by a command, which leaves its start to the supervisor.
    [Fact]
    public async Task RollingRestart_UnderLoad_NoOperationFails()
    {
        ClusterProcesses cluster = await shared.AllUpAsync();
        await using TestClient client = await TestClient.ConnectAsync(cluster);
        ContinuousWriter[] writers = [.. Enumerable.Range(0, 4).Select(i => new ContinuousWriter(client.Clerk, $"r{i}."))];
        long begin = Stopwatch.GetTimestamp();
        foreach (string node in cluster.Nodes)
        {
            await shared.AllUpAsync();
            await FlowAsync(writers);
            long since = Stopwatch.GetTimestamp();
            if (node == "n1") await StopByCommandAsync(cluster);
            else await cluster.StopAsync(node);
            TimeSpan stop = Stopwatch.GetElapsedTime(since);
            await FlowAsync(writers);
            double gap = writers.Max(writer => writer.LongestGap(since).TotalMilliseconds);
            await cluster.StartAsync(node);
            await CatchesUpAsync(client, cluster.Nodes, node);
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{node}: stopped in {stop.TotalMilliseconds:F0} ms, longest gap {gap:F0} ms; {writers.Max(writer => writer.LongestGap(since).TotalMilliseconds):F0} ms until it was back"));
        }

        foreach (ContinuousWriter writer in writers) await writer.DisposeAsync();
        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"longest gap of all: {writers.Max(writer => writer.LongestGap(begin).TotalMilliseconds):F0} ms"));
        Assert.Empty(writers.SelectMany(static writer => writer.Failures));
        foreach (ContinuousWriter writer in writers)
        {
            for (int i = 0; i < ContinuousWriter.Keys; i++)
            {
                (int least, int most) = writer.Expected(i);
                Assert.InRange(BitConverter.ToInt32((await client.Clerk.GetAsync(writer.KeyOf(i))).Value.Span), least, most);
            }
        }
    }

    // The last one finds no majority for its farewell.
    [Fact]
    public async Task NodesThatStopInTurn_AllEndWithStatus0()
    {
        ClusterProcesses cluster = await shared.AllUpAsync();
        foreach (string node in cluster.Nodes)
        {
            TimeSpan took = await cluster.StopAsync(node);
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{node} stopped in {took.TotalMilliseconds:F0} ms"));
        }

        Assert.DoesNotContain(cluster.Nodes, cluster.Has);
    }

    private static async Task StopByCommandAsync(ClusterProcesses cluster)
    {
        ClientRun stop = await cluster.ClientAsync("node", "stop", "n1");
        Assert.True(stop is { Status: 0, Output: "n1: Stopped\n" }, stop.Error);
        Assert.Equal(0, (await cluster.WaitEndAsync("n1")).Status);
        ClientRun start = await cluster.ClientAsync("node", "start", "n1");
        Assert.Equal(1, start.Status);
        Assert.Contains("--node n1", start.OneErrorLine, StringComparison.Ordinal);
        ClientRun unknown = await cluster.ClientAsync("node", "stop", "n9");
        Assert.Equal(1, unknown.Status);
        Assert.Contains("The nodes are n1, n2, n3", unknown.OneErrorLine, StringComparison.Ordinal);
    }

    private static async Task FlowAsync(ContinuousWriter[] writers) => await Task.WhenAll(writers.Select(static writer => writer.FlowsAsync(Calm)));

    private static async Task LeadsAsync(ClusterProcesses cluster, string node)
    {
        ClientRun transfer = await cluster.ClientAsync("transfer-leader", "g1", node);
        Assert.True(transfer.Status == 0, transfer.Error);
    }

    private static async Task CatchesUpAsync(TestClient client, IReadOnlyList<string> nodes, string node) => await Eventually.Holds($"{node} has caught up", async () =>
    {
        string? leader = await client.LeaderAsync([.. nodes]);
        if (leader is null) return false;
        long committed = (await client.StatusAsync(leader)).CommitIndex;
        ReplicaStatus status = await client.StatusAsync(node);
        return status.State == "Running" && status.AppliedIndex >= committed - 100;
    }, Expected.FailedCall);

    private static Task<TimeSpan> IsDeadAsync(TestClient client, string node) => Eventually.Holds($"{node}'s silo is declared dead", async () =>
    {
        try
        {
            await client.StatusAsync(node);
            return false;
        }
        catch (NodeUnavailableException)
        {
            return true;
        }
    }, Expected.FailedCall);

    private static async Task NoReadIsStaleAsync(TestClient client, ContinuousWriter writer)
    {
        for (long woken = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(woken) < TimeSpan.FromSeconds(2);)
        {
            int least = writer.Expected(1).Least;
            int read = BitConverter.ToInt32((await client.Clerk.GetAsync(writer.KeyOf(1))).Value.Span);
            Assert.True(read >= least, $"{least} was acknowledged before the read began, and it saw {read}.");
        }
    }

    // The workload's keys are k0, k1, …; those of other tests are not.
    private static bool IsOfTheWorkload(string key) => key is ['k', _, ..] && key.AsSpan(1).IndexOfAnyExceptInRange('0', '9') < 0;

    private static async Task<Dictionary<string, string>> ReadAllAsync(ClusterProcesses cluster, Func<string, bool> counts)
    {
        ClientRun run = await cluster.ClientAsync("scan", "--limit", "0", "--json");
        Assert.True(run.Status == 0, run.Error);
        return run.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonSerializer.Deserialize<JsonElement>(line))
            .Where(item => counts(item.GetProperty("key").GetString()!)).ToDictionary(static item => item.GetProperty("key").GetString()!, static item => item.GetProperty("value").GetString()!);
    }
}
