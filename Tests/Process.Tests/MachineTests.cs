using System.Text.Json;
using Quorleans.Hosting;
using Quorleans.Processes.Tests.History;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>Adds, drains, replaces and removes machines while the cluster serves.</summary>
public sealed class MachineTests(ITestOutputHelper output) : IDisposable
{
    private static readonly string[] FirstGroups = ["members", "ctl", "g1"];
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    public void Dispose() => _data.Dispose();

    // One test for all: to start the machines takes most of the time.
    [Fact, Slow]
    public async Task AMachine_IsAdded_TakesOver_IsFoundWhenAllStartAnew_IsDrainedAndRemoved_UnderWorkload_WithALinearizableHistory()
    {
        await using HostedCluster cluster = new(_data.Path, nodes: 4);
        cluster.DisableAutopilot();
        Dictionary<string, string[]> described = AddedNodes.TakeOut(cluster.Config, "n4");
        await cluster.StartAsync("n1", "n2", "n3");
        await RunAsync(cluster, "put", "kept", "value");
        await using TestClient client = await TestClient.ConnectAsync(cluster);
        await using Load load = Load.OfEveryKind(client.Clerk, _data.Path);
        await RefusedAsync(cluster, "on n1 cannot be moved", "node", "drain", "n1");

        // The file of no process names it, and nothing is restarted.
        ClientRun unknown = await RunProgramAsync(cluster, "n4");
        Assert.True(unknown.Status == 2, unknown.Error);
        Assert.Contains("node add", unknown.OneErrorLine, StringComparison.Ordinal);
        await RunAsync(cluster, ["node", "add", "n4", .. described["n4"]]);
        await RunAsync(cluster, ["node", "add", "n4", .. described["n4"]]);
        await RefusedAsync(cluster, "Node 'n4' already exists", ["node", "add", "n4", .. described["n3"]]);
        await RefusedAsync(cluster, "of node 'n3'", ["node", "add", "n5", .. described["n3"]]);
        await cluster.StartAsync("n4");
        await HostAsync(cluster, "n1 members ctl g1", "n2 members ctl g1", "n3 members ctl g1", "n4");

        output.WriteLine(await RunAsync(cluster, "node", "drain", "n3"));
        await HostAsync(cluster, "n1 members ctl g1", "n2 members ctl g1", "n3", "n4 members ctl g1");
        await RunAsync(cluster, "transfer-leader", "g1", "n4");
        await RefusedAsync(cluster, "n4 hosts members, ctl, g1", "node", "remove", "n4");
        await load.FlowsAsync();

        // Only these two together have a majority, neither of their files contains the address of n4, and the first node does not come back.
        foreach (string node in cluster.Nodes) await Eventually.Holds($"{node} knows of n4", () => File.Exists(Path.Combine(_data.Path, "data", node, "nodes.json")));
        await cluster.KillAsync([.. cluster.Nodes]);
        await cluster.StartAsync("n4", "n2");
        Assert.Equal("value\n", await RunAsync(cluster, "get", "kept"));
        await load.FlowsAsync();
        Assert.Equal(["n1 Down", "n2 Running", "n3 Down", "n4 Running"], (await JsonAsync(cluster, "node", "list")).Select(static node => $"{node.GetProperty("node").GetString()} {node.GetProperty("state").GetString()}"));
        await cluster.StartAsync("n1", "n3");

        output.WriteLine(await RunAsync(cluster, "node", "drain", "n4"));
        await RunAsync(cluster, "node", "remove", "n4");
        Assert.Equal(NodeState.Removed, (await cluster.WaitEndAsync("n4")).State);
        await HostAsync(cluster, "n1 members ctl g1", "n2 members ctl g1", "n3 members ctl g1");
        await RunAsync(cluster, "node", "remove", "n4");
        await RefusedAsync(cluster, "was removed", ["node", "add", "n4", .. described["n4"]]);
        Assert.Equal(4, (await RunProgramAsync(cluster, "n4")).Status);

        await load.FlowsAsync();
        output.WriteLine((await load.StopAsync()).ToString());
        ClientRun check = await ClientProcess.RunHereAsync("check-history", load.History);
        Assert.True(check.Status == 0, check.Output + check.Error);
        output.WriteLine(check.Output);

        // The last one finds no majority for its farewell. It must nevertheless end within the time for a stop.
        foreach (string node in (string[])["n1", "n2", "n3"]) await cluster.StopAsync(node);
    }

