using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>Turns the nodes' samples into the columns of the charts. A pure function.</summary>
internal static class HistoryMerger
{
    // The time that the nodes get to sample a step that has ended.
    private const long SettleMs = 1000;

    /// <summary>The beginnings of the complete steps of the last minutes.</summary>
    public static long[] StepsOf(long nowMs, int minutes)
    {
        long endMs = (nowMs - SettleMs) / NodeSample.StepMs * NodeSample.StepMs;
        int count = (int)(minutes * 60_000L / NodeSample.StepMs);
        return [.. Enumerable.Range(0, count).Select(step => endMs - ((count - step) * NodeSample.StepMs))];
    }

    /// <summary>Merges the samples of all nodes.</summary>
    /// <param name="knowsGaps">Whether most nodes have answered. Otherwise the others may have served in a step without samples.</param>
    public static ClusterHistory OfCluster(IEnumerable<NodeSample> samples, long[] steps, bool knowsGaps) =>
        Merge(samples, steps, knowsGaps, static step => step.Length > 0 && !MayHideLoad(step));

    /// <summary>Lists the samples of one node.</summary>
    /// <param name="knowsGaps">Whether they come from that node. Copies may have gaps of their own.</param>
    public static ClusterHistory OfNode(IEnumerable<NodeSample> samples, long[] steps, bool knowsGaps) =>
        Merge(samples, steps, knowsGaps, static step => step.Length > 0);

    // Only leaders count requests. If a leader's sample is lost with its node, the followers' zeros must not look like idleness.
    private static bool MayHideLoad(NodeSample[] step) =>
        step.Length < step.Max(static sample => sample.NodesUp) && step.All(static sample => sample.Reads + sample.Writes == 0);

    private static ClusterHistory Merge(IEnumerable<NodeSample> samples, long[] times, bool knowsGaps, Func<NodeSample[], bool> knowsLoad)
    {
        ILookup<long, NodeSample> byTime =
            samples.DistinctBy(static sample => (sample.Node, sample.TimeMs)).ToLookup(static sample => sample.TimeMs);
        long? firstMs = byTime.Min(static step => (long?)step.Key);
        long? lastMs = byTime.Max(static step => (long?)step.Key);
        NodeSample[][] steps = [.. times.Select(time => byTime[time].ToArray())];
        string[] states = [.. times.Zip(steps, (time, step) => StateOf(step, IsKnownGap(time)))];
        return new ClusterHistory
        {
            TimeMs = times,
            State = states,
            ReadsPerSecond = Rates(static sample => sample.Reads),
            WritesPerSecond = Rates(static sample => sample.Writes),
            RefusedPerSecond = Rates(static sample => sample.Refused),
            LatencyP99Us = Highest(static sample => sample.LatencyP99Us),
            SyncUs = Highest(static sample => sample.SyncUs),
            MemoryBytes = Highest(static sample => sample.MemoryBytes),
            DiskFreeBytes = [.. steps.Select(LeastFreeBytes)],
            NodesUp = [.. steps.Select(static step => step.Max(static sample => (int?)sample.NodesUp))],
            Outages = FindOutages(times, states),
        };

        bool IsKnownGap(long timeMs)
        {
            // A busy node may not have sampled the newest step yet.
            bool mayBeLate = timeMs == times[^1] && timeMs == lastMs + NodeSample.StepMs;
            return knowsGaps && timeMs >= firstMs && !mayBeLate;
        }

        double?[] Rates(Func<NodeSample, long> count) =>
            [.. steps.Select(step => knowsLoad(step) ? step.Sum(count) * 1000.0 / NodeSample.StepMs : (double?)null)];

        long?[] Highest(Func<NodeSample, long> value) =>
            [.. steps.Select(step => step.Select(value).Where(static one => one > 0).Max(static one => (long?)one))];
    }

    private static long? LeastFreeBytes(NodeSample[] step) =>
        step.Where(static sample => sample.DiskFreeBytes >= 0).Min(static sample => (long?)sample.DiskFreeBytes);

    private static string StateOf(NodeSample[] step, bool isKnownGap)
    {
        if (step.All(static sample => sample.Resumed)) return isKnownGap ? StepStates.Off : StepStates.Unknown;
        string[] leaderless = [.. step.SelectMany(static sample => sample.Leaderless)];
        if (leaderless.Except(step.SelectMany(static sample => sample.Served)).Any()) return StepStates.Down;
        bool lacksNode = step.Any(static sample => sample.MissedNode || sample.Resumed);
        return lacksNode || leaderless.Length > 0 ? StepStates.Degraded : StepStates.Ok;
    }

    private static List<Outage> FindOutages(long[] times, string[] states)
    {
        List<Outage> outages = [];
        foreach ((long fromMs, string state) in times.Zip(states))
        {
            if (state is not (StepStates.Down or StepStates.Off)) continue;
            long toMs = fromMs + NodeSample.StepMs;
            if (outages is [.., var last] && last.ToMs == fromMs && last.State == state) outages[^1] = last with { ToMs = toMs };
            else outages.Add(new Outage(fromMs, toMs, state));
        }

        return outages;
    }
}
