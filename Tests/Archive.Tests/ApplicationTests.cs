using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Providers;
using Quorleans.Providers.Indexes;
using Quorleans.Tests.Shared;

namespace Quorleans.Archive.Tests;

/// <summary>The archive of an application, and the commands for it.</summary>
[Slow]
public sealed class ApplicationTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Follower_PassesAHoldAndItsCut_OnToTheLeader()
    {
        await using ArchivedApplication shop = new(3, _folder.Path, "shop");
        await shop.StartAsync();
        await shop.AwaitPointAsync();
        IGrainFactory grains = shop.Silos.ServicesOf(0).GetRequiredService<IGrainFactory>();
        await Eventually.Holds("a follower returns the leader's cut", async () =>
        {
            string? leader = (await grains.GetGrain<IArchiveGrain>("n1").Hold("g1", holdMs: 1)).Leader;
            if (leader is null) return false;
            IArchiveGrain follower = grains.GetGrain<IArchiveGrain>(leader == "n2" ? "n3" : "n2");
            long ticket = (await follower.RelayHold(leader, "g1", holdMs: 1_000)).Ticket;
            if (ticket == 0) return false;
            byte[] cut = await follower.RelayCut(leader, "g1", ticket);
            return JsonSerializer.Deserialize<GroupCut>(cut, JsonSerializerOptions.Web) is { Shards.Length: > 0 };
        });
    }

    [Fact]
    public async Task GrainsAndKeys_ComeBackIntoTheRunningCluster_AndTheRestoreCanBeUndone()
    {
        await using ArchivedApplication shop = new(3, _folder.Path, "shop");
        await shop.StartAsync();
        await shop.AwaitPointAsync();
        string large = new('l', 3 << 20);
        foreach ((string key, string text) in ((string, string)[])[("ann", "apples"), ("bob", large), ("eve", "eggs")])
            await shop.Note(key).WriteAsync(text);
        await shop.Note("ann").RemindAsync("early");
        await shop.Clerk.PutAsync("stock/tea", "5", Cancel);
        string good = await shop.AwaitPointAsync();

        // The writer changes in between.
        string next = shop.Silos.Log.Any(static line => line.Contains("Node n2 writes", StringComparison.Ordinal)) ? "n3" : "n2";
        (await shop.RunAsync($"transfer-leader members {next}"))
            .Expect(0, "");
        foreach (string key in (string[])["ann", "bob", "new"]) await shop.Note(key).WriteAsync("bad");
        await shop.Note("ann").RemindAsync("late");
        await shop.Clerk.DeleteAsync("stock/tea", Cancel);
        await shop.Clerk.PutAsync("stock/junk", "1", Cancel);
        await shop.AwaitPointAsync();

        string[][] history = [.. (await shop.RunAsync("grains history note/ann")).Expect(0, "note").Output.TrimEnd().Split('\n')
            .Select(static line => line.Split('\t'))];
        Assert.Equal(2, history.Length);
        (await shop.RunAsync($"grains history note ann --diff {history[1][0]}")).Expect(0, "- Text: \"apples\"\n+ Text: \"bad\"\n");
        (await shop.RunAsync("grains history note/bob --json")).Expect(0, "\"bytes\":31458");
        (await shop.RunAsync("grains history note/nobody")).Expect(3, "has no state of note/nobody");
        (await shop.RunAsync("archive restore --at 2020-01-01 --type note --yes")).Expect(1, "does not cover");
        (await shop.RunAsync($"archive restore --at {good} --type notes")).Expect(3, "anything that matches");
        (await shop.RunAsync($"archive restore --at {good} --prefix $grains/")).Expect(2, "are reserved");
        (await shop.RunAsync($"archive restore --at {good} --type note"))
            .Expect(1, "2 to replace, 0 to create, 2 to remove. Nothing was written");
        Assert.Equal("bad", await shop.Note("ann").ReadAsync());

        (await shop.RunAsync($"archive restore --at {history[0][1]} --grain note/ann --yes")).Expect(0, "ok, 1 replaced");
        Assert.Equal(("apples", "bad"), (await shop.Note("ann").ReadAsync(), await shop.Note("bob").ReadAsync()));
        Printed restore = (await shop.RunAsync($"archive restore --at {good} --type note --yes")).Expect(0, "ok, 1 replaced");
        Assert.Equal((large, null), (await shop.Note("bob").ReadAsync(), await shop.Note("new").ReadAsync()));
        Assert.Equal(["early"], await shop.Note("ann").ListRemindersAsync());
        await Eventually.Holds(
            "the index follows", async () => await FindAsync(shop, "b") is [] && await FindAsync(shop, "a") is ["ann"], IsNotReady);
        (await ArchivedApplication.UndoAsync(restore)).Expect(0, "ok, 1 replaced, 1 created");
        Assert.Equal(("bad", "bad"), (await shop.Note("bob").ReadAsync(), await shop.Note("new").ReadAsync()));

        (await shop.RunAsync($"archive restore --at {good} --prefix stock/ --yes")).Expect(0, "ok, 0 replaced, 1 created, 1 removed");
        (await shop.RunAsync($"archive restore --at {good} --prefix stock/")).Expect(1, "\"stock/tea\" (equal, except");
        (await shop.RunAsync("get stock/tea")).Expect(0, "5");
        Assert.DoesNotContain("gap", (await shop.RunAsync("archive status")).Expect(0, "encrypted yes").Output);
        (await shop.RunAsync("archive verify")).Expect(0, "ok, ");
        Assert.Contains("the newest restore point is", (await shop.RunAsync("doctor")).Output);
        Assert.Contains("the archive is on the file system of the data", (await shop.RunAsync("doctor --production")).Output);
    }

    [Fact]
    public async Task ExpiringState_GetsANewLifetime_InARestoredStore()
    {
        await using ArchivedApplication shop = new(1, _folder.Path, "shop") { Lifetime = TimeSpan.FromDays(1) };
        await using ArchivedApplication copy = new(1, _folder.Path, "copy") { Lifetime = shop.Lifetime };
        await shop.StartAsync();
        await shop.Note("ann").WriteAsync("apples");
        string written = await AwaitWriteTimeAsync(shop);
        await shop.AwaitPointAsync();
        await shop.StopAsync();

        // A killed restore leaves this folder.
        Directory.CreateDirectory(Path.Combine(copy.Data, Hosting.DataFolder.Draft));
        Exception refusal = Assert.Throws<Hosting.ClusterException>(() => Hosting.DataFolder.RefuseNodeFolder(copy.Data));
        Assert.Contains("has an unfinished restore", refusal.Message);
        (await copy.RunAsync($"archive restore --archive {shop.Archive} --to {copy.Data}")).Expect(0, "It is a copy");
        await copy.StartAsync();
        Assert.True(string.CompareOrdinal(await AwaitWriteTimeAsync(copy), written) > 0);
        await copy.Note("ann").WriteAsync(await copy.Note("ann").ReadAsync() + "!");
        Assert.Equal("apples!", await copy.Note("ann").ReadAsync());

        // The entry of the note in the index of write times, without the index's id.
        static async Task<string> AwaitWriteTimeAsync(ArchivedApplication application)
        {
            (IClerk clerk, string? entry) = (application.Clerk.ForSystemKeys(), null);
            await Eventually.Holds("the state has a write time", async () =>
            {
                Catalog catalog = Catalog.Parse(await clerk.GetAsync(IndexKeys.Bytes(IndexKeys.Catalog), Cancel));
                if (catalog.Indexes.FirstOrDefault(static one => one is { Definition.IsExpiry: true, IsBuilt: true }) is not { } index)
                    return false;
                string entries = IndexKeys.Entries(index.Id);
                ScanRequest all = new() { From = IndexKeys.Bytes(entries), To = IndexKeys.Bytes(IndexKeys.After(entries)) };
                entry = IndexKeys.Text((await clerk.ScanAllAsync(all, Cancel).SingleAsync(Cancel)).Key)[entries.Length..];
                return true;
            });
            return entry!;
        }
    }

    [Fact]
    public async Task WholeStore_IsRestoredWithItsLastWrites_AsACopyThatWritesTheArchiveOnlyAfterAdopt()
    {
        await using ArchivedApplication shop = new(3, _folder.Path, "shop"), copy = new(3, _folder.Path, "copy");
        await shop.StartAsync();
        (await shop.RunAsync("join 2 n1,n2,n3")).Expect(0, "");
        await shop.Clerk.PutAsync("in the base"u8.ToArray(), "1"u8.ToArray(), TimeSpan.FromHours(1), Cancel);
        await shop.AwaitPointAsync();
        await shop.Clerk.PutAsync("counter"u8.ToArray(), "1"u8.ToArray(), TimeSpan.FromHours(2), Cancel);
        await shop.Clerk.IncrementAsync("counter", 1, Cancel);
        await shop.Clerk.PutAsync("forever"u8.ToArray(), "1"u8.ToArray(), TimeSpan.FromHours(3), Cancel);
        long version = await shop.Clerk.PutAsync("forever", "2", Cancel);
        await shop.Note("ann").WriteAsync("apples");
        await Eventually.Holds("the index is ready", async () => await FindAsync(shop, "a") is ["ann"], IsNotReady);
        await shop.Note("door").WriteAsync(NoteGrain.Open);
        await shop.StopAsync();

        (await copy.RunAsync($"archive restore --archive {shop.Archive} --to {shop.Data}")).Expect(1, "is not empty");
        (await copy.RunAsync($"archive restore --archive {shop.Archive} --to {copy.Data}")).Expect(0, "It is a copy");
        await copy.StartAsync();
        Assert.Equal(["ann"], await FindAsync(copy, "a"));
        Assert.Equal(NoteGrain.Closed, await copy.Note("door").ReadAsync());
        Assert.Equal(version, (await copy.Clerk.GetAsync("forever"u8.ToArray(), Cancel)).Version);
        Assert.True(await copy.Clerk.PutAsync("forever", "3", Cancel) > version + int.MaxValue);
        string[] lines = (await copy.RunAsync("export -")).Expect(0, "counter").Output.Split('\n');
        Assert.Matches("\"in the base\".*:3[0-9]{6}", lines.Single(static line => line.Contains("in the base", StringComparison.Ordinal)));
        Assert.Matches("\"2\".*:[67][0-9]{6}", lines.Single(static line => line.Contains("counter", StringComparison.Ordinal)));

        string[] before = Directory.GetFiles(shop.Archive, "*", SearchOption.AllDirectories);
        await copy.PrintsAsync("doctor", "Another cluster has written the archive");
        const string history = "view=history&service=default&type=note&key=ann";
        Assert.Contains("the history of another store", await copy.BrowseAsync(history));
        Assert.Equal(before, Directory.GetFiles(shop.Archive, "*", SearchOption.AllDirectories));
        (await copy.RunAsync("archive verify")).Expect(1, "run: archive adopt");
        await copy.PrintsAsync("archive adopt", "ok, this cluster writes");
        await copy.AwaitPointAsync();
        await copy.PrintsAsync("doctor --may-stop n1", "Status = 0");
        Assert.DoesNotContain("another store", await copy.BrowseAsync(history));
        (await copy.RunAsync("archive verify")).Expect(0, "ok, ");

        await shop.StartAsync();
        await shop.PrintsAsync("doctor", "Another cluster has written the archive");
    }

    [Fact]
    public async Task Outage_FailsNoWrite_AndLosesNoneInARestart_AndAnOlderCopyOfTheDisksIsRefused()
    {
        await using ArchivedApplication shop = new(1, _folder.Path, "shop")
            { Configure = static options => options.MemoryBudgetBytes = 16 << 20 };
        await shop.StartAsync();
        await shop.AwaitPointAsync();
        await shop.StopAsync();
        await using ArchivedApplication clone = new(1, _folder.Path, "clone");
        Directory.CreateDirectory(Path.Combine(clone.Data, "n1"));
        foreach (string file in Directory.GetFiles(Path.Combine(shop.Data, "n1")))
            File.Copy(file, Path.Combine(clone.Data, "n1", Path.GetFileName(file)));

        await shop.StartAsync();
        await shop.AwaitPointAsync();
        Assert.DoesNotContain(shop.Silos.Log, static line => line.Contains("has a gap", StringComparison.Ordinal));
        Directory.Move(shop.Archive, shop.Archive + "-away");
        await File.WriteAllTextAsync(shop.Archive, "", Cancel);
        byte[] value = new byte[100_000];
        for (int i = 0; i < 200; i++)
        {
            Random.Shared.NextBytes(value);
            await shop.Clerk.PutAsync(new[] { (byte)'k', (byte)(i % 10) }, value.ToArray(), Cancel);
        }

        await shop.PrintsAsync("doctor --json", "archive-failed");
        Assert.Contains("may lack the newest changes", await shop.BrowseAsync("view=history&service=default&type=note&key=ann"));
        await shop.StopAsync();
        await shop.Silos.LogsAsync("stops without a last restore point");
        File.Delete(shop.Archive);
        Directory.Move(shop.Archive + "-away", shop.Archive);
        await shop.StartAsync();
        for (int i = 0; i < 10; i++) await shop.AwaitPointAsync();
        Assert.DoesNotContain(shop.Silos.Log, static line => line.Contains("has a gap", StringComparison.Ordinal));
        (await shop.RunAsync("archive verify")).Expect(0, "It equals the store's digest");
        (await shop.RunAsync("archive restore --at latest --prefix k")).Expect(0, "ok, nothing differs");

        await clone.StartAsync();
        await clone.PrintsAsync("doctor", "Another copy of this cluster's disks has written the archive");
        await shop.AwaitPointAsync();
    }

    [Fact]
    public async Task TimeOfADeployment_RestoresThePointBeforeIt_AlthoughTheNewProcessesWriteAtOnce()
    {
        await using ArchivedApplication shop = new(3, _folder.Path, "shop");
        await shop.StartAsync();
        await shop.AwaitPointAsync();
        await shop.Note("ann").WriteAsync("good");

        // Keys expire all the time, also around the stop and the start.
        await Task.WhenAll(
            Enumerable.Range(1, 2000).Select(i => shop.Clerk.PutAsync($"session/{i}", "", TimeSpan.FromMilliseconds(20 * i), Cancel)));
        await shop.StopAsync();
        string stopped = TimeRange.FormatExactly(DateTimeOffset.UtcNow.AddSeconds(2).ToUnixTimeMilliseconds());

        // A shorter stop is covered anyway. The archive is away until the first write is done.
        await Task.Delay(TimeSpan.FromSeconds(10), Cancel);
        Directory.Move(shop.Archive, shop.Archive + "-away");
        await File.WriteAllTextAsync(shop.Archive, "", Cancel);
        await shop.StartAsync();
        await shop.Note("ann").WriteAsync("bad");
        File.Delete(shop.Archive);
        Directory.Move(shop.Archive + "-away", shop.Archive);
        await shop.AwaitPointAsync();
        (await shop.RunAsync($"archive restore --at {stopped} --grain note/ann --yes")).Expect(0, "ok, 1 replaced");
        Assert.Equal("good", await shop.Note("ann").ReadAsync());
    }

    [Fact]
    public async Task Silos_ThatStopOneByOne_ArchiveTheLastWrite_OrSaySo()
    {
        await using ArchivedApplication shop = new(3, _folder.Path, "shop");
        await shop.StartAsync();
        await shop.AwaitPointAsync();
        await shop.Silos.StopAsync(2);
        await shop.Clerk.PutAsync("count", "0", Cancel);
        (Task second, long acknowledged) = (shop.Silos.StopAsync(1), 0);
        while (shop.Clerk.IncrementAsync("count", 1, Cancel) is var write && await Task.WhenAny(second, write) != second)
            acknowledged += write.IsCompletedSuccessfully ? 1 : 0;
        bool hasWarned = shop.Silos.Log.Any(static line => line.Contains("stops without a last restore point", StringComparison.Ordinal));
        shop.Silos.Abandon(0);

        using Client.OpenArchive archive = shop.Open();
        RestorePoint point = await (await archive.ReadAsync(Cancel)).FindAsync(null, Cancel);
        long archived = await point.ReadAsync(KeyValue.KeyRange.OfKey("count"u8), Cancel)
            .Select(static item => long.Parse(item.Value.Span, provider: null)).SingleOrDefaultAsync(Cancel);
        Assert.True(hasWarned || archived >= acknowledged, $"The archive has {archived} of {acknowledged} writes.");
    }

    [Fact]
    public async Task StopOfAll_ArchivesTheLastWrite_AlthoughNoNodeHasAllGroups()
    {
        await using ArchivedApplication shop = new(3, _folder.Path, "shop")
            { Configure = static options => options.Autopilot.Enabled = false };
        await shop.StartAsync();
        foreach (string line in (string[])["join 2 n2", "join 3 n3"]) (await shop.RunAsync(line)).Expect(0, "");
        await shop.AwaitPointAsync();
        await Task.WhenAll(Enumerable.Range(0, 20).Select(i => shop.Clerk.PutAsync($"last/{i}", "write", Cancel)));
        await shop.StopAsync();
        Assert.DoesNotContain(shop.Silos.Log, static line => line.Contains("without a last restore point", StringComparison.Ordinal));

        using Client.OpenArchive archive = shop.Open();
        RestorePoint point = await (await archive.ReadAsync(Cancel)).FindAsync(null, Cancel);
        Assert.Equal(20, await point.ReadAsync(KeyValue.KeyRange.OfPrefix("last/"u8), Cancel).CountAsync(Cancel));
    }

    [Fact]
    public async Task OnlyTheSiloThatEndsTheMajority_WarnsOfUnarchivedWrites()
    {
        await using ArchivedApplication shop = new(3, _folder.Path, "shop");
        await shop.StartAsync();
        await shop.AwaitPointAsync();
        Directory.Move(shop.Archive, shop.Archive + "-away");
        await File.WriteAllTextAsync(shop.Archive, "", Cancel);
        await shop.Clerk.PutAsync("tea", "5", Cancel);
        await shop.Silos.StopAsync(2);
        Assert.Equal(0, shop.Silos.CountInLog("no majority without this node"));
        await shop.Silos.StopAsync(1);
        Assert.Equal(1, shop.Silos.CountInLog("n2 stops without a last restore point"));
        shop.Silos.Abandon(0);
    }

    [Fact]
    public async Task VanishedFolder_IsReported_AndGetsANewBase()
    {
        await using ArchivedApplication shop = new(1, _folder.Path, "shop");
        await shop.StartAsync();
        await shop.AwaitPointAsync();
        Directory.Move(shop.Archive, shop.Archive + "-away");
        await shop.Clerk.PutAsync("tea", "5", Cancel);
        await shop.AwaitPointAsync();
        await shop.Silos.LogsAsync("Restore points that need it are lost");
        (await shop.RunAsync("archive restore --at now --prefix tea")).Expect(0, "ok, nothing differs");
    }

    private static bool IsNotReady(Exception e) => e is IndexNotReadyException;

    private static async Task<string[]> FindAsync(ArchivedApplication application, string initial) =>
    [
        .. (await application.Silos.ServicesOf(0).GetRequiredService<GrainStates>()
            .FindAsync(NoteGrain.ByInitial, initial, 10, null, Cancel))
            .Items.Select(static grain => grain.Key.ToString()!),
    ];
}
