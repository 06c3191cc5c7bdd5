using Quorleans.Simulation;
using static Quorleans.Runs.Tests.Fixture;

namespace Quorleans.Runs.Tests;

/// <summary>The reads, memory, handles and files that runs use.</summary>
public sealed class ResourceTests
{
    private readonly SimulatedDisk _disk = new(1);

    [Fact]
    public void OpeningRunsCursorsAndMerges_TouchesNoDisk()
    {
        using RunStore first = Store(_disk);
        RunInfo info = Write(first, Mixed(50))[0].Info;
        _disk.CrashAt(_disk.Operations, CrashMoment.Before);
        Assert.Throws<SimulatedCrashException>(_disk.SyncDirectory);

        using RunStore store = Store(_disk);
        Run[] runs = [store.Open(info)];
        RunCursor.Forward(runs).Dispose();
        new RunMerge("g1", runs, new MergePlan(0, 1, IsWhole: true)).Dispose();
        runs[0].Release();
        Assert.True(store.HasUnused);
    }

    [Fact]
    public void Head_IsRead_WithoutTheLargeValue()
    {
        using RunStore store = Store(_disk, new RunOptions());
        Entries entries = Empty();
        for (int i = 0; i < 300; i++) entries[$"key{i:d3}"] = new Entry(new string('v', 10_000), i + 1);
        Run[] runs = Write(store, RunFormat.Plain, entries);
        UInt128 hash = Hash("key007"u8, Bytes(new string('v', 10_000)), 8);

        Assert.Equal(new RunItem(false, 8, false, 10_000, null, hash), Run.Find(runs, "key007"u8, withValue: false));
        Assert.InRange(_disk.BytesRead, 1, 5000);
        using var cursor = RunCursor.Forward(runs, "key007"u8);
        Assert.True(cursor.MoveNext() && cursor.Hash == hash);
        while (cursor.MoveNext()) Assert.Equal(10_000, cursor.Length);
        Assert.InRange(_disk.BytesRead, 1, 20_000);
    }

    [Theory]
    [InlineData(64, 0)]
    [InlineData(1024, 0)]
    [InlineData(4096, 0)]
    [InlineData(1024, 60)]
    public void ColdKey_TakesAtMostEightBytesOfCache(int valueBytes, int sharedByNeighbours)
    {
        const int Count = 6000;
        using RunStore store = Store(_disk, new RunOptions());
        byte[] Key(int i) => Bytes($"$grains/shop/cart/{i / 3 * 7919:d9}/{new string('s', sharedByNeighbours)}{i % 3}/state");
        using RunFileWriter writer = store.Create("g1");
        writer.Begin(0, Count);
        byte[] value = new byte[valueBytes];
        for (int i = 0; i < Count; i++) writer.Add(Key(i), value, i + 1);
        writer.End();
        Run[] runs = writer.Commit();

        // Seeking caches each index page on its way.
        for (int i = 0; i < Count; i += 20)
        {
            using var cursor = RunCursor.Forward(runs, Key(i));
            Assert.True(cursor.MoveNext());
        }

        Assert.InRange(store.Cache.IndexBytes, Count * 10 / 8, Count * 8);
    }

