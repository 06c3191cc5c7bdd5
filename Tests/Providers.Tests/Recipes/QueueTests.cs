using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Clerk;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Recipes;

/// <summary>Queues, rate limits and counters.</summary>
[Collection(nameof(SharedNode))]
[Slow]
public sealed class QueueTests(OneNode cluster)
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(1), Short = TimeSpan.FromSeconds(5);

    [Fact]
    public async Task Items_ComeInTheirOrder()
    {
        await using DistributedQueue queue = new(cluster.Clerk, "order", Long);
        for (int i = 0; i < 12; i++) await queue.AddAsync(i.ToString(CultureInfo.InvariantCulture));
        for (int i = 0; i < 12; i++)
        {
            await using QueueItem item = await queue.TakeAsync();
            Assert.Equal(i.ToString(CultureInfo.InvariantCulture), item.Text);
            Assert.True(await item.CompleteAsync());
        }

        Assert.Null(await queue.TryTakeAsync());
    }

    [Fact]
    public async Task Items_GoToOneConsumerEach()
    {
        const int Items = 30;
        await using DistributedQueue queue = new(cluster.Clerk, "consumers", Long);
        using CancellationTokenSource stop = new();
        List<string> done = [];
        Task[] consumers = [.. Enumerable.Range(0, 3).Select(async _ =>
        {
            await using DistributedQueue own = new(cluster.Clerk, "consumers", Long);
            try
            {
                while (true)
                {
                    await using QueueItem item = await own.TakeAsync(stop.Token);
                    Assert.True(await item.CompleteAsync());
                    lock (done) done.Add(item.Text);
                    if (done.Count == Items) await stop.CancelAsync();
                }
            }
            catch (OperationCanceledException)
            {
                // All items are done.
            }
        })];
        for (int i = 0; i < Items; i++) await queue.AddAsync(i.ToString(CultureInfo.InvariantCulture));
        await Task.WhenAll(consumers);
        Assert.Equal(Items, done.Distinct().Count());
        Assert.Equal(Items, done.Count);
        // Only the last number remains.
        Assert.Single((await cluster.Clerk.ScanAsync(new ScanRequest { Prefix = "{consumers}/"u8.ToArray() })).Items);
    }

    [Fact]
    public async Task Item_ReturnsToTheQueue_WhenItsConsumerDiesOrGivesItBack()
    {
        FakeTimeProvider stopped = new();
        await using DistributedQueue queue = new(cluster.Clerk, "return", Long), dying = new(cluster.Clerk, "return", Short, stopped);
        await queue.AddAsync("work");
        await (await queue.TakeAsync()).DisposeAsync();
        long start = Stopwatch.GetTimestamp();
        QueueItem dead = await dying.TakeAsync();
        await using QueueItem again = await queue.TakeAsync();
        Assert.InRange(Stopwatch.GetElapsedTime(start), Short, TimeSpan.MaxValue);
        await using (DistributedQueue other = new(cluster.Clerk, "return", Long)) Assert.Null(await other.TryTakeAsync());
        Assert.Equal("work", again.Text);
        Assert.False(await dead.CompleteAsync());
        Assert.True(await again.CompleteAsync());
    }

    [Theory]
    [InlineData(Loss.Request)]
    [InlineData(Loss.Answer)]
    public async Task Items_ReturnWhenTheirConsumerGetsNoAnswer(Loss loss)
    {
        LossyClerk lossy = new(cluster.Clerk);
        string name = $"lost {loss}";
        await using DistributedQueue queue = new(cluster.Clerk, name, Long), consumer = new(lossy, name, Long);
        await queue.AddAsync("work");
        // The lease begins, and the claim is lost.
        lossy.Lose(Loss.None, loss);
        await Assert.ThrowsAsync<ClerkException>(() => consumer.TakeAsync());
        await (await queue.TakeAsync()).DisposeAsync();

        // The item is taken, and its return is lost.
        QueueItem taken = await consumer.TakeAsync();
        lossy.Lose(loss);
        await taken.DisposeAsync();
        await using (QueueItem again = await queue.TakeAsync()) Assert.True(await again.CompleteAsync());

        // The completion is lost, and tried again.
        await queue.AddAsync("more work");
        await using QueueItem last = await consumer.TakeAsync();
        lossy.Lose(loss);
        await Assert.ThrowsAsync<ClerkException>(() => last.CompleteAsync());
        Assert.Equal(loss == Loss.Request, await last.CompleteAsync());
        Assert.Null(await queue.TryTakeAsync());
    }

    [Fact]
    public async Task Disposal_EndsWaitingCalls()
    {
        DistributedQueue queue = new(cluster.Clerk, "disposed", Long);
        Task<QueueItem> waiting = queue.TakeAsync(TestContext.Current.CancellationToken);
        await queue.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => queue.TakeAsync(TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Completions_LetIdleConsumersRest()
    {
        const int Items = 5;
        int searches = 0;
        TaskCompletionSource idle = new();
        LossyClerk counting = new(cluster.Clerk)
        {
            Reading = () =>
            {
                // The second search follows when the watch is ready.
                if (Interlocked.Increment(ref searches) == 2) idle.SetResult();
                return Task.CompletedTask;
            },
        };
        await using DistributedQueue busy = new(cluster.Clerk, "rest", Long), resting = new(counting, "rest", Long);
        List<QueueItem> taken = [];
        for (int i = 0; i < Items; i++) await busy.AddAsync("work");
        for (int i = 0; i < Items; i++) taken.Add(await busy.TakeAsync());
        Task<QueueItem> next = resting.TakeAsync();
        await idle.Task;
        foreach (QueueItem item in taken) Assert.True(await item.CompleteAsync());
        await busy.AddAsync("more");
        Assert.True(await (await next).CompleteAsync());
        // One search found the item, perhaps the second one already, and one read got its value.
        Assert.InRange(searches, 3, 4);
    }

    [Fact]
    public async Task Limiter_GivesItsPermitsInEachPeriod()
    {
        // Limiters with one name share their period. The one that begins it decides its length, and only the first is short.
        TimeSpan day = TimeSpan.FromDays(1);
        long start = Stopwatch.GetTimestamp();
        Assert.True(await new DistributedRateLimiter(cluster.Clerk, "limit", 1, Short).TryAcquireAsync());
        await new DistributedRateLimiter(cluster.Clerk, "limit", 1, day).AcquireAsync();
        Assert.InRange(Stopwatch.GetElapsedTime(start), Short, TimeSpan.MaxValue);

        DistributedRateLimiter limiter = new(cluster.Clerk, "limit", 3, day);
        for (int i = 1; i < 3; i++) Assert.True(await limiter.TryAcquireAsync());
        Assert.False(await limiter.TryAcquireAsync());
    }

    [Fact]
    public async Task Counter_HasTheSumOfAllAdditions()
    {
        DistributedCounter counter = new(cluster.Clerk, "sum", parts: 5);
        Assert.Equal(0, await counter.ReadAsync());
        await Task.WhenAll(Enumerable.Range(1, 100).Select(i => counter.AddAsync(i)));
        Assert.Equal(5050, await counter.ReadAsync());
    }
}
