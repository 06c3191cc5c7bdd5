using Microsoft.Extensions.Logging;

namespace Quorleans;

/// <summary>Logs why connections are refused: each reason once in ten seconds, because peers retry. Thread-safe.</summary>
internal sealed partial class RefusalLog(TimeProvider time)
{
    private const int MostReasons = 16;
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10);
    private readonly HashSet<string> _logged = [];
    private long _periodStart = time.GetTimestamp(), _certificates;

    /// <summary>The log; null for none.</summary>
    public ILogger? Logger { get; set; }

    /// <summary>The number of refused certificates so far, logged or not.</summary>
    public long Certificates => Interlocked.Read(ref _certificates);

    /// <summary>Reports a refused certificate.</summary>
    /// <param name="reason">The reason, as a sentence without its full stop.</param>
    public void ReportCertificate(string reason)
    {
        Interlocked.Increment(ref _certificates);
        Report(reason);
    }

    /// <summary>Reports a refusal.</summary>
    /// <param name="reason">The reason, as a sentence without its full stop.</param>
    public void Report(string reason)
    {
        if (Logger is not { } logger) return;
        lock (_logged)
        {
            if (time.GetElapsedTime(_periodStart) > Period)
            {
                _logged.Clear();
                _periodStart = time.GetTimestamp();
            }

            if (_logged.Count == MostReasons || !_logged.Add(reason)) return;
        }

        LogRefused(logger, reason);
    }

    [LoggerMessage(100, LogLevel.Warning, "A connection was refused: {Reason}.")]
    private static partial void LogRefused(ILogger logger, string reason);
}
