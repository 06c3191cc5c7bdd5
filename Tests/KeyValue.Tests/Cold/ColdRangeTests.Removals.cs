using Quorleans.KeyValue.Engine;
using Quorleans.KeyValue.Store;
using Quorleans.Simulation;
using Quorleans.Tests.Shared;
using static System.Text.Encoding;
using static Quorleans.KeyValue.Tests.TestStore;

namespace Quorleans.KeyValue.Tests;

// Scans over removed keys.
public sealed partial class ColdRangeTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void RemovedKeys_AreSkippedOnce_InEitherDirection(bool areMarksStored, bool isReverse)
    {
        FillWithMarks(areMarksStored);
        ItemCapture capture = _cold.Machine.CaptureItems();
        capture.Read(All, KeyRange.OfPrefix("b/"u8), isReverse, hasValues: false, 1000, out _);
        Assert.Equal(4000, Skipped());

        _memory.Apply1(1, Put(++_sequence, Key("b/", 2000), "again"));
        long read = _cold.Disk.BytesRead;
        Assert.Equal(1, Scan("b/"));
        Assert.Equal(read, _cold.Disk.BytesRead);
        Assert.Equal(20 + 100 + 1, Scan(""));
        capture.Read(All, KeyRange.All, isReverse: true, hasValues: false, 1 << 20, out _);
        Assert.Equal(4000, Skipped());
    }

    [Fact]
    public void RemovalsInAClone_HideNothingFromTheLiveShard()
    {
        Fill("{q}", 100, 10);
        Freeze();
        Shard clone = _cold.Machine.State.Shards[Shards.Of("{q}"u8).Value].Clone();
        for (int i = 0; i < 100; i++) Assert.True(clone.KeySpace.Remove(UTF8.GetBytes(Key("{q}", i))));
        using (CursorScope scope = new()) Assert.True(clone.Cache.Seek([], inclusive: true, scope).IsEnd);

        Fill("{q}later", 200, 10);
        Assert.Equal(300, Scan("{q}"));
    }

    [Fact]
    public void Captures_SeeTheirOwnKeys_WhateverOtherScansHaveSkipped()
    {
        Random random = new(1);
        List<(ItemCapture Expected, ItemCapture Actual)> captures = [];
        Fill("z", 40, 10_000);
        for (int step = 0; step < Depth.Of(1800); step++)
        {
            bool removes = random.Next(2) == 0;
            foreach (int[] keys in Enumerable.Range(random.Next(700), 1 + random.Next(random.Next(300))).Chunk(100))
                _memory.Apply(1, [.. keys.Select(i => Change(Name(i), removes))]);
            if (random.Next(12) == 0) Freeze();
            if (random.Next(30) == 0) _cold.MergeAll();
            captures.Add((_memory.Machine.CaptureItems(), _cold.Machine.CaptureItems()));
            for (int i = 0; i < 6; i++)
            {
                (ItemCapture expected, ItemCapture actual) = captures[random.Next(captures.Count)];
                (KeyRange range, bool isReverse, int bytes) = (new(Bound(), Bound()), random.Next(2) == 0, 1 << random.Next(4, 14));
                byte[] items = actual.Read(All, range, isReverse, hasValues: false, bytes, out _);
                Assert.Equal(expected.Read(All, range, isReverse, hasValues: false, bytes, out _), items);
            }

            if (captures.Count < 5) continue;
            captures[0].Expected.Release();
            captures[0].Actual.Release();
            captures.RemoveAt(0);
        }

        // Each odd key directly follows an even one.
        static string Name(int i) => Key(i < 500 ? "a" : "{q}", i / 2) + (i % 2 == 0 ? "" : "\0");

        WriteOperation Change(string key, bool removes) =>
            removes ? Delete(++_sequence, key) : Put(++_sequence, key, "v", floor: _sequence - 1);

        byte[] Bound() => random.Next(3) == 0 ? [] : UTF8.GetBytes(Name(random.Next(1000)));
    }

    [Fact]
    public void DenseMarks_AreMergedAway_WithoutAScan()
    {
        Fill("{q}large", 5, 100_000);
        Freeze();
        Fill("{q}", 10_000, 1);
        Remove("{q}", 10_000);
        _cold.Checkpoint();
        _cold.Restart(UnsyncedFate.Lost);
        Assert.Equal(10_000, Marks());
        _cold.MergeAll();
        Assert.Equal(0, Marks());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void MarksOfATree_AreTestedOnce_UntilTheirLeafChanges(bool isReverse)
    {
        CowTree<bool> tree = new();
        for (int i = 0; i < 20_000; i++) tree.GetOrAdd(UTF8.GetBytes(Key("", i)), out _) = true;
        Assert.Equal((null, 20_000), First(tree));
        Assert.Equal((null, 20_000), First(tree.Clone()));
        Assert.Equal((null, 0), First(tree.Clone()));

        tree.FindForUpdate("12345"u8) = false;
        Assert.True(First(tree.Clone()) is ("12345", <= 64));

        (string? Key, int Tests) First(CowTree<bool> source)
        {
            int tests = 0;
            CowTree<bool>.Cursor cursor = isReverse ? source.SeekBelow([]) : source.Seek([], inclusive: true);
            cursor.SkipMarks(isMark => ++tests > 0 && isMark, isReverse);
            return (cursor.IsEnd ? null : UTF8.GetString(cursor.Key.Span), tests);
        }
    }

    [Fact]
    public void Gaps_AreBounded_AndTheLongestStay()
    {
        KeyGaps gaps = new();
        byte[][] keys = [.. Enumerable.Range(0, 1000).Select(static i => UTF8.GetBytes(Key("", i)))];
        for (int i = 0; i < keys.Length; i++) gaps.Add(new KeyGap(KeyRange.OfKey(keys[i]), 0, i == 3 ? 1000 : 10));
        Assert.NotNull(gaps.Find(keys[3], isBound: false, 0));
        Assert.InRange(keys.Count(key => gaps.Find(key, isBound: false, 0) is not null), 100, 250);
    }

    private long Skipped() => _cold.Files.Current!.Sets.Sum(static set => set.Runs[^1].SkippedMarks);

    private long Marks() => _cold.Files.Current!.Sets.SelectMany(static set => set.Runs).Sum(static run => run.Info.Marks);
}
