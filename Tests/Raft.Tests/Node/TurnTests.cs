using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Raft.Tests.Node;

/// <summary>Clients that keep a node busy do not keep its log waiting.</summary>
public sealed class TurnTests
{
    [Fact]
    public void ReadsWithoutAPause_DoNotKeepTheLogsThreadFromTheNextBatch()
    {
        SoloNode solo = new(["g1"]);
        int reads = 0;
        solo.Machines["g1"].Reading = () =>
        {
            if (++reads < 10_000) _ = solo.Node.QueryAsync("g1", 1, new byte[1]);
        };
        Task<Outcome> write = AfterAWrite(solo, () => _ = solo.Node.QueryAsync("g1", 1, new byte[1]));
        Assert.InRange(reads, 0, 2);
        solo.Settle();
        Assert.Equal(10_000, reads);
        Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(write));
    }

    [Fact]
    public void AnEventThatArrivesDuringATurn_IsHandledByTheSameThread()
    {
        SoloNode solo = new(["g1"]);
        Task<Outcome>? read = null;
        AfterAWrite(solo, () => read = solo.Node.QueryAsync("g1", 1, new byte[1]));
        Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(read!));
        Assert.False(solo.Scheduler.RunLoop());
    }

    [Fact]
    public void TheLogsThread_BeginsNoTurn_WhileTheNextBatchWaits()
    {
        SoloNode solo = new(["g1"]);
        Task<Outcome>? read = null;
        AfterAWrite(solo, () =>
        {
            // One turn starts the next batch and answers the first read. The second read arrives during that turn.
            solo.Machines["g1"].Reading = () => read ??= solo.Node.QueryAsync("g1", 1, new byte[1]);
            _ = solo.Node.ProposeAsync("g1", 1, new byte[1]);
            _ = solo.Node.QueryAsync("g1", 1, new byte[1]);
        });
        Assert.Null(VirtualTrio.StatusOf(read!));
        solo.Settle();
        Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(read!));
    }

    [Fact]
    public void ASingleVoter_AnswersAReadAtOnce_UnlessTheLoopHasWork()
    {
        SoloNode solo = new(["g1"]);
        Assert.Equal(OutcomeStatus.Ok, solo.Node.TryQueryAtOnce("g1", 1, new byte[1])?.Status);
        Assert.Null(solo.Node.TryQueryAtOnce("g1", incarnation: 2, new byte[1]));
        Task<Outcome> write = solo.Node.ProposeAsync("g1", 1, new byte[1]);
        Assert.Null(solo.Node.TryQueryAtOnce("g1", 1, new byte[1]));
        solo.Settle();
        Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(write));
        solo.Node.Kill("crashed");
        solo.Settle();
        Assert.Null(solo.Node.TryQueryAtOnce("g1", 1, new byte[1]));
    }

    [Fact]
    public void AnEventThatArrivesDuringAReadAtOnce_IsHandledByAnotherThread_AlsoIfTheReadFails()
    {
        SoloNode solo = new(["g1"]);
        Task<Outcome>? write = null;
        solo.Machines["g1"].Reading = () => write = solo.Node.ProposeAsync("g1", 1, new byte[1]);
        solo.Machines["g1"].FailingQueries = 1;
        Assert.Null(solo.Node.TryQueryAtOnce("g1", 1, new byte[1]));
        Assert.Null(VirtualTrio.StatusOf(write!));
        solo.Settle();
        Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(write!));
    }

    [Fact]
    public void MembersOfALargerGroup_AnswerNoReadAtOnce()
    {
        VirtualTrio trio = new();
        Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(trio.Propose(trio.AwaitLeader(), new byte[1])));
        Assert.All(VirtualTrio.Names, name => Assert.Null(trio[name].TryQueryAtOnce("g1", 1, new byte[1])));
    }

    [Fact]
    public void AWriteWaits_ForAFewReadsOnly()
    {
        SoloNode solo = new(["g1"]);
        FaultyMachine machine = solo.Machines["g1"];
        int reads = 0, before = 0;
        machine.Proposing = () => before = before == 0 ? reads : before;
        machine.Reading = () =>
        {
            if (++reads == 1) _ = solo.Node.ProposeAsync("g1", 1, new byte[1]);
            solo.Pass(TimeSpan.FromMilliseconds(1));
        };
        for (int i = 0; i < 500; i++) _ = solo.Node.QueryAsync("g1", 1, new byte[1]);
        solo.Settle();
        Assert.Equal(500, reads);
        Assert.InRange(before, 1, 50);
    }

    [Fact]
    public void RewrittenEntries_DoNotPileUp_WhileTheDiskHangs()
    {
        const int Segment = 64 << 10;
        SoloNode solo = new(["g1"], static options => options with { SnapshotThresholdBytes = 32 << 20 });
        // Each batch fills a whole page. Live entries therefore take only a quarter of each segment, and the log rewrites those of old segments.
        for (int i = 0; i < 1000; i++) Assert.Equal(OutcomeStatus.Ok, solo.Put("g1", 1000));
        _ = solo.Node.ProposeAsync("g1", 1, new byte[1]);
        Assert.True(solo.Scheduler.RunLoop());
        for (int i = 0; i < 100; i++)
        {
            solo.Pass(TimeSpan.FromMilliseconds(10));
            solo.Scheduler.RunLoop();
        }

        Assert.InRange(((NodeLoop)solo.Node.Loop).Log.PendingBytes, Segment, 2 * Segment);
    }

    [Fact]
    public void AScan_RunsBesideTheLoop()
    {
        SoloNode solo = new(["g1"]);
        solo.Machines["g1"].IsDetaching = true;
        Queue<Action> scans = solo.Scheduler.Reads = new Queue<Action>();
        Task<Outcome> scan = solo.Node.QueryAsync("g1", 1, new byte[1]);
        solo.Settle();
        Assert.Equal(OutcomeStatus.Ok, solo.Put("g1", 1));
        Assert.False(scan.IsCompleted);
        Assert.Single(scans).Invoke();
        Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(scan));
    }

    [Fact]
    public void ALogIsSealed_OnlyWhenNoWriteFollows()
    {
        SoloNode solo = new(["g1"]);
        long before = solo.Node.Statistics.Syncs;
        for (int i = 0; i < 10; i++)
        {
            Assert.Equal(OutcomeStatus.Ok, solo.Put("g1", 1));
            solo.Tick();
        }

        Assert.Equal(before + 10, solo.Node.Statistics.Syncs);
        solo.Tick(5);
        Assert.Equal(before + 11, solo.Node.Statistics.Syncs);
    }

    /// <summary>Does the work of the log's thread for one write: writes the batch, and runs the loop when it is durable. The client whose write is complete continues there.</summary>
    private static Task<Outcome> AfterAWrite(SoloNode solo, Action client)
    {
        Task<Outcome> write = solo.Node.ProposeAsync("g1", 1, new byte[1]);
        _ = write.ContinueWith(_ => client(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        Assert.True(solo.Scheduler.RunLoop());
        Assert.True(solo.Scheduler.Log.RunBatch());
        return write;
    }
}
