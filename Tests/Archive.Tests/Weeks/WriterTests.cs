using System.Globalization;
using Quorleans.Client;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using static Quorleans.Archive.Tests.World;

namespace Quorleans.Archive.Tests;

/// <summary>Single situations of the real writer and reader, in virtual time.</summary>
[Slow]
public sealed partial class WriterTests
{
    private const string FixtureKey = "the-key-of-the-fixture-0123456789";

    [Theory]
    [InlineData(0, 10 * Second)]
    [InlineData(1, Minute)]
    public void LateMount_IsReported_AndTheShareGetsTheNewWrites(int seed, long healedMs) => Run(seed, async (world, user) =>
    {
        await world.RestAsync(Day / 2);
        await world.StopAsync();
        (Dictionary<string, byte[]> share, world.Objects) = (world.Objects, []);
        world.Start();
        await world.WorkAsync(3 * Second);
        Assert.Contains(world.Trace, static line => line.Contains("[9640]", StringComparison.Ordinal));
        world.Objects = share;
        Assert.Contains("lacks its end", Assert.Single(await VerifyAsync(world)));
        await world.WorkAsync(healedMs);
        await world.WaitAsync(2 * Second);
        await user.Rules.RequireNewestAsync("the share has the writes");
        Assert.Empty(await VerifyAsync(world));
    });

    [Fact]
    public void LostCapture_IsNoProblem_OnceTheBaseGoesOn() => Operator.Run(1, static async user =>
    {
        World world = user.World;
        for (int i = 0; i < 6; i++) world.Cluster.Write($"large{i}", OperationKind.Put, world.Random.GetHexString(900_000));
        world.Remember();
        world.Cluster.LostCaptures = 1;
        world.Start();
        await world.WaitAsync(Minute);
        string[] failedWorksComplete = ["[9405]", "[9406]", "[9402]"];
        Assert.Equal(failedWorksComplete, world.Trace.SelectMany(line => failedWorksComplete.Where(line.Contains)));
    });

    [Fact]
    public void Verify_FollowsSegmentsIntoTheirPack() => Run(1, static async (world, _) =>
    {
        using OpenArchive archive = world.Open();
        (ArchiveCheck check, string segment) = (new(await archive.ReadAsync(default), static (_, _) => { }), RecentSegmentOf(world));
        await world.RestAsync(Hour);
        Assert.DoesNotContain(segment, world.Objects);
        await check.RunAsync(default);
        Assert.Empty(check.Problems);
    });

    [Fact]
    public void Verify_NoticesALostEnd_AndAFailedUpload() => Run(1, static async (world, _) =>
    {
        string newest = ObjectName.OfSegment(world.Writer.Describe().Segment).Text;
        world.Objects.Remove(newest, out byte[]? bytes);
        Assert.Contains($"has stored {newest}", Assert.Single(await VerifyAsync(world)));
        (world.Objects[newest], world.Trouble) = (bytes!, Trouble.NoWrites);
        await world.WorkAsync(3 * Second);
        Assert.Contains("cannot write it", Assert.Single(await VerifyAsync(world)));
    });

