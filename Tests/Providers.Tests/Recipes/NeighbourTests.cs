using Quorleans.Clerk;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Recipes;

/// <summary>Recipes whose range of keys also has keys of other recipes, or of the application.</summary>
[Collection(nameof(SharedNode))]
[Slow]
public sealed class NeighbourTests(OneNode cluster)
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(5);
    private readonly string _name = "{" + Guid.NewGuid().ToString("N")[..4] + "}";

    [Theory]
    [InlineData("/dead")]
    [InlineData("/archive")]
    [InlineData("/claims")]
    [InlineData("/claims/1")]
    [InlineData("/items")]
    [InlineData("/items/0")]
    public async Task Queue_BesideAnotherQueue_ReturnsItsOwnItems(string suffix)
    {
        await using DistributedQueue mails = new(cluster.Clerk, _name, Long), other = new(cluster.Clerk, _name + suffix, Long);
        await mails.AddAsync("eve");
        await other.AddAsync("bob");
        await using QueueItem bob = await other.TakeAsync();
        await using QueueItem? eve = await mails.TryTakeAsync();
        Assert.Equal(("bob", "eve"), (bob.Text, eve?.Text));
        Assert.Null(await mails.TryTakeAsync());

        Task<QueueItem> waiting = mails.TakeAsync();
        await other.AddAsync("tom");
        await mails.AddAsync("ann");
        await using QueueItem ann = await waiting.WaitAsync(Eventually.Timeout);
        Assert.Equal("ann", ann.Text);
    }

    [Fact]
    public async Task Queue_BesideManyKeysThatAreNoText_SkipsThemWithoutReadingAll()
    {
        byte[] prefix = System.Text.Encoding.ASCII.GetBytes(_name + "/d");
        await Task.WhenAll(Enumerable.Range(0, 500)
            .Select(i => cluster.Clerk.PutAsync((byte[])[.. prefix, 0xFF, (byte)i, (byte)(i >> 8)], prefix)));
        int reads = 0;
        LossyClerk clerk = new(cluster.Clerk) { Reading = () => Task.FromResult(reads++) };
        await using DistributedQueue queue = new(clerk, _name, Long);
        Assert.Null(await queue.TryTakeAsync());
        Assert.Equal(2, reads);
        await queue.AddAsync("ann");
        await using QueueItem? item = await queue.TryTakeAsync();
        Assert.Equal("ann", item?.Text);
    }

    [Fact]
    public async Task LockAndElection_BesideOtherKeys_AreFree()
    {
        await cluster.Clerk.PutAsync(_name + "/lock/purpose", "reports");
        await using HeldLock inner = await new DistributedLock(cluster.Clerk, _name + "/lock", Long).AcquireAsync("neighbour");
        await using (HeldLock? held = await new DistributedLock(cluster.Clerk, _name, Long).TryAcquireAsync()) Assert.NotNull(held);

        LeaderElection election = new(cluster.Clerk, _name, Long);
        await using HeldLock term = await election.CampaignAsync("ann").WaitAsync(Eventually.Timeout);
        Assert.Equal("ann", await election.WatchLeaderAsync().FirstAsync());
    }

    [Fact]
    public async Task CountersAndLimits_WhoseNamesBeginAlike_AreSeparate()
    {
        DistributedCounter all = new(cluster.Clerk, _name, parts: 2), part = new(cluster.Clerk, _name + "/1", parts: 2);
        await all.AddAsync(3);
        await part.AddAsync(4);
        Assert.True(await new DistributedRateLimiter(cluster.Clerk, _name, 1, Long).TryAcquireAsync());
        Assert.True(await new DistributedRateLimiter(cluster.Clerk, _name + "/ann", 1, Long).TryAcquireAsync());
        Assert.Equal((3, 4), (await all.ReadAsync(), await part.ReadAsync()));
    }
}
