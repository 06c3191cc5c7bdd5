using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quorleans.Providers.Reminders;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Reminders;

/// <summary>The rules that Orleans' reminder service relies on, with a test for each.</summary>
public abstract class ReminderRules(ProviderCluster cluster)
{
    // A service of its own for each test, since a table can only be read as a whole.
    private readonly QuorleansReminderTable _table = NewTable(cluster, Guid.NewGuid() + "/{foo}");

    private static QuorleansReminderTable NewTable(ProviderCluster cluster, string service) =>
        new(cluster.Clerk, new ReminderKeys(service, ""), TimeProvider.System, NullLogger<QuorleansReminderTable>.Instance);

    [Fact]
    public async Task Upsert_ThenRead_GivesTheReminder()
    {
        ReminderEntry entry = NewReminder("foo/bar\\#b_a_z? {ä}");
        entry.Period = TimeSpan.FromDays(400) + TimeSpan.FromTicks(1);
        string? etag = await _table.UpsertRow(entry);
        ReminderEntry read = Assert.IsType<ReminderEntry>(await _table.ReadRow(entry.GrainId, entry.ReminderName));
        Assert.Equal((entry.GrainId, entry.ReminderName, entry.StartAt, entry.Period, etag), (read.GrainId, read.ReminderName, read.StartAt, read.Period, read.ETag));
        Assert.Equal(DateTimeKind.Utc, read.StartAt.Kind);
        Assert.False(string.IsNullOrEmpty(etag));
    }

    [Fact]
    public async Task Upsert_OfALocalTime_KeepsTheMoment()
    {
        ReminderEntry entry = NewReminder("local");
        DateTime utc = entry.StartAt;
        entry.StartAt = utc.ToLocalTime();
        await _table.UpsertRow(entry);
        Assert.Equal(utc, (await _table.ReadRow(entry.GrainId, "local"))!.StartAt);
    }

    [Fact]
    public async Task Upsert_IgnoresTheETag()
    {
        ReminderEntry entry = NewReminder("again");
        string? first = await _table.UpsertRow(entry);
        entry.Period = TimeSpan.FromHours(2);
        entry.ETag = "stale";
        string? second = await _table.UpsertRow(entry);
        Assert.NotEqual(first, second);
        Assert.Equal((entry.Period, second), (await _table.ReadRow(entry.GrainId, "again")) is { } read ? (read.Period, read.ETag) : default);
    }

