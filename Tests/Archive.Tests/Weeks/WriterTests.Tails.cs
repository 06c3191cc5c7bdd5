using System.Text;
using Quorleans.Client;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using static Quorleans.Archive.Tests.World;

namespace Quorleans.Archive.Tests;

// The archive equals the store, and has no gaps.
public sealed partial class WriterTests
{
    [Fact]
    public void Outage_WithRestarts_LosesNoMoment() => Run(1, static async (_, user) =>
    {
        for (int i = 0; i < 4; i++) await user.RestartInOutageAsync();
    });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Outage_OfSeveralGroups_WithNewWritersAndAFullSpool_LosesNoMoment(int seed) => Run(seed, static async (world, user) =>
    {
        (world.Cluster.HasSeveralGroups, int first) = (true, world.History.Count);
        for (int outage = 0; outage < 4; outage++)
        {
            world.Trouble = world.Random.GetItems([Trouble.Away, Trouble.Silent, Trouble.NoWrites], 1)[0];
            await world.WorkAsync(world.Random.Next(2) == 0 ? world.Random.Next(8_000) : 3 * Minute);
            for (int kills = outage % 3; kills > 0; kills--)
            {
                world.Kill();
                await world.WorkAsync(world.Random.Next(1_000));
                world.Start();
                await world.WorkAsync(world.Random.Next(5_000, 40_000));
            }

            world.Trouble = Trouble.None;
            await world.WorkAsync(150 * Second);
        }

        await world.WaitAsync(5 * Second);
        Assert.Single((await user.Rules.SummarizeAsync()).Times);
        foreach ((long timeMs, _) in world.Random.GetItems([.. world.History.Skip(first)], 40))
            await user.Rules.RequireAsync(timeMs, "each moment of an outage restores");
        Assert.Empty(await VerifyAsync(world));
        Assert.Empty((await world.Cluster.Clerk.ScanAsync(new() { Prefix = SavedCuts.Prefix.ToArray() })).Items);
    });

    // The store goes back, but its saved cuts stay, as if they were in a group whose disks were not reverted.
    [Fact]
    public void SavedCuts_ThatTheStoreHasNotReached_AreLeftOut() => Run(1, static async (world, user) =>
    {
        (world.Cluster.HasSeveralGroups, world.Trouble, byte[] disk) = (true, Trouble.Away, world.Cluster.Snapshot());
        await world.WorkAsync(Minute);
        world.Kill();
        world.Cluster.Install(disk);
        world.Remember();
        world.Trouble = Trouble.None;
        world.Start();
        await world.WorkAsync(3 * Second);
        await world.WaitAsync(5 * Second);
        await user.Rules.RequireNewestAsync("the archive does not wait for changes that never come");
    });

    [Fact]
    public void Stop_InAnyOrder_IsCompleteOrWarns() => Run(1, static async (_, user) =>
    {
        for (int i = 0; i < 24; i++) await user.StopInAnyOrderAsync();
    });

    [Fact]
    public void RevertedDisk_BeginsANewRun_WhichVerifyNames() => Run(1, static async (world, user) =>
    {
        for (int i = 0; i < 12; i++) await user.RevertDiskAsync();
        await user.RepairAsync();
        ArchiveCheck check = await CheckAsync(world);
        Assert.Empty(check.Problems);
        Assert.Matches("gap from .* the store has another history", check.Verdict);
    });

    [Fact]
    public void Tenants_BeyondTheListOfAHeader_AreFound() => Run(1, static async (_, user) =>
    {
        for (int i = 0; i < 4; i++) await user.ServeTenantsAsync();
    });

    [Fact]
    public void Tails_AreTrimmed_AndAnIdleStoreLogsNothing() => Run(1, static async (world, _) =>
    {
        await world.WaitAsync(2 * Minute);
        long entries = world.Cluster.Entries;
        await world.WaitAsync(10 * Minute);
        Assert.Equal((entries, 0), (world.Cluster.Entries, world.Cluster.TailBytes));
    });

    [Theory]
    [InlineData(40, 0)]
    [InlineData(600, 1)]
    public void Limit_RaisesAnAlarm_AndMakesAGapUnlessTheWriterHasTheChanges(int seconds, int gaps) => Run(1, async (world, user) =>
    {
        (world.Trouble, world.Cluster.MostTailBytes) = (Trouble.Away, 2_000);
        await world.WorkAsync(seconds * Second);
        Assert.Equal(("archive-gap", true), (world.Alarm?.Kind, world.Count(1540) > 0));
        await user.RepairAsync();
        Assert.Equal((gaps, gaps), (world.Count(9403), (await CheckAsync(world)).Gaps.Count));
    });

    [Fact]
    public void Tails_End_WhenTheSettingIsGone() => Run(1, static async (world, user) =>
    {
        await world.StopAsync();
        world.Cluster.MostTailBytes = 500;
        await world.WorkAsync(2 * Minute);
        await new TailGuard(new ModelNode(world.Cluster, "n1"), site: null, world).CheckAsync(default);
        Assert.Empty(world.Cluster.Store.DescribeTails());
        world.Start();
        await user.UpgradeAsync();
        Assert.Equal(1, world.Count(9403));
    });

