using System.Text.Json;
using Quorleans.Client;
using Quorleans.KeyValue;

namespace Quorleans.Archive.Tests;

/// <summary>Archives of a model store: what they restore, keep and cost.</summary>
public sealed class FormatTests : IDisposable
{
    private const string Key = "the-first-key-of-the-tests-0123456789", NextKey = "the-second-key-of-the-tests-9876543210";
    private const long Minute = 60_000, Hour = 60 * Minute, Day = 24 * Hour;
    private readonly MemoryStorage _storage = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _storage.Dispose();

    [Theory, Slow]
    [InlineData(1, 30, 8, 1 << 20)]
    [InlineData(2, 3, 8, 1 << 20)]
    [InlineData(3, 200, 8, 1_000)]
    [InlineData(4, 2_000, 3_000, 100_000)]
    public async Task EveryCut_IsRestored_OverBasesPacksAndTakeovers(int seed, int keys, int valueBytes, long replayBytes)
    {
        ModelStore store = new(_storage, seed: seed);
        await store.TakeOverAsync();
        store.Change(keys, keys, valueBytes);
        await store.WriteBaseAsync();
        for (int second = 1; second <= 40; second++)
        {
            store.Change(keys / 3, keys, valueBytes);
            await store.CutAsync(laterChanges: second % 3);
            if (second % 7 == 0) await store.KeepAsync();
            if (second % 11 == 0) await store.TakeOverAsync();
            if (second % 17 == 0) await store.WriteBaseAsync();
        }

        Assert.Contains(_storage.Objects.Keys, static name => name.StartsWith(ObjectName.Packs, StringComparison.Ordinal));
        foreach ((long timeMs, var items) in store.Cuts)
            Assert.Equal(items, await ModelStore.RestoreAsync(_storage, timeMs + (timeMs / 1000 % 2 * 999), replayBytes: replayBytes));
        ArchiveCheck check = await CheckAsync();
        Assert.Empty(check.Problems);
        Assert.Equal(2, check.Comparisons);
    }

    [Fact]
    public async Task Packs_OfASmallNode_StayWithinItsLimit_AndRestore()
    {
        const int objectBytes = 64 << 10;
        ModelStore store = new(_storage) { Objects = new(_storage, new ArchiveKeys(null)) { ObjectBytes = objectBytes } };
        await store.TakeOverAsync();
        await store.WriteBaseAsync();
        for (int second = 0; second < 40; second++)
        {
            store.Change(20, valueBytes: 1_000);
            await store.CutAsync();
        }

        await store.KeepAsync();
        await store.KeepAsync();
        string[] packs = [.. _storage.Objects.Keys.Where(static name => name.StartsWith(ObjectName.Packs, StringComparison.Ordinal))];
        Assert.True(packs.Length > 1);
        Assert.All(packs, name => Assert.InRange(_storage.Objects[name].Length, 1, objectBytes));
        Assert.Equal(store.Cuts.Last().Value, await ModelStore.RestoreAsync(_storage, null));
    }