    [Fact]
    public void Lookups_ReadOneBlockForAKey_AndHardlyAnyForMissingKeys()
    {
        using RunStore store = Store(_disk, new RunOptions());
        Run[] runs = Write(store, Mixed(5000, stride: 2));
        for (int i = 1; i < 10_000; i += 2) Assert.Null(Find(runs, $"key{i:d4}"));
        Assert.InRange(store.Handles.Reads, 1, 100);

        long before = store.Handles.Reads;
        for (int i = 0; i < 10; i++) Assert.NotNull(Find(runs, "key5000"));
        Assert.InRange(store.Handles.Reads - before, 0, 2);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ShortScan_ReadsOnlyRunsOfItsRange_AndNothingWhenRepeated(bool backward)
    {
        using RunStore store = Store(_disk, new RunOptions());
        Run[] runs = Write(store, Mixed(100), Mixed(1000));
        Assert.Equal((0, 0, 0L), (Scan("a", "key0000"), Scan("key1", "z"), store.Handles.Reads));
        Assert.Equal((10, 2L), (Scan("key0990", "key1"), store.Handles.Reads));
        Assert.Equal((10, 2L), (Scan("key0990", "key1"), store.Handles.Reads));

        // Without bounds in the description, the index spares the data block.
        runs = Write(store, RunFormat.Plain, Mixed(1000));
        Assert.Equal((0, 3L), (Scan("a", "b"), store.Handles.Reads));

        int Scan(string from, string to) => Drain(RunCursor.Within(runs, Bytes(from), Bytes(to), backward)).Count;
    }

    [Fact]
    public void DataBlocks_DisplaceNoIndexPages()
    {
        using RunStore store = Store(_disk, new RunOptions { CacheBytes = 64 << 10 });
        Run[] runs = Write(store, Mixed(9000));
        for (int i = 0; i < 9000; i += 100) Assert.NotNull(Find(runs, $"key{i:d4}"));
        long indexes = store.Cache.IndexBytes;
        for (int i = 0; i < 9000; i += 100) Drain(RunCursor.Within(runs, Bytes($"key{i:d4}"), Bytes($"key{i + 1:d4}"), backward: false));

        Assert.Equal(indexes, store.Cache.IndexBytes);
        Assert.InRange(store.Cache.Bytes, 56 << 10, 64 << 10);
    }

    [Fact]
    public void Cache_Shrinks_WithItsCapacityAndWithReleasedRuns()
    {
        using RunStore store = Store(_disk, Tiny with { CacheBytes = 1 << 20 });
        Run[] runs = Write(store, Mixed(300));
        Assert.All(Mixed(300), pair => Assert.Equal(pair.Value, Find(runs, pair.Key)));
        Assert.True(store.Cache.Bytes > 5000);

        store.Cache.Capacity = 1000;
        Assert.InRange(store.Cache.Bytes, 1, 1000);
        runs[0].Release();
        Assert.Equal(0, store.Cache.Bytes);
    }

    [Fact]
    public void MergeAndScrub_WorkInSteps_WithLargeReadsAndNoCache()
    {
        using RunStore store = Store(_disk, new RunOptions());
        Entries entries = Empty();
        for (int i = 0; i < 4000; i++) entries[$"key{i:d4}"] = new Entry(new string('v', 1000), i + 1);
        Run[] runs = Write(store, RunFormat.Plain, entries);
        using var merge = new RunMerge("g1", runs, new MergePlan(0, 1, IsWhole: true));
        using var scrub = new RunScrub(runs[0]);

        Assert.Null(merge.Step(100_000));
        Assert.False(scrub.Step(100_000));
        Assert.All([merge.BytesPassed, scrub.BytesPassed], passed => Assert.InRange(passed, 100_000, 110_000));
        Assert.Equal(4000, merge.Finish(TestContext.Current.CancellationToken).Info.Items);
        Assert.True(scrub.Step(long.MaxValue));
        Assert.InRange(store.Handles.Reads, 1, 70);
        Assert.Equal(0, store.Cache.Bytes);
    }

    [Fact]
    public void Writer_AllocatesNothingForEachKey()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("quorleans-runs-");
        try
        {
            using RunStore store = Store(new Raft.Storage.LocalDisk(folder.FullName), new RunOptions());
            using RunFileWriter writer = store.Create("g1");
            byte[] key = new byte[4];
            long before = GC.GetAllocatedBytesForCurrentThread();
            writer.Begin(0, 1);
            for (int i = 0; i < 500_000; i++)
            {
                System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(key, i);
                writer.Add(key, key, 1);
            }

            writer.End();
            Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 200_000);
            Assert.Equal(key, Run.Find(writer.Commit(), key, withValue: true)?.Value);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public void CancelledMerge_LeavesNoFileAndNoReference()
    {
        using RunStore store = Store(_disk);
        Run[] runs = Write(store, Mixed(100));
        using (var merge = new RunMerge("g1", runs, new MergePlan(0, 1, IsWhole: true)))
        {
            Assert.Null(merge.Step(500));
            Assert.Equal(2, _disk.List().Count);
            Assert.Throws<OperationCanceledException>(() => merge.Finish(new CancellationToken(canceled: true)));
        }

        Assert.Single(_disk.List());
        runs[0].Release();
        Assert.Equal(1, store.DeleteUnused());
    }

    [Fact]
    public void SharedFile_IsDeleted_OnlyAfterItsLastRunAndCursor()
    {
        using RunStore store = Store(_disk);
        Run[] runs = Write(store, Mixed(5), Mixed(50));
        var cursor = RunCursor.Forward([runs[1]]);
        Release(runs);
        Assert.Equal((0, 0), (store.DeleteUnused(), store.DeleteUnknown()));

        AssertSame(Mixed(50), Drain(cursor));
        Assert.Equal((1, 0, 0), (store.DeleteUnused(), _disk.List().Count, store.Handles.Count));
        Assert.Throws<ObjectDisposedException>(runs[0].AddReference);
        Assert.Throws<ObjectDisposedException>(runs[0].Release);
        Assert.Throws<ObjectDisposedException>(() => Find(runs, "key0001"));
    }

    [Fact]
    public void DeleteUnknown_Spares_OtherOwnersOtherFilesAndWriters()
    {
        string[] spared = ["run-g1-1-0000000000000007", "run-notes", "snapshot-g1-0000000000000001"];
        foreach (string name in spared.Append("run-g1-0000000000000003")) _disk.Create(name).Dispose();
        using RunStore store = Store(_disk);
        using RunFileWriter writer = store.Create("g1");

        Assert.Equal(1, store.DeleteUnknown("g1"));
        Assert.Equal(["run-g1-0000000000000008", .. spared], _disk.List());
    }

    [Fact]
    public void Writer_CannotCommit_AfterAKeyOutOfOrder()
    {
        using RunStore store = Store(_disk);
        using RunFileWriter writer = store.Create("g1");
        writer.Begin(0, 2);
        writer.Add("a"u8, "1"u8, 1);

        Assert.Throws<ArgumentException>(() => writer.AddMark("a"u8, 2));
        Assert.Throws<InvalidOperationException>(writer.End);
        Assert.Throws<InvalidOperationException>(writer.Commit);
    }

    [Fact]
    public void Lookups_AreRight_OnManyThreadsWithFewHandlesAndPages()
    {
        using RunStore store = Store(_disk, Tiny with { MaxOpenFiles = 2 });
        Entries entries = Mixed(200);
        Run[] runs = [.. Enumerable.Range(0, 8).Select(_ => Write(store, entries)[0])];

        Parallel.For(0, 32, i =>
        {
            Run run = runs[i % runs.Length].AddReference();
            Assert.All(entries, pair => Assert.Equal(pair.Value, Find([run], pair.Key)));
            run.Release();
        });

        Assert.InRange(store.Handles.Count, 1, 2);
        Release(runs);
        Assert.Equal((0L, 8), (store.Cache.Bytes, store.DeleteUnused()));
    }
}