    [Fact]
    public async Task Upserts_AtOnce_GetETagsOfTheirOwn()
    {
        ReminderEntry entry = NewReminder("busy");
        string?[] etags = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => _table.UpsertRow(entry)));
        Assert.Equal(5, etags.Distinct().Count());
    }

    [Fact]
    public async Task Remove_NeedsNameAndETag()
    {
        ReminderEntry entry = NewReminder("gone");
        string stale = (await _table.UpsertRow(entry))!, etag = (await _table.UpsertRow(entry))!;
        Assert.False(await _table.RemoveRow(entry.GrainId, "gone", stale));
        Assert.False(await _table.RemoveRow(entry.GrainId, "other", etag));
        Assert.False(await _table.RemoveRow(entry.GrainId, "gone", "no ETag"));
        Assert.NotNull(await _table.ReadRow(entry.GrainId, "gone"));
        Assert.True(await _table.RemoveRow(entry.GrainId, "gone", etag));
        Assert.False(await _table.RemoveRow(entry.GrainId, "gone", etag));
        Assert.Null(await _table.ReadRow(entry.GrainId, "gone"));
    }

    [Fact]
    public async Task Read_OfNothing_GivesAnEmptyList()
    {
        Assert.Empty((await _table.ReadRows(0, 0)).Reminders);
        Assert.Empty((await _table.ReadRows(NewReminder("any").GrainId)).Reminders);
        Assert.Null(await _table.ReadRow(NewReminder("any").GrainId, "any"));
    }

    [Fact]
    public async Task Read_OfAGrain_GivesItsRemindersOnly()
    {
        GrainId grain = GrainId.Create("cart", "1"), longer = GrainId.Create("cart", "1/2"), far = GrainId.Create("cart", new string('x', 10_000));
        foreach (GrainId one in (GrainId[])[grain, longer, far])
            foreach (string name in (string[])["a", "b", new string('n', 5000)]) await _table.UpsertRow(NewReminder(name, one));
        foreach (GrainId one in (GrainId[])[grain, longer, far])
        {
            IList<ReminderEntry> rows = (await _table.ReadRows(one)).Reminders;
            Assert.Equal(3, rows.Count);
            Assert.All(rows, row => Assert.Equal(one, row.GrainId));
        }
    }

    [Fact]
    public async Task Read_OfARange_LeavesOutItsBeginAndTakesItsEnd()
    {
        uint[] hashes = await FillAsync(300);
        await AssertRangeAsync(hashes, 0, 0);
        await AssertRangeAsync(hashes, 0, uint.MaxValue);
        await AssertRangeAsync(hashes, uint.MaxValue, 0);
        await AssertRangeAsync(hashes, uint.MaxValue, uint.MaxValue);
        foreach (uint hash in hashes.Take(10))
        {
            await AssertRangeAsync(hashes, hash, hash);
            await AssertRangeAsync(hashes, hash - 1, hash);
            await AssertRangeAsync(hashes, hash, hash + 1);
            await AssertRangeAsync(hashes, hash + 1, hash);
        }

        await Parallel.ForAsync(0, 100, async (_, _) => await AssertRangeAsync(hashes, (uint)Random.Shared.NextInt64(1L << 32), (uint)Random.Shared.NextInt64(1L << 32)));
    }

    [Fact]
    public async Task Read_OfARange_LeavesOutARowThatIsDamaged()
    {
        string service = Guid.NewGuid().ToString("N");
        QuorleansReminderTable table = NewTable(cluster, service);
        ReminderEntry first = NewReminder("first"), second = NewReminder("second");
        await table.UpsertRow(first);
        await table.UpsertRow(second);
        await cluster.Clerk.PutAsync(new ReminderKeys(service, "").Of(first.GrainId, "first"), new byte[] { 99, 1, 2 });
        await cluster.Clerk.PutAsync(Encoding.ASCII.GetBytes($"$reminders/{{{service}/00000001}}/x"), Array.Empty<byte>());
        Assert.Equal("second", Assert.Single((await table.ReadRows(0, 0)).Reminders).ReminderName);
        Assert.Null(await table.ReadRow(first.GrainId, "first"));
        await table.UpsertRow(first);
        Assert.Equal(2, (await table.ReadRows(0, 0)).Reminders.Count);
    }

    [Fact]
    public async Task Clear_LeavesOtherServicesAlone()
    {
        string service = Guid.NewGuid().ToString("N");
        QuorleansReminderTable table = NewTable(cluster, service), other = NewTable(cluster, service + "2");
        await table.UpsertRow(NewReminder("mine"));
        await other.UpsertRow(NewReminder("theirs"));
        await table.TestOnlyClearTable();
        Assert.Empty((await table.ReadRows(0, 0)).Reminders);
        Assert.Single((await other.ReadRows(0, 0)).Reminders);
    }

    private async Task<uint[]> FillAsync(int count)
    {
        ReminderEntry[] entries = [.. Enumerable.Range(0, count).Select(static i => NewReminder($"reminder {i}"))];
        await Task.WhenAll(entries.Select(entry => _table.UpsertRow(entry)));
        return [.. entries.Select(static entry => entry.GrainId.GetUniformHashCode())];
    }

    private async Task AssertRangeAsync(uint[] hashes, uint begin, uint end)
    {
        IEnumerable<uint> expected = hashes.Where(hash => begin < end ? hash > begin && hash <= end : hash > begin || hash <= end);
        IList<ReminderEntry> rows = (await _table.ReadRows(begin, end)).Reminders;
        Assert.Equal(expected.Order(), rows.Select(static row => row.GrainId.GetUniformHashCode()).Order());
    }

    internal static ReminderEntry NewReminder(string name, GrainId? grain = null) => new()
    {
        GrainId = grain ?? GrainId.Create("cart", Guid.NewGuid() + "foo/bar\\#baz?"),
        ReminderName = name,
        StartAt = DateTime.UtcNow,
        Period = TimeSpan.FromMinutes(1),
    };
}

[Collection(nameof(RulesOnOneNode))]
[Slow]
public sealed class ReminderRulesOnOneNode(OneNode cluster) : ReminderRules(cluster);

[Collection(nameof(RulesOnThreeNodes))]
public sealed class ReminderRulesOnThreeNodes(ThreeNodes cluster) : ReminderRules(cluster);

[Collection(nameof(RulesOnKilledNodes))]
[Slow]
public sealed class ReminderRulesWhileNodesAreKilled(KilledNodes cluster) : ReminderRules(cluster);
