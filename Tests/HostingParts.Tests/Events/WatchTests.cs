using CsCheck;
using Microsoft.Extensions.Logging;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.HostingParts.Tests.Assessment;

namespace Quorleans.HostingParts.Tests.Events;

/// <summary>From a node's observations to the merged list.</summary>
public sealed class WatchTests
{
    private static readonly ClusterReports Healthy = ReportedCluster.Healthy();

    [Fact]
    public void Failover_CountsFromTheLastHeartbeat_AndAHandoverIsNoFailure()
    {
        LeaderWatch watch = new("n1");
        Assert.Empty(watch.Observe([new("g1", 1, "n3")], 1000));
        Assert.Empty(watch.Observe([new("g1", 1, null, 400, TimedOut: true)], 5000));
        ClusterEvent failover = Assert.Single(watch.Observe([new("g1", 2, "n2", 400, TimedOut: true)], 5800));
        Assert.Equal("n2 leads g1 in term 2 in place of n3, after 1.2 s without a leader.", failover.Text);
        Assert.True(watch.Observe([new("g1", 3, "n1", 20)], 9000) is [{ Level: "info", DurationMs: null, Node: "n1" }]);
    }

    [Fact]
    public void Failover_StaysAFailure_IfTheLeaderChangesAgainBeforeTheNextObservation()
    {
        LeaderWatch watch = new("n1");
        watch.Observe([new("g1", 1, "n3")], 1000);
        watch.Observe([new("g1", 1, null, 400, TimedOut: true)], 5000);
        Assert.True(watch.Observe([new("g1", 3, "n2")], 5800) is [{ Level: "warning", DurationMs: 1200 }]);
    }

    [Fact]
    public void NodeThatWasCutOff_IsNamedAsTheOnlyWitness()
    {
        LeaderWatch watch = new("n3");
        (long Ms, string? Leader)[] views = [(1000, "n1"), (10_000, null), (14_000, null), (16_000, null), (30_000, "n1")];
        ListedEvent[] merged = EventMerger.Merge(new Dictionary<string, ClusterEvent[]>
        {
            ["n1"] = [.. new LeaderWatch("n1").Observe([new("g1", 1, "n1")], 990)],
            ["n3"] = [.. views.SelectMany(view => watch.Observe([new("g1", 1, view.Leader)], view.Ms))],
        });
        string[] expected =
        [
            "n1 leads g1 in term 1.", "Group g1 has no leader (seen by n3).",
            "n1 leads g1 in term 1, after 20 s without a leader (seen by n3).",
        ];
        Assert.Equal(expected, merged.Select(static change => change.Text));
    }

    [Theory]
    [InlineData(1, "n3 sees a recovery: n1 leads g1 in term 1, after 20 s without a leader.")]
    [InlineData(2, "n3 sees a failover: n1 leads g1 in term 2, after 20 s without a leader.")]
    public void LeaderThatIsFoundAgain_IsLoggedAsAFailover_OnlyAfterAnElection(long term, string expected)
    {
        LeaderWatch watch = new("n3");
        Lines logger = new();
        EventLogging logging = new(logger, "n3", joinedMs: 0);
        watch.Observe([new("g1", 1, "n1")], 1000).ForEach(logging.Write);
        watch.Observe([new("g1", 1, null)], 100_000).ForEach(logging.Write);
        watch.Observe([new("g1", 1, null)], 104_000).ForEach(logging.Write);
        watch.Observe([new("g1", term, "n1")], 120_000).ForEach(logging.Write);

        Assert.Equal(["n3 sees an outage: Group g1 has no leader.", expected], logger.All.Select(static line => line.Text));
    }