    [Theory]
    [InlineData(0, ObjectName.Data, true, false)]
    [InlineData(1, ObjectName.Data, false, false)]
    [InlineData(1, ObjectName.Data, true, true)]
    [InlineData(0, ObjectName.Segments, false, false)]
    [InlineData(1, ObjectName.Segments, true, false)]
    [InlineData(1, ObjectName.Segments, false, true)]
    public void TruncatedObject_IsNotOffered_AndIsHealed(int seed, string folder, bool isEmptied, bool restarts) =>
        Run(seed, async (world, user) =>
        {
            if (restarts) await world.StopAsync();
            string name = folder == ObjectName.Segments ? RecentSegmentOf(world)
                : world.Objects.Keys.First(static one => one.StartsWith(ObjectName.Data, StringComparison.Ordinal));
            world.Objects[name] = isEmptied ? [] : world.Objects[name][..^1];
            Assert.Contains($"{name} is damaged", Assert.Single((await user.Rules.SummarizeAsync()).Problems));
            await user.Rules.CheckOffersAsync();
            if (restarts) world.Start();
            await world.RestAsync(restarts || seed == 0 ? 20 * Second : 16 * Minute);
            Assert.Contains(world.Trace, line => line.Contains($"[9404] The archive's object {name} is damaged", StringComparison.Ordinal));
            await user.Rules.RequireNewestAsync("a new base heals it");
            Assert.Null(world.Alarm);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Folder_ThatLosesRecentChanges_IsHealedWithinSeconds(bool isEarlierCopy) => Run(0, async (world, user) =>
    {
        Dictionary<string, byte[]> copy = new(world.Objects);
        await world.WorkAsync(10 * Second);
        await world.WaitAsync(2 * Second);
        if (isEarlierCopy) world.Objects = copy;
        else world.Objects.Remove(RecentSegmentOf(world));
        await world.WaitAsync(15 * Second);
        Assert.Contains(world.Trace, static line => line.Contains("[9404]", StringComparison.Ordinal));
        await user.Rules.RequireNewestAsync("a new base heals it");
    });

    [Fact]
    public void UndoPoint_IsNone_WhileTheNewestPointIsDamaged() => Run(1, static async (world, _) =>
    {
        world.Objects.Remove(RecentSegmentOf(world));
        using OpenArchive archive = world.Open();
        Assert.Null(await archive.AwaitPointAsync(world.Cluster.Clerk, default));
    });

    [Theory]
    [InlineData("missing")]
    [InlineData("truncated")]
    [InlineData("changed")]
    public void DamagedNewestPoint_NamesTheLastTimeThatRestores(string fault) => Run(1, async (world, user) =>
    {
        world.Kill();
        string name = fault == "changed" ? ObjectName.OfSegment(world.Writer.Describe().Segment).Text : RecentSegmentOf(world);
        using OpenArchive before = world.Open(), archive = world.Open();
        long lastMs = (await (await before.ReadAsync(default)).Objects.OpenAsync(name, default)).Header.Times[0].FromMs;
        string content = await user.Rules.RestoreAsync(lastMs);
        if (fault == "missing") world.Objects.Remove(name);
        else if (fault == "truncated") world.Objects[name] = world.Objects[name][..^1];
        else world.Objects[name][^1] ^= 1;
        ArchiveException error = await Assert.ThrowsAsync<ArchiveException>(() => Rules.ReadAsync(archive, null));
        Assert.Matches($"{name} .* --at {TimeRange.FormatExactly(lastMs)}$", (await archive.AdviseAsync(error, default))?.Message);
        Assert.Equal(content, await user.Rules.RestoreAsync(lastMs));
    });

    [Fact]
    public void Verify_OfAnArchiveWithAHole_SaysWhetherTheNewestPointRestores() => Run(0, static async (world, _) =>
    {
        world.Objects.Remove(RecentSegmentOf(world));
        Assert.Contains("cannot be restored", (await CheckAsync(world)).Verdict);
        await world.WaitAsync(15 * Second);
        ArchiveCheck check = await CheckAsync(world);
        Assert.NotEmpty(check.Problems);
        Assert.Contains("can be restored", check.Verdict);
    });

    [Fact]
    public void Stop_AfterAnOutage_UploadsTheLastWrites() => Run(1, static (_, user) => user.StopAfterOutageAsync());

    [Fact]
    public void Stop_InAnOutage_NamesTheMissingWritesAndTheCause() => Run(1, static async (world, user) =>
    {
        world.Trouble = Trouble.Away;
        await world.WorkAsync(Minute);
        string end = TimeRange.Format((await user.Rules.SummarizeAsync()).Times[^1].ToMs);
        Assert.Matches($"the writes after {end}.*SlowDown", await world.StopAsync());
    });

    [Fact]
    public void FullArchive_FreesItsExpiredRoom_BeforeItsTakeover() => Run(1, static (_, user) => user.ShortenRetentionAsync());

    [Fact]
    public void FullArchive_FreesItsExpiredRoom_WhileABaseWaits() => Run(1, static async (world, _) =>
    {
        await world.RestAsync(5 * Day);
        string[] bases = BasesOf(world);
        world.Quota = 0;
        await world.RestAsync(4 * Day);
        Assert.ProperSubset(bases.ToHashSet(), BasesOf(world).ToHashSet());
    });

    [Theory]
    [InlineData(365)]
    [InlineData(20)]
    [InlineData(-3)]
    [InlineData(-365)]
    public void StartWithAWrongDate_DeletesNothing_AndClaimsNoOtherTime(int days) => Run(1, async (world, user) =>
    {
        await world.RestAsync(5 * Day / 2);
        string[] bases = BasesOf(world);
        foreach (long errorMs in (long[])[days * Day, 0])
        {
            await world.StopAsync();
            await world.WaitAsync(Minute);
            Assert.Contains("does not cover", await user.Rules.RestoreAsync(world.NowMs - Second));
            world.Start(errorMs);
            await world.WaitAsync(Minute);
            await world.WorkAsync(5 * Second);
        }

        Assert.Empty(bases.Except(BasesOf(world)));
        Assert.InRange((await user.Rules.SummarizeAsync()).Times.Sum(static range => range.ToMs - range.FromMs), 5 * Day / 2, 62 * Hour);
        Assert.Contains("does not cover", await user.Rules.RestoreAsync(days > 0 ? world.NowMs + Hour : ModelStore.StartMs - Hour));
        bases = BasesOf(world);
        await world.RestAsync((days == 20 ? 30 : 10) * Day);
        Assert.Empty(bases.Intersect(BasesOf(world)));
    });

    [Fact]
    public void Restore_NeedsOnlyTheKeyOfItsPoint_AndStatusShowsTheEncryption() => Run(1, static async (world, user) =>
    {
        Assert.False((await user.Rules.SummarizeAsync()).IsEncrypted);
        await user.ChangeKeyAsync();
        await world.RestAsync(2 * Day);
        Assert.Null((await user.Rules.SummarizeAsync()).IsEncrypted);
        await user.DropOldKeysAsync();
        Assert.Contains("with another key", Assert.Single((await user.Rules.SummarizeAsync()).Problems));
        await world.RestAsync(10 * Day);
        Assert.True(await user.Rules.SummarizeAsync() is { IsEncrypted: true, Problems: [] });
    });

    [Fact]
    public void Restore_RepeatsOnlyTheRequestsThatFail_AndGivesUpInTheEnd() => Run(1, static async (world, _) =>
    {
        world.Kill();
        (string content, int requests) = await RestoreAsync(static _ => Trouble.None);
        Assert.Equal(world.Cluster.Content, content);
        for (int first = 0; first < requests; first++)
            Assert.Equal((content, requests + 3), await RestoreAsync(call => call - first is >= 0 and < 3 ? Trouble.Away : Trouble.None));
        long backMs = world.NowMs + (10 * Minute);
        Assert.Equal(content, (await RestoreAsync(call => call > 8 && world.NowMs < backMs ? Trouble.Away : Trouble.None)).Content);
        Assert.Contains("SlowDown", (await RestoreAsync(static call => call > 8 ? Trouble.Away : Trouble.None)).Content);
        Assert.InRange((await RestoreAsync(static _ => Trouble.NoLists)).Requests, 2, 10);

        async Task<(string Content, int Requests)> RestoreAsync(Func<int, Trouble> trouble)
        {
            int calls = 0;
            using OpenArchive archive = world.Open(trouble: () => trouble(calls++));
            return (await Rules.RestoreAsync(archive, null), calls);
        }
    });

    [Theory]
    [InlineData("version-0.6", 1_767_225_600_439, 1_767_315_631_530, 2)]
    [InlineData("version-0.7", 1_798_766_751_662, 1_798_766_819_285, 1)]
    public void Archive_OfARelease_IsRestoredAndContinued(string name, long fromMs, long toMs, int bases) => Operator.Run(1, async user =>
    {
        (World world, string folder, TimeRange offered) = (user.World, LoadFixture(user.World, name), new(fromMs, toMs));
        world.Time.NowMs = offered.ToMs + Hour;
        Assert.Equal([offered], (await user.Rules.SummarizeAsync()).Times);

        using OpenArchive archive = world.Open();
        RestorePoint end = await (await archive.ReadAsync(default)).FindAsync(null, default);
        world.Cluster = new(end.BaseObject.Header.Cluster, ClusterFormats.Tails - 1, end.Shards.ShardCount);
        world.Cluster.Load(await Rules.ReadAsync(archive, null), end.Cut.Revisions);
        Assert.Equal(world.History[^1].Content, world.Cluster.Content);
        await world.Cluster.Clerk.PutAsync(WriterRegistry.Key, File.ReadAllBytes(Path.Combine(folder, "writers.json")));
        world.Start();
        for (int i = 0; i < 4; i++) await user.TakeAsync(user.RepairAsync);
        Assert.Equal((offered.FromMs, bases), (Assert.Single((await user.Rules.SummarizeAsync()).Times).FromMs, BasesOf(world).Length));
        Assert.All(world.Objects.Values, static bytes => Assert.Equal(1, bytes[4]));
        await user.TakeAsync(user.UpgradeAsync);
        Assert.Equal(offered.FromMs, Assert.Single((await user.Rules.SummarizeAsync()).Times).FromMs);
        Assert.Empty(await VerifyAsync(world));
    });

    [Fact]
    public void Fixture_OfFormat2_IsRestored() => Operator.Run(1, static async user =>
    {
        (World world, string folder) = (user.World, Path.Combine(AppContext.BaseDirectory, "Fixtures", "format-2"));
        if (!Directory.Exists(folder))
        {
            world.Options = world.Options with { Key = FixtureKey };
            for (int i = 0; i < 30; i++) world.Write();
            world.Start();
            await world.WorkAsync(3 * Second);
            world.Trouble = Trouble.Away;
            await world.WorkAsync(Minute);
            await world.StopAsync();
            world.Trouble = Trouble.None;
            world.Start();
            await world.WorkAsync(3 * Second);
            await world.StopAsync();
            foreach ((string name, byte[] bytes) in world.Objects)
            {
                Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(folder, name))!);
                File.WriteAllBytes(Path.Combine(folder, name), bytes);
            }

            File.WriteAllLines(Path.Combine(folder, "history.txt"), world.History.Select(static one => $"{one.TimeMs}:{one.Content}"));
            Assert.Fail($"The fixture was written to {folder}. Copy it into the project.");
        }

        LoadFixture(world, "format-2");
        world.Time.NowMs += Hour;
        foreach ((long timeMs, _) in world.History.TakeLast(50)) await user.Rules.RequireAsync(timeMs, "the fixture restores");
        Assert.Equal(world.History[^1].Content, await user.Rules.RestoreAsync());
        using OpenArchive archive = world.Open();
        Assert.True((await (await archive.ReadAsync(default)).FindAsync(null, default)).HasDigests);
    });

