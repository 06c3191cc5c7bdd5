using Quorleans.KeyValue;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Simulation.Tests;

// Disks that hang or crawl.
public sealed partial class EngineTests
{
    private const long CrawlUs = 200_000;

    private long LeadersTerm => Leader.Core("g1")!.Term.Value;

    [Theory]
    [InlineData("reads hang")]
    [InlineData("files hang")]
    [InlineData("all hangs")]
    [InlineData("reads crawl")]
    [InlineData("writes crawl")]
    [InlineData("syncs crawl")]
    public void SlowLeader_HandsOver_AndWritesContinueWithinThreeSeconds(string fault)
    {
        StartCold();
        (SimulatedNode old, long term) = (Leader, LeadersTerm);
        Inflict(old, fault);
        TimeSpan began = _world.Now;

        // Each write needs a key that is only on disk.
        for (int key = 0; Leader == old && _world.Now - began < Limit; key += 10) Write(key % 1000, 10);

        Assert.InRange(_world.Now - began, TimeSpan.Zero, TimeSpan.FromSeconds(3));
        WriteFor(TimeSpan.FromSeconds(3));
        Assert.Equal(term + 1, LeadersTerm);
        Assert.True(old.ReplicaOf("g1")!.Describe().DiskDelayMs > 0);
        Assert.Equal(fault.Contains("hang", StringComparison.Ordinal), old.ReplicaOf("g1")!.Describe().DiskHangs);
        Assert.Equal(0, Leader.ReplicaOf("g1")!.Describe().DiskDelayMs);
    }

    [Fact]
    public void SlowLeader_AnswersItsWaitingClients_AndThenRefusesReadsAsAFollower()
    {
        StartCold();
        SimulatedNode old = Leader;
        Inflict(old, "reads hang");
        List<OutcomeStatus> answers = [];
        old.Submit("g1", isQuery: true, GetOf("k2"), reply => answers.Add(reply.Status));
        _world.RunFor(TimeSpan.FromSeconds(3));
        old.Submit("g1", isQuery: true, GetOf("k3"), reply => answers.Add(reply.Status), onFollower: true);
        _world.RunFor(TimeSpan.FromMilliseconds(10));
        Assert.Equal([OutcomeStatus.Unavailable, OutcomeStatus.NotLeader], answers);
    }

    [Fact]
    public void SlowLeader_ChoosesTheVoterWithTheSoundDisk()
    {
        StartCold();
        (SimulatedNode sound, long term) = (_cluster.Nodes.Last(node => node != Leader), LeadersTerm);
        foreach (SimulatedNode node in _cluster.Nodes.Where(node => node != sound)) Inflict(node, "reads crawl");
        WriteFor(TimeSpan.FromSeconds(10));
        Assert.Equal((sound, term + 1), (Leader, LeadersTerm));
    }

    [Theory]
    [InlineData(125_000)]
    [InlineData(CrawlUs)]
    public void SlowLeader_Stays_WhenAllSyncsAreSlow_AndTheAlarmEndsAfterThem(long syncUs)
    {
        StartCold();
        long term = LeadersTerm;
        foreach (SimulatedNode node in _cluster.Nodes) node.DiskTimes.SyncUs = syncUs;
        WriteFor(TimeSpan.FromMinutes(2));
        Assert.Equal(term, LeadersTerm);
        Assert.All(_cluster.Nodes, static node => Assert.True(node.ReplicaOf("g1")!.Describe().DiskDelayMs > 0));

        foreach (SimulatedNode node in _cluster.Nodes) node.DiskTimes.SyncUs = 100;
        _world.RunFor(TimeSpan.FromSeconds(65));
        Assert.All(_cluster.Nodes, static node => Assert.Equal(0, node.ReplicaOf("g1")!.Describe().DiskDelayMs));
    }

    // Followers do not read for clients, so their disks look sound until they lead.
    [Fact]
    public void SlowLeader_IsReplacedEverMoreRarely_WhenAllReadsAreSlow()
    {
        StartCold();
        long term = LeadersTerm;
        foreach (SimulatedNode node in _cluster.Nodes) Inflict(node, "reads crawl");
        int key = 0;

        ReadFor(TimeSpan.FromSeconds(50));
        Assert.Equal(term + 2, LeadersTerm);
        ReadFor(TimeSpan.FromMinutes(15));
        Assert.InRange(LeadersTerm - term, 2, 10);

        void ReadFor(TimeSpan time)
        {
            for (TimeSpan end = _world.Now + time; _world.Now < end;) Get($"k{(key += 37) % 1000}");
        }
    }

    [Fact]
    public void SlowLeader_Stays_WhenNoMajorityCouldStoreItsVotes()
    {
        StartCold();
        (SimulatedNode old, long term) = (Leader, LeadersTerm);
        Inflict(Follower, "all hangs");
        Inflict(old, "all hangs");
        _clerk.Submit(new(OperationKind.Put, "k999"u8.ToArray(), "new"u8.ToArray()), static _ => { });
        _world.RunFor(TimeSpan.FromSeconds(10));
        Assert.True(old.ReplicaOf("g1")!.Describe().DiskHangs);
        Assert.All(_cluster.Nodes, node => Assert.Equal(new Term(term), node.Core("g1")!.Term));
    }

    [Fact]
    public void SlowLeader_IsNotSuspected_AfterSingleStallsOrPauses()
    {
        StartCold();
        SimulatedNode old = Leader;
        for (int i = 0; i < 5; i++)
        {
            old.DiskTimes.ReadsHangUntilUs = _world.NowUs + 500_000;
            Write(100 * i, 10);
            WriteFor(TimeSpan.FromSeconds(1));
        }

        // The process loses its CPU for longer than a slow operation takes, again and again, while syncs are in progress.
        old.DiskTimes.SyncUs = 30_000;
        for (int i = 0; i < 30; i++)
        {
            _world.After(i * 200_000, old.Pause);
            _world.After((i * 200_000) + 150_000, old.Resume);
        }

        WriteFor(TimeSpan.FromSeconds(6));
        Assert.Equal((old, 0), (Leader, old.ReplicaOf("g1")!.Describe().DiskDelayMs));
    }

    private void StartCold()
    {
        Start();
        Write(0, 1000);
        Settle();
    }

    private void WriteFor(TimeSpan time)
    {
        TimeSpan end = _world.Now + time;
        for (int key = 500; _world.Now < end; key += 10)
        {
            Write(key % 1000, 10);
            _world.RunFor(TimeSpan.FromMilliseconds(20));
        }
    }

    private void Inflict(SimulatedNode node, string fault)
    {
        (DiskTimes times, long neverUs) = (node.DiskTimes, _world.NowUs + 3_600_000_000);
        _ = fault switch
        {
            "reads hang" => times.ReadsHangUntilUs = neverUs,
            "files hang" => times.FilesHangUntilUs = neverUs,
            "all hangs" => times.HangsUntilUs = neverUs,
            "reads crawl" => times.LeastReadUs = CrawlUs,
            "writes crawl" => times.WriteUs = CrawlUs,
            "syncs crawl" => times.SyncUs = CrawlUs,
            _ => throw new ArgumentOutOfRangeException(nameof(fault)),
        };
    }
}
