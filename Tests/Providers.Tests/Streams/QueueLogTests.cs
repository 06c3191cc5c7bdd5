using System.Text;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Appending;
using Quorleans.Providers.Streams.Delivery;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Streams;

/// <summary>A queue in the store, without Orleans' runtime.</summary>
[Collection(nameof(SharedNode))]
[Slow]
public sealed class QueueLogTests(OneNode node)
{
    private static readonly StreamId Stream = StreamId.Create("orders", "ann");
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2027, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly string _name = $"shop/{Guid.NewGuid():N}";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task StoredFormat_IsAsDocumented()
    {
        await AppendAsync(Open(), 1, 2);
        string prefix = $"$streams/{{{_name}/0}}/";
        List<ScanItem> items =
            await node.Clerk.ScanAllAsync(new() { Prefix = Encoding.ASCII.GetBytes(prefix) }, Cancel).ToListAsync(Cancel);
        const string Zero = "0000000000000000";
        string sequence = $"{1_798_761_600_000_001:X16}";
        Assert.Equal(
            [
                $"delivered={Zero} {Zero} {Zero}", "head/bytes=52", "head/events=1", "head/state=open", $"head/tail={sequence}",
                $"r/{sequence}=01" + "00D48BCEA2010000" + "01000000" + Zero + Zero + "06000000" + "03000000" + "00000000"
                    + "6F7264657273" + "616E6E" + "0000",
                $"s/ordersann/{sequence}=52", $"trimmed={Zero} {Zero} {Zero}",
            ],
            items.Select(item => Encoding.ASCII.GetString(item.Key.Span[prefix.Length..]) + "="
                + (item.Value.Span[0] == 1 ? Convert.ToHexString(item.Value.Span) : Encoding.ASCII.GetString(item.Value.Span))));
    }

    [Theory]
    [InlineData(1000, 1)]
    [InlineData((1 << 20) - 50, 3)]
    public async Task PartOfARecord_IsSetAsideAlone_UnlessTheRecordHasNoRoomForTheSelection(int bytes, int expected)
    {
        QueueLog queue = Open();
        RecordPart part = new(StreamRecord.Create(Stream, _time.GetUtcNow(), 3, [], new byte[bytes]), 1, 1);
        await queue.SetAsideAsync(part, new SetAsideRecord(1, Guid.NewGuid(), "", "", 1, default, default, ""), null, Cancel);
        Assert.Equal(expected, Assert.Single(await queue.ListAsideAsync(1, Cancel).ToListAsync(Cancel)).Events);
    }

