using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Quorleans.Providers;

/// <summary>Limits the rate of messages that every grain can cause, as in an outage or a peak. Thread-safe.</summary>
/// <remarks>Each event id has its own limit. The first message after a gap says how many were left out.</remarks>
internal sealed class BoundedLogger(ILogger inner, TimeProvider time) : ILogger
{
    private static readonly ConditionalWeakTable<ILogger, BoundedLogger> Shared = [];
    private readonly ConcurrentDictionary<int, MinuteLimit> _limits = [];

    /// <summary>Returns the host's logger of a category. All grains of the host share its limits.</summary>
    public static ILogger Of<T>(IServiceProvider services) =>
        Shared.GetOrAdd(services.GetRequiredService<ILogger<T>>(), static logger => new BoundedLogger(logger, TimeProvider.System));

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
