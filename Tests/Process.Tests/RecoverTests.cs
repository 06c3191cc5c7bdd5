using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>Two of three machines are lost for good.</summary>
public sealed class RecoverTests(ITestOutputHelper output) : IDisposable
{
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    public void Dispose() => _data.Dispose();

    [Fact, Slow]
    public async Task TheSurvivor_GoesOnAlone_AndALostNodeThatComesBackIsRefused()
    {
        await using HostedCluster cluster = new(_data.Path);
        cluster.DisableAutopilot();
        await cluster.StartAsync("n1", "n2", "n3");
        for (int i = 0; i < 3; i++) await SucceedsAsync(cluster, "put", FormattableString.Invariant($"k{i}"), "v");
        ClientRun running = await cluster.ClientAsync("recover", "--keep-survivors", "n1", "--node", "n1");
        Assert.Contains("in use", running.OneErrorLine, StringComparison.Ordinal);
        await cluster.KillAsync("n1", "n2", "n3");

        ClientRun look = await cluster.ClientAsync("recover", "--keep-survivors", "n1", "--node", "n1");
        output.WriteLine(look.Output);
        Assert.Equal(1, look.Status);
        Assert.Contains("n1 n2 n3 → n1", look.Output, StringComparison.Ordinal);
        Assert.Contains("Nothing was changed", look.Output, StringComparison.Ordinal);
        ClientRun json = await cluster.ClientAsync("recover", "--keep-survivors", "n1", "--node", "n1", "--json");
        Assert.All(json.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries), static line => Assert.Equal('{', line[0]));
        ClientRun change = await cluster.ClientAsync("recover", "--keep-survivors", "n1", "--node", "n1", "--yes");
        Assert.True(change.Status == 0, change.Error);
        foreach (string said in (string[])[look.Output, json.Error, change.Output])
            Assert.Matches("(?s)transaction over several groups may remain in part.*fencing tokens.*time to live", said);
        await cluster.StartAsync("n1");
        Assert.Equal("v", (await cluster.ClientAsync("get", "k2")).Output.Trim());
        await SucceedsAsync(cluster, "put", "after", "w");

        await cluster.BeginAsync("n3");
        await Eventually.Holds("n3 is refused", async () => (await cluster.AskReadyAsync("n3")).Text.Contains("this node is in the cluster", StringComparison.Ordinal));
        await cluster.KillAsync("n3");
        Directory.Delete(Path.Combine(_data.Path, "data", "n3"), recursive: true);
        await cluster.StartAsync("n3");
        foreach (string group in (string[])["g1", "ctl", "members"]) await SucceedsAsync(cluster, "add-replica", group, "n3");
        Assert.Equal("w", (await cluster.ClientAsync("get", "after")).Output.Trim());
    }

    private static async Task SucceedsAsync(HostedCluster cluster, params string[] arguments)
    {
        ClientRun run = await cluster.ClientAsync(arguments);
        Assert.True(run.Status == 0, $"{string.Join(' ', arguments)}: {run.Output}{run.Error}");
    }
}
