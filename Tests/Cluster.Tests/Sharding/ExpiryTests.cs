using System.Diagnostics;
using System.Text;
using Quorleans.Clerk;
using Quorleans.Cluster.Tests.Embedded;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Sharding;

/// <summary>Keys that expire in a running cluster that has nothing else to do.</summary>
[Collection(PlainCluster.Name)]
[Slow]
public sealed class ExpiryTests(SharedCluster cluster, ITestOutputHelper output)
{
    [Fact]
    public async Task Keys_AreRemovedInTime_AndLeasedKeysWithTheirLease()
    {
        await cluster.AllUpAsync();
        OrleansClerk clerk = cluster.Clerk;
        long start = Stopwatch.GetTimestamp();
        await clerk.PutAsync("session", "ann", TimeSpan.FromSeconds(13));
        await using (Lease lease = clerk.StartLease(TimeSpan.FromSeconds(12)))
        {
            for (int i = 0; i < 10; i++) await lease.PutAsync(Encoding.UTF8.GetBytes($"workers/{i}"), "ready"u8.ToArray());
            Assert.Equal("ann", await clerk.GetStringAsync("session"));
            await Eventually.Holds("the session has expired", async () => await clerk.GetStringAsync("session") is null,
                Expected.NoResponse);
            TimeSpan life = Stopwatch.GetElapsedTime(start);
            output.WriteLine($"A key with 13 s to live was gone after {life.TotalSeconds:F2} s");
            Assert.True(life >= TimeSpan.FromSeconds(13), $"The key expired after {life}.");

            // By now the lease has been renewed.
            Assert.False(lease.Ended.IsCancellationRequested);
            Assert.Equal(10, (await clerk.ScanAsync(new ScanRequest { Prefix = "workers/"u8.ToArray() })).Items.Count);
        }

        Assert.Empty((await clerk.ScanAsync(new ScanRequest { Prefix = "workers/"u8.ToArray() })).Items);
    }
}
