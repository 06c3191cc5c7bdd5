using Azure;

namespace Quorleans.Archive.Tests;

/// <summary>Storages that differ from S3, or that damage an upload.</summary>
[Slow]
public sealed class OddStorageTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Takeover_Succeeds_WithOneWriteOfANameEachSecond()
    {
        await using BucketModel bucket = new() { LimitsWrites = true };
        await bucket.StartAsync();
        using TimedStorage storage = ArchiveLocation.Open(bucket.Location, TimeProvider.System);
        ModelStore store = new(storage);
        await store.TakeOverAsync();
        Assert.Single(bucket.Objects);
        store.Change(20);
        await store.WriteBaseAsync();
        Assert.Equal(store.Cuts.Last().Value, await ModelStore.RestoreAsync(storage, null));
    }

    [Fact]
    public async Task StorageThatIgnoresTheCondition_IsRefused_AndGetsOnlyOneObject()
    {
        await using BucketModel bucket = new() { IgnoresCondition = true };
        await bucket.StartAsync();
        using TimedStorage storage = ArchiveLocation.Open(bucket.Location, TimeProvider.System);
        ModelStore store = new(storage);
        for (int i = 0; i < 3; i++)
            Assert.Contains("Google Cloud Storage", (await Assert.ThrowsAsync<ArchiveException>(() => store.TakeOverAsync())).Message);
        Assert.Single(bucket.Objects);

        bucket.IgnoresCondition = false;
        await store.TakeOverAsync();
        Assert.Equal(2, store.Log.Last.Number);
    }

    [Fact]
    public async Task UploadToAzure_HasAChecksum()
    {
        await using BucketModel bucket = new();
        await bucket.StartAsync();
        Type azure = Type.GetType("Quorleans.Archive.AzureStorage, Quorleans.Archive.Azure")!;
        using var storage = (IArchiveStorage)Activator.CreateInstance(azure, new Uri($"{bucket.Url}/archive/shop?sv=2020-02-10&sig=1"))!;
        // The model answers as S3 does, which Azure's client does not accept.
        await Assert.ThrowsAsync<RequestFailedException>(() => storage.CreateAsync("log/1", [.. "abc"u8], Cancel));
        Assert.Equal("kAFQmDzST7DWlj99KOF/cg==", bucket.Checksum);
    }

    [Fact]
    public async Task HistoryOverAMissingSegment_NamesTheTimeFromWhichItIsWhole()
    {
        using MemoryStorage storage = new();
        ModelStore store = new(storage);
        await store.TakeOverAsync();
        await store.WriteBaseAsync();
        await store.CutAsync();
        string lost = ObjectName.OfSegment(store.Log.Last.Number).Text;
        await store.CutAsync();
        await store.WriteBaseAsync();
        await storage.DeleteAsync([lost], Cancel);
        Hosting.StateHistory history =
            new(await ArchiveReader.OpenAsync(store.Objects, Cancel), new("shop", ""), GrainId.Parse("cart/ann"));

        ArchiveException error = await Assert.ThrowsAsync<ArchiveException>(() => history.ReadAsync(0, Cancel).AnyAsync(Cancel).AsTask());
        long sinceMs = DateTimeOffset.Parse(error.Message.Split("--since ")[1], null).ToUnixTimeMilliseconds();
        Assert.Empty(await history.ReadAsync(sinceMs, Cancel).ToListAsync(Cancel));
    }

    [Theory]
    [InlineData(8)]
    [InlineData(8_000)]
    public async Task Segments_Stay_UntilTheirPackReadsBack(int valueBytes)
    {
        using MemoryStorage storage = new();
        ModelStore store = new(storage);
        await store.TakeOverAsync();
        await store.WriteBaseAsync();
        // The larger values make small segments, whose pack is too large to be read whole.
        for (int i = 0; i < 8; i++)
        {
            store.Change(100, valueBytes: valueBytes);
            await store.CutAsync();
        }

        await store.CutAsync();
        List<string> warnings = [];
        Upkeep upkeep = new(store.Objects, TimeSpan.FromDays(7)) { Warn = warnings.Add };
        await upkeep.PackAsync(await ListAsync(), static () => true, Cancel);
        ArchiveListing packed = await ListAsync();
        string pack = packed.Packs[^1].Text;
        Assert.Equal(valueBytes > 8, (await store.Objects.OpenAsync(pack, Cancel)).Length > ArchiveObjects.SmallBytes);
        storage.Objects[pack][^20] ^= 1;

        await upkeep.DeleteAsync(packed, store.NowMs, Cancel);
        Assert.Equal(packed.Segments, (await ListAsync()).Segments);
        Assert.Contains("Delete this pack", Assert.Single(warnings));

        await storage.DeleteAsync([pack], Cancel);
        Assert.Equal(store.Cuts.Last().Value, await ModelStore.RestoreAsync(storage, null));
        await upkeep.PackAsync(await ListAsync(), static () => true, Cancel);
        await upkeep.DeleteAsync(await ListAsync(), store.NowMs, Cancel);
        Assert.Equal([packed.Segments[0], packed.Segments[^1]], (await ListAsync()).Segments);
        Assert.Equal(store.Cuts.Last().Value, await ModelStore.RestoreAsync(storage, null));

        Task<ArchiveListing> ListAsync() => ArchiveListing.ReadAsync(storage, Cancel);
    }
}
