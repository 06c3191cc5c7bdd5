using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;

namespace Quorleans.Archive.Tests;

/// <summary>Real silos whose archive is away until their waiting changes reach the limit.</summary>
[Slow]
public sealed class BackpressureTests : IDisposable
{
    private const long Limit = 64 << 20;
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Writes_WaitForTheArchive_AndItGetsNoGap()
    {
        await using BucketModel bucket = new();
        await bucket.StartAsync();
        await using ArchivedApplication shop = new(3, _folder.Path, "shop")
        {
            Archive = bucket.Location, Configure = static options => options.ArchiveBackpressure = true,
        };
        await shop.StartAsync();
        await shop.AwaitPointAsync();

        bucket.DeniesWrites = true;
        byte[] value = new byte[1 << 20];
        for (int i = 0; i < (Limit >> 20) + 2; i++) await shop.Clerk.PutAsync("large"u8.ToArray(), value, Cancel);
        await shop.PrintsAsync("doctor", "Writes slow down near it");

        NodeService[] nodes =
            [.. Enumerable.Range(0, 3).Select(silo => shop.Silos.ServicesOf(silo).GetRequiredService<NodeHost>().RequireService())];
        foreach (NodeService node in nodes) node.Tails.MeasureFreeBytes = static () => 0;
        await shop.PrintsAsync("doctor", "the limit is 64 MiB. Writes fail as Busy until the archive goes on.");
        await Eventually.Holds("no node has room", () => nodes.All(static node => node.Tails.Throttle.Admit("g1", Put()) == 1_000));
        await Eventually.Holds("the leader refuses a write, and the others name it", async () =>
            (await Task.WhenAll(nodes.Select(static node => node.SubmitAsync("g1", new SubmitRequest(0, isQuery: false, Put())))))
            .OrderBy(static reply => reply.Status != OutcomeStatus.Busy).ToArray() is
            [{ Status: OutcomeStatus.Busy, Error: { } error }, { Status: OutcomeStatus.NotLeader }, { Status: OutcomeStatus.NotLeader }]
            && error.Contains("ArchiveBackpressure", StringComparison.Ordinal));
        Assert.Contains(Limit, Measure("quorleans.archive.limit"));
        Assert.Contains(Measure("quorleans.archive.waiting"), static bytes => bytes > Limit);
        Assert.True(await shop.Clerk.DeleteAsync("large", Cancel));

        // A silo must start, and a writer must take over, while the application's writes wait.
        await shop.Silos.StopAsync(2);
        Task[] waiting = [.. Enumerable.Range(0, 2).Select(silo => shop.Silos.ClerkOf(silo).PutAsync($"waits/{silo}", "value", Cancel))];
        await shop.StartAsync(2);
        (await shop.RunAsync("transfer-leader members n2")).Expect(0, "");
        bucket.DeniesWrites = false;
        await Task.WhenAll(waiting);
        await shop.AwaitPointAsync();
        (await shop.RunAsync("archive verify")).Expect(0, "equals the store's digest");
        Assert.DoesNotContain(shop.Silos.Log, static line => line.Contains("The archive has a gap", StringComparison.Ordinal));
    }

    private static byte[] Put()
    {
        WriteBatchBuilder batch = new(KeyValueLimits.Default);
        batch.Begin(new ClientId(7));
        batch.TryAdd(new WriteOperation { Kind = OperationKind.Put, Sequence = 1, Key = "key"u8.ToArray(), Value = "value"u8.ToArray() });
        return batch.ToArray();
    }

    private static List<long> Measure(string metric)
    {
        List<long> values = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == metric) self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => values.Add(value));
        listener.Start();
        listener.RecordObservableInstruments();
        return values;
    }
}