    // The numbers are those of a writer that does not read back.
    [Theory]
    [InlineData(false, 1_740)]
    [InlineData(true, 91_690)]
    public void ReadingBack_AddsAtMostAThousandRequestsADay(bool isBusy, int without) => Operator.Run(1, async user =>
    {
        World world = user.World;
        world.Options = world.Options with { Retention = TimeSpan.FromDays(1) };
        world.Start();
        await world.RestAsync(3 * Day);
        await PassAsync(Hour);
        long before = world.Writer.Site.Counts.Requests;
        await PassAsync(2 * Hour);
        long requests = (world.Writer.Site.Counts.Requests - before) * 12;
        TestContext.Current.TestOutputHelper!.WriteLine($"{requests} requests a day");
        Assert.InRange(requests, isBusy ? Day / Second : Day / Minute, without + 1_000);

        async Task PassAsync(long timeMs)
        {
            for (long endMs = world.NowMs + timeMs; world.NowMs < endMs; await world.WaitAsync(Second / 2))
                if (isBusy) world.Write();
        }
    });

    // Version 0.10 made 9,888.
    [Fact]
    public void StoreWithAWriteInTenSeconds_NeedsNoMoreRequestsThanBefore() => Run(1, static async (world, _) =>
    {
        await world.RestAsync(Hour);
        long before = world.Writer.Site.Counts.Requests;
        for (long endMs = world.NowMs + (2 * Hour); world.NowMs < endMs; await world.WaitAsync(10 * Second))
            world.Cluster.Write("key", OperationKind.Put, "value");
        long requests = (world.Writer.Site.Counts.Requests - before) * 12;
        TestContext.Current.TestOutputHelper!.WriteLine($"{requests} requests a day");
        Assert.InRange(requests, Day / (10 * Second), 10_000);
    });

