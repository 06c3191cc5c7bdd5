using System.Globalization;
using System.Text.RegularExpressions;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using static Quorleans.Archive.Tests.World;

namespace Quorleans.Archive.Tests;

// The archive on a slow link, and near the limit of its waiting changes.
public sealed partial class WriterTests
{
    // Hexadecimal digits compress to about half, so a second's changes make a segment of 0.75 MB.
    private const int LargeWritesPerSecond = 14, LargeBytes = 100_000, LargeRate = 750_000;

    [Fact]
    public void LargeChanges_AtFourFifthsOfTheLink_StayTimely_AndAreUploadedOnce() => Run(1, static async (world, user) =>
    {
        (world.Link, world.Cluster.SpoolBytes) = (new(LargeRate * 5 / 4), 64 << 20);
        await WriteLargeAsync(world, seconds: 90);
        Assert.InRange(world.Writer.Describe().AgeMs, 0, 12 * Second);
        Assert.InRange(world.Link.SentTo(""), 80L * LargeRate, 1.2 * world.Link.SentTo(ObjectName.Segments));
        await world.WaitAsync(15 * Second);
        await user.Rules.RequireNewestAsync("large segments restore without a pack");
    });

    [Fact]
    public void LargeSegments_Expire() => Run(1, static async (world, user) =>
    {
        await WriteLargeAsync(world, seconds: 5);
        await world.RestAsync(Hour);
        Assert.NotEmpty(LargeSegmentsOf(world));
        await world.RestAsync(10 * Day);
        Assert.Empty(LargeSegmentsOf(world));
        await user.Rules.CheckOffersAsync();
    });

    [Fact]
    public void LargeSegments_ThatAreTooManyToList_ArePacked_TheOldestFirst() => Run(1, static async (world, user) =>
    {
        await world.RestAsync(20 * Minute);
        await WriteLargeAsync(world, seconds: 12);
        await world.StopAsync();
        string[] before = LargeSegmentsOf(world);
        Upkeep upkeep = new(new(new Bucket(world, TimeProvider.System, static () => Trouble.None), new(null)), TimeSpan.FromDays(7))
        {
            MostLooseSegments = 6,
        };
        Assert.True(await upkeep.PackAsync(await ListAsync(), static () => true, default));
        await upkeep.DeleteAsync(await ListAsync(), nowMs: null, default);
        string[] after = LargeSegmentsOf(world);
        Assert.InRange(after.Length, 1, upkeep.MostLooseSegments + 1);
        Assert.Equal(before[^after.Length..], after);
        await user.Rules.RequireNewestAsync("packs and large segments continue each other");

        Task<ArchiveListing> ListAsync() =>
            ArchiveListing.ReadAsync(new Bucket(world, TimeProvider.System, static () => Trouble.None), default);
    });

    // Each upload takes twelve seconds, so the cuts of more than five always wait.
    [Fact]
    public void PacksAndRoutineBases_WaitWhileTheLogIsBehind_ButNotForEver() => Run(1, static async (world, user) =>
    {
        await world.RestAsync(Day - (20 * Minute));
        world.Link = new(LargeRate, delayMs: 12_000);
        await world.WorkAsync(Minute);
        long packed = world.Link.SentTo(ObjectName.Packs);
        await world.WorkAsync(55 * Minute);
        Assert.Equal((packed, 0), (world.Link.SentTo(ObjectName.Packs), world.Link.SentTo(ObjectName.Data)));
        await world.WorkAsync(25 * Minute);
        Assert.Equal((true, 2), (world.Link.SentTo(ObjectName.Packs) > packed, BasesOf(world).Length));
        await user.Rules.CheckOffersAsync();
    });

    [Fact]
    public void PostponedPacksAndBases_Begin_WhenTheLogHasCaughtUp() => Run(1, static async (world, _) =>
    {
        await world.RestAsync(Day - (5 * Minute));
        world.Link = new(LargeRate, delayMs: 12_000);
        await world.WorkAsync(21 * Minute);
        Assert.Single(BasesOf(world));
        world.Link = new(LargeRate);
        await world.WorkAsync(30 * Second);
        Assert.Equal((true, 2), (world.Link.SentTo(ObjectName.Packs) > 0, BasesOf(world).Length));
    });

