using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Simulation;
using static Quorleans.KeyValue.Tests.HandoffPair;
using static Quorleans.KeyValue.Tests.TestStore;

namespace Quorleans.KeyValue.Tests;

/// <summary>A shard on disk moves while it gets many times more writes than the buffer holds.</summary>
public sealed class ColdMoveTests : IDisposable
{
    private const int BufferBytes = 4000, Keys = 300;
    private static readonly HandoffLimits Sizes = Small with { ChunkBytes = 600, DeltaBytes = 500, BufferBytes = BufferBytes };
    private static readonly ShardFunction One = ShardFunction.HashTag(1);

    // The pair makes the entries. Its source keeps every operation in memory, and is never asked.
    private readonly HandoffPair _pair = new(Sizes with { BufferBytes = long.MaxValue });
    private readonly ColdStore _source = NewStore(A, ownsAll: true), _destination = NewStore(B, ownsAll: false);
    private long _sequence;

    public ColdMoveTests()
    {
        _pair.Source.Applied = (entry, result) => Assert.Equal(result.ToArray(), _source.Apply(entry));
        _pair.Destination.Applied = (entry, result) => Assert.Equal(result.ToArray(), _destination.Apply(entry));
    }

    private ShardStatus Exported => _source.Machine.DescribeShard(new ShardId(0));

