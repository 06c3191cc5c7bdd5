using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.GrainInterfaces;
using Quorleans.Grains;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Autopilot;

namespace Quorleans.Hosting;

/// <summary>
/// Runs the <see cref="Planner"/> while this node leads the group <c>members</c>: it confirms its majority, surveys the nodes, and takes
/// the steps. Other nodes only follow the record. Two planners at once do no harm, because each step names the state that it changes.
/// </summary>
internal sealed partial class AutopilotService(
    NodeHost host, RecordStore records, SiloLocator silos, IServiceProvider silo, [FromKeyedServices(StoreClock.Key)] TimeProvider time,
    ILogger<AutopilotService> logger)
{
    private const int RecentSteps = 20, MostFailedSteps = 1000;
    private static readonly TimeSpan AfterStep = TimeSpan.FromMilliseconds(100), WhileWaiting = TimeSpan.FromMilliseconds(500),
        Glance = TimeSpan.FromSeconds(1), RemoteRead = TimeSpan.FromSeconds(10), SwitchTimeout = TimeSpan.FromSeconds(8);
    private readonly AutopilotOptions _options = host.Plan.Autopilot;
    private readonly PlannerSettings _settings = new(host.Plan.Autopilot.Voters, (long)host.Plan.Autopilot.TimeUntilDead.TotalMilliseconds);
    private readonly Dictionary<string, RepeatedProblem> _failedSteps = [];
    private volatile Plan? _plan;
    private volatile ClusterView? _plannedView;
    private volatile string[] _recent = [];
    private volatile bool _isPoked;
    private volatile string? _stopRequest;
    private AutopilotRecord? _plannedRecord;
    private long? _readAt;
    private string[] _plannedNodes = [];
    private TimeSpan _rest;

    /// <summary>Whether the autopilot is on by its option or by default, so that nobody needs to be told to switch it on.</summary>
    public bool IsWanted => _options.Enabled ?? (IsOfNewCluster && host.Plan.Profile.PrefersAutopilot);

    private NodeService Node => host.RequireService();

    private bool IsOfNewCluster => host.Description!.FormatVersion >= ClusterFormats.Autopilot;

    private bool HasVersion => IsOfNewCluster || Node.ClusterVersion >= ClusterFormats.Autopilot || records.Known.Marks.Count > 0;

    /// <summary>The state as this node knows it, with the newest plan if the planner runs here.</summary>
    public AutopilotStatus Describe() => Describe(_plan);

    /// <summary>Runs until the silo stops.</summary>
    public Task RunAsync(BackgroundLoops loops, CancellationToken stopping)
    {
        if (_options.Enabled == false && host.Plan.StopWait == TimeSpan.Zero) return Task.CompletedTask;
        Planner planner = new(_settings);
        return new BackgroundLoop("the autopilot", stop => StepAsync(planner, stop), time, logger)
        {
            RetryPause = Glance, SharesWakeUps = true, LogError = error => LogRoundFailed(logger, error),
        }.RunAsync(loops, stopping);
    }

    /// <summary>Records this process's request to stop, unless the record has it. Repeat the call until the stop is granted.</summary>
    /// <returns>Whether it is granted.</returns>
    /// <exception cref="ClusterException">The group <c>members</c> does not answer.</exception>
    public async Task<bool> RequestStopAsync(CancellationToken cancellationToken)
    {
        Mark request = new(MarkKind.StopRequested, _stopRequest ??= Guid.NewGuid().ToString("N"), Node.Node);
        // When all nodes stop, the majority may be gone before this node has read its grant. Its own replica may still have it.
        if (Node.AutopilotEntry is { } local) records.Learn(local);
        if (IsGranted(records.Known)) return true;
        await records.UpdateAsync(record => IsGranted(record) ? record : record.With([request]), cancellationToken).ConfigureAwait(false);
        return IsGranted(records.Known);

        bool IsGranted(AutopilotRecord record) => record.Has(MarkKind.StopGranted, request.Group, request.Node);
    }

    /// <inheritdoc cref="IAutopilotGrain.Plan"/>
    public async Task<AutopilotStatus> PlanAsync()
    {
        if (_plan is { } plan) return Describe(plan);
        ClusterView view = await SurveyAsync(records.Known, CancellationToken.None).ConfigureAwait(false);
        // The steps after the adoption of earlier placements are the ones that an operator wants to see before `resume`.
        if (new Planner(_settings).Next(view, 0).Steps is [ChangeRecord note] && note.Added.Contains(new Mark(MarkKind.Adopted)))
            view = view with { Record = view.Record.With(note.Added) };
        return Describe(new Planner(_settings).Next(view, 0)) with { Manual = AutopilotTexts.ManualOf(view.Record, view) };
    }

    /// <inheritdoc cref="IAutopilotGrain.Switch"/>
    public async Task<string?> SwitchAsync(bool isOn, bool forgetsManual)
    {
        if (isOn && _options.Enabled == false) return AutopilotTexts.Disabled;
        Mark[] marks = [new Mark(isOn ? MarkKind.Resumed : MarkKind.Paused), .. forgetsManual ? [new Mark(MarkKind.Adopted)] : (Mark[])[]];
        using CancellationTokenSource limit = new(SwitchTimeout);
        try
        {
            await records.UpdateAsync(record => record.With(marks, record.Marks.Where(mark => forgetsManual && mark.IsManual)), limit.Token)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is ClusterException or OperationCanceledException)
        {
            return e is ClusterException { Error: ClusterError.WrongState }
                ? AutopilotTexts.NeedsVersion
                : $"The group {GroupNames.Members} does not answer. Bring a majority of its nodes up, and repeat the command.";
        }

        _isPoked = true;
        if (isOn) LogResumed(logger, forgetsManual ? ", and may change earlier manual placements" : "");
        else LogPaused(logger);
        host.Recorder?.RecordAutopilot(isOn ? "An operator has switched it on." : "An operator has paused it.");
        return null;
    }

    /// <inheritdoc cref="IAutopilotGrain.Clear"/>
    public async Task<string?> ClearAsync(Guid damage)
    {
        try
        {
            // A cleared node has no problem and no vote. Only the marks of the rebuild keep it from reporting that it is ready.
            await records.ReadAsync(CancellationToken.None).ConfigureAwait(false);
        }
        catch (ClusterException e)
        {
            return e.Message;
        }

        return await host.ClearAsync(damage).ConfigureAwait(false);
    }

    private AutopilotStatus Describe(Plan? plan)
    {
        AutopilotRecord record = records.Known;
        AutopilotStatus status = AutopilotTexts.StateOf(_options.Enabled, IsWanted, HasVersion, record);
        status = status with
        {
            Departed = [.. record.Departed], StopRequest = _stopRequest, IsStarting = host.IsApplicationStarting,
            Rebuilding = [.. from mark in record.Marks where mark.Kind == MarkKind.Rebuild select $"{mark.Group}/{mark.Node}"],
        };
        return plan is null ? status : status with
        {
            Planner = Node.Node, Steps = [.. plan.Steps.Select(static step => step.Text)], Waits = [.. plan.Waits],
            Warnings = [.. plan.Warnings], Exposed = [.. plan.Exposed], Recent = _recent,
            Manual = AutopilotTexts.ManualOf(record, _plannedView), HeldStops = [.. plan.HeldStops], MissingSpace = plan.MissingSpace,
        };
    }

    private async Task<TimeSpan> RoundAsync(Planner planner, CancellationToken stopping)
    {
        await FollowRecordAsync(stopping).ConfigureAwait(false);
        bool hasOthers = host.Peers.Configuration.Nodes.Count > 1 || silos.Nodes.Count > 1;
        bool hasWork = Describe(null).State != AutopilotStatus.Off || records.Known.Marks.Any(static mark => mark.IsAboutStop);
        if (!hasOthers || !hasWork || !await LeadsAsync().ConfigureAwait(false))
        {
            planner.Interrupt();
            _plan = null;
            return 2 * Glance;
        }

        long start = time.GetTimestamp();
        (long Version, AutopilotRecord Record) seen = await records.ReadAsync(stopping).ConfigureAwait(false);
        // The read has waited for a majority, and that time must not count against any node.
        if (time.GetElapsedTime(start) > Glance) planner.Interrupt();
        ClusterView view = await SurveyAsync(seen.Record, stopping).ConfigureAwait(false);
        stopping.ThrowIfCancellationRequested();
        Plan plan = planner.Next(view, (long)time.GetElapsedTime(0).TotalMilliseconds);
        foreach (string warning in plan.Warnings.Except(_plan?.Warnings ?? [])) LogWarning(logger, warning);
        _plannedView = view;
        _plan = plan;
        TimeSpan idle = TimeSpan.FromMilliseconds(_settings.IdleMs);
        // An operator may have paused the autopilot during the survey.
        if (Describe(null).State != AutopilotStatus.On)
        {
            plan = plan with { Steps = [.. plan.Steps.Where(static step => step.IsAboutStops)] };
            if (plan.Steps.Count == 0) return seen.Record.Marks.Any(static mark => mark.Kind == MarkKind.StopRequested) ? Glance : idle;
        }

        if (plan.Steps.Count == 0) return plan.Waits.Count == 0 ? idle : view.Groups.Any(HasLearner) ? WhileWaiting : Glance;
        StepRunner runner = new(silo, host.Members, records);
        string?[] errors = await Task.WhenAll(plan.Steps.Select(step => runner.RunAsync(step, seen, stopping))).ConfigureAwait(false);
        foreach ((Step step, string? error) in plan.Steps.Zip(errors)) OnEnded(planner, step, error);
        return errors.Contains(null) ? AfterStep : Glance;

        static bool HasLearner(GroupView group) => group.Learners.Any();
    }

    private async Task<bool> LeadsAsync() =>
        Node.VersionOf(GroupNames.Members) >= ClusterFormats.Autopilot && Node.Raft is { } raft
        && await raft.GetStateAsync(GroupNames.Members).ConfigureAwait(false) is { IsLeader: true };

    // Alarms and readiness on every node name the remedy that fits the autopilot's state.
    private async Task FollowRecordAsync(CancellationToken stopping)
    {
        if (Node.Raft?.HasGroup(GroupNames.Members) == true && Node.AutopilotEntry is { } local) records.Learn(local);
        else if (_readAt is not { } last || time.GetElapsedTime(last) >= RemoteRead)
        {
            _readAt = time.GetTimestamp();
            await records.ReadAsync(stopping).ConfigureAwait(false);
        }
    }

    private async Task<ClusterView> SurveyAsync(AutopilotRecord record, CancellationToken stopping)
    {
        ClusterConfiguration cluster = host.Peers.Configuration;
        NodeOverview[] expected = [.. cluster.Nodes.Select(static node => new NodeOverview(node.Name, "", null, null, null))];
        ClusterReports reports = await NodeCalls.SurveyAsync(silo, Node.Node, expected, time, null, stopping).ConfigureAwait(false);
        string[] founders = [.. host.Description!.Nodes.Concat(host.Description.Members).Select(static node => node.Name)];
        return AutopilotViews.Of(reports, cluster.Removed, founders) with
        {
            Record = record, FoundersBeforeRecord = IsOfNewCluster ? null : founders,
            GrainsFollowLeaders = StateLeaderPlacement.IsUsed(silo), GrainsFollowShards = DataPlacement.IsUsed(silo),
        };
    }

    private void OnEnded(Planner planner, Step step, string? error)
    {
        planner.OnEnded(step, isDone: error is null);
        if (error is not null)
        {
            // A step that has timed out may still take effect, so the failure of another step must not hide its line.
            if (_failedSteps.Count >= MostFailedSteps) _failedSteps.Clear();
            if (!_failedSteps.TryGetValue(step.Action, out RepeatedProblem? failures))
                _failedSteps[step.Action] = failures = new RepeatedProblem(leastGap: TimeSpan.Zero, time);
            if (failures.IsDue(step.Action)) LogStepFailed(logger, step.Text, error);
            return;
        }

        _failedSteps.Remove(step.Action);

        // The loss of a node or of its files deserves an operator's attention, although the autopilot has dealt with it.
        bool isLoss = step is ClearNode or RetireName
            || (step is ChangeRecord note && note.Added.Any(static mark => mark.Kind is MarkKind.Departed or MarkKind.Rebuild));
        if (isLoss) LogLoss(logger, step.Text);
        else LogStep(logger, step.Text);
        host.Recorder?.RecordAutopilot(step.Text, isLoss ? EventLevels.Warning : EventLevels.Info);
        string now = time.GetUtcNow().ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);
        _recent = [.. _recent.TakeLast(RecentSteps - 1), $"{now} {step.Text}"];
    }

    // The rest between two rounds ends early when a silo comes or goes, or the record changes. This silo knows both without a message.
    private async Task<TimeSpan> StepAsync(Planner planner, CancellationToken stopping)
    {
        if (Node.AutopilotEntry is { } local) records.Learn(local);
        if (_rest <= TimeSpan.Zero || _isPoked || records.Known != _plannedRecord || !silos.Nodes.SequenceEqual(_plannedNodes))
        {
            (_rest, _isPoked, _plannedNodes, _plannedRecord) = (TimeSpan.Zero, false, [.. silos.Nodes], records.Known);
            try
            {
                _rest = await RoundAsync(planner, stopping).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                planner.Interrupt();
                _plan = null;
                // A missing majority has alarms of its own.
                if (e is not ClusterException) throw;
                _rest = Glance;
            }
        }

        TimeSpan pause = _rest < Glance ? _rest : Glance;
        _rest -= pause;
        return pause;
    }

    [LoggerMessage(200, LogLevel.Information, "Autopilot: {Step}")]
    private static partial void LogStep(ILogger logger, string step);

    [LoggerMessage(201, LogLevel.Warning, "Autopilot: {Step}")]
    private static partial void LogLoss(ILogger logger, string step);

    [LoggerMessage(202, LogLevel.Information, "Autopilot: a step has failed and will be planned again. {Step} The error: {Error}")]
    private static partial void LogStepFailed(ILogger logger, string step, string error);

    [LoggerMessage(203, LogLevel.Warning, "Autopilot: {Warning}")]
    private static partial void LogWarning(ILogger logger, string warning);

    [LoggerMessage(204, LogLevel.Warning, "The autopilot could not make a plan; it will retry.")]
    private static partial void LogRoundFailed(ILogger logger, Exception reason);

    [LoggerMessage(205, LogLevel.Information, "The autopilot is paused by an operator.")]
    private static partial void LogPaused(ILogger logger);

    [LoggerMessage(206, LogLevel.Information, "The autopilot is switched on by an operator{Detail}.")]
    private static partial void LogResumed(ILogger logger, string detail);
}
