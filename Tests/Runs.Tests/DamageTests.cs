using Quorleans.Raft.Storage;
using Quorleans.Simulation;
using static Quorleans.Runs.Tests.Fixture;

namespace Quorleans.Runs.Tests;

public sealed class DamageTests
{
    private readonly SimulatedDisk _disk = new(1);

    [Theory, Slow]
    [InlineData(0x01)]
    [InlineData(0x80)]
    [InlineData(0xff)]
    public void EachFlippedByte_IsDetected_ByEveryReader(byte flip)
    {
        using RunStore store = Store(_disk, Tiny with { CacheBytes = 0 });
        Entries entries = Mixed(64);
        Run[] runs = Write(store, Mixed(3), entries)[1..];
        RunInfo info = runs[0].Info;
        Assert.True(info.Height >= 3, "The run must have blocks of all kinds.");
        for (long at = info.Offset; at < info.Offset + info.Length; at++)
        {
            _disk.Corrupt(info.File, at, flip);
            RunDamagedException error = Assert.Throws<RunDamagedException>(() => RunScrub.Verify(runs[0]));
            Assert.Equal(info.File, error.File);
            Assert.InRange(error.Offset, Math.Max(info.Offset, at - 150), at);
            Assert.Throws<RunDamagedException>(() => Drain(RunCursor.Forward(runs)));
            Assert.Throws<RunDamagedException>(() => Drain(RunCursor.Backward(runs)));
            Assert.Throws<RunDamagedException>(() => Merge(runs, new MergePlan(0, 1, IsWhole: true)));
            using RunStore other = Store(new SimulatedDisk(2));
            Assert.Throws<RunDamagedException>(() => Copy(runs[0], other, 1 + (int)(at % 50)));
            Assert.Empty(other.Disk.List());
            Assert.NotEqual(0, entries.Count(pair => FailsOrFinds(runs, pair.Key, pair.Value)));
            _disk.Corrupt(info.File, at, flip);
        }

        RunScrub.Verify(runs[0]);
        Assert.Equal([info.File], _disk.List());
    }

    [Fact]
    public void IntactBlock_IsRefused_AtAnotherOffset()
    {
        using RunStore store = Store(_disk);
        Entries entries = Empty();
        (entries["a"], entries["b"]) = (new Entry(new string('a', 92), 1), new Entry(new string('b', 92), 2));
        Run[] runs = Write(store, RunFormat.Plain, entries);
        Overwrite(runs[0].Info.File, 100, _disk.ReadAll(runs[0].Info.File).AsSpan(0, 100));

        Assert.Equal(entries["a"], Find(runs, "a"));
        Assert.Equal(100, Assert.Throws<RunDamagedException>(() => Find(runs, "b")).Offset);
    }

    [Fact]
    public void IntactBlocks_AreRefused_InAnotherRun()
    {
        using RunStore store = Store(_disk);
        Run[] runs = [.. Write(store, Mixed(9), Mixed(9)), .. Write(store, Mixed(9))];
        byte[] first = _disk.ReadAll(runs[0].Info.File)[..(int)runs[0].Info.Length];
        foreach (Run run in runs[1..])
        {
            Overwrite(run.Info.File, run.Info.Offset, first);
            Assert.Throws<RunDamagedException>(() => Find([run], "key0001"));
        }
    }

    [Fact]
    public void Lookup_Fails_IfTheFileIsShortOrMissing()
    {
        using RunStore store = Store(_disk);
        Run[] cut = Write(store, Mixed(9)), missing = Write(store, Mixed(9));
        using (IDiskFile file = _disk.Open(cut[0].Info.File)) file.Truncate(file.Length - 1);
        _disk.Delete(missing[0].Info.File);

        string message = Assert.Throws<RunDamagedException>(() => Find(cut, "key0001x")).Message;
        Assert.Contains("ends too early", message, StringComparison.Ordinal);
        Assert.IsType<DiskException>(Assert.Throws<RunDamagedException>(() => Find(missing, "key0001x")).InnerException);
    }

