using System.Globalization;
using Quorleans.Clerk;
using Quorleans.Client;
using Quorleans.Client.Backup;
using Quorleans.Client.Loss;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Tests.Shared;

namespace Quorleans.Archive.Tests.Families;

/// <summary>Takes each row of <see cref="KeyFamilies"/> through each operation on the store.</summary>
[Slow]
public sealed class KeyFamilyTests(SavedBank saved) : IClassFixture<SavedBank>
{
    [Fact]
    public void EveryReservedKey_HasARow_AndEveryRow_HasKeys()
    {
        Assert.Empty(saved.Keys[KeyFamilies.Other].Select(static item => IndexKeys.Text(item.Key)));
        Assert.DoesNotContain(KeyFamilies.All, family => !saved.Keys.Contains(family));
    }

    [Fact]
    public void Restart_KeepsEverything() => Assert.Equal(
        [
            "payer -60", "till 60", "timed 7", "reminder interest", "index user/ann", "cart tea", "cache html", "protected ann",
            "lease LeaseNotAvailable", "mailed receipt",
        ],
        saved.AfterRestart);

    [Theory]
    [InlineData(SiloKind.Web)]
    [InlineData(SiloKind.Worker)]
    public async Task RestoreOfTheArchive_EndsAsARestart(SiloKind first)
    {
        await using Bank bank = saved.CreateEmpty();
        Printed restore = await bank.RunAsync($"archive restore --archive {bank.App.Archive} --to {bank.App.Data} --at {saved.Point}");
        Assert.DoesNotContain("warning", restore.Error);
        await bank.StartAsync(0, first);
        if (first == SiloKind.Web) await StartWorkerLateAsync(bank);
        else await bank.StartAsync(1, SiloKind.Web);
        Assert.Equal(saved.AfterRestart, await saved.DescribeAsync(bank));
    }

    [Fact]
    public async Task RestoreOfABackup_EndsAsARestart()
    {
        await using Bank bank = saved.CreateEmpty();
        await bank.StartAsync(0, SiloKind.Web);

        // Data Protection creates a key at the start.
        await bank.RunAsync($"restore {saved.Backup} --overwrite");
        await StartWorkerLateAsync(bank);
        Assert.Equal(saved.AfterRestart, await saved.DescribeAsync(bank));
    }

    [Fact]
    public async Task RestoreOfAnEarlierRelease_Warns_AndWaitsForTheClassesOfTheCatalog()
    {
        await using Bank bank = saved.CreateEmpty();
        string restore = $"archive restore --archive {bank.App.Archive} --to {bank.App.Data} --at {saved.EarlierPoint}";
        await bank.RunAsync(restore, 0, "A subscriber without a state misses events");
        await bank.StartAsync(0, SiloKind.Web);
        await StartWorkerLateAsync(bank);
        Assert.Equal(saved.AfterRestart[..^1], (await saved.DescribeAsync(bank))[..^1]);
    }

    [Fact]
    public async Task BackupAndArchive_HaveTheFamiliesOfTheirColumns()
    {
        await using FileStream file = File.OpenRead(saved.Backup);
        HashSet<KeyFamily> inBackup = await new BackupReader(file, "backup").ReadAsync(default)
            .Select(static item => KeyFamilies.Of(item.Key.Span)).ToHashSetAsync();

        using OpenArchive archive = saved.Original.App.Open();
        long timeMs = DateTimeOffset.Parse(saved.Point, CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();
        RestorePoint point = await (await archive.ReadAsync(default)).FindAsync(timeMs, default);
        HashSet<KeyFamily> inArchive = await point.ReadAsync(KeyRange.All, default)
            .Where(static item => !item.Key.Span.SequenceEqual(ArchivedKeys.Mark))
            .Select(static item => KeyFamilies.Of(item.Key.Span)).ToHashSetAsync();

        Assert.All(KeyFamilies.All, family => Assert.Equal(family.Backup != InBackup.Omitted, inBackup.Contains(family)));
        Assert.All(KeyFamilies.All, family => Assert.Equal(family.Archive == InArchive.Saved, inArchive.Contains(family)));
    }

    [Fact]
    public async Task RestoreOfGrains_ChangesTheFamiliesOfItsColumn()
    {
        Bank bank = saved.Original;
        await bank.App.Note("bob").WriteAsync("later");
        await bank.App.Note("bob").RemindAsync("later");
        HashSet<(KeyFamily Family, string, long)> changed = await ReadVersionsAsync(bank);
        await bank.RunAsync($"archive restore --at {saved.Point} --grain note/bob --yes", 0, "2 removed");
        await bank.RunAsync($"archive restore --at {saved.Point} --grain till/shop --yes", 0, "1 event to resend");
        changed.SymmetricExceptWith(await ReadVersionsAsync(bank));
        Assert.All(
            KeyFamilies.All,
            family => Assert.Equal(family.GrainRestore != InGrainRestore.Untouched, changed.Any(key => key.Family == family)));
    }

    [Fact]
    public async Task AcceptedLoss_TakesTheFamiliesOfItsColumnFromTheBackup()
    {
        // Without the providers, no silo writes the keys again.
        using TestDirectory folder = TestDirectory.OnDisk();
        await using ArchivedApplication empty = new(1, folder.Path, "empty");
        await empty.StartAsync();
        IClerk store = empty.Clerk.ForSystemKeys();
        Dictionary<KeyFamily, byte[]> lost = KeyFamilies.All.ToDictionary(family => family, one => saved.Keys[one].Last().Key.ToArray());
        await new AcceptedLoss(store, "g1").AddKeysAsync([.. lost.Values], default);

        (await empty.RunAsync($"accept-loss g1 --from {saved.Backup}")).Expect(0, "restoring");
        foreach ((KeyFamily family, byte[] key) in lost)
            Assert.Equal((family, family.Loss != AfterLoss.Dropped), (family, (await store.GetAsync(key)).Found));
    }

    private static async Task StartWorkerLateAsync(Bank bank)
    {
        await bank.App.Silos.LogsAsync("wait for the grain class 'till'");
        await bank.StartAsync(1, SiloKind.Worker);
    }

    // The keys that the archive omits belong to running processes, which change them at any time.
    private static async Task<HashSet<(KeyFamily, string, long)>> ReadVersionsAsync(Bank bank) =>
    [
        .. from item in await bank.ScanAsync(KeyRange.OfPrefix("$"u8))
           let family = KeyFamilies.Of(item.Key.Span)
           where family.Archive == InArchive.Saved
           select (family, IndexKeys.Text(item.Key), item.Version),
    ];
}