    // The value changes, or the key becomes one that the archive omits. All checksums of the objects are right.
    [Theory]
    [InlineData("paid", "void")]
    [InlineData("bill/", "$mr/x")]
    public void Change_ThatIsAlteredOrDropped_FailsTheDigest(string sent, string received) => Run(1, async (world, user) =>
    {
        Assert.Contains("equals the store's digest", (await CheckAsync(world)).Verdict);
        world.Cluster.Tamper = answer =>
        {
            if (answer.AsSpan().IndexOf(Encoding.ASCII.GetBytes(sent)) is >= 0 and int at)
                Encoding.ASCII.GetBytes(received).CopyTo(answer, at);
        };
        world.Cluster.Write("bill/1", OperationKind.Put, "paid");
        await world.WorkAsync(10 * Second);
        Assert.Contains("differs from the store's digest", await user.Rules.RestoreAsync());
        Assert.Contains("differs from the store's digest", Assert.Single(await VerifyAsync(world)));

        using OpenArchive archive = world.Open();
        (RestorePoint point, List<string> warnings) = (await (await archive.ReadAsync(default)).FindAsync(null, default), []);
        (point.IgnoresDigests, point.Warn) = (true, warnings.Add);
        Assert.NotEmpty(await point.ReadAsync(KeyRange.All, default).ToListAsync());
        Assert.Single(warnings);
    });

    // It compares no content, so only the digests can fail it.
    [Fact]
    public void EverySecond_EqualsTheStoresDigest() => Run(1, static async (world, _) =>
    {
        for (int i = 0; i < 100; i++, await world.WaitAsync(Second / 10)) world.Cluster.Write($"new/{i}", OperationKind.Put, "value");
        using OpenArchive archive = world.Open();
        for (long timeMs = world.NowMs - (40 * Second); timeMs < world.NowMs - (2 * Second); timeMs += Second)
            await Rules.ReadAsync(archive, timeMs);
    });

    [Theory]
    [InlineData(2 * Hour)]
    [InlineData(2 * Day)]
    public void TimeToLive_StopsWhileTheStoreIsDown(long downMs) => Run(1, async (world, _) =>
    {
        world.Cluster.Write("voucher", OperationKind.PutExpiring, "valid", Hour);
        await world.StopAsync();
        await world.WaitAsync(downMs);
        world.Start();
        world.Cluster.Pass(10 * Minute);
        await world.WaitAsync(Minute);
        using OpenArchive archive = world.Open();
        RestorePoint point = await (await archive.ReadAsync(default)).FindAsync(null, default);
        Assert.Equal(50, point.LifetimeOf(await point.ReadAsync(KeyRange.OfKey("voucher"u8), default).SingleAsync()) / Minute);
    });

    [Fact]
    public void Patches_AreStoredAsPatches_AndReadAsWholeValues_WithLittleMemory() => Run(1, static async (world, _) =>
    {
        const int grains = 6, rounds = 10;
        for (int i = 0; i < grains; i++) world.Cluster.Write(Part(i, 0), OperationKind.Put, world.Random.GetHexString(40_000));
        await world.WaitAsync(5 * Second);
        (long size, long startMs) = (world.Size, world.NowMs);
        for (int round = 1; round <= rounds; round++, await world.WaitAsync(2 * Second))
        {
            for (int i = 0; i < grains; i++)
            {
                world.Cluster.Patch(Part(i, round), Part(i, round - 1), "twenty bytes of text");
                world.Cluster.Write(Part(i, round - 1), OperationKind.Delete, "");
            }
        }

        Assert.InRange((world.Size - size) / (grains * rounds), 1, 500);
        using OpenArchive archive = world.Open();
        ArchiveReader listed = await archive.ReadAsync(default), reader = new(listed.Objects, listed.Listing) { ReplayBytes = 50_000 };
        Assert.Equal(world.Cluster.Content, await Rules.RestoreAsync(archive, null, reader));

        KeyRange last = KeyRange.OfKey(Encoding.ASCII.GetBytes(Part(3, rounds)));
        Change item = await (await reader.FindAsync(null, default)).ReadAsync(last, default).SingleAsync();
        RestorePoint start = await reader.FindAsync(startMs, default);
        Change later = (await reader.ReadLaterAsync(start, item.Shard, last, static _ => true, default).SingleAsync()).Change;
        Assert.All([item, later], one => Assert.Contains(ModelCluster.Describe([one]), world.Cluster.Content));

        ObjectHeader basis = start.BaseObject.Header;
        Assert.InRange((await reader.FindAsync(null, default)).Log[^1].Header.PatchedBytes, grains * rounds * 40_000, 3_000_000);
        Assert.False(Upkeep.IsOutdated(start.BaseObject, basis with { PatchedBytes = 3L << 30 }));
        Assert.True(Upkeep.IsOutdated(start.BaseObject, basis with { PatchedBytes = 5L << 30 }));

        static string Part(int grain, int round) => $"$grains/{{s/cart/{grain}}}/cart/{round}";
    });

    [Fact]
    public void UnknownChangesAndOperations_AreRefused()
    {
        PayloadWriter block = new();
        new Change(0, (ChangeKind)9, 1, "k"u8.ToArray(), default, 0).WriteTo(block);
        Assert.Throws<ArchiveException>(() => Change.ReadAll(block.ToArray()).ToList());
        byte[] body = TransactionCodec.Encode([], [Clerk.Do.Delete("k")], []);
        body[Array.IndexOf(body, (byte)OperationKind.Delete)] = 99;
        Assert.Throws<ArchiveException>(new ShardReplay(new Cut([1], [new PendingOperations(0, body)]), 0, KeyRange.All, 1 << 20).Complete);
    }
}