    [Fact, Slow]
    public async Task ANodeWhoseDiskIsGone_HasNoVoteUntilItIsReplaced_AndOneThatIsLostIsRemovedByForce()
    {
        await using HostedCluster cluster = new(_data.Path);
        cluster.DisableAutopilot();
        await cluster.StartAsync("n1", "n2", "n3");
        await RunAsync(cluster, "put", "kept", "value");
        await cluster.KillAsync("n1");
        Directory.Delete(Path.Combine(_data.Path, "data", "n1"), recursive: true);
        await cluster.BeginAsync("n1");
        await Eventually.Holds("n1 is not ready without its votes", async () => (await cluster.AskReadyAsync("n1")) is { IsReady: false, Text: { } text } && text.Contains("no vote in members, ctl, g1; run node replace n1", StringComparison.Ordinal));
        foreach (string group in FirstGroups)
        {
            // The other silos hear of the new one a moment after it is ready.
            JsonElement replica = default;
            await Eventually.Holds("n1 answers", async () =>
            {
                replica = (await JsonAsync(cluster, "status")).Single(one => one.GetProperty("group").GetString() == group && one.GetProperty("node").GetString() == "n1");
                return replica.GetProperty("state").GetString() != "Unreachable";
            });
            Assert.Equal("NotMember", replica.GetProperty("state").GetString());
            Assert.Contains($"replace-replica {group} n1 n1", replica.GetProperty("detail").GetString(), StringComparison.Ordinal);
        }

        // With it two of three are up, and yet one vote is missing.
        await cluster.KillAsync("n2");
        Assert.Equal(1, (await cluster.ClientAsync("put", "kept", "forgotten", "--timeout", "5")).Status);
        await cluster.StartAsync("n2");
        output.WriteLine(await RunAsync(cluster, "node", "replace", "n1"));
        await Eventually.Holds("n1 is ready", async () => (await cluster.AskReadyAsync("n1")).IsReady);

        // Now it has one: without n2, which is lost for good, there is a majority.
        await cluster.KillAsync("n2");
        string kept = await RunAsync(cluster, "get", "kept");
        // A pending change may have completed meanwhile.
        Assert.Contains(kept, (string[])["value\n", "forgotten\n"]);
        await RefusedAsync(cluster, "n2 hosts members, ctl, g1", "node", "remove", "n2");
        ClientRun force = await cluster.ClientAsync("node", "remove", "n2", "--force");
        Assert.True(force.Status == 0, force.Error);
        foreach (string group in FirstGroups) Assert.Contains($"warning: {group} loses its replica on n2; n3, n1 are left", force.Error, StringComparison.Ordinal);
        await HostAsync(cluster, "n1 members ctl g1", "n3 members ctl g1");
        Assert.Equal(kept, await RunAsync(cluster, "get", "kept"));
        Assert.Equal(4, (await RunProgramAsync(cluster, "n2")).Status);
    }

    // Runs the silo program, which must refuse to start.
    private static Task<ClientRun> RunProgramAsync(HostedCluster cluster, string node) => ClientProcess.RunAsync(Programs.Silo, ["--config", cluster.Config, "--node", node, "--no-dashboard"]);

    private static async Task HostAsync(HostedCluster cluster, params string[] expected)
    {
        string[] hosts = [];
        try
        {
            await Eventually.Holds("the nodes host what they should", async () => (hosts = await HostsAsync(cluster)).SequenceEqual(expected));
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"{e.Message} They host: {string.Join("; ", hosts)}.", e);
        }
    }

    private static async Task<string> RunAsync(HostedCluster cluster, params string[] command)
    {
        ClientRun run = await cluster.ClientAsync(command);
        Assert.True(run.Status == 0, $"{string.Join(' ', command)}: status {run.Status}. {run.Error}");
        return run.Output;
    }

    private static async Task RefusedAsync(HostedCluster cluster, string because, params string[] command)
    {
        ClientRun run = await cluster.ClientAsync(command);
        Assert.True(run.Status == 1, $"{string.Join(' ', command)}: status {run.Status}. {run.Output}{run.Error}");
        Assert.Contains(because, run.OneErrorLine, StringComparison.Ordinal);
    }

    private static async Task<string[]> HostsAsync(HostedCluster cluster) => [.. (await JsonAsync(cluster, "nodes")).Select(static node =>
        string.Join(' ', node.GetProperty("hosts").EnumerateArray().Select(static group => group.GetString()).Prepend(node.GetProperty("node").GetString())))];

    private static async Task<JsonElement[]> JsonAsync(HostedCluster cluster, params string[] command)
    {
        ClientRun run = await cluster.ClientAsync([.. command, "--json"]);
        Assert.True(run.Status == 0, run.Error);
        return [.. run.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonSerializer.Deserialize<JsonElement>(line))];
    }
}