    [Fact]
    public async Task Times_BeforeTheFirstBase_InAGap_AndAfterTheEnd_AreRefused()
    {
        ModelStore store = new(_storage);
        await store.TakeOverAsync();
        await store.CutAsync();
        await store.WriteBaseAsync();
        await store.CutAsync(Minute);
        long endOfRun = store.NowMs;
        await store.TakeOverAsync(hasGap: true);
        store.Change(10);
        await store.CutAsync(Hour);
        Assert.Equal(store.Cuts[endOfRun], await ModelStore.RestoreAsync(_storage, null));
        Assert.Contains("have no base", Assert.Single((await (await OpenAsync()).SummarizeAsync(Cancel)).Problems));
        await store.WriteBaseAsync();

        // A change waits for a minute, because a group has no leader.
        store.Change(10);
        await store.CutAsync(Minute);
        Assert.Equal(store.Cuts[ModelStore.StartMs + 2_000], await ModelStore.RestoreAsync(_storage, endOfRun - 1));
        foreach (long timeMs in (long[])[ModelStore.StartMs + 1_500, endOfRun + Minute, endOfRun + Hour, store.NowMs - 9_000,
            store.NowMs + 1_000])
        {
            ArchiveException refusal = await Assert.ThrowsAsync<ArchiveException>(() => ModelStore.RestoreAsync(_storage, timeMs));
            Assert.StartsWith($"The archive does not cover {TimeRange.Format(timeMs)}. It covers 2026-01-01", refusal.Message);
        }

        ArchiveSummary summary = await (await OpenAsync()).SummarizeAsync(Cancel);
        Assert.Equal(
            [new(ModelStore.StartMs + 2_000, endOfRun), new(store.NowMs - Minute, store.NowMs - Minute),
                new TimeRange(store.NowMs, store.NowMs)],
            summary.Times);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(Key)]
    public async Task EachDamagedOrMissingObject_IsNamed_AndNeverRestored(string? key)
    {
        ModelStore store = await FillAsync(key);
        (long timeMs, var expected) = store.Cuts.Last();
        ArchiveListing listing = await ArchiveListing.ReadAsync(_storage, Cancel);
        string[] parts = [.. await _storage.ListAsync(ObjectName.Data, Cancel)];
        foreach (string name in listing.Log.Concat(listing.Bases).Select(static name => name.Text).Concat(parts))
        {
            byte[] whole = _storage.Objects[name];
            byte[]?[] faults = [null, [], whole[..^1], _storage.Objects[parts[name == parts[0] ? 1 : 0]], .. Flips(whole)];
            foreach (byte[]? fault in faults)
            {
                if (fault is null) _storage.Objects.TryRemove(name, out _);
                else _storage.Objects[name] = fault;
                Exception? error = await Record.ExceptionAsync(
                    async () => Assert.Equal(expected, await ModelStore.RestoreAsync(_storage, timeMs, key)));
                Assert.True(error is null or ArchiveException, $"{name}: {error}");

                // Nothing names a base or the newest segment, so only their absence goes unnoticed.
                if (fault is null && (name.StartsWith(ObjectName.Bases, StringComparison.Ordinal) || name == listing.Log[^1].Text))
                    continue;
                Assert.Contains((await CheckAsync(key)).Problems, problem => problem.Contains(name, StringComparison.Ordinal)
                    || (fault is null && problem.Contains("pack/", StringComparison.Ordinal)));
            }

            _storage.Objects[name] = whole;
        }

        static IEnumerable<byte[]> Flips(byte[] whole) => Enumerable.Range(0, 8).Select(i =>
        {
            byte[] bytes = [.. whole];
            bytes[i == 0 ? 20 : (whole.Length * i / 7) - 1] ^= 1;
            return bytes;
        });
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(5, 2)]
    public async Task TimeWithoutAWriter_IsCovered_OnlyIfNothingHasChanged(int changes, int ranges)
    {
        ModelStore store = new(_storage);
        await store.TakeOverAsync();
        await store.WriteBaseAsync();
        store.NowMs += Hour;
        await store.TakeOverAsync();
        store.Change(changes);
        await store.CutAsync();
        Assert.Equal(ranges, (await (await OpenAsync()).SummarizeAsync(Cancel)).Times.Length);
    }

    [Fact]
    public async Task DamagedBase_IsReplacedByAnEarlierOne_WithAWarning_AndANewOneIsWritten()
    {
        ModelStore store = await FillAsync(null);
        string part = _storage.Objects.Keys.Where(static name => name.StartsWith(ObjectName.Data, StringComparison.Ordinal)).Max()!;
        _storage.Objects.TryRemove(part, out _);
        RestorePoint point = await (await OpenAsync()).FindAsync(null, Cancel);
        List<string> warnings = [];
        point.Warn = warnings.Add;
        Assert.Equal(store.Cuts.Last().Value, await ModelStore.ReadAsync(point));
        Assert.Contains(part, Assert.Single(warnings));
        Assert.True(await store.KeepAsync());
        Assert.False(await store.KeepAsync());
    }

