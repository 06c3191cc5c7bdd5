using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.MapReduce.Jobs;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>Photographs running clusters for <c>.ci/pictures</c>. The charts need minutes to fill, so no other run includes this.</summary>
public sealed class StatusPagePictures : IDisposable
{
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    private string Folder => Environment.GetEnvironmentVariable("QUORLEANS_PICTURES") ?? _data.Path;

    public void Dispose() => _data.Dispose();

    [Fact(Explicit = true)]
    public async Task ThreeNodes_UnderLoad_LoseALeaderDuringAJob()
    {
        await using HostedCluster cluster = new(_data.Path) { Dashboard = true, HasBrowser = true };
        await cluster.StartAsync("n1", "n2", "n3");
        await using TestClient client = await TestClient.ConnectAsync(cluster);
        await client.Shards.JoinAsync([new JoiningGroup(2, [.. cluster.Nodes])]);
        using PeriodicTimer pace = new(TimeSpan.FromMilliseconds(100));
        Task load = LoadAsync(client.Clerk, pace);
        await Task.Delay(TimeSpan.FromSeconds(50));

        await using Browser page = await Browser.OpenAsync(cluster.Http("n1"), Path.Combine(_data.Path, "browser"));
        StatusScreen screen = new(page, Folder);
        await cluster.ClientAsync("transfer-leader", "g1", "n3");
        JobView job = await client.Jobs.SubmitAsync(await CreateJobAsync());
        await screen.FollowAsync(job.Spec.Id);
        await screen.ShowsAsync(".lane[data-key=n3] .Map.Done", "map");
        await screen.FollowAsync("Raft");
        await cluster.KillAsync("n3");
        await screen.ShowsAsync(".diagram:has(.Leader):has(.link.down) .silent", "n3");
        await Task.Delay(TimeSpan.FromSeconds(5));
        await screen.LookAsync("raft");

        await cluster.StartAsync("n3");
        await screen.FollowAsync("Jobs");
        await screen.FollowAsync(job.Spec.Id);
        await screen.ShowsAsync(".facts", "Done");
        await screen.LookAsync("timeline");
        await screen.FollowAsync("Overview");
        await Task.Delay(TimeSpan.FromSeconds(50));
        await screen.ShowsAsync(".legend", "hot: shard");
        await page.SavePictureAsync(Path.Combine(Folder, "overview.png"), 1280, isDark: false, downTo: "[data-key=Shards]");
        await page.SavePictureAsync(Path.Combine(Folder, "overview-dark.png"), 1280, isDark: true);
        pace.Dispose();
        await load;
    }

    [Fact(Explicit = true)]
    public async Task NineNodes_FitThePage()
    {
        await using HostedCluster cluster = new(_data.Path, nodes: 9);
        await cluster.StartAsync([.. cluster.Nodes]);
        await using TestClient client = await TestClient.ConnectAsync(cluster);
        await Task.WhenAll(Enumerable.Range(0, 500).Select(i => client.Clerk.PutAsync($"key{i}", "value")));
        await using Browser page = await Browser.OpenAsync(cluster.Http("n1"), Path.Combine(_data.Path, "browser"));
        StatusScreen screen = new(page, Folder);
        await client.Shards.JoinAsync([new JoiningGroup(7, ["n2", "n3", "n4"]), new JoiningGroup(8, ["n5", "n6", "n7", "n8", "n9"])]);
        await screen.ShowsAsync("#groups [data-key=g8]", "leads");
        await cluster.KillAsync("n9");
        await screen.ShowsAsync("#alarms", "n9");
        await screen.LookAsync("nine-nodes");
        await screen.FollowAsync("g8");
        await screen.ShowsAsync("h2", "Group g8");
        await screen.LookAsync("five-replicas");
    }

    // A third of the operations read one key, so its shard is hot.
    private static async Task LoadAsync(IClerk clerk, PeriodicTimer pace)
    {
        Random random = new(1);
        while (await pace.WaitForNextTickAsync())
        {
            Task round = Task.WhenAll(Enumerable.Range(0, 20).SelectMany(_ => new Task[]
            {
                clerk.PutAsync($"cart/{random.Next(2000)}", new string('x', random.Next(1000))),
                clerk.GetAsync($"cart/{random.Next(2000)}"), clerk.GetAsync("prices"),
            }));
            await round.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<JobSpec> CreateJobAsync()
    {
        const int splitBytes = 64 << 10, maps = 18;
        string script = Path.Combine(_data.Path, "revenue.sh"), input = Path.Combine(_data.Path, "orders.txt");
        await File.WriteAllLinesAsync(input, Enumerable.Range(0, maps * splitBytes / 64).Select(static i => $"{i:D63}"));
        await File.WriteAllTextAsync(script, """
            sleep 2.$(($$ % 10))
            mkdir "$0.failed" 2>/dev/null && echo 'The service of exchange rates does not respond.' >&2 && exit 1
            cat
            """);
        return new JobSpec
        {
            Id = "revenue-by-city", Application = "program:", Inputs = [input], Output = input + "-out",
            SplitBytes = splitBytes, Reducers = 4,
            Arguments = [new("program.mapper", $"sh {script}"), new("program.reducer", $"sh {script}")],
        };
    }
}
