using Xunit;

namespace Quorleans.Raft.Tests.Node;

/// <summary>The figures of docs/internals/bounds.md, their relations, and the estimate of the queueing time.</summary>
public sealed class BatchingDelayTests
{
    private static readonly RaftOptions Defaults = new();

    [Theory]
    [InlineData(0, 10, 0, 20)]
    [InlineData(10, 30, 20, 30)]
    [InlineData(60_000, 200, 40, 200)]
    public void Delays_AreThoseOfTheManual(int queuedMs, int callMs, int peerMs, int replyMs) => Assert.Equal(
        (callMs, peerMs, replyMs), (BatchingDelays.CallHoldMs(queuedMs), PeerHoldMs(queuedMs), BatchingDelays.ReplyWaitMs(queuedMs)));

    [Theory]
    [InlineData(1.9, 0)]
    [InlineData(4, 2)]
    [InlineData(100, 5)]
    public void LogPause_IsHalfASync_OnSlowDisksOnly(double syncMs, double pauseMs) => Assert.Equal(
        TimeSpan.FromMilliseconds(pauseMs),
        BatchingDelays.LogPause(TimeSpan.FromMilliseconds(syncMs), TimeSpan.FromMilliseconds(BatchingDelays.LongestLogPauseMs)));

    // Otherwise batching alone would make replies late, and the manual's sum of the delays would be too low.
    [Fact]
    public void DelaysInsideACall_EndBeforeItsReplyIsLate()
    {
        for (int queuedMs = 0; queuedMs <= 1000; queuedMs++)
        {
            int insideMs = PeerHoldMs(queuedMs) + BatchingDelays.LongestLogPauseMs;
            Assert.InRange(insideMs, 0, BatchingDelays.ReplyWaitMs(queuedMs));
            Assert.InRange(BatchingDelays.CallHoldMs(queuedMs), PeerHoldMs(queuedMs), BatchingDelays.ReplyWaitMs(queuedMs));
        }
    }

    [Fact]
    public void HeldHeartbeat_LeavesBeforeTheElectionTimeout_WithAnyValidOptions()
    {
        for (int heartbeatTicks = 1; heartbeatTicks <= 100; heartbeatTicks++)
        {
            int leastElectionTicks = 2 * heartbeatTicks;
            Assert.True(heartbeatTicks + BatchingDelays.PeerHoldTicks(queuedMs: 60_000, tickMs: 10, heartbeatTicks) < leastElectionTicks);
        }
    }

    [Fact]
    public void QueueingTime_IgnoresDistanceAndOneSlowResponse_ButFollowsALastingQueue()
    {
        RoundTrips trips = new();
        Add(ms: 30, count: 100);
        Assert.Equal(0, trips.QueuedMs);
        Add(ms: 5000, count: 1);
        Assert.InRange(trips.QueuedMs, 0, 7);
        Add(ms: 130, count: 40);
        Assert.InRange(trips.QueuedMs, 90, 100);
        Add(ms: 30, count: 40);
        Assert.Equal(0, trips.QueuedMs);

        // The leader has moved to a distant zone.
        Add(ms: 130, count: 10_000);
        Assert.InRange(trips.QueuedMs, 0, 1);

        void Add(double ms, int count)
        {
            for (int i = 0; i < count; i++) trips.Add(ms);
        }
    }

    private static int PeerHoldMs(int queuedMs) =>
        BatchingDelays.PeerHoldTicks(queuedMs, Defaults.TickMilliseconds, Defaults.HeartbeatTicks) * Defaults.TickMilliseconds;
}