    [Fact]
    public async Task Writers_WithDifferentClocks_NeverAppendBeforeARecordThatWasRead()
    {
        const int Writers = 4, Each = 50;
        QueueLog reader = Open();
        Task writing = Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
        {
            StreamStore store = new(node.Clerk, _name, 1, new FakeTimeProvider(_time.GetUtcNow().AddMinutes(-writer)));
            QueueWriter own = new(store, store.Queues[0], KeyValueLimits.Default);
            for (int i = 0; i < Each; i++) await own.AppendAsync(StreamRecord.Create(Stream, default, 1, [], [(byte)writer, (byte)i]));
        }));
        List<StreamRecord> read = [];
        for (bool isLast = false; !isLast;)
        {
            isLast = writing.IsCompleted;
            read.AddRange(await reader.ReadAsync(read.Count > 0 ? read[^1].Sequence : 0, long.MaxValue - 1, 1000, Cancel));
        }

        await writing;
        Assert.Equal(
            Enumerable.Range(0, Writers * Each),
            read.OrderBy(static one => one.Events.Span[0]).Select(static one => (one.Events.Span[0] * Each) + one.Events.Span[1]));
        Assert.Equal(Writers * Each, (await reader.ReadPositionsAsync(Cancel)).End.Events);
    }

    [Fact]
    public async Task DeliveredPosition_OfASlowerReader_DoesNotGoBack()
    {
        QueueLog queue = Open();
        (QueuePosition early, QueuePosition late) = (await AppendAsync(queue, 1, 0), await AppendAsync(queue, 1, 0));
        await queue.SaveDeliveredAsync(late, await EpochAsync(), Cancel);
        await Open().SaveDeliveredAsync(early, await EpochAsync(), Cancel);
        Assert.Equal(late, (await queue.ReadPositionsAsync(Cancel)).Delivered);
    }

    [Fact]
    public async Task Trimmer_ByAge_DeletesOnlyDeliveredRecordsThatNoCursorNeeds()
    {
        QueueLog queue = Open();
        QueuePosition old = await AppendAsync(queue, 3, 0);
        _time.Advance(TimeSpan.FromMinutes(30));
        QueuePosition delivered = await AppendAsync(queue, 2, 0);
        await AppendAsync(queue, 4, 0);
        QueueTrimmer trimmer = new(queue, TimeSpan.FromHours(1), long.MaxValue, _time);
        Assert.Equal((TimeSpan.FromMinutes(31), 9), (await TrimAsync(trimmer, delivered, long.MaxValue), await CountAsync(queue)));
        _time.Advance(TimeSpan.FromMinutes(31));
        Assert.Equal((TimeSpan.FromMinutes(30), 6), (await TrimAsync(trimmer, delivered, long.MaxValue), await CountAsync(queue)));
        Assert.Equal((old, true), await queue.ReadTrimmedAsync(Cancel));

        _time.Advance(TimeSpan.FromDays(100));
        await TrimAsync(trimmer, delivered, needed: delivered.Sequence);
        Assert.Equal(5, await CountAsync(queue));
        Assert.Equal((Timeout.InfiniteTimeSpan, 4), (await TrimAsync(trimmer, delivered, long.MaxValue), await CountAsync(queue)));
    }

    [Fact]
    public async Task Trimmer_WithAWrongClock_DeletesByAgeOnlyWhenAMajorityAgrees()
    {
        QueueLog queue = Open();
        QueuePosition delivered = await AppendAsync(queue, 3, 0);
        NodeClocks nodes = new(_time) { Silent = { "n3" } };
        nodes.Set(TimeSpan.FromDays(1), "n1");
        using ClusterClock clock = await nodes.OpenAsync("n1");
        QueueTrimmer trimmer = new(queue, TimeSpan.FromHours(1), long.MaxValue, clock);
        Assert.Equal((TimeSpan.FromSeconds(10), 3), (await TrimAsync(trimmer, delivered, long.MaxValue), await CountAsync(queue)));
        nodes.Silent.Clear();
        foreach (int left in (int[])[3, 0])
        {
            _time.Advance(TimeSpan.FromMinutes(40));
            await clock.CompareAsync(Cancel);
            await TrimAsync(trimmer, delivered, long.MaxValue);
            Assert.Equal(left, await CountAsync(queue));
        }
    }

    [Fact]
    public async Task Trimmer_BySize_KeepsTheNewestRecords_AndDeletesWhatACrashHasLeft()
    {
        QueueLog queue = Open();
        QueuePosition crashed = await AppendAsync(queue, 2, 950), delivered = await AppendAsync(queue, 8, 950);
        await AppendAsync(queue, 5, 950);
        Assert.True(await queue.MoveTrimmedAsync(default(QueuePosition), crashed, await EpochAsync(), Cancel));
        await TrimAsync(new QueueTrimmer(queue, TimeSpan.MaxValue, 3000, _time), delivered, long.MaxValue);
        Assert.Equal((3L, 3000L), delivered.Since((await queue.ReadTrimmedAsync(Cancel)).Position));
        Assert.Equal(8, await CountAsync(queue));
    }

    [Fact]
    public async Task Reader_FromBeforeARestore_ChangesNothing_AlsoAfterItsEnd()
    {
        QueueLog queue = Open();
        QueuePosition delivered = await AppendAsync(queue, 3, 0);
        long epoch = await EpochAsync();
        List<StreamRecord> records = await queue.ReadAsync(0, delivered.Sequence, 10, Cancel);
        foreach (bool isRestoring in (bool[])[true, false])
        {
            await node.Clerk.PutAsync(new QueueKeys(_name, 0).State, isRestoring ? QueueHead.Restoring : QueueHead.Open, Cancel);
            Assert.Equal(isRestoring, (await queue.WatchAsync(Cancel).FirstAsync(Cancel)).IsRestoring);
            await queue.SaveDeliveredAsync(delivered, epoch, Cancel);
            await new QueueTrimmer(queue, TimeSpan.Zero, 0, _time).TrimAsync(delivered, long.MaxValue, epoch, Cancel);
            await queue.DeleteAsync(records, epoch, Cancel);
            Assert.False(await queue.DeleteAllButLastAsync(records, default(QueuePosition), epoch, Cancel));
            Assert.Equal((default, default, delivered), await queue.ReadPositionsAsync(Cancel));
            Assert.Equal(3, await CountAsync(queue));
        }
    }

    [Theory]
    [InlineData(40, 950)]
    [InlineData(6, 900_000)]
    public async Task Trimmer_OnAFullDisk_DeletesDueRecords_AndStoresItsPositionLater(int count, int bytes)
    {
        LossyClerk disk = new(node.Clerk);
        QueueLog queue = new(disk, _name, 0, _time);
        QueuePosition due = default;
        for (int i = 0; i < count; i++) due = await AppendAsync(queue, 1, bytes);
        QueuePosition delivered = await AppendAsync(queue, 2, 950), end = await AppendAsync(queue, 3, 950);
        disk.IsFull = true;
        QueueTrimmer trimmer = new(queue, TimeSpan.MaxValue, 2000, _time);
        await TrimWhileFullAsync(trimmer, delivered);
        Assert.Equal(6, await CountAsync(queue));

        // A subscriber that rewinds sees the gap, and a new reader begins after it.
        Assert.Equal(due.Sequence, (await queue.ReadStreamAsync(Stream, 0, end.Sequence, Cancel)).Trimmed);
        Assert.Equal(due.Sequence, (await queue.ReadPositionsAsync(Cancel)).Delivered.Sequence);

        // A producer with a slow clock collides, which must not create the position again.
        disk.IsFull = false;
        await AppendAsync(new QueueLog(disk, _name, 0, new FakeTimeProvider()), 1, 0);
        Assert.Equal(due.Sequence, (await queue.ReadTrimmedAsync(Cancel)).Position.Sequence);
        await TrimAsync(trimmer, delivered, long.MaxValue);
        Assert.Equal(((due, true), 6), (await queue.ReadTrimmedAsync(Cancel), await CountAsync(queue)));
    }

    [Fact]
    public async Task Trimmer_ThatTakesOverOnAFullDisk_KeepsUndeliveredRecords_AndTheEarlierOneCannotHideTheGap()
    {
        LossyClerk disk = new(node.Clerk);
        QueueLog queue = new(disk, _name, 0, _time);
        QueuePosition early = await AppendAsync(queue, 3, 0), late = await AppendAsync(queue, 3, 0);
        await AppendAsync(queue, 2, 0);
        disk.IsFull = true;
        QueueTrimmer first = new(queue, TimeSpan.Zero, 0, _time), second = new(queue, TimeSpan.Zero, 0, _time);
        await TrimWhileFullAsync(first, early);
        await TrimWhileFullAsync(second, late);
        disk.IsFull = false;
        await TrimAsync(first, early, long.MaxValue);
        Assert.Equal(late.Sequence, (await queue.ReadTrimmedAsync(Cancel)).Position.Sequence);
        await TrimAsync(second, late, long.MaxValue);
        Assert.Equal(((late, true), 2), (await queue.ReadTrimmedAsync(Cancel), await CountAsync(queue)));
    }

    [Fact]
    public async Task Keeper_OnAFullDisk_Trims_AndSavesItsPositionLater()
    {
        LossyClerk disk = new(node.Clerk);
        QueueLog queue = new(disk, _name, 0, _time);
        QueuePosition delivered = await AppendAsync(queue, 5, 0);
        await AppendAsync(queue, 2, 0);
        disk.IsFull = true;
        QueueKeeper keeper = new(queue, new QueueTrimmer(queue, TimeSpan.Zero, 0, _time), _time);
        keeper.Start(default, await EpochAsync());
        keeper.Report((delivered, long.MaxValue));
        using CancellationTokenSource stop = new();
        Task running = keeper.RunAsync(_name, static _ => { }, loops: null, stop.Token);
        try
        {
            await HasRecordsAsync(3);
            disk.IsFull = false;
            await HasRecordsAsync(2);
            await Eventually.Holds("the position is saved", async () =>
            {
                _time.Advance(TimeSpan.FromSeconds(1));
                return QueuePosition.Decode((await node.Clerk.GetAsync(new QueueKeys(_name, 0).Delivered, Cancel)).Value.Span) == delivered;
            }, Expected.NoResponse);
        }
        finally
        {
            await stop.CancelAsync();
            await running;
        }

        Task HasRecordsAsync(int count) => Eventually.Holds($"{count} records remain", async () =>
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return (await queue.ReadAsync(0, long.MaxValue - 1, 10, Cancel)).Count == count;
        }, Expected.NoResponse);
    }

    [Fact]
    public async Task Reader_WithAnotherNumberOfQueues_IsRefused()
    {
        await new StreamStore(node.Clerk, _name, 8, _time).CreateAsync(Cancel);
        await Assert.ThrowsAsync<QuorleansStorageException>(() => new StreamStore(node.Clerk, _name, 1, _time).CheckAsync(Cancel));
    }

    private async Task<TimeSpan> TrimAsync(QueueTrimmer trimmer, QueuePosition delivered, long needed)
    {
        long epoch = await EpochAsync();
        while (true)
            if (await trimmer.TrimAsync(delivered, needed, epoch, Cancel) is var pause && pause != TimeSpan.Zero) return pause;
    }

    private async Task<long> EpochAsync() => (await Open().WatchAsync(Cancel).FirstAsync(Cancel)).Epoch;

    // The trimmer ends with the refusal of the position, which it has to store later.
    private async Task TrimWhileFullAsync(QueueTrimmer trimmer, QueuePosition delivered) => Assert.Equal(
        ClerkError.DiskFull, (await Assert.ThrowsAsync<ClerkException>(() => TrimAsync(trimmer, delivered, long.MaxValue))).Error);

    private QueueLog Open() => new(node.Clerk, _name, 0, _time);

    // Also checks that the index has an entry for each record, and no other.
    private async Task<int> CountAsync(QueueLog queue)
    {
        int records = (await queue.ReadAsync(0, long.MaxValue - 1, 1000, Cancel)).Count;
        ScanRequest index = new() { Prefix = new QueueKeys(_name, 0).Index(Stream) };
        Assert.Equal(records, (await node.Clerk.ScanAsync(index, Cancel)).Items.Count);
        return records;
    }

    private async Task<QueuePosition> AppendAsync(QueueLog queue, int count, int bytes)
    {
        StreamRecord record = StreamRecord.Create(Stream, _time.GetUtcNow(), 1, [], new byte[bytes]);
        await queue.AppendAsync([.. Enumerable.Repeat(record, count)], Cancel);
        return (await queue.ReadPositionsAsync(Cancel)).End;
    }
}