    [Fact]
    public void LackOfHandles_IsNoDamage()
    {
        using RunStore store = Store(_disk);
        Run[] first = Write(store, Mixed(9)), second = Write(store, Mixed(9));
        _disk.FailingOpens = 1;
        Assert.Throws<FileUnavailableException>(() => Find(first, "key0001"));
        Assert.NotNull(Find(first, "key0001"));

        _disk.FailingOpens = 1;
        Assert.NotNull(Find(second, "key0001"));
        Assert.Equal(1, store.Handles.Count);
    }

    [Fact]
    public void Cursor_DoesNotSkipTheDamage_WhenCalledAgain()
    {
        using RunStore store = Store(_disk);
        Run[] runs = Write(store, Mixed(30));
        _disk.Corrupt(runs[0].Info.File, 5, 1);
        using var cursor = RunCursor.Forward(runs);

        Assert.Throws<RunDamagedException>(() => cursor.MoveNext());
        Assert.Throws<InvalidOperationException>(() => cursor.MoveNext());
    }

    [Fact]
    public void Scrub_ReadsTheDisk_AlthoughThePageIsCached()
    {
        using RunStore store = Store(_disk, new RunOptions());
        Run[] runs = Write(store, Mixed(30));
        Assert.NotNull(Find(runs, "key0001"));
        _disk.Corrupt(runs[0].Info.File, runs[0].Info.Length - 1, 1);

        Assert.NotNull(Find(runs, "key0001"));
        Assert.Throws<RunDamagedException>(() => RunScrub.Verify(runs[0]));
    }

    [Fact]
    public void Scrub_Fails_IfCountsOrHashesDiffer()
    {
        using RunStore store = Store(_disk);
        using var otherHash = new RunStore(_disk, Tiny, (_, _, _) => 0, 1);
        RunInfo info = Write(store, Mixed(30))[0].Info;

        Assert.Throws<RunDamagedException>(() => RunScrub.Verify(store.Open(info with { Items = info.Items + 1 })));
        Assert.Throws<RunDamagedException>(() => RunScrub.Verify(otherHash.Open(info)));
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public void Copy_Fails_IfItsLengthDiffers(int difference)
    {
        using RunStore store = Store(_disk);
        RunInfo info = Write(store, Mixed(9))[0].Info;
        byte[] bytes = _disk.ReadAll(info.File);
        Array.Resize(ref bytes, bytes.Length + difference);
        using RunFileWriter writer = store.Create("g2");
        writer.BeginCopy(info);

        Assert.Throws<RunDamagedException>(() =>
        {
            writer.AppendCopy(bytes);
            writer.EndCopy();
        });
        Assert.Throws<InvalidOperationException>(writer.Commit);
    }

    [Fact]
    public void Description_IsRefused_IfCutOffOrOfALaterFormat()
    {
        using RunStore store = Store(_disk);
        byte[] bytes = Write(store, Mixed(9))[0].Info.ToBytes();
        foreach (byte[] bad in Enumerable.Range(0, bytes.Length).Select(length => bytes[..length]).Append([3, .. bytes[1..]]))
        {
            int at = 0;
            Assert.Throws<InvalidDataException>(() => RunInfo.Read(bad, ref at));
        }
    }

    /// <summary>Whether the lookup reports damage. Otherwise its result must be right.</summary>
    private static bool FailsOrFinds(Run[] runs, string key, Entry expected)
    {
        try
        {
            Assert.Equal(expected, Find(runs, key));
            return false;
        }
        catch (RunDamagedException)
        {
            return true;
        }
    }

    private void Overwrite(string name, long offset, ReadOnlySpan<byte> bytes)
    {
        using IDiskFile file = _disk.Open(name);
        file.Write(offset, bytes);
    }
}