    // Each change is seen by n1, and by any of the others with any delay before the next change.
    [Fact]
    public void Merge_ListsEachChangeOnce() => Gen.Int[-500, 999].Array[3].Array[1, 30].Sample(static delays =>
    {
        Dictionary<string, ClusterEvent[]> lists = new() { ["n1"] = [.. delays.Select(static (_, i) => Flip(i, i * 1000))] };
        foreach ((int other, string name) in ((string[])["n2", "n3", "n4"]).Index())
        {
            lists[name] =
                [.. from one in delays.Index() where one.Item[other] >= 0 select Flip(one.Index, (one.Index * 1000) + one.Item[other])];
        }

        ListedEvent[] merged = EventMerger.Merge(lists);
        Assert.Equal(lists["n1"].Select(static one => (one.TimeMs, one.Kind)), merged.Select(static one => (one.TimeMs, one.Kind)));
        Assert.Equal(delays.Select(static one => 1 + one.Count(static ms => ms >= 0)), merged.Select(static one => one.SeenBy.Count));
    });

    [Fact]
    public void Flapping_AtAnyPace_AddsFewEvents_AndEndsWithTheLastState() =>
        Gen.Long[1000, FlapDamper.CalmMs - 1].SelectMany(static longest => Gen.Long[1, longest].Array[1, 1000]).Sample(static gaps =>
        {
            FlapDamper damper = new();
            List<ClusterEvent> recorded = [];
            long nowMs = 0;
            foreach ((int i, long gap) in gaps.Index())
            {
                nowMs += gap;
                recorded.AddRange(damper.Release(nowMs));
                if (damper.Admit(Flip(i, nowMs)) is { } change) recorded.Add(change);
            }

            recorded.AddRange(damper.Release(nowMs + FlapDamper.CalmMs));
            Assert.InRange(recorded.Count, Math.Min(gaps.Length, FlapDamper.Burst), FlapDamper.Burst + 12);
            Assert.Equal((Flip(gaps.Length - 1, 0).Kind, nowMs), (recorded[^1].Kind, recorded[^1].TimeMs));
            Assert.Equal("node-down", damper.Admit(Flip(0, nowMs + FlapDamper.CalmMs))?.Kind);
        });

    [Fact]
    public void CrashLoop_IsDampedAcrossRestarts()
    {
        List<ClusterEvent> stored = [];
        for (int run = 0; run < 100; run++)
        {
            FlapDamper damper = new();
            damper.Restore(stored);
            if (damper.Admit(Flip(0, run * 5000)) is { } change) stored.Add(change);
        }

        Assert.Equal("flapping", Assert.Single(stored.Skip(FlapDamper.Burst)).Kind);
    }

