using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.Grains.Sharding;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;

namespace Quorleans.Hosting;

/// <summary>
/// Records a node's events and history from the moment its log is open. It uses neither Raft nor the store, so it works in an outage.
/// <code>
/// local replicas, every 2 s and after each change   LeaderWatch, LayoutWatch, NodeSampler
/// all nodes, now and then and at signs of trouble   ProblemSurvey, ProblemWatch
/// their events                                      FlapDamper, then NodeJournal and EventLogging
/// readers                                           JournalReader, EventMerger, HistoryMerger
/// </code>
/// </summary>
internal sealed class NodeRecorder
{
    // Timers may fire a little early, and the tick must come after the end of a step.
    private const long TickMs = 2000, TickMarginMs = 20;
    private const int MostPassedStates = 1000;
    private static readonly TimeSpan SaveTimeout = TimeSpan.FromSeconds(2);
    private readonly Lock _lock = new();
    private readonly SteadyClock _clock = new(TimeProvider.System);
    private readonly FlapDamper _damper = new();
    private readonly LayoutWatch _layout = new();
    private readonly ConcurrentQueue<ReplicaState> _passedStates = new();
    private readonly NodeHost _host;
    private readonly NodeService _node;
    private readonly ILogger _logger;
    private readonly LeaderWatch _leaders;
    private readonly ShardMeter _shards;
    private readonly NodeSampler _sampler;
    private volatile JoinedSilo? _silo;
    private volatile bool _hasEnded;
    private Task _saving = Task.CompletedTask;
    private string[] _signs = [];
    private bool _hasServed;

    /// <summary>Reads the records of earlier runs, and records the start.</summary>
    public NodeRecorder(NodeHost host, NodeService node, ILoggerFactory loggers)
    {
        _host = host;
        _node = node;
        _logger = loggers.CreateLogger(EventLogging.Category);
        _leaders = new LeaderWatch(node.Node);
        _shards = new ShardMeter(node.FindStore, TimeProvider.System);
        Journal = new NodeJournal(node.Node, node.DataDirectory, _logger);
        _sampler = new NodeSampler(node.ReadGauges, isRestart: Journal.ReadSamples(long.MaxValue).Length > 0);
        _damper.Restore(Journal.ReadEvents());
        Record([RunEvents.Start(Journal, NodeReports.Version, _clock.NowMs)]);
        node.DescribeRecent = () => new RecentRecords(Journal.NewestSamples, _silo?.Survey.Last?.Silent ?? [], _shards.Measure());
    }

    /// <summary>The records.</summary>
    public NodeJournal Journal { get; }

    /// <summary>Watches the local replicas until the node stops.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        BackgroundLoop loop = new("the recording of events", TickAsync, TimeProvider.System, _logger);
        _node.ReplicaChanged += OnChange;
        await loop.RunAsync(_host.Loops, stopping).ConfigureAwait(false);
        _node.ReplicaChanged -= OnChange;
        RecordStop();
        await SaveAfterAsync(_saving).WaitAsync(SaveTimeout, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // A group may pass through several configurations before the loop runs, and a removed replica is gone by then.
        void OnChange(ReplicaState replica)
        {
            if (_passedStates.Count < MostPassedStates) _passedStates.Enqueue(replica);
            loop.Wake();
        }
    }

    /// <summary>Watches the other nodes from a silo that has joined, until it stops.</summary>
    public async Task SurveyAsync(IServiceProvider silo, CancellationToken stopping)
    {
        ProblemSurvey survey = new(_host, silo, this, _clock);
        BackgroundLoop loop = new("the survey for events", survey.StepAsync, TimeProvider.System, _logger);
        EventLogging log = new(_logger, _node.Node, _clock.NowMs);
        _silo = new JoinedSilo(survey, loop, log, silo.GetRequiredService<SiloLocator>(), silo.GetRequiredService<ShardingService>());
        using AlarmMetrics metrics = new(_node.Node, () => _hasEnded ? null : survey.Last?.Alarms);
        await loop.RunAsync(_host.Loops, stopping).ConfigureAwait(false);
    }

    /// <summary>Records a step of the autopilot.</summary>
    public void RecordAutopilot(string step, string level = EventLevels.Info)
    {
        string text = $"Autopilot: {step}";
        string subject = $"autopilot/{_node.Node}/{step}";
        Record([new() { TimeMs = _clock.NowMs, Kind = EventKinds.Autopilot, Level = level, Subject = subject, Text = text }]);
    }

    /// <summary>Records an orderly stop, and nothing after it.</summary>
    public void RecordStop()
    {
        lock (_lock)
        {
            Record([RunEvents.Stop(_node.Node, _clock.NowMs)]);
            _hasEnded = true;
        }
    }

    /// <summary>Records nothing more, as after a crash.</summary>
    public void Kill() => _hasEnded = true;