    [Fact]
    public async Task Segments_ThatArePackedDuringARestore_AreReadFromThePack()
    {
        ModelStore store = new(_storage);
        await store.TakeOverAsync();
        await store.WriteBaseAsync();
        store.Change(300, keys: 100, valueBytes: 1_000);
        await store.CutAsync();
        var expected = store.Cuts.Last().Value;
        ArchiveReader reader = await OpenAsync();
        RestorePoint point = await reader.FindAsync(null, Cancel);
        reader.Objects.Forget(static _ => true);
        await store.CutAsync();
        await store.KeepAsync();
        await store.KeepAsync();
        Assert.False(_storage.Objects.ContainsKey(ObjectName.OfSegment(3).Text));
        Assert.Equal(expected, await ModelStore.ReadAsync(point));
    }

    [Fact]
    public async Task Key_HidesNamesAndValues_AndCanBeChanged()
    {
        ModelStore store = await FillAsync(Key);
        Assert.DoesNotContain(_storage.Objects.Values, static bytes => bytes.AsSpan().IndexOf("secret/"u8) >= 0);
        store.Objects = new ArchiveObjects(_storage, new ArchiveKeys($"{NextKey},{Key}"));
        await store.TakeOverAsync();
        store.Change(10);
        await store.CutAsync();
        Assert.Equal(store.Cuts.Last().Value, await ModelStore.RestoreAsync(_storage, null, $"{Key}\r\n{NextKey}\r\n"));
        foreach (string? wrong in (string?[])[null, Key, NextKey])
            Assert.Contains(
                "is encrypted", (await Assert.ThrowsAsync<ArchiveException>(() => ModelStore.RestoreAsync(_storage, null, wrong))).Message);
        Assert.Contains("32 random characters", Assert.Throws<ArchiveException>(static () => new ArchiveKeys("")).Message);
    }

    [Fact]
    public async Task Retention_KeepsEveryTimeOfItsWindow_AndDeletesTheRest_OnlyWhileTheClocksAgree()
    {
        ModelStore store = new(_storage);
        await store.TakeOverAsync();
        await store.WriteBaseAsync();
        for (int hour = 0; hour < 12 * 24; hour++)
        {
            await store.CutAsync(Hour);
            store.Change(2);
            await store.CutAsync();
            await store.KeepAsync(clocksAgree: hour >= 10 * 24);
            if (hour == (10 * 24) - 1) Assert.NotNull(await ModelStore.RestoreAsync(_storage, store.Cuts.First().Key));
        }

        ArchiveSummary summary = await (await OpenAsync()).SummarizeAsync(Cancel);
        Assert.InRange(store.NowMs - Assert.Single(summary.Times).FromMs, 7 * Day, (8 * Day) + Hour);
        Assert.Empty((await CheckAsync()).Problems);
        Assert.InRange(_storage.Objects.Count, 7 * 24, (8 * 24) + 40);
        Assert.True(_storage.Objects.ContainsKey(ObjectName.OfSegment(1).Text), "A takeover segment is never deleted.");
    }

    [Fact]
    public async Task Base_WithADateInThePast_ExpiresNoEarlierOne()
    {
        ModelStore store = await FillAsync(null);
        (long first, long now) = (store.Cuts.First().Key, store.NowMs);
        store.NowMs -= 1_000 * Day;
        await store.WriteBaseAsync();
        store.NowMs = now;
        await store.WriteBaseAsync();
        await store.KeepAsync();
        Assert.Equal(store.Cuts[first], await ModelStore.RestoreAsync(_storage, first));
    }

    [Theory, Slow]
    [InlineData(ChangeCollector.IdleCutEveryMs, 60, 2_000)]
    [InlineData(ChangeCollector.CutEveryMs, Upkeep.PackSegments, 100_000)]
    public async Task Requests_OfADay_StayWithinTheirBudget(int cutEveryMs, int cutsOfARound, int budget)
    {
        ModelStore store = new(_storage);
        await store.TakeOverAsync();
        await store.WriteBaseAsync();
        const int rounds = 24;
        _storage.Requests = 0;
        for (int cut = 1; cut <= rounds * cutsOfARound; cut++)
        {
            if (cutEveryMs == ChangeCollector.CutEveryMs) store.Change(1);
            await store.CutAsync(cutEveryMs);
            if (cut % cutsOfARound == 0) await store.KeepAsync();
        }

        long requests = _storage.Requests * Day / ((long)rounds * cutsOfARound * cutEveryMs);
        TestContext.Current.TestOutputHelper!.WriteLine($"{requests} requests a day");
        Assert.InRange(requests, Day / cutEveryMs, budget);
    }

