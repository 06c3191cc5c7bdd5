using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>Finds the beginning and the end of each alarm, and of each node's absence, in a series of overviews. Not thread-safe.</summary>
/// <param name="startMs">The time of the first overview.</param>
internal sealed class ProblemWatch(long startMs)
{
    /// <summary>The time for which a problem must last. A single survey may miss a slow node, or fall into an election.</summary>
    public const long ConfirmMs = 2000;

    /// <summary>The time after a start in which other nodes may still be starting, and groups may lack leaders and replicas.</summary>
    public const long StartGraceMs = 30_000;

    private readonly Dictionary<string, Problem> _open = [];
    private readonly HashSet<string> _answered = [];
    private readonly HashSet<string> _reported = [];

    /// <summary>The time at which another overview could confirm a problem; null if none waits.</summary>
    public long? NextDueMs => _open.Values.Where(static problem => !problem.IsRecorded).Min(static problem => (long?)problem.DueMs);

    /// <summary>The nodes that did not answer in the last overview.</summary>
    public IEnumerable<SilentNode> Silent =>
        from problem in _open.Values
        where problem.Start.Kind == EventKinds.NodeDown && problem.SeenMs is not null
        select new SilentNode(problem.Start.Node!, problem.SeenMs!.Value);

    /// <summary>The recorded problems that have not ended.</summary>
    public IEnumerable<ClusterEvent> Open => _open.Values.Where(static one => one.IsRecorded).Select(static one => one.Start);

    /// <summary>Takes over the problems that an earlier run has left open, so that each has one beginning and one end.</summary>
    public void Restore(IEnumerable<ClusterEvent> stored)
    {
        foreach (ClusterEvent change in stored)
        {
            if (change.Kind is EventKinds.NodeDown or EventKinds.Alarm) _open[change.Subject] = new(change) { IsRecorded = true };
            else _open.Remove(change.Subject);
        }
    }

    /// <summary>Takes an overview, and returns the changes.</summary>
    public List<ClusterEvent> Observe(ClusterOverview overview, long nowMs)
    {
        _answered.UnionWith(overview.Nodes.Where(static node => node.IsRunning).Select(static node => node.Name));
        _reported.UnionWith(overview.Nodes.Where(static node => node.Details is not null).Select(static node => node.Name));
        Dictionary<string, ClusterEvent> current = overview.Alarms.Where(alarm => !IsSeenLocally(alarm, overview))
            .Select(alarm => DescribeStart(alarm, nowMs)).DistinctBy(static start => start.Subject)
            .ToDictionary(static start => start.Subject);
        List<ClusterEvent> changes = [], successors = [];
        foreach ((string subject, Problem problem) in _open)
        {
            if (current.ContainsKey(subject)) continue;
            if (problem.IsRecorded && MayBeHidden(problem.Start, overview)) continue;
            _open.Remove(subject);
            if (!problem.IsRecorded) continue;
            ClusterEvent? successor = FindSuccessor(problem.Start, current.Values);
            changes.Add(DescribeEnd(problem, overview, successor, nowMs));
            if (successor is not null) successors.Add(successor);
        }

        // The trouble has lasted already, so its new alarm needs no confirmation. That alarm's end is the recovery.
        foreach (ClusterEvent start in successors) _open.TryAdd(start.Subject, new Problem(start) { DueMs = nowMs });
        changes.AddRange(current.Values.Select(start => Confirm(start, nowMs)).OfType<ClusterEvent>());
        return changes;
    }

    private static ClusterEvent? FindSuccessor(ClusterEvent ended, IEnumerable<ClusterEvent> current) =>
        ArchiveAlarms.Includes(ended.Alarm) ? current.FirstOrDefault(static start => ArchiveAlarms.Includes(start.Alarm)) : null;

    // LeaderWatch has the exact times for the groups of this node.
    private static bool IsSeenLocally(ClusterAlarm alarm, ClusterOverview overview) =>
        alarm.Is(AlarmKinds.NoLeader)
        && overview.Groups.Any(group => group.Name == alarm.Group && group.Find(overview.Node) is not null);

