using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using Quorleans.Simulation;
using Quorleans.Tests.Shared;
using static System.Text.Encoding;
using static Quorleans.KeyValue.Tests.ColdStore;
using static Quorleans.KeyValue.Tests.TestStore;

namespace Quorleans.KeyValue.Tests;

/// <summary>A store with files, beside one that keeps everything in memory.</summary>
public sealed class ColdStoreTests : IDisposable
{
    private const int LongBytes = 600_000;
    private static readonly ShardFunction Shards = ShardFunction.HashTag(4);
    private readonly TestStore _memory = new(shardFunction: Shards);
    private readonly ColdStore _cold = NewStore();
    private readonly List<LogEntry> _log = [];
    private long _sequence;

    public ColdStoreTests() => _memory.Applied = (entry, result) =>
    {
        _log.Add(entry);
        Assert.Equal(result.ToArray(), _cold.Apply(entry));
        Assert.Equal(_memory.Machine.Digest, _cold.Machine.Digest);
    };

    public void Dispose() => _cold.Dispose();

    [Theory]
    [InlineData(false, 0, 10)]
    [InlineData(true, 200, 200)]
    public void AbsentKeys_NeedNoFetch_UnlessARunIsDamaged(bool isDamaged, int leastFetches, int mostFetches)
    {
        Fill(0, 1000);
        _cold.Checkpoint();
        _cold.Restart(UnsyncedFate.Lost);

        // No filter is cached yet, which must not count as an answer.
        for (int i = 0; i < 1000; i++) Assert.Equal(Kilobyte(i), Get($"key-{i}"));
        _cold.EvictAll();
        foreach (Run run in _cold.Files.Current!.Sets.SelectMany(static set => set.Runs))
            run.Damage = isDamaged ? run.Damaged(0, "a test says so") : null;

        long before = _cold.Files.Cache.Misses;
        for (int i = 100; i < 300; i++) Assert.Null(Get($"key-{i}-absent"));
        Assert.InRange(_cold.Files.Cache.Misses - before, leastFetches, mostFetches);

        _cold.EvictAll();
        Assert.Equal(0, _cold.Files.Measure().CacheBytes);
    }

    [Fact]
    public void Fetch_HasAPart_AlthoughAFilterHasAnsweredItsKeyMeanwhile()
    {
        Fill(0, 1000);
        _cold.Checkpoint();
        _cold.EvictAll();
        byte[] key = UTF8.GetBytes("key-1-absent");
        ItemCache cache = _cold.Machine.State.Shards[Shards.Of(key).Value].Cache;
        StoredItems stored = cache.Stored!;
        cache.Stored = new LateFilter(stored);

        ReadBatchBuilder twice = new(KeyValueLimits.Default);
        twice.Begin();
        twice.TryAdd(ReadOperation.Get(key));
        twice.TryAdd(ReadOperation.Get(key));
        using IFetch fetch = _cold.Files.Prefetch(twice.ToArray(), FetchPurpose.Query)!;
        cache.Stored = stored;

        Assert.Equal(1, fetch.Parts);
        Read(fetch);
        fetch.Accept();
        Assert.Null(Get("key-1-absent"));
    }

    [Fact]
    public void Checkpoint_WritesOnlyTheChanges()
    {
        Fill(0, 1000);
        _cold.Checkpoint();
        long before = _cold.Engine.Runs.BytesWritten;
        Fill(0, 50);
        _cold.Checkpoint();
        Assert.InRange(_cold.Engine.Runs.BytesWritten - before, 50 * 1024, 50 * 1024 * 1.2);
    }

    [Theory]
    [InlineData(300, false, 2)]
    [InlineData(700, true, 2)]
    [InlineData(700, false, 1)]
    public void Checkpoint_RewritesShardsInMemory_IfHalfOfThemHasChanged(int changed, bool isCold, int runs)
    {
        Fill(0, 1000);
        _cold.Checkpoint();
        if (isCold) _cold.EvictAll();
        Fill(0, changed);
        _cold.BeginCheckpoint(mayRewrite: true);
        _cold.EvictAll();
        _cold.Checkpoint();
        Assert.All(_cold.Files.Current!.Sets, set => Assert.Equal(runs, set.Runs.Length));
        _cold.EvictAll();
        for (int i = 0; i < 1000; i++) Assert.Equal(Kilobyte(i), Get($"key-{i}"));
    }