    [Fact]
    public async Task Storage_ThatIgnoresTheCondition_IsRefused()
    {
        using MemoryStorage careless = new() { Overwrites = true };
        Assert.Contains(
            "If-None-Match", (await Assert.ThrowsAsync<ArchiveException>(() => new ModelStore(careless).TakeOverAsync())).Message);
    }

    [Fact]
    public void PendingOperations_AreExecutedInOrder_WithTheirLifetimes()
    {
        byte[] a = [.. "a"u8], b = [.. "b"u8], c = [.. "c"u8], d = [.. "d"u8];
        byte[] body = TransactionCodec.Encode([], [
            Clerk.Do.Increment(a, 5), Clerk.Do.Delete(b), Clerk.Do.Put(c, "x"u8.ToArray(), TimeSpan.FromSeconds(9)),
            Clerk.Do.Append(c, "y"u8.ToArray()),
            Clerk.Do.Get(d),
        ], []);
        ShardReplay replay = new(new Cut([10], [new PendingOperations(0, body)]) { TimeMs = 1_000 }, 0, KeyRange.All, 1 << 20);
        Assert.Equal(4, replay.Complete().Length);
        Change stored = new(0, ChangeKind.Put, 7, a, "37"u8.ToArray(), 5_000);
        Assert.Equal(("42", 11L, 5_000L), Describe(replay.Execute(a, stored)));
        Assert.Null(replay.Execute(b, stored));
        Assert.Equal(("xy", 14L, 10_000L), Describe(replay.Execute(c, null)));
        Assert.Equal(stored, replay.Execute(d, stored));

        static (string, long, long) Describe(Change? item) =>
            (System.Text.Encoding.ASCII.GetString(item!.Value.Value.Span), item.Value.Revision, item.Value.EndMs);
    }

    [Fact]
    public async Task Fixture_OfFormat1_IsRestored()
    {
        string folder = Path.Combine(AppContext.BaseDirectory, "Fixtures", "format-1"), keys = Path.Combine(folder, "keys.json");
        using FolderStorage storage = new(folder);
        if (!File.Exists(keys))
        {
            ModelStore store = await FillAsync(null);
            store.Objects = new ArchiveObjects(_storage, new ArchiveKeys(Key));
            await store.TakeOverAsync();
            store.Change(10);
            await store.CutAsync();
            foreach ((string name, byte[] bytes) in _storage.Objects) await storage.CreateAsync(name, bytes, Cancel);
            await File.WriteAllTextAsync(keys, JsonSerializer.Serialize(store.Cuts), Cancel);
            Assert.Fail($"The fixture was written to {folder}. Copy it into the project.");
        }

        var cuts = JsonSerializer.Deserialize<Dictionary<long, Dictionary<string, ModelStore.Item>>>(
            await File.ReadAllTextAsync(keys, Cancel))!;
        Assert.NotEmpty(cuts);
        foreach ((long timeMs, var items) in cuts) Assert.Equal(items.ToList(), await ModelStore.RestoreAsync(storage, timeMs, Key));
    }

    private Task<ArchiveReader> OpenAsync(string? key = null) => ArchiveReader.OpenAsync(new(_storage, new ArchiveKeys(key)), Cancel);

    private async Task<ArchiveCheck> CheckAsync(string? key = null)
    {
        ArchiveCheck check = new(await OpenAsync(key), static (_, _) => { });
        await check.RunAsync(Cancel);
        return check;
    }

    // Two bases, two packs, and two segments that are in none.
    private async Task<ModelStore> FillAsync(string? key)
    {
        ModelStore store = new(_storage, key);
        await store.TakeOverAsync();
        for (int round = 0; round < 2; round++)
        {
            store.Change(20);
            await store.WriteBaseAsync();
            store.Change(10);
            await store.CutAsync();
            await store.CutAsync();
            await store.KeepAsync();
        }

        await new Upkeep(store.Objects, TimeSpan.FromDays(7))
            .DeleteAsync(await ArchiveListing.ReadAsync(_storage, Cancel), store.NowMs, Cancel);
        store.Change(10);
        await store.CutAsync();
        return store;
    }
}
