using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quorleans.KeyValue;
using Quorleans.Providers.Reminders;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Reminders;

/// <summary>The table beyond Orleans' rules: many reminders, and a store that does not answer.</summary>
[Slow]
public sealed class ReminderTableTests(OneNode cluster) : IClassFixture<OneNode>
{
    private readonly ReminderKeys _keys = new(Guid.NewGuid().ToString("N"), "");
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task HundredThousandReminders_AreSpreadOverAllShardsAndReadAtOnce()
    {
        const int Count = 100_000;
        QuorleansReminderTable table = new(cluster.Clerk, _keys, _time, NullLogger<QuorleansReminderTable>.Instance);
        int[] shards = new int[ShardFunction.Default.ShardCount];
        await Parallel.ForAsync(0, Count, new ParallelOptions { MaxDegreeOfParallelism = 2000 }, async (i, cancel) =>
        {
            ReminderEntry entry = ReminderRules.NewReminder("expire", GrainId.Create("cart", $"customer-{i}"));
            Interlocked.Increment(ref shards[ShardFunction.Default.Of(_keys.Of(entry.GrainId, entry.ReminderName)).Value]);
            await table.UpsertRow(entry, cancel);
        });
        Assert.InRange(shards.Max(), 1, 1.2 * Count / shards.Length);
        Assert.Equal(Count, (await table.ReadRows(0, 0)).Reminders.DistinctBy(static row => row.GrainId).Count());
    }

    [Theory]
    [InlineData(Loss.Answer)]
    [InlineData(Loss.Request)]
    public async Task Writes_WithoutAnAnswer_AreLookedUpAndSucceed(Loss loss)
    {
        LossyClerk clerk = new(cluster.Clerk);
        QuorleansReminderTable table = new(clerk, _keys, _time, NullLogger<QuorleansReminderTable>.Instance);
        ReminderEntry entry = ReminderRules.NewReminder("lost");
        clerk.Lose(loss);
        string? etag = await table.UpsertRow(entry);
        Assert.Equal(etag, (await table.ReadRow(entry.GrainId, "lost"))!.ETag);
        clerk.Lose(loss);
        Assert.True(await table.RemoveRow(entry.GrainId, "lost", etag!));
        Assert.Null(await table.ReadRow(entry.GrainId, "lost"));
    }

    [Fact]
    public async Task ReminderWithoutAPeriod_IsRefusedAndDoesNotStopOthers()
    {
        QuorleansReminderTable table = new(cluster.Clerk, _keys, _time, NullLogger<QuorleansReminderTable>.Instance);
        ReminderEntry bad = ReminderRules.NewReminder("bad"), good = ReminderRules.NewReminder("good");
        bad.Period = TimeSpan.Zero;
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => table.UpsertRow(bad));

        // As earlier versions stored it.
        await cluster.Clerk.PutAsync(_keys.Of(bad.GrainId, "bad"), ReminderRow.Encode(bad));
        await table.UpsertRow(good);
        Assert.Equal("good", Assert.Single((await table.ReadRows(0, 0)).Reminders).ReminderName);
        Assert.True(await table.RemoveRow(bad.GrainId, "bad", (await table.ReadRow(bad.GrainId, "bad"))!.ETag!));
    }

    [Fact]
    public async Task ReadOfARange_WaitsForTheStore()
    {
        LossyClerk clerk = new(cluster.Clerk) { IsBlind = true };
        QuorleansReminderTable table = new(clerk, _keys, _time, NullLogger<QuorleansReminderTable>.Instance);
        await table.UpsertRow(ReminderRules.NewReminder("first"));
        Task<ReminderTableData> rows = table.ReadRows(0, 0);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.False(rows.IsCompleted);
        clerk.IsBlind = false;
        await FinishAsync(rows, TimeSpan.FromSeconds(1));
        Assert.Single((await rows).Reminders);
    }

    [Fact]
    public async Task ReadsOfManyRanges_WarnOnceAMinute()
    {
        CountingLog log = new();
        QuorleansReminderTable table = new(new LossyClerk(cluster.Clerk) { IsBlind = true }, _keys, _time, log);
        for (int minute = 1; minute <= 2; minute++)
        {
            using CancellationTokenSource stop = new();
            Task reads = Task.WhenAll(Enumerable.Range(1, 30).Select(end => table.ReadRows(0, (uint)end, stop.Token)));
            await stop.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reads);
            Assert.Equal(minute, log.Lines);
            _time.Advance(TimeSpan.FromMinutes(1));
        }
    }

    [Fact]
    public async Task ReadOfARange_GivesUpAfterMinutes()
    {
        LossyClerk clerk = new(cluster.Clerk) { IsBlind = true };
        QuorleansReminderTable table = new(clerk, _keys, _time, NullLogger<QuorleansReminderTable>.Instance);
        Task<ReminderTableData> rows = table.ReadRows(0, 0);
        await FinishAsync(rows, TimeSpan.FromMinutes(1));
        await Assert.ThrowsAsync<QuorleansStorageException>(() => rows);
    }

    [Fact]
    public async Task Grain_IsRemindedAndCanForget()
    {
        IRemindedGrain grain = cluster.Grains.GetGrain<IRemindedGrain>(Guid.NewGuid());
        await grain.Register("soon");
        await Eventually.Holds("the reminder fires", async () => await grain.Count() > 0, Expected.FailedCall);
        Assert.Equal(["soon"], await grain.Names());
        await grain.Unregister("soon");
        Assert.Empty(await grain.Names());
    }

    // The table may not wait yet when the clock moves, so it moves again and again.
    private Task<TimeSpan> FinishAsync(Task task, TimeSpan step) => Eventually.Holds("the table ends its wait", () =>
    {
        _time.Advance(step);
        return task.IsCompleted;
    });

    private sealed class CountingLog : ILogger<QuorleansReminderTable>
    {
        public int Lines { get; private set; }

        IDisposable? ILogger.BeginScope<TState>(TState state) => null;

        bool ILogger.IsEnabled(LogLevel level) => true;

        void ILogger.Log<TState>(LogLevel level, EventId id, TState state, Exception? error, Func<TState, Exception?, string> format) =>
            Lines++;
    }
}
