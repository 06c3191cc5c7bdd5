using Microsoft.Extensions.Logging;

namespace Quorleans.Hosting;

/// <summary>Logs why a silo stays unready, with the last error of each node that it asked. Not thread-safe.</summary>
/// <param name="name">The subject of the messages, such as <c>Node n2</c>.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Receives the messages.</param>
internal sealed partial class ReadinessLog(string name, TimeProvider time, ILogger logger)
{
    // Elections and starts end much earlier.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);
    private readonly RepeatedProblem _problem = new(leastGap: TimeSpan.FromSeconds(30), time);
    private long? _unreadySince;

    /// <summary>Takes the result of a check.</summary>
    public void Record(Readiness readiness)
    {
        _unreadySince ??= time.GetTimestamp();
        TimeSpan lasted = time.GetElapsedTime(_unreadySince.Value);
        if (readiness.Bad.Count == 0)
        {
            _unreadySince = null;
            if (_problem.End()) LogReady(logger, name, (long)lasted.TotalSeconds);
            return;
        }

        // Only the reasons decide whether the problem is new. Errors contain ids and times, which differ at each check.
        string reasons = string.Join("; ", readiness.Bad.Select(static reason => reason.TrimEnd('.')));
        if (lasted < Grace || !_problem.IsDue(reasons)) return;
        string errors = Describe(readiness.Failures);
        LogUnready(logger, name, (long)lasted.TotalSeconds, reasons, errors);
    }

    private static string Describe(IReadOnlyList<FailedCall> failures)
    {
        IEnumerable<string> errors =
            from failure in failures.OrderBy(static one => one.Node, StringComparer.Ordinal)
                .ThenBy(static one => one.Group, StringComparer.Ordinal)
            group failure.Group by (failure.Node, failure.Error) into same
            let groups = string.Join(", ", same.OfType<string>())
            select $"{same.Key.Node}{(groups.Length == 0 ? "" : $" ({groups})")}: {same.Key.Error}";
        return failures.Count == 0 ? "none" : string.Join("; ", errors);
    }

    [LoggerMessage(90, LogLevel.Warning,
        "{Silo} has not been ready for {Seconds} s: {Reasons}. Last errors of the nodes that it asked: {Errors}.")]
    private static partial void LogUnready(ILogger logger, string silo, long seconds, string reasons, string errors);

    // A warning, so that a log with the problem also has its end.
    [LoggerMessage(91, LogLevel.Warning, "{Silo} is ready after {Seconds} s.")]
    private static partial void LogReady(ILogger logger, string silo, long seconds);
}