    [Theory]
    [InlineData(1, 300)]
    [InlineData(2, 1_000)]
    [InlineData(3, 4_000)]
    public void Outage_RaisesAnAlarm_ThatForetellsTheFirstDrop(int seed, int bytesPerSecond) => Run(seed, async (world, _) =>
    {
        (world.Trouble, world.Cluster.MostTailBytes) = (Trouble.Away, 400_000);
        long? foretoldMs = null;
        HashSet<string> kinds = [];
        for (int second = 0; world.Count(1540) == 0; second++, await world.WaitAsync(Second))
        {
            if (second == 20) foretoldMs = ReadTimeLeft(world.Alarm!.Text);
            if (world.Alarm is { } alarm) kinds.Add(alarm.Kind);
            world.Cluster.Write("key", OperationKind.Put, world.Random.GetHexString(bytesPerSecond));
            foretoldMs -= Second;
            world.Trace.RemoveAll(static line => !line.Contains("[1540]", StringComparison.Ordinal));
        }

        Assert.InRange(Math.Abs(foretoldMs!.Value), 0, 400_000 / bytesPerSecond * Second / 5);
        Assert.Equal(["archive-failed", "archive-lag"], kinds.Take(2));
    });

    [Theory]
    [InlineData(66L << 30, 8L << 30, 1, (66L << 30) / 5)]
    [InlineData(66L << 30, 8L << 30, 3, (66L << 30) / 15)]
    [InlineData(66L << 30, 128L << 20, 1, 4L << 30)]
    [InlineData(-1, 128L << 20, 2, 2L << 30)]
    [InlineData(0, long.MaxValue, 1, 64L << 20)]
    [InlineData(0, long.MaxValue, 9, 16L << 20)]
    public void Limit_FollowsTheDiskAndTheMemory(long freeBytes, long budgetBytes, int groups, long limit)
    {
        TailStatus[] tails = [.. Enumerable.Range(1, groups).Select(static gid => new TailStatus { Group = gid })];
        Assert.Equal(limit, TailGuard.LimitOf(tails, freeBytes, budgetBytes));
    }

    // The application offers about four times the link's rate, and the bucket is away for some time.
    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    [InlineData(3, true)]
    public void Backpressure_SlowsWritesToTheArchivesRate_InsteadOfAGap(int seed, bool isOn) => Operator.Run(seed, async user =>
    {
        const int rate = 5_000, limit = 300_000;
        World world = user.World;
        (world.Options, world.Link, world.Cluster.MostTailBytes) = (world.Options with { Backpressure = isOn }, new(rate), limit);
        world.Start();
        await world.WaitAsync(10 * Second);
        await OfferAsync(2 * Minute);
        long written = await OfferAsync(2 * Minute);
        world.Trouble = Trouble.Away;
        await OfferAsync(world.Random.Next(1, 5) * Minute);
        ClusterAlarm? alarm = world.Alarm;
        if (world.Random.Next(2) == 0) await user.KillAsync();
        world.Trouble = Trouble.None;
        await OfferAsync(Minute);
        world.Link = null;
        await user.RepairAsync();

        Assert.Equal((!isOn, !isOn), (world.Count(1540) > 0, world.Count(9403) > 0));
        if (!isOn) return;
        Assert.InRange(written / 120, rate, 2 * rate);
        Assert.Matches("over half of their limit.*SlowDown.*Writes (slow down|fail as Busy)", alarm?.Text);
        Assert.True(world.Cluster.TryPut("after", "the end of the backlog"));

        async Task<long> OfferAsync(long timeMs)
        {
            long bytes = 0;
            for (long endMs = world.NowMs + timeMs; world.NowMs < endMs; await world.WaitAsync(world.Random.Next(100)))
            {
                string value = world.Random.GetHexString(world.Random.Next(4_000));
                if (world.Cluster.TryPut($"k{world.Random.Next(4)}", value)) bytes += value.Length;
                Assert.True(!isOn || world.Cluster.TailBytes < limit * 1.1, "The tails stay near their limit.");
            }

            world.Remember();
            return bytes;
        }
    });

    private static async Task WriteLargeAsync(World world, int seconds)
    {
        string[] values = [.. Enumerable.Range(0, 2 * LargeWritesPerSecond).Select(_ => world.Random.GetHexString(LargeBytes))];
        for (int i = 0; i < seconds * LargeWritesPerSecond; i++, await world.WaitAsync(Second / LargeWritesPerSecond))
            world.Cluster.Write($"photo/{i % 4}", OperationKind.Put, values[i % values.Length]);
        for (int i = 0; i < 4; i++) world.Cluster.Write($"photo/{i}", OperationKind.Delete, "");
        world.Remember();
    }

    private static string[] LargeSegmentsOf(World world) =>
    [
        .. from pair in world.Objects
           where ObjectName.Parse(pair.Key)!.IsSegment && pair.Value.Length > ArchiveObjects.SmallBytes
           orderby pair.Key
           select pair.Key,
    ];

    private static long ReadTimeLeft(string alarm)
    {
        Match match = TimeLeft().Match(alarm);
        Assert.True(match.Success, alarm);
        return long.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture) * (match.Groups[2].Value == "s" ? Second : Minute);
    }

    [GeneratedRegex(@"At the present rate, the store drops changes in (\d+) (s|min)\.")]
    private static partial Regex TimeLeft();
}