    /// <summary>Records changes, whose times are those of the <see cref="SteadyClock"/>.</summary>
    public void Record(IReadOnlyList<ClusterEvent> changes)
    {
        lock (_lock)
        {
            if (_hasEnded) return;
            ClusterEvent[] admitted = [.. _damper.Release(_clock.NowMs), .. changes.Select(_damper.Admit).OfType<ClusterEvent>()];
            foreach (ClusterEvent change in admitted)
            {
                Journal.Add(change with { TimeMs = _clock.ToWallMs(change.TimeMs) });
                _silo?.Log.Write(change);
            }

            // The disk may hang, so no caller waits for it.
            if (_saving.IsCompleted && Journal.HasUnsaved) _saving = Task.Run(Journal.Save);
        }
    }

    private async Task SaveAfterAsync(Task earlier)
    {
        await earlier.ConfigureAwait(false);
        if (Journal.HasUnsaved) await Task.Run(Journal.Save).ConfigureAwait(false);
    }

    private async Task<TimeSpan> TickAsync(CancellationToken stopping)
    {
        ReplicaState[] replicas = await ReadReplicasAsync().WaitAsync(stopping).ConfigureAwait(false);
        if (_hasEnded) return Timeout.InfiniteTimeSpan;
        long nowMs = _clock.NowMs;
        _shards.Follow(replicas.Where(static replica => replica.IsLeader).Select(static replica => replica.Group.Name));
        List<ClusterEvent> changes = FindChanges(replicas, nowMs);
        Sample(replicas, nowMs);
        Record(changes);
        _hasServed |= Array.TrueForAll(replicas, static replica => replica.Leader is not null);
        if (_silo is { } silo) SurveyAtNewSigns(silo, replicas);
        return TimeSpan.FromMilliseconds(TickMs - (_clock.WallMs % TickMs) + TickMarginMs);
    }

    private async Task<ReplicaState[]> ReadReplicasAsync()
    {
        if (_node is not { Problem: null, Raft: { } raft }) return [];
        ReplicaState?[] states =
            await Task.WhenAll(raft.Groups.Order().Select(group => raft.GetStateAsync(group.Name))).ConfigureAwait(false);
        return [.. states.OfType<ReplicaState>().Where(static state => state is { Failure: null, IsMember: true })];
    }

    private List<ClusterEvent> FindChanges(ReplicaState[] replicas, long nowMs)
    {
        List<ClusterEvent> changes = _leaders.Observe([.. replicas.Select(ViewOf)], nowMs);
        List<ReplicaState> passed = [];
        while (_passedStates.TryDequeue(out ReplicaState? state)) passed.Add(state);
        changes.AddRange(_layout.ObserveMembers([.. passed, .. replicas], nowMs));
        if (_silo?.Sharding.Map is { } map) changes.AddRange(_layout.ObserveShards(map, nowMs));
        if (!Array.Exists(replicas, KnowsVersion)) return changes;
        // A new cluster begins at the version in its description, which its first entries only confirm.
        int version = Math.Max(_node.VersionOf(GroupNames.Controller), _host.Description?.FormatVersion ?? 0);
        changes.AddRange(_layout.ObserveVersion(version, nowMs));
        return changes;
    }

    // A replica that replays its log passes through earlier versions.
    private static bool KnowsVersion(ReplicaState replica) =>
        replica is { Group.Name: GroupNames.Controller, Leader: not null } && replica.Applied == replica.Last;

    private LeaderView ViewOf(ReplicaState replica)
    {
        (long silenceMs, bool timedOut) = _node.LeaderSilenceOf(replica);
        return new LeaderView(replica.Group.Name, replica.Term.Value, replica.Leader, silenceMs, timedOut);
    }

    private void Sample(ReplicaState[] replicas, long nowMs)
    {
        SurveyResult? survey = _silo?.Survey.Last;
        NodeCondition condition = new(
            Served: [.. replicas.Where(static replica => replica.Leader is not null).Select(static replica => replica.Group.Name)],
            Leaderless: [.. _leaders.FindLeaderless(nowMs), .. survey?.Leaderless ?? []],
            NodesUp: survey?.NodesUp ?? 1,
            MissesNode: survey is { MissesNode: true },
            HasServed: _hasServed);
        if (_sampler.Observe(condition, _clock.WallMs) is { } sample) Journal.Add(sample);
    }

    // This node knows without a message when a silo comes or goes, when a leader changes, and when its followers fall silent.
    private void SurveyAtNewSigns(JoinedSilo silo, ReplicaState[] replicas)
    {
        IEnumerable<string> followers = replicas.SelectMany(static replica => replica.Members)
            .Where(static member => member.IsActive).Select(static member => member.Member.Node);
        string[] signs = [.. silo.Locator.Nodes, .. replicas.Select(static replica => replica.Leader ?? ""), .. followers];
        if (!signs.SequenceEqual(_signs)) silo.Loop.Wake();
        _signs = signs;
    }

    private sealed record JoinedSilo(
        ProblemSurvey Survey, BackgroundLoop Loop, EventLogging Log, SiloLocator Locator, ShardingService Sharding);
}
