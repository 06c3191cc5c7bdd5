using Quorleans.Clerk;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>Watches and tokens that outlive a restart, a restore or a recovery of their cluster.</summary>
public sealed class WatchHistoryTests : IDisposable
{
    private const string OtherHistory = "from before a restore into a new cluster or a recovery";
    private static readonly WatchRequest Key = new() { Key = "k"u8.ToArray() }, Restarting = Key with { RestartsWhenBehind = true };
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    public void Dispose() => _data.Dispose();

    [Fact, Slow]
    public async Task Watch_ContinuesOverARestartAndARestoreInPlace_ButNotIntoANewCluster()
    {
        await using HostedCluster cluster = new(_data.Path, nodes: 1);
        await cluster.StartAsync("n1");
        await using TestClient client = await TestClient.ConnectAsync(cluster);
        await using TestWatch ending = new(client.Clerk, Key), restarting = new(client.Clerk, Restarting);
        TestWatch[] both = [ending, restarting];
        foreach (TestWatch watch in both) await watch.ExpectAsync("Ready");
        string first = ending.Continuation!, backup = Path.Combine(_data.Path, "saved.qbackup");
        await client.Clerk.PutAsync("k", "saved");
        await SucceedsAsync(cluster, "backup", backup);
        await client.Clerk.PutAsync("k", "later");

        await cluster.KillAsync("n1");
        await cluster.StartAsync("n1");
        await SucceedsAsync(cluster, "restore", backup, "--overwrite");
        string[] changes = ["Put saved", "Put later", "Put saved"];
        foreach (TestWatch watch in both) await watch.ExpectAsync(changes);
        await using (TestWatch resumed = new(client.Clerk, Key with { Continuation = first }))
            await resumed.ExpectAsync([.. changes, "Ready"]);

        string token = ending.Continuation!;
        await cluster.KillAsync("n1");
        Directory.Move(Path.Combine(_data.Path, "data"), Path.Combine(_data.Path, "former"));
        await cluster.StartAsync("n1");
        await SucceedsAsync(cluster, "restore", backup);
        await AssertOtherHistoryAsync(cluster, ending, restarting, token);
    }

    [Fact, Slow]
    public async Task Watch_EndsOrRestarts_WhenRecoveryLosesItsLastChanges()
    {
        await using HostedCluster cluster = new(_data.Path);
        await cluster.StartAsync("n1", "n2", "n3");
        await using TestClient client = await TestClient.ConnectAsync(cluster);
        await using TestWatch ending = new(client.Clerk, Key), restarting = new(client.Clerk, Restarting);
        TestWatch[] both = [ending, restarting];
        foreach (TestWatch watch in both) await watch.ExpectAsync("Ready");
        await cluster.KillAsync("n1");
        await client.Clerk.PutAsync("k", "lost");
        foreach (TestWatch watch in both) await watch.ExpectAsync("Put lost");

        string token = ending.Continuation!;
        await cluster.KillAsync("n2", "n3");
        await SucceedsAsync(cluster, "recover", "--keep-survivors", "n1", "--node", "n1", "--yes");
        await cluster.StartAsync("n1");
        await AssertOtherHistoryAsync(cluster, ending, restarting, token);
    }

    private static async Task AssertOtherHistoryAsync(HostedCluster cluster, TestWatch ending, TestWatch restarting, string token)
    {
        // The new history passes the revision of the watches.
        await using TestClient client = await TestClient.ConnectAsync(cluster);
        for (int i = 0; i < 4; i++) await client.Clerk.PutAsync("k", "new");
        await client.Clerk.PutAsync("k", "last");

        await ending.ExpectEndAsync(ClerkError.WatchFellBehind, OtherHistory);
        await restarting.ExpectAsync("Restart");
        while (await restarting.NextAsync() is not ("State last" or "Put last")) { }
        await using TestWatch resumed = new(client.Clerk, Key with { Continuation = token });
        await resumed.ExpectEndAsync(ClerkError.WatchFellBehind, OtherHistory);
        Assert.Equal(token, resumed.Continuation);
        await using TestWatch restarted = new(client.Clerk, Restarting with { Continuation = token });
        await restarted.ExpectAsync("Restart", "State last", "Ready");
    }

    private static async Task SucceedsAsync(HostedCluster cluster, params string[] arguments)
    {
        ClientRun run = await cluster.ClientAsync(arguments);
        Assert.True(run.Status == 0, $"{string.Join(' ', arguments)}: {run.Output}{run.Error}");
    }
}
