using System.Globalization;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using Quorleans.Simulation;
using Quorleans.Tests.Shared;
using static System.Text.Encoding;
using static Quorleans.KeyValue.Tests.ColdStore;
using static Quorleans.KeyValue.Tests.TestStore;

namespace Quorleans.KeyValue.Tests;

/// <summary>The cost of scans, counts, captures and watches on items that are only on disk.</summary>
[Slow]
public sealed partial class ColdRangeTests : IDisposable
{
    private static readonly ShardFunction Shards = ShardFunction.HashTag(4);
    private static readonly int[] All = [0, 1, 2, 3];
    private readonly TestStore _memory = new(shardFunction: Shards);
    private readonly ColdStore _cold = new(static () => new KeyValueStateMachine(Shards, KeyValueLimits.Default));
    private long _sequence;

    public ColdRangeTests() => _memory.Applied = (entry, _) => _cold.Apply(entry);

    public void Dispose() => _cold.Dispose();

    [Fact]
    public void Count_EndsAfterItsWork_AndContinuesFromItsPosition()
    {
        Fill("a/", 500, 1000);
        Fill("b/", 10, 1000);
        Freeze();
        ItemCapture capture = _cold.Machine.CaptureItems();
        KeyRange range = KeyRange.OfPrefix("a/"u8);
        List<long> counts = [];
        for (byte[]? next = range.From.ToArray(); next is not null;)
            counts.Add(capture.Count(All, new KeyRange(next, range.To), 100_000, out next));
        Assert.Equal(500, counts.Sum());
        Assert.All(counts, static count => Assert.InRange(count, 1, 100));
    }

    [Fact]
    public void CountOfAllKeys_ReadsNothing_AlsoIfKeysExpire()
    {
        Fill("a/", 100, 1000);
        for (int i = 0; i < 20; i++) _memory.Apply1(1, Of(OperationKind.PutExpiring, ++_sequence, Key("e/", i), "v", 100_000));
        Freeze();
        long read = _cold.Disk.BytesRead;
        Assert.Equal(120, _cold.Machine.CaptureItems().Count(All, KeyRange.All));
        Assert.Equal(read, _cold.Disk.BytesRead);
    }