    private static void Run(int seed, Func<World, Operator, Task> test) => Operator.Run(seed, async user =>
    {
        user.World.Cluster.Write("first", OperationKind.Put, "so that the base has a part");
        user.World.Remember();
        user.World.Start();
        await user.World.WorkAsync(40 * Second);
        await user.World.WaitAsync(5 * Second);
        await test(user.World, user);
    });

    private static string LoadFixture(World world, string name)
    {
        string folder = Path.Combine(AppContext.BaseDirectory, "Fixtures", name);
        world.Objects = Directory.GetDirectories(folder).SelectMany(Directory.GetFiles)
            .ToDictionary(file => Path.GetRelativePath(folder, file).Replace('\\', '/'), File.ReadAllBytes);
        world.History.AddRange(File.ReadLines(Path.Combine(folder, "history.txt")).Select(static line => line.Split(':'))
            .Select(static fields => (long.Parse(fields[0], CultureInfo.InvariantCulture), fields[1])));
        world.Options = world.Options with { Key = FixtureKey };
        return folder;
    }

    private static string[] BasesOf(World world) =>
        [.. world.Objects.Keys.Where(static name => name.StartsWith(ObjectName.Bases, StringComparison.Ordinal))];

    private static string RecentSegmentOf(World world) => ObjectName.OfSegment(world.Writer.Describe().Segment - 3).Text;

    private static async Task<IEnumerable<string>> VerifyAsync(World world) => (await CheckAsync(world)).Problems;

    private static async Task<ArchiveCheck> CheckAsync(World world)
    {
        using OpenArchive archive = world.Open();
        ArchiveCheck check = new(await archive.ReadAsync(default), static (_, _) => { }) { Writer = world.Writer.Describe() };
        await check.RunAsync(default);
        return check;
    }
}
