using System.Buffers;
using System.Diagnostics;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Clerk;
using Quorleans.Providers.Caching;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Caching;

/// <summary>The contract of IDistributedCache.</summary>
[Collection(nameof(SharedNode))]
public sealed class DistributedCacheTests(OneNode cluster)
{
    private static readonly DistributedCacheEntryOptions ForEver = new();

    [Fact]
    public async Task Cache_KeepsReplacesAndRemovesValues()
    {
        await using ServiceProvider services = new ServiceCollection().AddSingleton(cluster.Services.GetRequiredService<IClerk>()).AddQuorleansDistributedCache().BuildServiceProvider();
        IDistributedCache cache = services.GetRequiredService<IDistributedCache>();
        Assert.Null(await cache.GetAsync("basket"));
        await cache.SetAsync("basket", [1, 2, 3], ForEver);
        Assert.Equal(Bytes(1, 2, 3), await cache.GetAsync("basket"));
        await cache.SetAsync("basket", [], ForEver);
        Assert.Equal(Bytes(), await cache.GetAsync("basket"));
        await cache.RefreshAsync("basket");
        await cache.RemoveAsync("basket");
        Assert.Null(await cache.GetAsync("basket"));
        await cache.RefreshAsync("basket");
        await cache.RemoveAsync("basket");

        cache.Set("Straße {7}/é", [4], ForEver);
        cache.Refresh("Straße {7}/é");
        Assert.Equal(Bytes(4), cache.Get("Straße {7}/é"));
        cache.Remove("Straße {7}/é");
        Assert.Null(cache.Get("Straße {7}/é"));
        // Entries do not show up among the application's own keys.
        Assert.DoesNotContain((await cluster.Services.GetRequiredService<IClerk>().ScanAsync(new ScanRequest())).Items, static item => item.Key.Span.StartsWith("$"u8));
    }

    [Fact]
    public async Task Cache_CopiesToAndFromBuffers()
    {
        QuorleansDistributedCache cache = Create("buffers");
        ArrayBufferWriter<byte> read = new();
        Assert.False(await cache.TryGetAsync("k", read));
        await cache.SetAsync("k", new ReadOnlySequence<byte>([1, 2, 3], 1, 2), ForEver);
        Assert.True(await cache.TryGetAsync("k", read));
        cache.Set("k", new ReadOnlySequence<byte>([9]), ForEver);
        Assert.True(cache.TryGet("k", read));
        Assert.Equal(Bytes(2, 3, 9), read.WrittenSpan.ToArray());
        Assert.Null(await Create("another application").GetAsync("k"));
    }

