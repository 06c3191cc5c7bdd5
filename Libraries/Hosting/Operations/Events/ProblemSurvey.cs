using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>The result of a node's last survey.</summary>
/// <param name="NodesUp">The number of nodes that answered.</param>
/// <param name="Silent">The others.</param>
/// <param name="Open">The recorded problems that have not ended.</param>
/// <param name="Alarms">All alarms that the survey found, also those that have not lasted long enough to be recorded.</param>
internal sealed record SurveyResult(int NodesUp, SilentNode[] Silent, ClusterEvent[] Open, IReadOnlyList<ClusterAlarm> Alarms)
{
    /// <summary>Whether a node is recorded as down.</summary>
    public bool MissesNode => Array.Exists(Open, static problem => problem.Kind == EventKinds.NodeDown);

    /// <summary>The groups on other nodes that have no leader.</summary>
    public IEnumerable<string> Leaderless =>
        Open.Where(static problem => problem.Alarm == AlarmKinds.NoLeader.Name)
            .Select(static problem => problem.Group).OfType<string>();
}

/// <summary>Surveys the cluster for a node's recorder: rarely while all is well, and often while a node is down.</summary>
internal sealed class ProblemSurvey(NodeHost host, IServiceProvider silo, NodeRecorder recorder, SteadyClock clock)
{
    // Every node asks every node, so a larger cluster surveys less often.
    private const long CalmPauseMs = 30_000, LargeCalmPauseMs = 60_000, TroubledPauseMs = 5000, ShortestPauseMs = 1000;
    private const long TimerSlackMs = 20;
    private const int LargeCluster = 5;
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);
    private volatile SurveyResult? _last;
    private ProblemWatch? _watch;
    private long _earliestMs;

    /// <summary>The last result; null before the first survey.</summary>
    public SurveyResult? Last => _last;

    /// <summary>Surveys once, and returns the pause before the next survey.</summary>
    public async Task<TimeSpan> StepAsync(CancellationToken stopping)
    {
        // Each election wakes this loop, and surveys must not add to the overload that may have caused it.
        await Task.Delay(TimeSpan.FromMilliseconds(Math.Max(0, _earliestMs - clock.NowMs)), stopping).ConfigureAwait(false);
        long askedMs = clock.NowMs;
        _earliestMs = askedMs + ShortestPauseMs;
        ClusterOverview overview = await AssessAsync(stopping).ConfigureAwait(false);
        if (overview.Nodes.Count > LargeCluster) _earliestMs = askedMs + (ShortestPauseMs * (overview.Nodes.Count - LargeCluster));

        // This silo is still joining, or was frozen during the survey. The silence of the others then says nothing about them.
        if (!overview.Nodes.Any(node => node.Name == overview.Node && node.IsRunning)) return AnswerTimeout;
        if (_watch is null)
        {
            _watch = new ProblemWatch(askedMs);
            _watch.Restore(recorder.Journal.ReadEvents());
        }

        recorder.Journal.Copy(overview.Nodes.SelectMany(static node => node.Details?.Recent?.Samples ?? []));
        recorder.Record(_watch.Observe(overview, askedMs));
        SilentNode[] silent = [.. _watch.Silent.Select(node => node with { SinceMs = clock.ToWallMs(node.SinceMs) })];
        _last = new SurveyResult(overview.Nodes.Count - silent.Length, silent, [.. _watch.Open], overview.Alarms);

        long pauseMs = overview.Nodes.Count < LargeCluster ? CalmPauseMs : LargeCalmPauseMs;
        if (overview.Alarms.Any(MayEndSoon)) pauseMs = TroubledPauseMs;
        if (_watch.NextDueMs is { } dueMs) pauseMs = Math.Clamp(dueMs + TimerSlackMs - clock.NowMs, ShortestPauseMs, pauseMs);
        return TimeSpan.FromMilliseconds(pauseMs);
    }

    private static bool MayEndSoon(ClusterAlarm alarm) =>
        alarm.IsSerious || alarm.Is(AlarmKinds.NodeDown) || alarm.Is(AlarmKinds.Lag) || alarm.Is(AlarmKinds.ReplicaIdle);

    private async Task<ClusterOverview> AssessAsync(CancellationToken stopping)
    {
        NodeOverview[] expected =
            [.. host.Peers.Configuration.Nodes.Select(static node => new NodeOverview(node.Name, "", null, null, null))];
        Task<ClusterReports> survey =
            NodeCalls.SurveyAsync(silo, recorder.Journal.Node, expected, TimeProvider.System, AnswerTimeout, stopping);
        ClusterReports reports = await survey.WaitAsync(stopping).ConfigureAwait(false);
        // The survey takes a cancelled call for a node that does not answer.
        stopping.ThrowIfCancellationRequested();
        return ClusterAssessment.Of(reports);
    }
}