    [Fact]
    public void Problems_NeedASecondSurvey_AndEndWithTheirDuration()
    {
        ProblemWatch watch = new(0);
        ClusterOverview damaged = Healthy.Stop("n3").Assess();
        Assert.Empty(watch.Observe(damaged, 0));
        Assert.Empty(watch.Observe(damaged, 20_000));
        Assert.Empty(watch.Observe(Healthy.Assess(), 25_000));
        Assert.Empty(watch.Observe(damaged, 60_000));
        Assert.True(watch.Observe(damaged, 62_000) is [{ Kind: "node-down", Node: "n3", TimeMs: 60_000 }, { Alarm: "no-spare-vote" }]);
        Assert.Empty(watch.Observe(damaged, 70_000));
        Assert.Equal(
            ["Node n3 answers again after 30 s.", "The alarm no-spare-vote has ended after 30 s."],
            watch.Observe(Healthy.Assess(), 90_000).Select(static change => change.Text).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Alarm_NamesNoKeys_AndOutlastsARestart_AndTheSilenceOfItsNode()
    {
        ClusterOverview damaged = Healthy.Change("n2", static replica => replica with { Detail = "near cart/ann" }, "g1").Assess();
        ProblemWatch watch = new(0);
        watch.Observe(damaged, 0);
        ClusterEvent start = Assert.Single(watch.Observe(damaged, 30_000));
        Assert.DoesNotContain("ann", start.Text, StringComparison.Ordinal);

        watch = new ProblemWatch(100_000);
        watch.Restore([start]);
        Assert.Empty(watch.Observe(damaged, 100_000));
        Assert.Empty(watch.Observe(damaged, 140_000));
        Assert.Empty(watch.Observe(Healthy.Stop("n2").Assess(), 150_000));
        Assert.True(watch.Observe(Healthy.Assess(), 151_000) is [{ Kind: "alarm-end", Alarm: "replica-damaged", DurationMs: null }]);
    }

    [Fact]
    public void AlarmOfANodesReport_DoesNotEnd_WhenThatReportIsLate()
    {
        ProblemWatch watch = new(0);
        NodeDetails starved = new() { Node = "n2", CpuWaitPercent = 50, FileLimit = -1 };
        watch.Observe(With(starved), 0);
        Assert.Equal("cpu-starved", Assert.Single(watch.Observe(With(starved), 30_000)).Alarm);
        Assert.Empty(watch.Observe(With(null), 35_000));
        Assert.Equal("alarm-end", Assert.Single(watch.Observe(With(starved with { CpuWaitPercent = 0 }), 40_000)).Kind);

        static ClusterOverview With(NodeDetails? details)
        {
            ClusterOverview healthy = Healthy.Assess();
            NodeOverview[] nodes = [.. healthy.Nodes.Select(node => node.Name == "n2" ? node with { Details = details } : node)];
            ClusterOverview overview = healthy with { Nodes = nodes };
            return overview with { Alarms = ClusterAlarm.Find(overview) };
        }
    }

    [Fact]
    public void AlarmOfTheArchive_ThatTurnsIntoAnother_IsNoRecovery()
    {
        ProblemWatch watch = new(0);
        Lines logger = new();
        EventLogging logging = new(logger, "n1", joinedMs: 0);
        ArchiveStatus failed = new("/archive") { IsWriter = true, HasBase = true, Problem = "The bucket is away." };
        ArchiveStatus[] states =
            [failed, failed, failed with { AgeMs = 100_000 }, failed with { HasDropped = true }, failed with { Problem = null }];
        foreach ((int index, ArchiveStatus state) in states.Index())
        {
            ClusterOverview overview = Healthy.Assess() with { Alarms = ArchiveAlarms.Find(state) is { } alarm ? [alarm] : [] };
            watch.Observe(overview, index * 60_000).ForEach(logging.Write);
        }

        Assert.Equal([445, 440, 445, 440, 445, 446], logger.All.Select(static line => line.Id));
        Assert.Equal("n1 sees a change: The alarm archive-failed has turned into archive-lag after 2 min 0 s.", logger.All[1].Text);
    }

    [Fact]
    public void ForeignArchive_SaysThatWritesFail_OnceItsBacklogIsAtTheLimit()
    {
        ArchiveStatus foreign = new("/archive")
        {
            IsWriter = true, IsForeign = true, HasBackpressure = true, Backlog = new(Gid: 1, 511 << 20, 512 << 20, LeftMs: 400),
        };

        Assert.EndsWith("Writes fail as Busy until the archive goes on.", ArchiveAlarms.Find(foreign)!.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Version_IsAnEvent_OnlyWhenItRises()
    {
        LayoutWatch watch = new();
        ClusterEvent rise = Assert.Single(((int[])[7, 7, 8, 7, 8]).SelectMany(version => watch.ObserveVersion(version, 0)).ToArray());
        Assert.Equal("The cluster version has risen from 7 to 8.", rise.Text);
    }

    private static ClusterEvent Flip(int number, long timeMs) =>
        new() { TimeMs = timeMs, Kind = number % 2 == 0 ? "node-down" : "node-up", Subject = "node/n9", Text = "" };

    private sealed class Lines : ILogger
    {
        public List<(int Id, string Text)> All { get; } = [];

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            All.Add((eventId.Id, formatter(state, exception)));
    }
}
