using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>Holds the archive, the store, the clock and the current problems for all parts of a node's writer. Thread-safe.</summary>
internal sealed partial class ArchiveSite : IDisposable
{
    // Each attempt may cost money, so they become rare.
    private static readonly TimeSpan LongestRetryPause = TimeSpan.FromSeconds(15);
    private readonly ConcurrentDictionary<string, string> _problems = new();
    private readonly RepeatedProblem _logged;
    private readonly TimedStorage _storage;
    private readonly ILogger _logger;
    private long _gaps, _failures;

    public ArchiveSite(IArchivedStore store, ArchiveOptions options, TimedStorage storage, TimeProvider time, ILogger logger)
    {
        (Store, Options, _storage, Time, _logger) = (store, options, storage, time, logger);
        _logged = new RepeatedProblem(TimeSpan.FromMinutes(1), time);
        Objects = new ArchiveObjects(new RetryingStorage(storage, TimeSpan.Zero, time), new ArchiveKeys(options.Key))
        {
            ObjectBytes = store.ObjectBytes,
        };
    }

    /// <summary>The host's loops; null in a simulation, whose loops stay on its thread.</summary>
    public BackgroundLoops? Loops { get; init; }

    public ArchiveOptions Options { get; }

    /// <summary>The cluster's clock.</summary>
    public TimeProvider Time { get; }

    public long CalendarMs => Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>A monotonic time.</summary>
    public long NowMs => (long)Time.GetElapsedTime(0).TotalMilliseconds;

    /// <summary>The waiting changes of the node's groups, by the last check of its <see cref="TailGuard"/>.</summary>
    public ArchiveBacklog[] Backlogs { get; set; } = [];

    public ILogger Logger => _logger;

    public ArchiveObjects Objects { get; }

    public IArchivedStore Store { get; }

    /// <summary>The sentence of an error that has not ended; null if there is none.</summary>
    public string? Problem => _problems.Values.Order(StringComparer.Ordinal).FirstOrDefault();

    /// <summary>The counters for the metrics.</summary>
    public (long Requests, long WrittenBytes, long Failures, long Gaps) Counts =>
        (_storage.Requests, _storage.WrittenBytes, Volatile.Read(ref _failures), Volatile.Read(ref _gaps));

    /// <summary>Whether an error comes from the archive or the store, and so is no fault of the program.</summary>
    public static bool IsOutage(Exception error) =>
        error is ArchiveException or ClerkException or TimeoutException or InvalidOperationException;

    public bool HasFailed(string work) => _problems.ContainsKey(work);

    public void CountGap() => Interlocked.Increment(ref _gaps);

    /// <summary>Runs some loops until they are stopped.</summary>
    public Task RunAsync(BackgroundLoop[] loops, CancellationToken stopping) =>
        Task.WhenAll(loops.Select(loop => Loops is null ? loop.RepeatAsync(stopping) : loop.RunAsync(Loops, stopping)));

    /// <summary>Creates a loop whose errors are the archive's <see cref="Problem"/>.</summary>
    public BackgroundLoop CreateLoop(string name, Func<CancellationToken, Task<TimeSpan>> step) => new(name, step, Time, _logger)
    {
        HasLongSteps = true, LongestRetryPause = LongestRetryPause, Stepped = error => Report(name, error),
        IsExpected = IsOutage,
    };

    /// <summary>Notes the outcome of some work.</summary>
    /// <param name="work">Names the work.</param>
    /// <param name="error">Its error; null if it has succeeded.</param>
    public void Report(string work, Exception? error)
    {
        if (error is OperationCanceledException || (error is null && _problems.IsEmpty)) return;
        lock (_logged)
        {
            if (error is null)
            {
                if (_problems.TryRemove(work, out _) && _problems.IsEmpty && _logged.End()) LogWorking();
                return;
            }

            _failures++;
            _problems[work] = error.Message;
            if (_logged.IsDue("")) LogFailed(error.Message);
        }
    }

    /// <summary>Drops the problems and the cached objects, when the node stops writing.</summary>
    public void Reset()
    {
        _problems.Clear();
        Objects.Forget(static _ => true);
    }

    /// <inheritdoc/>
    public void Dispose() => _storage.Dispose();

    [LoggerMessage(9405, LogLevel.Warning, "The archive is not being written. {Problem} The store goes on, and the node tries again. "
        + "`quorleans doctor` names the remedy.")]
    private partial void LogFailed(string problem);

    [LoggerMessage(9406, LogLevel.Information, "The archive is being written again.")]
    private partial void LogWorking();
}
