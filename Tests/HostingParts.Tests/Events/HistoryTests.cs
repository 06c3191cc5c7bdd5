using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests.Events;

public sealed class HistoryTests
{
    private static readonly NodeCondition Serving = new(["g1"], [], NodesUp: 1, MissesNode: false, HasServed: true);
    private static readonly NodeCondition Alone = new([], ["g1"], NodesUp: 1, MissesNode: true, HasServed: true);
    private static readonly long[] Minute = HistoryMerger.StepsOf(65_000, minutes: 1);

    [Fact]
    public void TotalOutage_DiffersFromIdleness_AndFromTheTimeBeforeTheRecords()
    {
        NodeSample[] samples = [.. Run("n1", 12, 34, Serving), .. Run("n1", 46, 64, Serving, isRestart: true)];
        ClusterHistory history = HistoryMerger.OfCluster(samples, Minute, knowsGaps: true);
        Assert.Equal(["unknown", "ok", "ok", "off", "off", "ok"], history.State);
        Assert.Equal([null, 0, 0, null, 0, 0], history.WritesPerSecond);
        Assert.Equal([new Outage(30_000, 50_000, "off")], history.Outages);
        Assert.Empty(HistoryMerger.OfCluster(samples, Minute, knowsGaps: false).Outages);
    }

    [Fact]
    public void RestartWithinOneStep_IsVisible() => Assert.Equal(
        [new Outage(20_000, 30_000, "off")],
        HistoryMerger.OfCluster([.. Run("n1", 0, 22, Serving), .. Run("n1", 26, 64, Serving, isRestart: true)], Minute, true).Outages);

    [Fact]
    public void NodeWithoutALeader_IsAnOutage_OnlyIfNoOtherHasOne() => Assert.Equal(
        ["degraded", "degraded", "degraded", "down", "down", "down"],
        HistoryMerger.OfCluster([.. Run("n1", 0, 64, Alone), .. Run("n2", 0, 32, Serving)], Minute, knowsGaps: true).State);

    [Fact]
    public void Load_CountsEachCopyOnce_AndIsUnknownWithoutTheLeadersSample()
    {
        NodeCondition pair = Serving with { NodesUp = 2 };
        List<NodeSample> leader = Run("n1", 0, 42, pair, writesPerSecond: 7);
        ClusterHistory history = HistoryMerger.OfCluster([.. leader, .. leader, .. Run("n2", 0, 64, pair)], Minute, knowsGaps: true);
        Assert.Equal([7, 7, 7, 7, null, null], history.WritesPerSecond);
    }

    [Fact]
    public void Refusals_AreARateOfAllNodes()
    {
        List<NodeSample> samples = [];
        foreach (string node in (string[])["n1", "n2"])
        {
            long refused = 0;
            NodeSampler sampler = new(() => new NodeSample { Node = node, Refused = refused }, isRestart: false);
            for (int second = 0; second <= 64; second += 2)
            {
                if (second is > 20 and <= 40) refused += 100;
                if (sampler.Observe(Serving, second * 1000) is { } sample) samples.Add(sample);
            }
        }

        Assert.Equal([0, 0, 100, 100, 0, 0], HistoryMerger.OfCluster(samples, Minute, knowsGaps: true).RefusedPerSecond);
    }

    [Fact]
    public void FirstStart_IsNoOutage() => Assert.Empty(Run("n1", 0, 64, Alone with { HasServed = false }));

    private static List<NodeSample> Run(
        string node, int fromSecond, int toSecond, NodeCondition condition, bool isRestart = false, int writesPerSecond = 0)
    {
        int second = fromSecond;
        NodeSampler sampler = new(() => new NodeSample { Node = node, Writes = (second - fromSecond) * writesPerSecond }, isRestart);
        List<NodeSample> samples = [];
        for (; second <= toSecond; second += 2)
            if (sampler.Observe(condition, second * 1000) is { } sample) samples.Add(sample);
        return samples;
    }
}
