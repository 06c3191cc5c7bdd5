using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Microsoft.Extensions.Logging;

namespace Quorleans;

/// <summary>
/// Repeats a step until it is stopped. No exception ends the loop: it logs the error now and then, and retries with back-off. Thread-safe.
/// </summary>
/// <param name="name">The loop's work in messages, such as <c>the autopilot</c>.</param>
/// <param name="step">Does the work once, and returns the pause before the next step.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Receives the errors.</param>
[SuppressMessage("Design", "CA1001", Justification = "A token source without a timer or a link holds no resource.")]
internal sealed partial class BackgroundLoop(string name, Func<CancellationToken, Task<TimeSpan>> step, TimeProvider time, ILogger logger)
{
    /// <summary>The time for which steps may fail, or one step may run, before the loop has a <see cref="Problem"/>.</summary>
    public static readonly TimeSpan StallTime = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan WakeUpInterval = TimeSpan.FromMilliseconds(500);
    private readonly CancellationTokenSource _stopping = new();
    private readonly RepeatedProblem _errors = new(leastGap: TimeSpan.FromMinutes(1), time);
    private volatile TaskCompletionSource _wake = new(), _retry = new();
    private volatile Task _running = Task.CompletedTask;
    private volatile Attempt? _attempt;

    /// <summary>The loop's work in messages.</summary>
    public string Name => name;

    /// <summary>The pause before the first step. Default: none.</summary>
    public TimeSpan FirstPause { get; init; }

    /// <summary>The pause after a failure. It doubles with each further one. Default: one second.</summary>
    public TimeSpan RetryPause { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The limit of the doubled <see cref="RetryPause"/>. Default: five seconds.</summary>
    public TimeSpan LongestRetryPause { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Whether longer pauses end at the nearest half second of the system's clock. Such loops then wake the thread pool together.
    /// </summary>
    public bool SharesWakeUps { get; init; }

    /// <summary>Receives each step's error, or null after a success.</summary>
    public Action<Exception?>? Stepped { get; init; }

    /// <summary>Whether the owner reports an error itself. The loop then only backs off, and has no <see cref="Problem"/>.</summary>
    public Func<Exception, bool>? IsExpected { get; init; }

    /// <summary>Whether a step may take any time, as a backup does. Only failures are then a <see cref="Problem"/>.</summary>
    public bool HasLongSteps { get; init; }

    /// <summary>Logs an error with the owner's own event id; null for the loop's message.</summary>
    public Action<Exception>? LogError { get; init; }

    /// <summary>The reason why no step has succeeded for <see cref="StallTime"/>; null if the loop works or pauses.</summary>
    public string? Problem =>
        _attempt is { } attempt && (attempt.Error is not null || !HasLongSteps) && time.GetElapsedTime(attempt.Since) is var lasted
        && lasted >= StallTime
            ? string.Create(CultureInfo.InvariantCulture,
                $"{name} has not succeeded for {(long)lasted.TotalMinutes} minutes: {attempt.Error ?? "a step does not end"}")
            : null;

    /// <summary>Starts the loop on the thread pool, outside of Orleans' schedulers and the caller's context. Call it once.</summary>
    /// <param name="host">The host's loops, which this one joins while it runs; null in a host that has no such list.</param>
    /// <param name="stopping">Stops the loop, as <see cref="StopAsync"/> does.</param>
    /// <returns>The end of the loop. It never fails.</returns>
    public Task RunAsync(BackgroundLoops? host, CancellationToken stopping = default)
    {
        host?.Add(this);
        using (ExecutionContext.SuppressFlow()) return _running = Task.Run(RunAndLeaveAsync, CancellationToken.None);

        async Task RunAndLeaveAsync()
        {
            await using (stopping.Register(_stopping.Cancel).ConfigureAwait(false))
                await RepeatAsync(_stopping.Token).ConfigureAwait(false);
            host?.Remove(this);
        }
    }

    /// <summary>Ends the current pause, or the next one if a step is running. A back-off is not shortened.</summary>
    public void Wake() => _wake.TrySetResult();

    /// <summary>Ends the current back-off, or the next one if a step is running.</summary>
    public void Retry() => _retry.TrySetResult();

    /// <summary>Cancels the running step, and waits for its end.</summary>
    public async Task StopAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
    }

    /// <summary>Runs the loop in the caller's context, instead of <see cref="RunAsync"/>. A simulation keeps it on one thread.</summary>
    public async Task RepeatAsync(CancellationToken stopping)
    {
        for (TimeSpan pause = FirstPause, backOff = RetryPause; !stopping.IsCancellationRequested;)
        {
            try
            {
                if (pause != TimeSpan.Zero) await PauseAsync(_wake.Task, Align(pause), stopping);
                if (stopping.IsCancellationRequested) return;
                if (_wake.Task.IsCompleted) _wake = new();
                if (_retry.Task.IsCompleted) _retry = new();
                _attempt ??= new Attempt(time.GetTimestamp(), null);
                pause = await step(stopping);
                (_attempt, backOff) = (null, RetryPause);
                Stepped?.Invoke(null);
            }
            catch (Exception e)
            {
                // During a stop, the step's resources may already be closed, which causes other exceptions than a cancellation.
                if (stopping.IsCancellationRequested) return;
                Report(e);
                await PauseAsync(_retry.Task, backOff, stopping);
                pause = TimeSpan.Zero;
                if (backOff < LongestRetryPause) backOff = backOff * 2 < LongestRetryPause ? backOff * 2 : LongestRetryPause;
            }
        }
    }

    private TimeSpan Align(TimeSpan pause)
    {
        if (!SharesWakeUps || pause < WakeUpInterval || time != TimeProvider.System) return pause;
        TimeSpan now = TimeSpan.FromMilliseconds(Environment.TickCount64);
        return (Math.Round((now + pause) / WakeUpInterval) * WakeUpInterval) - now;
    }

    private async Task PauseAsync(Task end, TimeSpan pause, CancellationToken stopping)
    {
        await end.WaitAsync(pause, time, stopping)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        // The step must not run inside of the call that has ended the pause.
        if (end.IsCompleted) await Task.Yield();
    }

    private void Report(Exception error)
    {
        Stepped?.Invoke(error);
        if (IsExpected?.Invoke(error) == true)
        {
            _attempt = null;
            return;
        }

        string line = error.Message.Split('\r', '\n')[0].TrimEnd('.');
        _attempt = new Attempt(_attempt?.Since ?? time.GetTimestamp(), line);
        if (!_errors.IsDue(line)) return;
        if (LogError is { } log) log(error);
        else LogFailed(logger, error, name);
    }

    [LoggerMessage(9350, LogLevel.Warning, "A step of {Loop} has failed; it will be repeated.")]
    private static partial void LogFailed(ILogger logger, Exception reason, string loop);

    /// <summary>The steps since the last success.</summary>
    /// <param name="Since">The timestamp at which the first of them began.</param>
    /// <param name="Error">The last one's error; null while the first one runs.</param>
    private sealed record Attempt(long Since, string? Error);
}