    public void Dispose()
    {
        _source.Dispose();
        _destination.Dispose();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Shard_ArrivesAtItsFirstAttempt_AndLeavesNoFiles(int seed)
    {
        Random random = new(seed);
        Begin();
        long mostLag = 0;
        for (int step = 0; Status(_pair.Destination).Phase != ShardPhase.Serving; step++)
        {
            Assert.InRange(step, 0, 5000);
            if (Exported is { Phase: ShardPhase.Exporting, Asked: > 0, LagOperations: < 3 }) _pair.Source.Step(Command(HandoffKind.Freeze));
            for (int i = Exported.Phase == ShardPhase.Frozen ? 0 : Exported.Asked == 0 ? 12 : 2; i > 0; i--) Write(random);
            mostLag = Math.Max(mostLag, Exported.LagBytes);
            Assert.NotEqual(HandoffOutcome.Failed, _pair.Take(Pull()));
            if (random.Next(10) > 0) continue;
            _destination.Checkpoint();
            _destination.EvictAll();
        }

        Assert.InRange(mostLag, 5 * BufferBytes, long.MaxValue);
        Assert.Equal(Exported.Seal, _destination.Machine.DescribeShard(new ShardId(0)).Seal);
        _pair.Source.Step(Command(HandoffKind.Release));
        if (_source.IsWritingCheckpoint) _source.Checkpoint();
        _source.Checkpoint();
        _source.DeleteFiles();
        Assert.Empty(_source.RunFiles);
    }

    [Theory]
    [InlineData(Keys, false)]
    [InlineData(4 * Keys, true)]
    public void Copy_IsMergedOnlyAtItsEnd_OrWithTooManyRuns_AndItsRunsHoldNoWriteBack(int keys, bool mergesEarly)
    {
        Begin(keys);
        int mostRuns = 0;
        for (_pair.Take(Pull()); Status(_pair.Destination).Stage == ImportStage.Copying; _destination.Checkpoint())
        {
            _destination.MergeAll();
            _destination.EvictAll();
            mostRuns = Math.Max(mostRuns, _destination.Files.Current?.Sets[0].Runs.Length ?? 0);
            Assert.InRange(_destination.Files.Measure().MostRuns, 0, 1);
            Assert.Equal(HandoffOutcome.Done, _pair.Take(Pull()));
        }

        Assert.InRange(mostRuns, 50, MergePolicy.MaxCopiedRuns - 1);
        Assert.Equal(mergesEarly, _destination.Files.Merges > 0);
        _destination.MergeAll();
        Assert.InRange(_destination.Files.Current!.Sets[0].Runs.Length, 1, mergesEarly ? MergePolicy.MaxRuns : 1);

        _pair.Source.Step(Command(HandoffKind.Freeze));
        Assert.Equal(HandoffOutcome.Done, _pair.Take(Pull()));
        Assert.Equal(ShardPhase.Serving, _destination.Machine.DescribeShard(new ShardId(0)).Phase);
    }

    [Fact]
    public void Backlog_EndsTheAttempt_WhenItIsManyTimesTheShard()
    {
        Begin();
        long limit = (16 * BufferBytes) + (4 * Exported.Bytes), lag = 0;
        for (Random random = new(1); Exported.HasView; Write(random)) Assert.InRange(lag = Exported.LagBytes, 0, 2 * limit);
        Assert.InRange(lag, limit, 2 * limit);
    }

    [Fact]
    public void Restart_DeletesTheStoredOperations()
    {
        Begin();
        for (Random random = new(1); Exported.LagBytes < 5 * BufferBytes;) Write(random);
        _source.Checkpoint();
        _source.Restart(UnsyncedFate.Lost);
        Assert.False(Exported.HasView);
        Assert.Equal(_source.Files.Current!.Sets[0].Runs.Select(static run => run.Info.File).Order(), _source.RunFiles.Order());
    }

    [Fact]
    public void Delta_UsesALimitedAmountOfStoredValues()
    {
        using var backlog = new OperationBacklog(BufferBytes, 0);
        for (int i = 0; i < 40; i++) backlog.Add("append"u8, 1_000_000);
        Assert.Equal(17, backlog.Read(int.MaxValue).Count);
    }

    [Fact]
    public void ReplacedValues_CountForADelta_BecauseALaterOperationMayFetchThem()
    {
        _pair.Source.Apply1(1, Put(++_sequence, "key", new string('v', 100)));
        var builder = new WriteBatchBuilder(KeyValueLimits.Default);
        builder.Begin(Client(1));
        Assert.True(builder.TryAdd(Delete(++_sequence, "key")));
        var batch = new WriteBatchReader(builder.ToArray());
        Assert.True(batch.TryRead(out WriteOperationView deletion));
        Assert.Equal(100, new KeyNeeds(One, KeyValueLimits.Default).CountValueBytes(_source.Machine.State.Shards[0], deletion));
    }

    [Fact]
    public void Backlog_CountsAgainstTheNodesMemory()
    {
        Begin();
        for (int i = 0; i < 10; i++) _pair.Source.Apply1(1, Put(++_sequence, "new", new string('v', 100), floor: _sequence - 1));
        Assert.InRange(_source.Machine.PinnedBytes, Exported.LagBytes, long.MaxValue);
    }

    private static ColdStore NewStore(GroupRef group, bool ownsAll) =>
        new(() => new TestStore(null, One, group, ownsAll, Sizes).Machine, blockBytes: 256);

    private void Begin(int keys = Keys)
    {
        for (int i = 0; i < keys; i++) _pair.Source.Apply1(1, Put(++_sequence, $"key-{i}", new string('v', 100), floor: _sequence - 1));
        _source.Checkpoint();
        _source.EvictAll();
        _pair.Source.Step(Command(HandoffKind.ExportBegin));
    }

    /// <summary>Applies a write, and takes checkpoints as a replica does. Some of them fail, and writes continue during them.</summary>
    private void Write(Random random)
    {
        string key = $"key-{random.Next(Keys + 50)}";
        long floor = _sequence++;
        _pair.Source.Apply1(1, random.Next(3) switch
        {
            0 => Put(_sequence, key, new string('w', random.Next(100)), floor),
            1 => Append(_sequence, key, "+", floor),
            _ => Delete(_sequence, key, floor),
        });
        double fill = _source.Files.Measure().BufferFill;
        Assert.InRange(fill, 0, 1.1);
        if (fill > 1) _source.Checkpoint();
        else if (_source.IsWritingCheckpoint && random.Next(4) == 0) _source.ContinueCheckpoint(fails: random.Next(8) == 0);
        else if (!_source.IsWritingCheckpoint && fill > 0.5) _source.BeginCheckpoint();
        if (random.Next(50) == 0 && !_source.IsWritingCheckpoint) _source.MergeAll();
        if (random.Next(20) == 0) _source.EvictAll();
        _source.DeleteFiles();
    }

    private PullAnswer Pull()
    {
        Assert.False(PullAnswer.Read(_source.Query(Request(_pair.Destination, Move).ToArray()), out PullAnswer answer).IsError);
        return answer;
    }
}