    // The alarm about a full disk vanishes when its node stops answering, and many alarms need a leader. They have not ended.
    private bool MayBeHidden(ClusterEvent start, ClusterOverview overview)
    {
        if (start.Kind == EventKinds.NodeDown || start.Alarm == AlarmKinds.NoLeader.Name) return false;
        return overview.Nodes.Any(node => node.Name == start.Node && LacksReport(node))
            || overview.Alarms.Any(static alarm => alarm.Is(AlarmKinds.NoLeader));
    }

    // A starved node counts as running if its replicas answer in time, although its own report may come too late.
    private bool LacksReport(NodeOverview node) => !node.IsRunning || (node.Details is null && _reported.Contains(node.Name));

    private ClusterEvent? Confirm(ClusterEvent start, long nowMs)
    {
        if (!_open.TryGetValue(start.Subject, out Problem? problem))
        {
            bool wasUp = start.Kind == EventKinds.NodeDown && _answered.Contains(start.Node!);
            long earliestMs = wasUp ? startMs : startMs + StartGraceMs;
            problem = new Problem(start) { DueMs = Math.Max(earliestMs, nowMs + ConfirmMs) };
            _open[start.Subject] = problem;
        }

        problem.SeenMs ??= nowMs;
        if (problem.IsRecorded || nowMs < problem.DueMs) return null;
        problem.IsRecorded = true;
        // The first overview may have fallen into an election, so the newer text is the better one.
        return start with { TimeMs = problem.Start.TimeMs };
    }

    private static ClusterEvent DescribeStart(ClusterAlarm alarm, long nowMs)
    {
        if (alarm.Is(AlarmKinds.NodeDown))
        {
            return new ClusterEvent
            {
                TimeMs = nowMs, Kind = EventKinds.NodeDown, Level = EventLevels.Warning, Subject = $"node/{alarm.Node}", Node = alarm.Node,
                Text = $"Node {alarm.Node} does not answer.",
            };
        }

        return new ClusterEvent
        {
            TimeMs = nowMs, Kind = EventKinds.Alarm, Level = alarm.IsSerious ? EventLevels.Error : EventLevels.Warning,
            Subject = $"alarm/{alarm.Kind}/{alarm.Node}/{alarm.Group}", Node = alarm.Node, Group = alarm.Group, Alarm = alarm.Kind,
            Text = alarm.Text,
        };
    }

    private static ClusterEvent DescribeEnd(Problem problem, ClusterOverview overview, ClusterEvent? successor, long nowMs)
    {
        ClusterEvent start = problem.Start;
        // A problem of an earlier run may have ended at any time while this node was down.
        long? lastedMs = problem.SeenMs == start.TimeMs ? nowMs - start.TimeMs : null;
        string after = lastedMs is { } ms ? $" after {Wording.Duration(ms)}" : "";
        ClusterEvent end = start with { TimeMs = nowMs, Level = EventLevels.Info, DurationMs = lastedMs };
        if (successor is not null)
        {
            string text = $"The alarm {start.Alarm} has turned into {successor.Alarm}{after}.";
            return end with { Kind = EventKinds.AlarmEnd, Level = EventLevels.Warning, Text = text };
        }

        if (start.Kind == EventKinds.Alarm)
        {
            string group = start.Group is null ? "" : $" of {start.Group}";
            string node = start.Node is null ? "" : $" on {start.Node}";
            return end with { Kind = EventKinds.AlarmEnd, Text = $"The alarm {start.Alarm}{group}{node} has ended{after}." };
        }

        return overview.Nodes.Any(node => node.Name == start.Node)
            ? end with { Kind = EventKinds.NodeUp, Text = $"Node {start.Node} answers again{after}." }
            : end with { Kind = EventKinds.Members, Text = $"Node {start.Node} no longer belongs to the cluster." };
    }

    private sealed class Problem(ClusterEvent start)
    {
        public ClusterEvent Start => start;

        /// <summary>The time of the first overview of this run that had it.</summary>
        public long? SeenMs { get; set; }

        public long DueMs { get; init; }

        public bool IsRecorded { get; set; }
    }
}