    [Fact]
    public async Task Entries_ExpireAtTheirAbsoluteTime()
    {
        QuorleansDistributedCache cache = Create("absolute");
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => cache.SetAsync("k", [1], new DistributedCacheEntryOptions { AbsoluteExpiration = DateTimeOffset.UtcNow.AddSeconds(-1) }));
        long start = Stopwatch.GetTimestamp();
        await Task.WhenAll(
            cache.SetAsync("relative", [1], new DistributedCacheEntryOptions { AbsoluteExpirationRelativeToNow = TimeSpan.FromMilliseconds(300) }),
            cache.SetAsync("absolute", [1], new DistributedCacheEntryOptions { AbsoluteExpiration = DateTimeOffset.UtcNow.AddMilliseconds(300) }),
            cache.SetAsync("both", [1], new DistributedCacheEntryOptions { AbsoluteExpirationRelativeToNow = TimeSpan.FromMilliseconds(300), SlidingExpiration = TimeSpan.FromHours(1) }),
            cache.SetAsync("never", [1], new DistributedCacheEntryOptions { AbsoluteExpiration = DateTimeOffset.MaxValue }));
        foreach (string key in (string[])["relative", "absolute", "both"]) await Eventually.Holds($"'{key}' has expired", async () =>
            await cache.GetAsync(key) is null,
            Expected.NoResponse);
        Assert.True(Stopwatch.GetElapsedTime(start) >= TimeSpan.FromMilliseconds(299));
        Assert.NotNull(await cache.GetAsync("never"));
    }

    // The store's clock stops while the cluster is down. Here the application's clock runs ahead of it instead.
    [Theory]
    [InlineData(10, null, null, 10)]
    [InlineData(null, 10, null, 10)]
    [InlineData(10, null, 60, 10)]
    [InlineData(null, 10, 60, 10)]
    [InlineData(null, null, 10, 13)]
    [InlineData(60, null, 10, 13)]
    public async Task Entry_ThatTheStoreStillHas_IsNotServedAfterItsExpiry(int? absolute, int? relative, int? sliding, int goneAfter)
    {
        FakeTimeProvider time = new(DateTimeOffset.UnixEpoch.AddYears(60));
        string prefix = Guid.NewGuid().ToString("N");
        QuorleansDistributedCache cache = new(cluster.Clerk, prefix, time);
        DistributedCacheEntryOptions options = new()
        {
            AbsoluteExpiration = time.GetUtcNow() + Hours(absolute), AbsoluteExpirationRelativeToNow = Hours(relative),
            SlidingExpiration = Hours(sliding),
        };
        await cache.SetAsync("read", [1], options);
        await cache.SetAsync("idle", [1], options);
        time.Advance(TimeSpan.FromHours(10) - TimeSpan.FromMilliseconds(1));
        Assert.Equal(Bytes(1), await cache.GetAsync("read"));

        time.Advance(TimeSpan.FromHours(goneAfter - 10) + TimeSpan.FromMilliseconds(1));
        await cache.RefreshAsync("idle");
        Assert.Null(await cache.GetAsync("idle"));
        Assert.False(await cache.TryGetAsync("idle", new ArrayBufferWriter<byte>()));
        Assert.Equal(sliding == 10, await cache.GetAsync("read") is not null);
        Assert.True((await cluster.Clerk.GetAsync($"$cache/{prefix}/idle")).Found);

        static TimeSpan? Hours(int? hours) => hours is { } known ? TimeSpan.FromHours(known) : null;
    }

    [Fact]
    public async Task LargeEntry_LivesByTheRenewalsOfOtherProcesses_UntilItsAbsoluteExpiry()
    {
        FakeTimeProvider time = new(DateTimeOffset.UtcNow);
        DistributedCacheEntryOptions options = new();
        await NewProcess().SetAsync(
            "k", new byte[20], options.SetSlidingExpiration(TimeSpan.FromHours(1)).SetAbsoluteExpiration(TimeSpan.FromHours(3)));
        for (int hours = 1; hours <= 3; hours++)
        {
            time.Advance(TimeSpan.FromHours(1));
            Assert.Equal(hours < 3, await NewProcess().GetAsync("k") is not null);
        }

        QuorleansDistributedCache NewProcess() => new(cluster.Clerk, "renewed", time, maxRewrittenBytes: 10);
    }

    [Fact]
    public async Task AbsoluteExpiration_FromAClockThatIsBehind_KeepsItsDistance()
    {
        NodeClocks nodes = new(TimeProvider.System);
        nodes.Set(TimeSpan.FromDays(1), "n2", "n3");
        using ClusterClock clock = await nodes.OpenAsync("n1");
        QuorleansDistributedCache cache = new(cluster.Clerk, "behind", clock);
        await cache.SetAsync("k", [7], new DistributedCacheEntryOptions { AbsoluteExpiration = DateTimeOffset.UtcNow.AddHours(1) });
        Assert.Equal(Bytes(7), await cache.GetAsync("k"));
    }

    [Fact]
    public async Task Entries_OfASlowClock_Live_WhileNoMajorityAgreesOnTheTime()
    {
        NodeClocks nodes = new(TimeProvider.System) { Silent = { "n1" } };
        nodes.Set(TimeSpan.FromHours(-1), "n3");
        using ClusterClock right = await nodes.OpenAsync("n2"), slow = await nodes.OpenAsync("n3");
        QuorleansDistributedCache reader = new(cluster.Clerk, "doubt", right), writer = new(cluster.Clerk, "doubt", slow);
        TimeSpan life = TimeSpan.FromMinutes(15);
        foreach (DistributedCacheEntryOptions options in
            (DistributedCacheEntryOptions[])[new() { AbsoluteExpirationRelativeToNow = life }, new() { SlidingExpiration = life }])
        {
            await writer.SetAsync("k", [7], options);
            await writer.RefreshAsync("k");
            Assert.Equal(Bytes(7), await reader.GetAsync("k"));
        }
    }

    [Theory]
    [InlineData(false, 1000)]
    [InlineData(true, 1000)]
    [InlineData(true, 10)]
    public async Task Entry_LivesForItsDuration_BesideAClockThatIsADayAhead(bool slides, int maxRewrittenBytes)
    {
        NodeClocks nodes = new(TimeProvider.System) { Silent = { "n2" } };
        nodes.Set(TimeSpan.FromDays(1), "n3");
        using ClusterClock clock = await nodes.OpenAsync("n1");
        QuorleansDistributedCache cache = new(cluster.Clerk, "ahead", clock, maxRewrittenBytes);
        DistributedCacheEntryOptions options = new()
        {
            AbsoluteExpirationRelativeToNow = TimeSpan.FromMilliseconds(300), SlidingExpiration = slides ? TimeSpan.FromHours(1) : null,
        };
        await cache.SetAsync("k", [7], options);
        await cache.RefreshAsync("k");
        nodes.Silent.Clear();
        await clock.CompareAsync(TestContext.Current.CancellationToken);
        await cache.RefreshAsync("k");
        await Eventually.Holds("the store removes the entry", async () => !(await cluster.Clerk.GetAsync("$cache/ahead/k")).Found);
    }

    [Fact]
    public async Task Entries_AreCompatibleWithTheFirstRelease()
    {
        QuorleansDistributedCache cache = Create("formats");
        await cluster.Clerk.PutAsync("$cache/formats/earlier"u8.ToArray(), Bytes(1, 7, 8), TimeSpan.FromHours(1));
        Assert.Equal(Bytes(7, 8), await cache.GetAsync("earlier"));

        // c20f92d4 reads format 2, finds the value after 25 bytes if the sliding expiry is positive, and refreshes after an eighth of it.
        DateTimeOffset end = DateTimeOffset.UtcNow.AddHours(1);
        await cache.SetAsync("new", [7, 8], new DistributedCacheEntryOptions { AbsoluteExpiration = end });
        byte[] stored = (await cluster.Clerk.GetAsync("$cache/formats/new")).Value.ToArray();
        Assert.Equal(Bytes(2, 7, 8), stored[..1].Concat(stored[25..]));
        Assert.InRange(BitConverter.ToInt64(stored, 9) / 8, (long)TimeSpan.MaxValue.TotalMilliseconds, long.MaxValue / 10);
        Assert.Equal(end.ToUnixTimeMilliseconds(), BitConverter.ToInt64(stored, 17));
    }

    [Fact]
    public async Task SlidingExpiry_BeginsAnewWithAReadOrRefresh_ButNotWithEach()
    {
        FakeTimeProvider time = new(DateTimeOffset.UtcNow);
        QuorleansDistributedCache cache = new(cluster.Clerk, "sliding", time);
        await cache.SetAsync("k", [7], new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromMinutes(8) });
        long version = await VersionAsync();
        time.Advance(TimeSpan.FromSeconds(59));
        Assert.Equal(Bytes(7), await cache.GetAsync("k"));
        Assert.Equal(version, await VersionAsync());

        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(Bytes(7), await cache.GetAsync("k"));
        Assert.NotEqual(version, version = await VersionAsync());
        time.Advance(TimeSpan.FromMinutes(1));
        await cache.RefreshAsync("k");
        Assert.NotEqual(version, await VersionAsync());
        Assert.Equal(Bytes(7), await cache.GetAsync("k"));

        async Task<long> VersionAsync() => (await cluster.Clerk.GetAsync("$cache/sliding/k")).Version;
    }

    [Fact]
    public async Task SlidingExpiry_OfALargeEntry_IsALeaseThatReadsRenew()
    {
        FakeTimeProvider time = new(DateTimeOffset.UtcNow);
        LossyClerk clerk = new(cluster.Clerk);
        QuorleansDistributedCache cache = new(clerk, "large", time, maxRewrittenBytes: 10);
        await cache.SetAsync("k", new byte[20], new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromMinutes(8) });
        int writes = clerk.Writes;
        GetResult stored = await cluster.Clerk.GetAsync("$cache/large/k");
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(new byte[20], await cache.GetAsync("k"));
        Assert.Equal((writes + 1, stored.Version), (clerk.Writes, (await cluster.Clerk.GetAsync("$cache/large/k")).Version));
        Assert.NotNull(await cache.GetAsync("k"));
        Assert.Equal(writes + 1, clerk.Writes);

        long lease = CacheEntry.Read(stored.Value)!.Value.Lease("$cache/large/k"u8.ToArray());
        Assert.True(await cluster.Clerk.RevokeLeaseAsync(lease));
        Assert.Null(await cache.GetAsync("k"));
    }

    [Theory]
    [InlineData(8, null, 10)]
    [InlineData(8, 9, 9)]
    [InlineData(8, 60, 10)]
    [InlineData(null, 3, 3)]
    [InlineData(null, null, null)]
    public void TimeToLive_EndsWithTheAbsoluteExpiry(int? sliding, int? absolute, int? expected)
    {
        DateTimeOffset now = DateTimeOffset.UnixEpoch.AddYears(60);
        DistributedCacheEntryOptions options = new() { SlidingExpiration = Minutes(sliding), AbsoluteExpirationRelativeToNow = Minutes(absolute) };
        CacheEntry entry = CacheEntry.Create(new ReadOnlySequence<byte>([5]), options, now);
        Assert.Equal(Minutes(expected), entry.TimeToLive(now.ToUnixTimeMilliseconds()));
        CacheEntry? read = CacheEntry.Read(entry.Stored);
        Assert.Equal(Bytes(5), read!.Value.Value.ToArray());
        if (sliding is not null) Assert.Equal(entry, read);

        static TimeSpan? Minutes(int? minutes) => minutes is { } known ? TimeSpan.FromMinutes(known) : null;
    }

    private static byte[] Bytes(params byte[] bytes) => bytes;

    private QuorleansDistributedCache Create(string prefix) => new(cluster.Clerk, prefix, TimeProvider.System);
}
