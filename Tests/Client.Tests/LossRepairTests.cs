using System.Text;
using Quorleans.Clerk;
using Quorleans.Client.Loss;
using Quorleans.Client.Tests.States;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Client.Tests;

/// <summary>Loses each run of neighbouring keys of a grain or a queue, as a damaged block does.</summary>
public sealed class LossRepairTests : IDisposable
{
    private static readonly GrainId Ann = GrainBench.Cart("ann");
    private static readonly StreamId Stream = StreamId.Create("orders", "ann");
    private readonly GrainBench _bench = new();
    private readonly List<string> _said = [];
    private List<string> _gone = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private IClerk Clerk => _bench.Store.Clerk;

    public void Dispose() => _bench.Dispose();

    [Theory, Slow]
    [InlineData("never")]
    [InlineData("at once")]
    [InlineData("later")]
    public async Task State_IsWholeAfterwards_AndLeavesNoParts(string restores)
    {
        // The key of the second state lies between the first one's record and its parts.
        string[] names = ["cart", "cart-2"];
        int large = (2 * _bench.Store.Limits.MaxValueBytes) + 1;
        await WriteAsync(1);
        await BackupAsync();
        await WriteAsync(2);
        await ForEachLossAsync("$grains/", async lost =>
        {
            await RepairAsync([lost], restores == "at once");
            if (restores == "later") await RepairAsync([], restores: true);
            int keys = 0;
            foreach (string name in names)
            {
                StateKey key = GrainBench.Shop.StateOf(Ann, name);
                KeyRange range = new(lost.From, lost.To);
                bool lostParts = _gone.Any(gone => gone.StartsWith($"{key}/parts/", StringComparison.Ordinal));
                byte[]? content = await _bench.ReadBytesAsync(Ann, name);
                byte? expected = !lostParts && !range.Contains(key.Record) ? (byte)2 : restores == "never" ? null : (byte)1;
                Assert.Equal(expected, content?[0]);
                Assert.False(content is not null && content.AsSpan().ContainsAnyExcept(content[0]));
                if (lostParts && !range.Contains(key.Record)) Assert.Equal(restores != "at once", _said.Contains($"lost the state {key}"));
                keys += content is null ? 0 : name == "cart" ? 5 : 1;
            }

            Assert.Equal(keys, (await ScanAsync("$grains/")).Count);
            Assert.Equal(restores == "never", (await ScanAsync("$loss/")).Count > 0);
        });

        async Task WriteAsync(byte day)
        {
            foreach (string name in names) await _bench.WriteBytesAsync(Ann, [.. Enumerable.Repeat(day, name == "cart" ? large : 1)], name);
        }
    }

