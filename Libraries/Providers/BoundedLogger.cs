using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Quorleans.Providers;

/// <summary>Limits the rate of messages that every grain can cause, as in an outage or a peak. Thread-safe.</summary>
/// <remarks>Each event id has its own limit. The first message after a gap says how many were left out.</remarks>
internal sealed class BoundedLogger(ILogger inner, TimeProvider time) : ILogger
{
    private readonly ConcurrentDictionary<int, MinuteLimit> _limits = [];

    /// <inheritdoc/>
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => inner.BeginScope(state);

    /// <inheritdoc/>
    public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(logLevel);

    /// <inheritdoc/>
    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (!_limits.GetOrAdd(eventId.Id, static (_, clock) => new MinuteLimit(clock), time).TryPass(out long leftOut)) return;
        if (leftOut == 0) inner.Log(logLevel, eventId, state, exception, formatter);
        else inner.Log(logLevel, eventId, state, exception, (one, e) => $"{formatter(one, e)} {leftOut} such messages were left out.");
    }
}
