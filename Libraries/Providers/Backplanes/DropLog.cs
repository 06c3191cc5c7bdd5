using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;

namespace Quorleans.Providers.Backplanes;

/// <summary>Counts dropped messages, and logs each reason at most once in ten seconds. Thread-safe.</summary>
/// <param name="time">The clock.</param>
/// <param name="logger">The logger.</param>
internal sealed partial class DropLog(TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Gap = TimeSpan.FromSeconds(10);
    private static readonly Meter s_meter = new(ClerkMetrics.MeterName);
    private static readonly Counter<long> s_dropped =
        s_meter.CreateCounter<long>("quorleans.backplane.dropped", "{message}", "Messages that a process or a connection did not get.");

    private readonly Dictionary<string, (long LoggedAt, long Total)> _reasons = [];

    /// <summary>Records dropped messages.</summary>
    /// <param name="count">Their number, which may be 0.</param>
    /// <param name="reason">The metric's tag.</param>
    /// <param name="explain">Returns the cause and the remedy. It is called only for the log.</param>
    public void Add(long count, string reason, Func<string> explain)
    {
        if (count == 0) return;
        s_dropped.Add(count, new KeyValuePair<string, object?>("reason", reason));
        long total;
        lock (_reasons)
        {
            bool isDue = !_reasons.TryGetValue(reason, out (long LoggedAt, long Total) known) || time.GetElapsedTime(known.LoggedAt) >= Gap;
            total = known.Total + count;
            _reasons[reason] = (isDue ? time.GetTimestamp() : known.LoggedAt, total);
            if (!isDue) return;
        }

        string cause = explain();
        LogDropped(logger, cause, reason, total);
    }

    [LoggerMessage(9830, LogLevel.Warning, "The backplane has dropped messages. {Cause} Dropped as '{Reason}' since the start: {Total}.")]
    private static partial void LogDropped(ILogger logger, string cause, string reason, long total);
}
