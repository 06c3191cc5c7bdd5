using System.Diagnostics;
using System.Diagnostics.Metrics;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>The spans and durations of a Clerk's operations. Neither has keys, values or error messages, which may contain keys.</summary>
internal static class OperationTelemetry
{
    private const string OperationTag = "db.operation.name", ErrorTag = "error.type";
    private static readonly ActivitySource Source = new(ClerkMetrics.MeterName);
    private static readonly Meter Meter = new(ClerkMetrics.MeterName);
    private static readonly Histogram<double> Duration = Meter.CreateHistogram(
        "quorleans.clerk.duration", "s", "The duration of operations, with all their attempts.", tags: null,
        new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
        });

    /// <summary>Whether anything listens. Otherwise an operation costs only this check.</summary>
    public static bool IsObserved => Duration.Enabled || Source.HasListeners();

    /// <summary>Runs an operation in its span, and measures it.</summary>
    public static Task<T> ObserveAsync<TState, T>(ClerkOperation operation, TState state, Func<TState, Task<T>> run)
    {
        ReadOnlySpan<byte> key = operation.Scan is { } scan ? (scan.Prefix.IsEmpty ? scan.From : scan.Prefix).Span : operation.Key.Span;
        string name = operation.Kind switch
        {
            OperationKind.Scan => "scan",
            OperationKind.ReadTransaction => "txn",
            var kind => OperationTable.Find(kind)?.Name ?? "unknown",
        };
        // The providers poll their reserved keys, and leases renew themselves. Each such operation would be a trace of its own.
        bool mayBeRoot = key is not [(byte)'$', ..] && operation.Kind is not (OperationKind.RenewLease or OperationKind.Fence);
        return ObserveAsync(name, mayBeRoot, state, run);
    }

    /// <summary>Runs work in a span, and measures it.</summary>
    /// <param name="name">The operation's name.</param>
    /// <param name="mayBeRoot">Whether it gets a span although no other span is open.</param>
    /// <param name="state">The argument of <paramref name="run"/>.</param>
    /// <param name="run">Does the work.</param>
    public static async Task<T> ObserveAsync<TState, T>(string name, bool mayBeRoot, TState state, Func<TState, Task<T>> run)
    {
        // A background loop keeps the span of the request that started it, long after that span has ended.
        bool hasSpan = mayBeRoot || Activity.Current is { IsStopped: false };
        using Activity? span = hasSpan ? Source.StartActivity(name, ActivityKind.Client) : null;
        span?.SetTag("db.system.name", "quorleans").SetTag(OperationTag, name);
        long start = Stopwatch.GetTimestamp();
        string? error = null;
        try
        {
            return await run(state).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            error = e switch
            {
                ClerkException failure => failure.Error.ToString(),
                OperationCanceledException => "Canceled",
                _ => e.GetType().Name,
            };
            span?.SetTag(ErrorTag, error).SetTag("quorleans.outcome", (e as ClerkException)?.Outcome.ToString());
            if (e is not OperationCanceledException) span?.SetStatus(ActivityStatusCode.Error);
            throw;
        }
        finally
        {
            Record(name, error, Stopwatch.GetElapsedTime(start));
        }
    }

    private static void Record(string name, string? error, TimeSpan duration)
    {
        try
        {
            KeyValuePair<string, object?> operation = new(OperationTag, name);
            if (error is null) Duration.Record(duration.TotalSeconds, operation);
            else Duration.Record(duration.TotalSeconds, operation, new KeyValuePair<string, object?>(ErrorTag, error));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A listener's exception must not hide the outcome of a write.
        }
    }
}
