using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Raft.Tests.Node;

/// <summary>Several groups on the same nodes: their requests for one node are batched, and no group depends on another.</summary>
public sealed class GroupBatchTests
{
    private const int Groups = 3;
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(20);
    private static readonly string[] Names = ["g1", "g2", "g3"];

    [Fact]
    public void GroupsThatWriteInOneTurn_ShareAMessage_AndItsAnswer()
    {
        VirtualTrio trio = StartLedBy("n1");
        Task<Outcome>[] outcomes = ProposeToAll(trio);
        Assert.All(outcomes, static outcome => Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(outcome)));
        Assert.Equal(["n2: g1 g2 g3", "n3: g1 g2 g3"], trio.Carried.Take(2));
        Assert.DoesNotContain(trio.Carried, static message => message.IndexOf('g', StringComparison.Ordinal) == message.LastIndexOf('g'));
    }

    [Fact]
    public void AGroupThatWritesAlone_TravelsAlone()
    {
        VirtualTrio trio = StartLedBy("n1");
        trio.Propose("n1", 1);
        Assert.All(trio.Carried, static message => Assert.EndsWith(": g1", message));
        Assert.NotEmpty(trio.Carried);
    }

    [Fact]
    public void AGroupWithAPathOfItsOwn_Commits_WhileTheBatchesOfOthersAreLost()
    {
        VirtualTrio trio = StartLedBy("n1");
        (trio.Unbatched, trio.Loses) = ("g2", static (_, count) => count > 1);
        Assert.Equal([false, true, false], ProposeToAll(trio).Select(static outcome => outcome.IsCompleted));
        Assert.All(trio.Carried, static message => Assert.EndsWith(": g2", message));
    }

    [Fact]
    public void AHeartbeatIsAnswered_WhileTheReceiversDiskHangs()
    {
        VirtualTrio trio = StartLedBy("n1");
        trio.Hung.Add("n2");
        trio.Hung.Add("n3");
        Task<Outcome>[] outcomes = ProposeToAll(trio);
        // Two election timeouts: without answers no leader would still lead. The followers' own watchdogs concern leaders only.
        trio.Tick(2 * trio.Raft.ElectionTicks);
        Assert.All(Names, group => Assert.Equal(RaftRole.Leader, trio.State("n1", group).Role));
        Assert.All(outcomes, static outcome => Assert.False(outcome.IsCompleted));
        trio.Hung.Clear();
        trio.Tick(2 * trio.Raft.RetransmitTicks);
        Assert.All(outcomes, static outcome => Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(outcome)));
    }

    [Fact]
    public async Task GroupThatWaitsForAHungDisk_DoesNotDelayTheAnswersOfOthers()
    {
        VirtualTrio trio = StartLedBy("n1");
        trio.Hung.Add("n2");
        // The term of g2 is new to n2, which must write it before it answers.
        byte[][] frames = [Heartbeat(trio, new GroupId("g1", 1), 2, trio.State("n1").Term), Heartbeat(trio, new GroupId("g2", 1), 2, trio.State("n1", "g2").Term.Next)];
        Task<byte[][]> handling = trio["n2"].HandleBatchAsync(frames);
        trio.Settle();
        Assert.False(handling.IsCompleted);
        trio.Tick(trio.Raft.HeartbeatTicks + 1);
        Assert.True(handling.IsCompleted);
        Assert.Equal([true, false], (await handling).Select(static answer => answer.Length > 0));
    }

    [Fact]
    public void ABatch_IsSentAgain_WhenTheMessageWasLost()
    {
        VirtualTrio trio = StartLedBy("n1");
        int lost = 0;
        trio.Loses = (_, count) => count > 1 && ++lost <= 2; // the first message to each
        Task<Outcome>[] outcomes = ProposeToAll(trio);
        Assert.Equal(2, lost);
        Assert.All(outcomes, static outcome => Assert.False(outcome.IsCompleted));
        trio.Tick(2 * trio.Raft.HeartbeatTicks + 1);
        Assert.All(outcomes, static outcome => Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(outcome)));
    }

    [Fact]
    public async Task AFrameThatIsRefused_IsAnsweredEmpty_AndTheOthersAreTakenIn()
    {
        VirtualTrio trio = StartLedBy("n1");
        Term term = trio.State("n1").Term;
        byte[][] frames =
        [
            Heartbeat(trio, new GroupId("g9", 1), 2, term), Heartbeat(trio, new GroupId("g1", 1), 2, term), [1, 2, 3], Heartbeat(trio, new GroupId("g2", 7), 2, term),
            Heartbeat(trio, new GroupId("g3", 1), 3, term), Heartbeat(trio, new GroupId("g2", 1), 2, trio.State("n1", "g2").Term), [],
        ];
        Task<byte[][]> handling = trio["n2"].HandleBatchAsync(frames);
        trio.Settle();
        byte[][] answers = await handling;
        Assert.Equal([false, true, false, false, false, true, false], answers.Select(static answer => answer.Length > 0));
        Assert.Equal(MessageError.None, MessageCodec.TryDecode(trio.Cluster, new GroupId("g1", 1), answers[1], out RaftMessage? first));
        Assert.True(first!.Accepted);
        Assert.Equal(MessageError.None, MessageCodec.TryDecode(trio.Cluster, new GroupId("g2", 1), answers[5], out RaftMessage? second));
        Assert.True(second!.Accepted);
    }

    [Fact]
    public async Task NothingButRefusals_EndsAtOnce()
    {
        VirtualTrio trio = StartLedBy("n1");
        Task<byte[][]> handling = trio["n2"].HandleBatchAsync([[], [1]]);
        Assert.True(handling.IsCompletedSuccessfully);
        Assert.All(await handling, Assert.Empty);
    }

    [Fact]
    public async Task ATooLargeBatch_IsRefused()
    {
        VirtualTrio trio = StartLedBy("n1");
        RaftRefusedException refused = await Assert.ThrowsAsync<RaftRefusedException>(() => trio["n2"].HandleBatchAsync(new byte[RaftNode.MaximumBatchFrames + 1][]));
        Assert.Contains("257", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ATransportWithTheEarlierMethod_GetsBatches()
    {
        IRaftTransport transport = new EarlierTransport();
        Assert.Equal([[7]], await transport.SendBatchAsync("n2", [default]));
    }

    [Fact]
    public void ATransportWithoutBatches_GetsSingleRequests_AndKeepsTheLeaders()
    {
        VirtualTrio trio = StartLedBy("n1");
        Term[] terms = Array.ConvertAll(Names, group => trio.State("n1", group).Term);
        trio.BatchTransport = new TransportWithoutBatches();
        Task<Outcome>[] first = ProposeToAll(trio);
        trio.Tick(4 * trio.Raft.ElectionTicks);
        Task<Outcome>[] later = ProposeToAll(trio);
        Assert.All(first.Concat(later), static outcome => Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(outcome)));
        Assert.Equal(terms, Names.Select(group => trio.State("n1", group).Term));
    }

    [Fact]
    public void LargeRequests_TravelInSeveralMessages()
    {
        VirtualTrio trio = StartLedBy("n1");
        Task<Outcome>[] outcomes = ProposeToAll(trio, new byte[900_000]);
        Assert.All(outcomes, static outcome => Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(outcome)));
        Assert.Equal(["n2: g1 g2", "n2: g3", "n3: g1 g2", "n3: g3"], trio.Carried.Take(4));
    }

    [Fact]
    public async Task BatchedCommands_ShareAWriteToTheLog()
    {
        VirtualTrio trio = StartLedBy("n1");
        long before = trio["n1"].Statistics.Batches;
        Task<Task<Outcome>[]> proposing = trio["n1"].ProposeBatchesAsync([.. Names.Select(static group => new GroupBatch(group, 0, new byte[] { 1 }))], Timeout);
        trio.Settle();
        Assert.All(await proposing, static outcome => Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(outcome)));
        Assert.Equal(before + 1, trio["n1"].Statistics.Batches);
        Assert.Equal(["n2: g1 g2 g3", "n3: g1 g2 g3"], trio.Carried.Take(2));
    }

    [Fact]
    public async Task AGroupThatCannotCommit_HoldsUpTheOthersNoLongerThanTheTimeout()
    {
        VirtualTrio trio = StartLedBy("n1");
        trio.LosesFrameOf = "g2";
        Task<Task<Outcome>[]> proposing = trio["n1"].ProposeBatchesAsync([.. Names.Select(static group => new GroupBatch(group, 0, new byte[] { 1 }))], Timeout);
        trio.Settle();
        Assert.False(proposing.IsCompleted);
        trio.Tick((int)(Timeout.TotalMilliseconds / trio.Raft.TickMilliseconds));
        Task<Outcome>[] outcomes = await proposing;
        Assert.Equal([OutcomeStatus.Ok, null, OutcomeStatus.Ok], outcomes.Select(VirtualTrio.StatusOf));
        trio.LosesFrameOf = null;
        trio.Tick(2 * trio.Raft.RetransmitTicks);
        Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(outcomes[1]));
    }

    [Fact]
    public async Task BatchedCommands_AreRefusedSeparately()
    {
        VirtualTrio trio = StartLedBy("n1");
        Task<Task<Outcome>[]> proposing = trio["n1"].ProposeBatchesAsync(
            [new GroupBatch("g9", 0, new byte[] { 1 }), new GroupBatch("g1", 0, new byte[] { 1 }), new GroupBatch("g2", 7, new byte[] { 1 }), new GroupBatch("g3", 0, new byte[1_000_001])], Timeout);
        trio.Settle();
        Assert.Equal(
            [OutcomeStatus.Unavailable, OutcomeStatus.Ok, OutcomeStatus.Unavailable, OutcomeStatus.Invalid], (await proposing).Select(VirtualTrio.StatusOf));
    }

    [Fact]
    public async Task BatchedCommands_AreAnswered_WhenTheNodeStops()
    {
        VirtualTrio trio = StartLedBy("n1");
        trio.Hung.UnionWith(VirtualTrio.Names);
        Task<Task<Outcome>[]> proposing = trio["n1"].ProposeBatchesAsync([.. Names.Select(static group => new GroupBatch(group, 0, new byte[] { 1 }))], Timeout);
        trio.Settle();
        trio.Crash("n1");
        Assert.All(await proposing, static outcome => Assert.Equal(OutcomeStatus.Unknown, VirtualTrio.StatusOf(outcome)));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 1)]
    [InlineData(10, 4)]
    public void PeerRequests_WaitBehindAMessageInFlight_ForTwiceTheQueueingTime_AndHalfAHeartbeatAtMost(int queuedTicks, int heldTicks)
    {
        VirtualTrio trio = StartWithBusyFollower(queuedTicks);
        trio.Hung.Add("n2");
        Assert.True(ProposeAndFindOnFollower(trio, "g1"), "With no message in flight, a request must leave at once.");
        ProposeAndFindOnFollower(trio, "g2");
        Assert.Equal(trio.State("n1", "g2").Last, trio.State("n3", "g2").Last);
        int ticks = 0;
        for (; ticks < 100 && !FollowerHasAllOf(trio, "g2"); ticks++) trio.Tick();
        Assert.Equal(heldTicks, ticks);
    }

    [Fact]
    public void PeerRequests_ThatWait_ShareOneMessage_WhenTheResponseArrives()
    {
        VirtualTrio trio = StartWithBusyFollower(queuedTicks: 10);
        trio.Hung.Add("n2");
        Assert.Equal([true, false, false], Array.ConvertAll(Names, group => ProposeAndFindOnFollower(trio, group)));
        trio.Carried.Clear();
        trio.Hung.Clear();
        trio.Settle();
        Assert.Contains("n2: g2 g3", trio.Carried);
        Assert.All(Names, group => Assert.True(FollowerHasAllOf(trio, group)));
    }

    // The follower n2 has responded at once while the groups elected n1. Since then, its disk has delayed each response.
    private static VirtualTrio StartWithBusyFollower(int queuedTicks)
    {
        VirtualTrio trio = StartLedBy("n1");
        for (int i = 0; i < 20; i++)
        {
            trio.Hung.Add("n2");
            trio.Propose("n1", 1);
            trio.Tick(queuedTicks);
            trio.Hung.Clear();
            trio.Settle();
        }

        return trio;
    }

    private static bool ProposeAndFindOnFollower(VirtualTrio trio, string group)
    {
        _ = trio["n1"].ProposeAsync(group, 1, new byte[1]);
        trio.Settle();
        return FollowerHasAllOf(trio, group);
    }

    private static bool FollowerHasAllOf(VirtualTrio trio, string group) => trio.State("n2", group).Last == trio.State("n1", group).Last;

    private static VirtualTrio StartLedBy(string node)
    {
        VirtualTrio trio = new(groups: Groups);
        for (int i = 0; i < 1000 && !Names.All(group => trio.State(node, group).Role == RaftRole.Leader); i++)
        {
            foreach (string other in VirtualTrio.Names)
                foreach (string group in Names)
                    if (trio.State(other, group).Role == RaftRole.Leader) _ = trio[other].TransferLeadershipAsync(group, node);
            trio.Tick();
        }

        Assert.All(Names, group => Assert.Equal(RaftRole.Leader, trio.State(node, group).Role));
        trio.Tick(trio.Raft.HeartbeatTicks); // all nodes have received it
        trio.Carried.Clear();
        return trio;
    }

    private static Task<Outcome>[] ProposeToAll(VirtualTrio trio, byte[]? payload = null)
    {
        Task<Outcome>[] outcomes = Array.ConvertAll(Names, group => trio["n1"].ProposeAsync(group, 1, payload ?? [1]));
        trio.Settle();
        return outcomes;
    }

    private static byte[] Heartbeat(VirtualTrio trio, GroupId group, int to, Term term) => MessageCodec.Encode(
        trio.Cluster, group, new RaftMessage { Kind = MessageKind.AppendEntries, From = new MemberId(1), To = new MemberId(to), Term = term });

    private sealed class TransportWithoutBatches : IRaftTransport
    {
        public Task<byte[]> SendAsync(GroupId group, Member to, MessageKind kind, byte[] frame) => throw new IOException("only batches");
    }

    private sealed class EarlierTransport : IRaftTransport
    {
        public Task<byte[]> SendAsync(GroupId group, Member to, MessageKind kind, byte[] frame) => Task.FromException<byte[]>(new IOException("only batches"));

        public Task<byte[][]> SendTogetherAsync(string node, GroupFrame[] frames) => Task.FromResult<byte[][]>([[7]]);
    }
}
