using Microsoft.Extensions.Logging;

namespace Quorleans.Hosting;

/// <summary>The steps of a start, in their order. <c>NodeHost.Start.cs</c> has a method for each.</summary>
internal enum StartStep
{
    CheckSettings,
    ClaimIdentity,
    ListenForPeers,
    DecideStore,
    OpenLog,
    AwaitMajority,
    JoinSilo,
    StartServices,
}

/// <summary>Tells the log and the health checks which step a start has reached, and what it waits for. Thread-safe.</summary>
internal sealed partial class StartProgress : IDisposable
{
    // Processes that start together usually find each other sooner.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(10);
    private readonly Lock _lock = new();
    private readonly Func<string> _name;
    private readonly ILogger _logger;
    private readonly ITimer _timer;
    private readonly RepeatedProblem _repeats;
    private StartStep _step;
    private string? _reason;

    /// <summary>Prepares the report. It logs nothing before the first step.</summary>
    /// <param name="name">Returns the subject of the messages.</param>
    /// <param name="time">The clock.</param>
    /// <param name="logger">Receives each step at the level Debug, and a warning while a step waits.</param>
    public StartProgress(Func<string> name, TimeProvider time, ILogger logger)
    {
        (_name, _logger, _repeats) = (name, logger, new RepeatedProblem(leastGap: TimeSpan.Zero, time));
        _timer = time.CreateTimer(_ => Report(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Begins a step.</summary>
    public void Enter(StartStep step)
    {
        lock (_lock) (_step, _reason) = (step, null);
        string name = _name();
        LogStep(_logger, name, step);
        // ReadinessMonitor reports the later steps.
        _timer.Change(step < StartStep.JoinSilo ? Grace : Timeout.InfiniteTimeSpan, Grace);
    }

    /// <summary>Records why the current step cannot end yet, in whole sentences.</summary>
    public void Wait(string reason)
    {
        lock (_lock) _reason = reason;
    }

    /// <summary>Names the current step and what it waits for.</summary>
    public string Describe()
    {
        lock (_lock) return $"the start is at the step {_step}: {_reason ?? Explain(_step)}";
    }

    /// <summary>Ends the messages.</summary>
    public void Dispose() => _timer.Dispose();

    private static string Explain(StartStep step) => step switch
    {
        StartStep.CheckSettings => "It waits for its host to start it.",
        StartStep.ClaimIdentity => "It looks for its node's name, folder and ports.",
        StartStep.ListenForPeers => "It opens its peer port.",
        StartStep.DecideStore => "It looks for its store.",
        StartStep.OpenLog => "It reads its log.",
        StartStep.AwaitMajority => "It waits for a majority of the nodes that keep the membership table.",
        StartStep.JoinSilo => "It waits until Orleans has reached the other active silos.",
        _ => "It waits for the services of the store and the application.",
    };

    private void Report()
    {
        lock (_lock)
        {
            (string name, string reason) = (_name(), _reason ?? Explain(_step));
            if (!_repeats.IsDue(reason)) return;
            if (_reason is null) LogSlow(_logger, name, _step, reason);
            else if (_step == StartStep.DecideStore) LogWithoutStore(_logger, name, _step, reason);
            else LogWaiting(_logger, name, _step, reason);
        }
    }

    [LoggerMessage(9300, LogLevel.Debug, "{Silo} begins the step {Step} of its start.")]
    private static partial void LogStep(ILogger logger, string silo, StartStep step);

    [LoggerMessage(9301, LogLevel.Information, "{Silo} is still starting, at the step {Step}: {Reason}")]
    private static partial void LogSlow(ILogger logger, string silo, StartStep step, string reason);

    [LoggerMessage(51, LogLevel.Warning, "{Silo} waits before it can join, at the step {Step}: {Reason}")]
    private static partial void LogWaiting(ILogger logger, string silo, StartStep step, string reason);

    [LoggerMessage(56, LogLevel.Warning, "{Silo} has no store yet, at the step {Step}: {Reason}")]
    private static partial void LogWithoutStore(ILogger logger, string silo, StartStep step, string reason);
}
