using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>The events of a node's own start and stop. They are the only trace of an outage of all nodes.</summary>
internal static class RunEvents
{
    /// <summary>Describes a start, and the end of the run before it.</summary>
    public static ClusterEvent Start(NodeJournal journal, string version, long nowMs)
    {
        string starts = $"Node {journal.Node} starts with version {version}";
        ClusterEvent start = Stop(journal.Node, nowMs) with { Kind = EventKinds.NodeStart, Text = $"{starts}." };
        if (journal.ReadEvents() is not [.., var last]) return start;
        long sampledMs = journal.ReadSamples(long.MaxValue) is [var sample] ? sample.TimeMs + NodeSample.StepMs : 0;
        long downMs = Math.Max(0, nowMs - Math.Max(last.TimeMs, sampledMs));
        string down = Wording.Duration(downMs);
        start = start with { DurationMs = downMs };
        if (last.Kind == EventKinds.NodeStop) return start with { Text = $"{starts}, {down} after its stop." };
        return start with { Level = EventLevels.Warning, Text = $"{starts}, up to {down} after it ended without a recorded stop." };
    }

    /// <summary>Describes an orderly stop.</summary>
    public static ClusterEvent Stop(string node, long nowMs) =>
        new() { TimeMs = nowMs, Kind = EventKinds.NodeStop, Subject = $"run/{node}", Node = node, Text = $"Node {node} stops." };
}