    [Fact]
    public void Restart_ReadsNoRun_AndKnowsTheSums()
    {
        Fill(0, 1000);
        _cold.Checkpoint();
        long read = _cold.Disk.BytesRead;
        _cold.Restart(UnsyncedFate.Lost);
        Assert.Equal(read, _cold.Disk.BytesRead);
        Assert.Equal(_memory.Machine.Statistics, _cold.Machine.Statistics);
        Assert.Equal(0, _cold.Files.Measure().CacheBytes);
        Assert.Equal(Kilobyte(7), Get("key-7"));
    }

    [Fact]
    public void StoreThatFits_IsLoadedAfterARestart_AndThenReadsNothing()
    {
        Fill(0, 3000);
        _cold.Checkpoint();
        _cold.Restart(UnsyncedFate.Lost);
        Assert.Null(_cold.Files.Preload(roomBytes: 1 << 20));
        while (_cold.Files.Preload(roomBytes: 8 << 20) is { } part)
        {
            Read(part);
            part.Accept();
            part.Dispose();
        }

        long read = _cold.Disk.BytesRead;
        Assert.False(_cold.Files.Measure().IsPartial);
        Fill(2990, 20);
        Assert.Null(Get("absent"));
        Assert.Equal(read, _cold.Disk.BytesRead);
    }

    [Fact]
    public void KeyThatWasNotFetched_IsAnInvariantViolationOnTheLoop()
    {
        Fill(0, 10);
        Freeze();
        byte[] read = GetOf("key-1");
        Assert.Throws<InvariantViolationException>(() => OnLoop(() => _cold.Machine.Query(read)));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("new")]
    public void Fetch_ChangesNothing_WhenItsKeyWasWrittenAndCheckpointedMeanwhile(string? value)
    {
        Fill(0, 10);
        Freeze();
        using IFetch late = _cold.Files.Prefetch(GetOf("key-1"), FetchPurpose.Query)!;
        Read(late);
        _memory.Apply1(1, value is null ? Delete(++_sequence, "key-1") : Put(++_sequence, "key-1", value));
        Freeze();
        late.Accept();
        Assert.Equal(value, Get("key-1"));
    }

    [Fact]
    public void RemovedKey_StaysRemoved_WhenItsShardBeginsToEvictBeforeTheNextCheckpoint()
    {
        Fill(0, 100);
        _cold.Checkpoint();
        _memory.Apply1(1, Delete(++_sequence, "key-1"));
        _cold.EvictAll();
        Assert.Null(Get("key-1"));
    }

    [Fact]
    public void Put_ReadsOnlyTheHeadOfALongValue()
    {
        _memory.Apply1(1, Put(++_sequence, "long", Filler.Text(1, 1 << 20)));
        Freeze();
        long read = _cold.Disk.BytesRead;
        _memory.Apply1(1, CompareAndSet(++_sequence, "long", 1, "short"));
        Assert.InRange(_cold.Disk.BytesRead - read, 1, 16 << 10);
    }

