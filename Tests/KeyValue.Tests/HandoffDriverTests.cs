using Quorleans.KeyValue.Handoff;

namespace Quorleans.KeyValue.Tests;

/// <summary>Tests the driver's steps for given states of its group.</summary>
public sealed class HandoffDriverTests
{
    private static readonly GroupRef Source = new(1, 1), Destination = new(2, 9);
    private static readonly HandoffDriverOptions Resting = new() { ChunkPauseMs = 5, ChunkRestTimes = 8 };

    [Fact]
    public void SlowedWrites_AreSlowNoLonger_WhenTheLeadershipIsLost()
    {
        HandoffDriver driver = new(Source, HandoffDriverOptions.Default);
        List<HandoffEffect> effects = [];
        for (int sample = 0; sample < 3; sample++) driver.Step(sample * 1_000, isLeader: true, Exporting(lagBytes: 10L << 20), View(), effects);
        Assert.Contains(effects, static effect => effect is { Kind: HandoffEffectKind.SlowWrites, DelayMs: > 0 });

        effects.Clear();
        driver.Step(3_000, isLeader: false, [], View(), effects);
        HandoffEffect end = Assert.Single(effects);
        Assert.Equal((HandoffEffectKind.SlowWrites, 0), (end.Kind, end.DelayMs));
    }

    [Fact]
    public void SlowedWrites_AreSlowNoLonger_WhenTheCopyBeginsAgain()
    {
        HandoffDriver driver = new(Source, HandoffDriverOptions.Default);
        List<HandoffEffect> effects = [];
        ShardStatus[] lagging = Exporting(lagBytes: 10L << 20);
        for (int sample = 0; sample < 3; sample++) driver.Step(sample * 1_000, isLeader: true, lagging, View(), effects);

        effects.Clear();
        driver.Step(3_000, isLeader: true, [lagging[0] with { PeerFailed = true }], View(), effects);
        Assert.Contains(effects, static effect => effect is { Kind: HandoffEffectKind.SlowWrites, DelayMs: 0 });
    }