    [Theory, Slow]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Queue_HasEachRemainingEventInItsBacklog_AndItsIndex(bool restores)
    {
        StreamStore store = new(Clerk, "shop/orders", 1, TimeProvider.System);
        (QueueLog queue, QueueKeys keys) = (store.Queues[0], new("shop/orders", 0));
        await store.Outboxes[0].EnableAsync(Cancel);
        await AppendAsync(3);
        StreamRecord first = (await queue.ReadAsync(0, long.MaxValue - 1, 1, Cancel))[0];
        SetAsideRecord failure = new(first.Sequence, Guid.NewGuid(), "orders/ann", "", 1, default, default, "");
        await queue.SetAsideAsync(new(first, 0, 1), failure, null, Cancel);
        await Clerk.PutAsync(keys.Delivered, default(QueuePosition).After(first).Encode(), Cancel);
        await BackupAsync();
        await AppendAsync(1);
        long[] waiting = [.. (await queue.ReadAsync(first.Sequence, long.MaxValue - 1, 9, Cancel)).Select(static one => one.Sequence)];
        await ForEachLossAsync("$streams/{", async lost =>
        {
            // A producer creates a missing head again, with counts that begin at 0.
            bool appends = _gone.Count % 2 == 0;
            if (appends) await AppendAsync(1);
            await RepairAsync([lost], restores);
            KeyRange range = new(lost.From, lost.To);
            long[] left = [.. waiting.Where(one => !range.Contains(QueueKeys.At(keys.Records, one)) || (restores && one != waiting[^1]))];
            (_, QueuePosition delivered, QueuePosition end) = await queue.ReadPositionsAsync(Cancel);
            List<StreamRecord> backlog = await queue.ReadAsync(delivered.Sequence, end.Sequence, 9, Cancel);
            Assert.Equal(left, backlog.Select(static one => one.Sequence).Intersect(waiting));
            bool mayRepeat = range.Contains(keys.Delivered) && !restores;
            Assert.InRange(backlog.Count - left.Length - (appends ? 1 : 0), 0, mayRepeat ? 1 : 0);
            Assert.Equal((backlog.Count, backlog.Sum(static one => one.Value.Length)), end.Since(delivered));

            StreamPage page = await queue.ReadStreamAsync(Stream, delivered.Sequence, end.Sequence, Cancel);
            Assert.Equal(backlog.Select(static one => one.Sequence), page.Records.Select(static one => one.Sequence));
            Assert.InRange(page.Trimmed, 0, delivered.Sequence);
            Assert.Equal("open", await Clerk.GetStringAsync(IndexKeys.Text(keys.State), Cancel));
            Assert.True((await Clerk.GetAsync(keys.HasOutbox, Cancel)).Found);

            List<SetAsideRecord> asides = await queue.ListAsideAsync(end.Sequence, Cancel).ToListAsync(Cancel);
            Assert.Equal(restores || !_gone[0].Contains("/aside/", StringComparison.Ordinal) ? 1 : 0, asides.Count);
            foreach (SetAsideRecord aside in asides) Assert.True(await queue.ResendAsync(aside, toAll: true, Cancel));
        });

        Task AppendAsync(int count) =>
            queue.AppendAsync([.. Enumerable.Repeat(StreamRecord.Create(Stream, default, 1, [], [7]), count)], Cancel);
    }

    [Fact]
    public async Task OutboxEntry_OfTheBackup_IsNotSentAgain()
    {
        StreamStore store = new(Clerk, "shop/orders", 1, TimeProvider.System);
        await store.Outboxes[0].EnableAsync(Cancel);
        await Clerk.PutAsync(store.Outboxes[0].NewKey("{shop/cart/ann}"u8.ToArray(), 1), "entry"u8.ToArray(), Cancel);
        await BackupAsync();
        await ForEachLossAsync("$outbox/", async lost =>
        {
            await RepairAsync([lost], restores: true);
            Assert.Empty(await ScanAsync("$outbox/"));
            Assert.Contains(_said, static line => line.Contains("outboxes", StringComparison.Ordinal));
        });
    }

    private async Task BackupAsync() => (await _bench.RunAsync("backup", _bench.PathOf("monday"))).Succeeds();

    private async Task<List<ScanItem>> ScanAsync(string prefix) =>
        await Clerk.ScanAllAsync(new() { Prefix = Encoding.ASCII.GetBytes(prefix) }, Cancel).ToListAsync(Cancel);

    private async Task RepairAsync(LostKeys[] lost, bool restores)
    {
        await using FileStream file = File.OpenRead(_bench.PathOf("monday"));
        Assert.True(await new LossRepair(_bench.Store, "g1", _said.Add).RunAsync(lost, restores ? new(file, "monday") : null, Cancel));
    }

    private async Task ForEachLossAsync(string prefix, Func<LostKeys, Task> check)
    {
        List<ScanItem> all = await ScanAsync("$"), items = await ScanAsync(prefix);
        Assert.NotEmpty(items);
        for (int first = 0; first < items.Count; first++)
        {
            for (int last = first; last < items.Count; last++)
            {
                _said.Clear();
                _gone = [.. items[first..(last + 1)].Select(static item => IndexKeys.Text(item.Key))];
                TestContext.Current.TestOutputHelper!.WriteLine($"lost {_gone[0]} through {_gone[^1]}");
                foreach (ScanItem item in await ScanAsync("$")) await Clerk.DeleteAsync(item.Key, Cancel);
                foreach (ScanItem item in all.ExceptBy(_gone, static item => IndexKeys.Text(item.Key)))
                    await Clerk.PutAsync(item.Key, item.Value, Cancel);
                await check(new(Clerk.Shards.Of(items[first].Key.Span).Value, items[first].Key.ToArray(), [.. items[last].Key.Span, 0]));
            }
        }
    }
}