    [Fact]
    public void PageOfKeys_EndsAfterItsWork()
    {
        Fill("a/", 1100, 16 << 10);
        _memory.Machine.CaptureItems().Read(All, KeyRange.All, isReverse: false, hasValues: false, 1 << 20, out bool isEnd);
        Assert.False(isEnd);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Scan_SkipsNoMarksOutsideItsRange(bool areMarksStored)
    {
        FillWithMarks(areMarksStored);
        ItemCapture capture = _cold.Machine.CaptureItems();
        long read = _cold.Disk.BytesRead;
        Assert.Equal(10, Scan("a/"));
        Assert.Equal(10, capture.Count(All, KeyRange.OfPrefix("a/"u8)));
        Assert.NotEmpty(capture.Read(All, KeyRange.OfPrefix("c/"u8), isReverse: true, hasValues: false, 1000, out _));
        long bounded = _cold.Disk.BytesRead - read;
        Assert.Equal(0, Scan("b/"));
        Assert.InRange(bounded, 1, (_cold.Disk.BytesRead - read - bounded) / 2);
        Assert.Equal(20 + 100, Scan(""));
    }

    [Fact]
    public void MarksThatScansKeepSkipping_AreMergedAway()
    {
        FillWithMarks(areStored: true);
        _cold.MergeAll();
        Assert.Equal(4000, Marks());
        for (int i = 0; i < 60; i++)
        {
            // Scans skip the marks again after each checkpoint of their shard.
            Assert.Equal(0, Scan("b/"));
            Fill("e/", 20, 10);
            _cold.Checkpoint();
        }

        _cold.MergeAll();
        Assert.Equal(0, Marks());
        Assert.Equal(20 + 100 + 20, Scan(""));
    }

    [Fact]
    public void FullDisk_MergesNothingThatACaptureKeeps()
    {
        Fill("a/", 400, 1000);
        Freeze();
        ItemCapture capture = _cold.Machine.CaptureItems();
        Remove("a/", 300);
        Freeze();
        using (IMerge? useless = _cold.Files.BeginMerge(long.MaxValue, isSending: false, isShortOfSpace: true)) Assert.Null(useless);

        capture.Release();
        using IMerge? merge = _cold.Files.BeginMerge(long.MaxValue, isSending: false, isShortOfSpace: true);
        Assert.NotNull(merge);
    }

    [Fact]
    public void CapturesOfDifferentCachedItems_AreAllCounted()
    {
        foreach (string prefix in (string[])["a/", "b/"])
        {
            Fill(prefix, 100, 10_000);
            _cold.Checkpoint();
            _cold.Machine.CaptureItems();
            _cold.EvictAll();
        }

        Assert.InRange(_cold.Machine.PinnedBytes, 2_000_000, 2_200_000);
    }

    [Fact]
    public void WatchState_IsAnsweredWithoutTheDisk_FromPagesThatWereReadAhead()
    {
        Fill("a/", 200, 1000);
        Freeze();
        WatchDesk desk = new(All.Length, 1 << 20);
        List<ShardPosition> open = [.. All.Select(static shard => new ShardPosition(new ShardId(shard), PositionKind.State, 0))];
        List<string> keys = [];
        for (uint turn = 0; open.Count > 0; turn++)
        {
            Assert.InRange(turn, 0u, 100u);
            byte[] encoded = ChangesRequest.Encode(20_000, KeyRanges.Of([KeyRange.OfPrefix("a/"u8)]), [.. open]);
            Assert.False(ChangesRequest.Read(encoded, All.Length, out ChangesRequest? request).IsError);
            ShardHeads heads = _cold.Machine.ReadHeads(withState: true);
            Assert.True(heads.IsPartial);
            StatePage.ReadAhead(request!, [heads], turn);
            ChangesAnswerReader answer = new(OnLoop(() => desk.Answer(request!, [heads])));
            heads.Release();
            while (answer.TryReadPart(out ShardId shard))
            {
                int at = open.FindIndex(position => position.Shard == shard);
                while (answer.TryReadChange(out ShardChange change))
                {
                    keys.Add(UTF8.GetString(change.Key.Span));
                    open[at] = open[at] with { LastKey = change.Key };
                }

                ChangesEnd end = answer.End();
                if (end.HasMore) open[at] = open[at] with { Revision = end.To };
                else open.RemoveAt(at);
            }
        }

        Assert.Equal(Enumerable.Range(0, 200).Select(static i => Key("a/", i)), keys.Order(StringComparer.Ordinal));
    }

    private static string Key(string prefix, int i) => string.Create(CultureInfo.InvariantCulture, $"{prefix}{i:00000}");

    /// <summary>Leaves the marks of b/ between a/ and c/. The keys of d/ are so large that the sizes call for no merge.</summary>
    private void FillWithMarks(bool areStored)
    {
        Fill("a/", 10, 10);
        Fill("b/", 4000, 500);
        Fill("c/", 10, 10);
        Fill("d/", 100, 100_000);
        Freeze();
        Remove("b/", 4000);
        if (!areStored) return;
        _cold.Checkpoint();
        _cold.Restart(UnsyncedFate.Lost);
    }

    private int Scan(string prefix)
    {
        int count = 0;
        for (ReadOnlyMemory<byte>? after = ReadOnlyMemory<byte>.Empty; after is { } position;)
        {
            ReadBatchBuilder builder = new(KeyValueLimits.Default);
            builder.Begin();
            builder.TryAdd(ReadOperation.Scan(UTF8.GetBytes(prefix), default, default, position, 1000));
            OperationResult page = TestStore.Read(_cold.Query(builder.ToArray()))[0];
            (count, after) = (count + page.Items.Count, page.Continuation);
        }

        return count;
    }

    private void Fill(string prefix, int count, int valueBytes)
    {
        foreach (int[] keys in Enumerable.Range(0, count).Chunk(Math.Min(100, 200_000 / valueBytes)))
            _memory.Apply(1, [.. keys.Select(i => Put(++_sequence, Key(prefix, i), Filler.Text(i, valueBytes), floor: _sequence - 1))]);
    }

    private void Remove(string prefix, int count)
    {
        foreach (int[] keys in Enumerable.Range(0, count).Chunk(100))
            _memory.Apply(1, [.. keys.Select(i => Delete(++_sequence, Key(prefix, i)))]);
    }

    private void Freeze()
    {
        _cold.Checkpoint();
        _cold.EvictAll();
    }
}
