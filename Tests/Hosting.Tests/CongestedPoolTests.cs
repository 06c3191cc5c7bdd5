using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Processes of an application whose thread pools have long queues (decision 0083).</summary>
public sealed class CongestedPoolTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public void Dispose() => _folder.Dispose();

    [Fact, Slow]
    public async Task Group_KeepsItsLeader_AndWritesSucceed_WhileAllPoolsAreCongested()
    {
        await using GuestCluster cluster = new(_folder.Path) { Settings = [$"Orleans:Quorleans:Secret={ClusterSecret.Create()}"] };
        await cluster.StartAsync(0, 1, 2);
        await cluster[0].HasSilosAsync(3);

        // The first flood also outlasts the start, in which a slow process may cause an election.
        await FloodAsync(cluster, items: 5_000);
        string? term = await cluster[0].TryGetAsync("/terms/g1/n1");
        await FloodAsync(cluster, items: 20_000);

        Assert.NotNull(term);
        Assert.Equal(term, await cluster[0].TryGetAsync("/terms/g1/n1"));
    }

    private static Task FloodAsync(GuestCluster cluster, int items) =>
        Task.WhenAll(Enumerable.Range(0, cluster.Count).Select(copy => cluster[copy].PostAsync($"/flood/{items}")));
}