    [Fact]
    public void BatchOfAppends_UsesALimitedAmountOfStoredValues_WithAndWithoutFiles()
    {
        for (int i = 0; i < 40; i++) _memory.Apply1(1, Put(++_sequence, $"long-{i}", new string('x', 1_000_000)));
        Freeze();
        OperationResult[] results = _memory.Apply(1, [.. Enumerable.Range(0, 40).Select(i => Append(++_sequence, $"long-{i}", "y"))]);
        Assert.All(results[..17], static result => Assert.Equal(OperationStatus.Ok, result.Status));
        Assert.All(results[17..], static result => Assert.Equal(OperationStatus.Busy, result.Status));
        Assert.InRange(_cold.Files.Measure().CacheBytes, 17_000_000, 27_000_000);

        // One value counts once.
        results = _memory.Apply(1, [.. Enumerable.Range(0, 40).Select(_ => Append(++_sequence, "long-39", "y"))]);
        Assert.All(results, static result => Assert.Equal(OperationStatus.Ok, result.Status));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void TransactionOfAppends_CopiesEachLongValueOnce_WithLittleHeadroom(bool isPrepared)
    {
        string[] keys = FillLongValues();
        TransactionStep[] steps =
        [
            .. keys.Concat(keys).Select(static key => Transactions.Append(key, "y")),
            Transactions.Step(OperationKind.Increment, "{t}count", number: 1),
        ];
        WriteOperation write = Transactions.Write(++_sequence, [], steps);
        if (isPrepared)
        {
            byte[] prepare = CommitStep.Encode(new TransactionId(5000, Client(1), 1), new ShardId(1), write.Value.Span);
            write = write with { Kind = OperationKind.CommitStep, Number = (long)CommitPhase.Prepare, Value = prepare };
        }

        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(OperationStatus.Ok, _memory.Apply1(1, write).Status);

        // One store fetches the values, and both execute the transaction unless it is only prepared.
        double copies = (GC.GetAllocatedBytesForCurrentThread() - before) / (double)(keys.Length * LongBytes);
        Assert.InRange(copies, 1, isPrepared ? 1.5 : 3.75);
    }

    [Fact]
    public void RehearsalOfLongValues_HasTheResultsOfTheExecution()
    {
        const int most = 20_000;
        Random random = new(1);
        HashSet<OperationStatus> seen = [];
        for (int round = 0; round < 300; round++)
        {
            KeyValueLimits limits = KeyValueLimits.Default with { MaxValueBytes = most };
            TestStore prepared = new(limits, Shards), single = new(limits, Shards);
            foreach (TestStore store in (TestStore[])[prepared, single])
                store.Apply(1, Put(1, "{t}0", new string('0', 9000)), Put(2, "{t}1", new string('x', 15_000)));
            TransactionStep[] steps = [.. Enumerable.Range(0, 6).Select(_ => NextStep())];
            OperationResult[] expected = [.. steps.Select((step, i) => single.Apply1(1, Alone(step, 3 + i)))];

            WriteOperation write = Transactions.Write(3, [], steps);
            byte[] prepare = CommitStep.Encode(new TransactionId(5000, Client(1), 1), new ShardId(1), write.Value.Span);
            OperationResult result =
                prepared.Apply1(1, write with { Kind = OperationKind.CommitStep, Number = (long)CommitPhase.Prepare, Value = prepare });
            seen.Add(result.Status);
            OperationStatus[] failures = [.. expected.Select(static step => step.Status).Where(CachedResult.IsFailure)];
            if (failures.Length == 0) Assert.Equal(expected.Select(Describe), TestStore.Read(result.Value).Select(Describe));
            else if (failures.Contains(OperationStatus.ValueTooLarge)) Assert.Equal(OperationStatus.ValueTooLarge, result.Status);
            else Assert.Equal(failures[0], result.Status);
        }

        Assert.Equal([OperationStatus.Ok, OperationStatus.ValueTooLarge, OperationStatus.NotANumber], seen.Order());

        TransactionStep NextStep()
        {
            string key = $"{{t}}{random.Next(2)}", zeros = new('0', random.Next(4000));
            return random.Next(12) switch
            {
                0 => Transactions.Step(OperationKind.GetAndDelete, key),
                1 => Transactions.Step(OperationKind.Increment, key, number: 1),
                2 => Transactions.Put(key, zeros + zeros),
                3 => Transactions.Step(OperationKind.PutIfAbsent, key, zeros),
                4 => Transactions.Delete(key),
                < 8 => Transactions.Step(OperationKind.AppendLimited, key, zeros, random.Next(9000, most)),
                _ => Transactions.Append(key, zeros),
            };
        }

        static WriteOperation Alone(TransactionStep step, long sequence) =>
            new() { Kind = step.Kind, Sequence = sequence, Key = step.Key, Value = step.Value, Number = step.Number };

        static string Describe(OperationResult step) => Transactions.RenderStep(step.Status, step.Version, UTF8.GetString(step.Value.Span));
    }

    [Fact, Slow]
    public void ReadTransaction_ReadsNoLongValues_IfItsResultIsTooLarge()
    {
        _memory.Apply1(1, Put(++_sequence, "{t}short", Kilobyte(0)));
        TransactionStep[] gets = [.. FillLongValues(count: 40).Select(Transactions.Get)], other = [Transactions.Get("{t}short")];
        long read = _cold.Disk.BytesRead;
        Assert.Equal(OperationStatus.ResultTooLarge, Ask(Transactions.Read([], gets)).Status);
        Assert.Equal(OperationStatus.CompareFailed, Ask(Transactions.Read([Transactions.Missing("{t}0")], gets, other)).Status);
        Assert.InRange(_cold.Disk.BytesRead - read, 1, LongBytes);

        OperationResult Ask(ReadOperation operation)
        {
            ReadBatchBuilder builder = new(KeyValueLimits.Default);
            builder.Begin();
            builder.TryAdd(operation);
            OperationResult result = Read(_cold.Query(builder.ToArray()))[0];
            Assert.Equal(_memory.Query(operation)[0].Value.ToArray(), result.Value.ToArray());
            return result;
        }
    }

    [Fact]
    public void CheckpointsAndMerges_Compress_OnlyFromClusterVersion5()
    {
        using ColdStore cold = new(static () => new(ShardFunction.Default, KeyValueLimits.Default) { ClusterVersion = 4 });
        TestStore store = new(version: 4) { Applied = (entry, _) => cold.Apply(entry) };
        Write();
        cold.Checkpoint();
        Write();
        cold.Checkpoint();
        cold.MergeAll();
        Write();
        cold.BeginCheckpoint();
        store.ApplyPayload(RaiseVersion.Encode(5), wantResult: true);
        cold.Checkpoint();
        Assert.Equal([(1, false), (1, false)], Formats());

        Write();
        cold.Checkpoint();
        Assert.Equal([(2, true), (1, false), (1, false)], Formats());
        cold.MergeAll();
        Assert.Equal([(2, true)], Formats());

        void Write() => store.Apply1(1, Put(++_sequence, "key", new string('x', 1000)));

        IEnumerable<(int Format, bool IsShort)> Formats() =>
            from set in cold.Files.Current!.Sets from run in set.Runs select ((int)run.Info.ToBytes()[0], run.Info.Length < 1000);
    }

    [Fact]
    public void BatchOfAppends_IsNotLimited_BelowClusterVersion4()
    {
        TestStore store = new(version: 3);
        for (int i = 0; i < 20; i++) store.Apply1(1, Put(++_sequence, $"long-{i}", new string('x', 1_000_000)));
        OperationResult[] results = store.Apply(1, [.. Enumerable.Range(0, 20).Select(i => Append(++_sequence, $"long-{i}", "y"))]);
        Assert.All(results, static result => Assert.Equal(OperationStatus.Ok, result.Status));
    }

    [Fact]
    public void ColdKeys_ExpireWithoutARead_AfterARestart()
    {
        for (int i = 0; i < 20; i++) _memory.Apply1(1, Of(OperationKind.PutExpiring, ++_sequence, $"key-{i}", Kilobyte(i), 100));
        _cold.Checkpoint();
        _cold.Restart(UnsyncedFate.Lost);
        long read = _cold.Disk.BytesRead;
        _memory.Pass(1000);
        Assert.Equal(0, _cold.Machine.Statistics.Keys);
        Assert.Equal(read, _cold.Disk.BytesRead);
    }

    [Fact]
    public void Capture_ExecutesACommittedTransactionOnColdKeys_OutsideOfTheLoop()
    {
        _memory.Apply1(1, Put(++_sequence, "a", "5"));
        TransactionId id = new(5000, Client(1), 1);
        byte[] body = TransactionCodec.Encode([], [Transactions.Step(OperationKind.Increment, "a", number: 2)], []);
        WriteOperation step = new() { Kind = OperationKind.CommitStep, Sequence = 0, Key = "a"u8.ToArray() };
        byte[] prepare = CommitStep.Encode(id, new ShardId(1), body);
        _memory.Apply1(1, step with { Sequence = ++_sequence, Number = (long)CommitPhase.Prepare, Value = prepare });
        Freeze();
        ItemCapture capture = OnLoop(_cold.Machine.CaptureItems);
        _memory.Apply1(1, step with { Sequence = ++_sequence, Number = (long)CommitPhase.Commit, Value = CommitStep.Encode(id) });

        Assert.Equal(CaptureProgress.Complete, OnLoop(() => _cold.Machine.Complete(capture, capture.Prepared)));
        byte[] items = capture.Read([0, 1, 2, 3], KeyRange.All, isReverse: false, hasValues: true, 100, out _);
        Assert.Equal([1, (byte)'a', 2, 1, (byte)'7'], items);
    }

    [Fact]
    public void Capture_KeepsItsFiles_UntilItIsReleased()
    {
        Fill(0, 100);
        Freeze();
        ItemCapture capture = _cold.Machine.CaptureItems();
        for (int i = 0; i < 100; i++) _memory.Apply1(1, Delete(++_sequence, $"key-{i}"));
        Freeze();
        _cold.DeleteFiles();
        Assert.Equal(100, capture.Count([0, 1, 2, 3], KeyRange.OfPrefix("key"u8)));

        capture.Release();
        _cold.DeleteFiles();
        Assert.Empty(_cold.RunFiles);
    }

    [Fact]
    public void FollowerThatWasAway_ReceivesOnlyWhatItMissed()
    {
        using ColdStore follower = NewStore();
        Fill(0, 2000);
        _cold.Checkpoint();
        foreach (LogEntry entry in _log) follower.Apply(entry);
        follower.Checkpoint();
        for (int round = 0; round < 5; round++)
        {
            Fill(round * 20, 20);
            _memory.Apply1(1, Delete(++_sequence, $"key-{1000 + round}"));
            _cold.Checkpoint();
            _cold.MergeAll();
        }

        Assert.InRange(follower.Receive(_cold), 100 * 1024, 150 * 1024);
        Assert.Equal(_memory.Machine.Digest, follower.Machine.Digest);
        Assert.Equal(OperationStatus.NotFound, Read(follower.Query(GetOf("key-1003")))[0].Status);
        Assert.Equal(OperationStatus.Ok, Read(follower.Query(GetOf("key-1500")))[0].Status);
    }

    [Fact]
    public void InterruptedTransfer_KeepsItsCompleteShards()
    {
        using ColdStore follower = NewStore();
        Fill(0, 2000);
        _cold.Checkpoint();
        long length = _cold.Files.Current!.Length;
        Assert.InRange(follower.Receive(_cold, chunkBytes: (int)length / 100, interruptAfter: 90), length, length * 1.3);
    }

    [Fact]
    public void DamagedBlock_IsReportedWithFileAndOffset_AndIsNeverAResult()
    {
        Fill(0, 200);
        _cold.Checkpoint();
        string file = _cold.RunFiles[0];
        _cold.Disk.Corrupt(file, 5000, 1);
        _cold.Restart(UnsyncedFate.Lost);
        int failures = 0;
        for (int i = 0; i < 200; i++)
        {
            try
            {
                Assert.Equal(Kilobyte(i), Get($"key-{i}"));
            }
            catch (RunDamagedException e)
            {
                Assert.Equal(file, e.File);
                Assert.InRange(e.Offset, 1, 5000);
                failures++;
            }
        }

        Assert.InRange(failures, 1, 5);
        Assert.Equal(failures, _cold.Damage.Count);
    }

    [Fact]
    public void MissingFile_IsFoundAtTheStart()
    {
        Fill(0, 10);
        _cold.Checkpoint();
        string file = _cold.RunFiles[0];
        _cold.Disk.Lose(name => name == file);
        _cold.Restart(UnsyncedFate.Lost);
        Assert.Contains(file, _cold.Files.Repairs.FindDamaged()[0].Reason.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void FilesOfAnUnfinishedCheckpoint_AreDeletedAtTheStart()
    {
        Fill(0, 10);
        _cold.BeginCheckpoint();
        _cold.ContinueCheckpoint();
        Assert.NotEmpty(_cold.RunFiles);
        _cold.Restart(UnsyncedFate.Kept);
        Assert.Empty(_cold.RunFiles);
    }

    private static ColdStore NewStore() => new(static () => new KeyValueStateMachine(Shards, KeyValueLimits.Default));

    private static void Read(IFetch fetch) => ColdStore.Read(fetch);

    private static OperationResult[] Read(byte[] answer) => TestStore.Read(answer);

    private static byte[] GetOf(string key)
    {
        ReadBatchBuilder builder = new(KeyValueLimits.Default);
        builder.Begin();
        builder.TryAdd(ReadOperation.Get(UTF8.GetBytes(key)));
        return builder.ToArray();
    }

    private string? Get(string key) =>
        Read(_cold.Query(GetOf(key)))[0] is { Status: OperationStatus.Ok } found ? UTF8.GetString(found.Value.Span) : null;

    private static string Kilobyte(int number) => Filler.Text(number, 1024);

    private void Fill(int first, int count)
    {
        foreach (int[] keys in Enumerable.Range(first, count).Chunk(100))
            _memory.Apply(1, [.. keys.Select(i => Put(++_sequence, $"key-{i}", Kilobyte(i), floor: _sequence - 1))]);
    }

    /// <summary>Puts long values of one shard on the disk.</summary>
    /// <returns>Their keys.</returns>
    private string[] FillLongValues(int count = 20)
    {
        string[] keys = [.. Enumerable.Range(0, count).Select(static i => $"{{t}}{i}")];
        foreach (string key in keys) _memory.Apply1(1, Put(++_sequence, key, Filler.Text(1, LongBytes)));
        Freeze();
        return keys;
    }

    /// <summary>Moves all items to the disk.</summary>
    private void Freeze()
    {
        _cold.Checkpoint();
        _cold.EvictAll();
    }
}