    [Fact]
    public void MovesOfOneControllerEntry_AreDrivenEach()
    {
        HandoffDriver driver = new(Source, HandoffDriverOptions.Default);
        List<HandoffEffect> effects = [];
        ShardStatus[] serving = [.. Enumerable.Range(0, 2).Select(static shard => new ShardStatus { Shard = new ShardId(shard), Phase = ShardPhase.Serving, Epoch = 1 })];
        driver.Step(0, isLeader: true, serving, new ControllerView(9, [new MoveOrder(Move(0)), new MoveOrder(Move(1))], [1, 1]), effects);
        Assert.Equal([0, 1], effects.Where(static effect => effect.Kind == HandoffEffectKind.Propose).Select(static effect => effect.Move.Shard.Value));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ASourceFreezesBeforeTheCopy_OnlyWhenItIsToldTo(bool freezesBeforeCopy)
    {
        HandoffDriver driver = new(Source, HandoffDriverOptions.Default with { FreezesBeforeCopy = freezesBeforeCopy });
        List<HandoffEffect> effects = [];
        ShardStatus exporting = Exporting(lagBytes: 0)[0] with { Asked = 0, LagOperations = 0 };
        driver.Step(0, isLeader: true, [exporting], View(), effects);
        Assert.Equal(freezesBeforeCopy, effects.Exists(static effect => effect.Kind == HandoffEffectKind.Propose));
    }

    [Fact]
    public void ADestinationPausesBetweenChunks_AsLongAsItIsToldTo()
    {
        HandoffDriver driver = Sparing(HandoffDriverOptions.Default with { ChunkPauseMs = 5 });
        List<HandoffEffect> effects = [];
        ShardStatus copying = new() { Shard = new ShardId(0), Phase = ShardPhase.Importing, Move = Move(0), Attempt = 1, Start = 3, Stage = ImportStage.Copying };
        driver.Step(100, isLeader: true, [copying], View(), effects);
        Assert.Single(effects, static effect => effect.Kind == HandoffEffectKind.Pull);
        driver.Answered(101, new PullAnswer { Kind = PullKind.Chunk, Move = 9, Shard = new ShardId(0), Attempt = 1, Start = 3, Number = 0, Position = new byte[] { 1 } }, effects);

        effects.Clear();
        ShardStatus applied = copying with { Next = 1 };
        driver.Step(105, isLeader: true, [applied], View(), effects);
        Assert.Empty(effects);
        driver.Step(106, isLeader: true, [applied], View(), effects);
        Assert.Single(effects, static effect => effect.Kind == HandoffEffectKind.Pull);
    }

    [Theory]
    [InlineData(4, 36)] // asked at 100, applied at 104: 8 times 4 after that
    [InlineData(0, 5)] // at once: the pause
    [InlineData(60, 160)] // held up by something: no longer than 100
    public void ADestinationRestsBetweenChunks_AsManyTimesAsLongAsTheLastOneTook(int tookMs, int nextMs)
    {
        HandoffDriver driver = Sparing(HandoffDriverOptions.Default with { StepMs = 20, ChunkPauseMs = 5, ChunkRestTimes = 8 });
        List<HandoffEffect> effects = [];
        ShardStatus copying = new() { Shard = new ShardId(0), Phase = ShardPhase.Importing, Move = Move(0), Attempt = 1, Start = 3, Stage = ImportStage.Copying };
        driver.Step(100, isLeader: true, [copying], View(), effects);
        driver.Answered(100, new PullAnswer { Kind = PullKind.Chunk, Move = 9, Shard = new ShardId(0), Attempt = 1, Start = 3, Number = 0, Position = new byte[] { 1 } }, effects);

        effects.Clear();
        ShardStatus applied = copying with { Next = 1 };
        driver.Step(100 + tookMs, isLeader: true, [applied], View(), effects);
        Assert.Equal(Math.Min(20, nextMs - tookMs), driver.PauseMs);
        driver.Step(100 + nextMs - 1, isLeader: true, [applied], View(), effects);
        Assert.Equal(1, driver.PauseMs);
        Assert.Empty(effects);
        driver.Step(100 + nextMs, isLeader: true, [applied], View(), effects);
        Assert.Single(effects, static effect => effect.Kind == HandoffEffectKind.Pull);
    }

    [Fact]
    public void Destination_DoesNotRest_WhileItCopiesAFrozenShardAgain()
    {
        HandoffDriver driver = Sparing(new HandoffDriverOptions { ChunkWindow = 1, ChunkPauseMs = 5, ChunkRestTimes = 8 });
        List<HandoffEffect> effects = [];
        ShardStatus copying = new() { Shard = new ShardId(0), Phase = ShardPhase.Importing, Move = Move(0), Stage = ImportStage.Copying };
        driver.Step(100, isLeader: true, [copying], View(), effects);
        driver.Poked(9, new ShardId(0));
        for (int chunk = 0; chunk < 3; chunk++)
        {
            PullAnswer answer = new() { Kind = PullKind.Chunk, Move = 9, Shard = default, Number = chunk };
            driver.Answered(101 + (2 * chunk), answer, effects);
            effects.Clear();
            driver.Step(102 + (2 * chunk), isLeader: true, [copying with { Next = chunk + 1 }], View(), effects);
            Assert.Single(effects, static effect => effect.Kind == HandoffEffectKind.Pull);
        }
    }

    [Fact]
    public void Destination_DoesNotRepeatAChunk_BecauseItsAnswerCameLate()
    {
        HandoffDriverOptions options = HandoffDriverOptions.Default with { ChunkWindow = 1 };
        HandoffDriver driver = Sparing(options);
        List<HandoffEffect> effects = [];
        ShardStatus copying = new() { Shard = new ShardId(0), Phase = ShardPhase.Importing, Move = Move(0), Stage = ImportStage.Copying };
        driver.Step(100, isLeader: true, [copying], View(), effects);
        driver.Answered(100 + options.RetryMs, new PullAnswer { Kind = PullKind.Chunk, Move = 9, Shard = default }, effects);

        effects.Clear();
        driver.Step(99 + (2 * options.RetryMs), isLeader: true, [copying], View(), effects);
        Assert.Empty(effects);
        driver.Step(100 + (2 * options.RetryMs), isLeader: true, [copying], View(), effects);
        Assert.Single(effects, static effect => effect.Kind == HandoffEffectKind.Pull);
    }

    [Theory]
    [InlineData(20, null, 108)] // more will follow: as long again as it took
    [InlineData(10, null, 104)] // the end is near: at once
    [InlineData(20, 100, 104)] // the source froze before it answered: clients wait
    [InlineData(20, 103, 104)] // or after it
    public void ADestinationRestsBehindDeltas_WhenTheyAreLargeAndTheShardIsServed(int bytes, int? pokedMs, int nextMs)
    {
        HandoffDriver driver = Sparing(new HandoffDriverOptions { DeltaRestTimes = 1, Limits = new HandoffLimits { DeltaBytes = 30 } });
        List<HandoffEffect> effects = [];
        ShardStatus chasing = new() { Shard = new ShardId(0), Phase = ShardPhase.Importing, Move = Move(0), Attempt = 1, Start = 3, Stage = ImportStage.CatchingUp };
        driver.Step(100, isLeader: true, [chasing], View(), effects);
        if (pokedMs < 101) driver.Poked(9, new ShardId(0));
        driver.Answered(101, new PullAnswer { Kind = PullKind.Delta, Move = 9, Shard = new ShardId(0), Attempt = 1, Start = 3, From = 0, To = 2, Content = new byte[bytes] }, effects);

        if (pokedMs > 101) driver.Poked(9, new ShardId(0));
        effects.Clear();
        ShardStatus applied = chasing with { Next = 2 };
        for (int now = 104; now < nextMs; now++) driver.Step(now, isLeader: true, [applied], View(), effects);
        Assert.Empty(effects);
        driver.Step(nextMs, isLeader: true, [applied], View(), effects);
        Assert.Single(effects, static effect => effect.Kind == HandoffEffectKind.Pull);
    }

    [Theory]
    [InlineData(2, 50)]
    [InlineData(32, 20)]
    public void Destination_RestsLessAfterTheLargerChunksOfALargeShard(int scale, int nextMs)
    {
        HandoffDriverOptions options = new() { ChunkPauseMs = 5, ChunkRestTimes = 8, Limits = new HandoffLimits { ChunkBytes = 100 } };
        HandoffDriver driver = Sparing(options);
        List<HandoffEffect> effects = [];
        ShardStatus copying = new() { Shard = new ShardId(0), Phase = ShardPhase.Importing, Move = Move(0), Stage = ImportStage.Copying };
        driver.Step(100, isLeader: true, [copying], View(), effects);
        PullAnswer chunk = new() { Kind = PullKind.Chunk, Move = 9, Shard = new ShardId(0), Content = new byte[scale * 100] };
        driver.Answered(100, chunk, effects);

        effects.Clear();
        for (int now = 110; now < 100 + nextMs; now++) driver.Step(now, isLeader: true, [copying with { Next = 1 }], View(), effects);
        Assert.Empty(effects);
        driver.Step(100 + nextMs, isLeader: true, [copying with { Next = 1 }], View(), effects);
        Assert.Single(effects, static effect => effect.Kind == HandoffEffectKind.Pull);
    }

    [Theory]
    [InlineData(1_000_000_000, false)]
    [InlineData(3_000_000_000, true)]
    public void Source_SlowsWritesDuringTheCopy_OnceTheyExceedTheShard(long lagBytes, bool slows)
    {
        HandoffDriver driver = new(Source, HandoffDriverOptions.Default);
        List<HandoffEffect> effects = [];
        for (int i = 0; i < 3; i++)
            driver.Step(100 * i, isLeader: true, [Exporting(lagBytes + i)[0] with { Asked = 0, Bytes = 2_000_000_000 }], View(), effects);
        Assert.Equal(slows, effects.Exists(static effect => effect is { Kind: HandoffEffectKind.SlowWrites, DelayMs: > 0 }));
    }

    [Theory]
    [InlineData(4)]
    [InlineData(16)]
    public void LongLag_EndsInTheFreeze_AlthoughClientsWriteAsFastAsItIsSent(int clients)
    {
        // A delta is a part of the lag. Large ones carry 7 MB a second, and the smallest ones 3 MB.
        const int StepMs = 10, WriteMs = 4, ValueBytes = 16 << 10;
        HandoffDriver driver = new(Source, HandoffDriverOptions.Default);
        List<HandoffEffect> effects = [];
        long lag = 500 << 20, recorded = lag, asked = 1;
        for (int now = 0, sentAt = 0, delayMs = 0; !effects.Exists(static one => one.Kind == HandoffEffectKind.Propose); now += StepMs)
        {
            Assert.InRange(now, 0, 300_000);
            long written = (long)clients * ValueBytes * StepMs / (WriteMs + delayMs), delta = Math.Clamp(lag / 128, 30_000, 1 << 20);
            (lag, recorded) = (lag + written, recorded + written);
            if (now - sentAt >= Math.Max(StepMs, delta / 7000)) (lag, asked, sentAt) = (Math.Max(0, lag - delta), asked + 1, now);
            ShardStatus status = Exporting(lag)[0] with { Asked = asked, RecordedBytes = recorded, LagOperations = lag / ValueBytes };
            effects.Clear();
            driver.Step(now, isLeader: true, [status], View(), effects);
            foreach (HandoffEffect slow in effects.Where(static one => one.Kind == HandoffEffectKind.SlowWrites)) delayMs = slow.DelayMs;
        }
    }

    [Fact]
    public void TheLastChunkIsNotFollowedByARest()
    {
        HandoffDriver driver = Sparing(HandoffDriverOptions.Default with { ChunkPauseMs = 5, ChunkRestTimes = 8 });
        List<HandoffEffect> effects = [];
        ShardStatus copying = new() { Shard = new ShardId(0), Phase = ShardPhase.Importing, Move = Move(0), Attempt = 1, Start = 3, Stage = ImportStage.Copying };
        driver.Step(100, isLeader: true, [copying], View(), effects);
        PullAnswer last = new() { Kind = PullKind.Chunk, Move = 9, Shard = new ShardId(0), Attempt = 1, Start = 3, Number = 0, IsLast = true };
        driver.Answered(101, last, effects);

        effects.Clear();
        driver.Step(110, isLeader: true, [copying with { Stage = ImportStage.CatchingUp }], View(), effects);
        Assert.Single(effects, static effect => effect.Kind == HandoffEffectKind.Pull);
    }

    [Fact]
    public void Destination_KeepsItsWindowFull_WithoutRests_WhileNoClientSuffers()
    {
        HandoffDriver driver = new(Destination, Resting);
        Assert.Equal([0, 1, 2, 3], PullAll(driver, 100, applied: 0));
        Assert.Equal([4], PullAll(driver, 110, applied: 1));
        Assert.Equal([5, 6, 7, 8], PullAll(driver, 120, applied: 5));
    }

    [Fact]
    public void Destination_SendsOneChunkAtATime_WhileClientsSuffer()
    {
        HandoffDriver driver = new(Destination, Resting);
        Assert.Equal([0, 1, 2, 3], PullAll(driver, 100, applied: 0));
        driver.SpareClients(100, ClientStrain.SpareMs);
        Assert.Empty(PullAll(driver, 110, applied: 3));
        Assert.Empty(PullAll(driver, 110, applied: 4));
        Assert.Equal([4], PullAll(driver, 190, applied: 4));
        Assert.Empty(PullAll(driver, 400, applied: 4));
    }

    [Theory]
    [InlineData(2000, 80)]
    [InlineData(1510, 80)]
    [InlineData(760, 40)]
    [InlineData(10, 0)]
    public void Rests_Fade_AfterClientsHaveStoppedSuffering(int spareMs, int restMs)
    {
        HandoffDriver driver = new(Destination, Resting with { ChunkWindow = 1 });
        driver.SpareClients(100, spareMs);
        Assert.Equal([0], PullAll(driver, 100, applied: 0));
        for (int now = 110; now < 110 + restMs; now++) Assert.Empty(PullAll(driver, now, applied: 1));
        Assert.Equal([1], PullAll(driver, 110 + restMs, applied: 1));
    }

    [Fact]
    public void Destination_LogsNothingAfterARefusedChunk_AndAsksForItAgainAfterTheGroupsPause()
    {
        HandoffDriver driver = new(Destination, Resting);
        List<HandoffEffect> effects = [];
        Assert.Equal([0, 1, 2, 3], PullAll(driver, 100, applied: 0));
        driver.Step(101, isLeader: true, [Copying(2)], View(), effects);
        Assert.Single(effects, static effect => effect.Kind == HandoffEffectKind.Pull);

        effects.Clear();
        driver.Refused(102, Move(0), retryAfterMs: 30);
        driver.Answered(103, new PullAnswer { Kind = PullKind.Chunk, Move = 9, Shard = default, Number = 4 }, effects);
        Assert.Empty(effects);
        Assert.Empty(PullAll(driver, 131, applied: 3));
        Assert.Equal([3, 4, 5, 6], PullAll(driver, 132, applied: 3));
    }

    /// <summary>A destination whose clients suffer throughout the test.</summary>
    private static HandoffDriver Sparing(HandoffDriverOptions options)
    {
        HandoffDriver driver = new(Destination, options);
        driver.SpareClients(0, 100_000);
        return driver;
    }

    /// <summary>Answers each request at once, until the driver waits.</summary>
    /// <returns>The numbers of the chunks that it has proposed.</returns>
    private static List<long> PullAll(HandoffDriver driver, long nowMs, long applied)
    {
        List<long> proposed = [];
        for (List<HandoffEffect> effects = []; proposed.Count < 100; effects.Clear())
        {
            driver.Step(nowMs, isLeader: true, [Copying(applied)], View(), effects);
            if (effects.Count == 0) break;
            Assert.False(PullRequest.Read(Assert.Single(effects).Payload, out PullRequest request).IsError);
            driver.Answered(nowMs, new PullAnswer { Kind = PullKind.Chunk, Move = 9, Shard = default, Number = request.Next }, effects);
            Assert.Equal(HandoffEffectKind.Propose, effects[^1].Kind);
            proposed.Add(request.Next);
        }

        return proposed;
    }

    private static ShardStatus Copying(long next) =>
        new() { Shard = default, Phase = ShardPhase.Importing, Move = Move(0), Stage = ImportStage.Copying, Next = next };

    private static ShardMove Move(int shard) => new(9, new ShardId(shard), Source, Destination, 2);

    private static ControllerView View() => new(9, [new MoveOrder(Move(0))], [1]);

    private static ShardStatus[] Exporting(long lagBytes) =>
    [
        new ShardStatus
        {
            Shard = new ShardId(0), Phase = ShardPhase.Exporting, Epoch = 1, Move = Move(0), Attempt = 1, HasView = true, Asked = 1, LagOperations = 1_000_000, LagBytes = lagBytes,
        },
    ];
}
