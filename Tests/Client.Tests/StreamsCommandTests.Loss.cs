using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Client.Loss;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Client.Tests;

/// <summary>A silo that runs while <c>accept-loss</c> repairs its queue.</summary>
public sealed partial class StreamsCommandTests
{
    [Fact]
    public async Task OutboxAndInbox_Continue_AfterTheirQueueHasLostItsHeadAndPositions()
    {
        await using EmbeddedCluster cluster = await StartAsync("data");
        IServiceProvider silo = cluster.GetServices("n1")!;
        IOutboxGrain ann = silo.GetRequiredService<IGrainFactory>().GetGrain<IOutboxGrain>("ann");
        await ann.Send(0, 5);
        await Eventually.Holds("the events arrive", async () => (await ann.Get()).Length == 5);

        IClerk clerk = silo.GetRequiredService<IClerk>().ForSystemKeys();
        List<ScanItem> lost = await clerk.ScanAllAsync(new() { Prefix = "$streams/{"u8.ToArray() }, Cancel)
            .TakeWhile(static item => item.Key.Span.IndexOf("}/r/"u8) < 0).ToListAsync(Cancel);
        await clerk.TransactAsync(Txn.Of([.. lost.Select(static item => Do.Delete(item.Key))]), Cancel);
        LostKeys range = new(clerk.Shards.Of(lost[0].Key.Span).Value, lost[0].Key.ToArray(), [.. lost[^1].Key.Span, 0]);
        await new AcceptedLoss(clerk, "g1").AddAsync([range], Cancel);
        await ann.Send(5, 5);

        Assert.Matches("repaired queue .*/orders/0", (await RunAsync(cluster, "accept-loss", "g1")).Out);
        await Eventually.Holds("the events arrive", async () => (await ann.Get()).Length >= 10);
        await Eventually.Holds("the backlog is empty", async () => await FigureAsync(cluster, "backlog") == 0);
        Assert.Equal(Enumerable.Range(0, 10), await ann.Get());

        // Only a run with a backup ends the record of the range.
        string backup = Path.Combine(_folder.Path, "monday.qbackup");
        await RunAsync(cluster, "backup", backup);
        Assert.Equal(ExitCode.Ok, (await RunAsync(cluster, "accept-loss", "g1", "--from", backup)).Status);
        Assert.Equal(ExitCode.NotMet, (await RunAsync(cluster, "accept-loss", "g1", "--from", backup)).Status);
    }
}
