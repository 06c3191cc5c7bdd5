using System.Globalization;
using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Cluster.Tests.Sharding;

/// <summary>Ranges of captured keys over the shards of two groups, and the removal of a range.</summary>
[Slow]
public sealed class CaptureRangeTests
{
    private const int Count = 2_500;

    [Fact]
    public async Task Ranges_ShowOneMoment_InOrder_OverAllGroups()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        await using RunningCluster running = await RunningCluster.StartAsync();
        OrleansClerk clerk = await running.ConnectAsync();
        await running.Controller(clerk).JoinAsync([new JoiningGroup(2, ["n1", "n2", "n3"])], cancel);
        string[] keys = [.. Enumerable.Range(0, Count).Select(static i => string.Create(CultureInfo.InvariantCulture, $"k/{i:0000}"))];
        string large = new('v', 1_000); // several pages
        await Task.WhenAll(keys.Select(key => clerk.PutAsync(key, key + large, cancel)));
        await clerk.PutAsync("other", "1", cancel);

        await using (StoreCapture capture = await clerk.CaptureAsync(cancel))
        {
            await Task.WhenAll(keys.Take(100).Select(key => clerk.PutAsync(key, "later", cancel)));
            await clerk.PutAsync("k/new", "later", cancel);
            CaptureScan scan = new() { Prefix = "k/"u8.ToArray() };
            List<ScanItem> items = await capture.ScanAsync(scan, cancel).ToListAsync(cancel);
            Assert.Equal(keys, items.Select(Name));
            Assert.All(items, item => Assert.Equal(Name(item) + large, Encoding.UTF8.GetString(item.Value.Span)));

            List<ScanItem> back = await capture.ScanAsync(scan with { IsReverse = true, KeysOnly = true, From = "k/1000"u8.ToArray() }, cancel).ToListAsync(cancel);
            Assert.Equal(keys.Skip(1000).Reverse(), back.Select(Name));
            Assert.All(back, static item => Assert.True(item.Value.IsEmpty && item.Version > 0));

            Assert.Equal(Count, await capture.CountAsync(scan, cancel));
            Assert.Equal(Count + 1, await capture.CountAsync(cancellationToken: cancel));
            Assert.Equal(keys[7] + large, Encoding.UTF8.GetString((await capture.GetAsync(Encoding.UTF8.GetBytes(keys[7]), cancel)).Value.Span));
            Assert.False((await capture.GetAsync("k/new"u8.ToArray(), cancel)).Found);
        }

        Assert.Equal(Count + 1, await clerk.DeleteRangeAsync(new CaptureScan { Prefix = "k/"u8.ToArray() }, cancel));
        Assert.Equal("other", Name(Assert.Single((await clerk.ScanAsync(new ScanRequest(), cancel)).Items)));

        // A reader whose node is down asks again, and learns that the node has dropped the capture.
        await using StoreCapture lost = await clerk.CaptureAsync(cancel);
        foreach (string node in (string[])["n1", "n2", "n3"]) await running.Cluster.StopNodeAsync(node, abrupt: true);
        Task<long> count = lost.CountAsync(cancellationToken: cancel);
        foreach (string node in (string[])["n1", "n2", "n3"]) await running.Cluster.StartNodeAsync(node);
        InvalidOperationException dropped = await Assert.ThrowsAsync<InvalidOperationException>(() => count);
        Assert.Contains("Begin again", dropped.Message, StringComparison.Ordinal);
    }

    private static string Name(ScanItem item) => Encoding.UTF8.GetString(item.Key.Span);
}
