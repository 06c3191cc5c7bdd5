using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Membership;

/// <summary>The autopilot's log lines from all nodes of a cluster, because the planner moves with the leader of its group.</summary>
internal sealed class AutopilotLog : ILoggerProvider, ILogger
{
    private readonly ConcurrentQueue<(int Id, LogLevel Level, string Text)> _lines = new();

    /// <summary>The lines of the steps that were taken.</summary>
    public IEnumerable<string> Steps => _lines.Where(static line => line.Id is 200 or 201).Select(static line => line.Text);

    /// <summary>Waits for the line of a step, which follows the step's effect.</summary>
    /// <param name="id">The event id.</param>
    /// <param name="level">The level.</param>
    /// <param name="pattern">A regular expression for the step's sentence, without its full stop.</param>
    public Task<TimeSpan> HasAsync(int id, LogLevel level, string pattern) => Eventually.Holds($"event {id} says '{pattern}'", () =>
        _lines.Any(line => line.Id == id && line.Level == level && Regex.IsMatch(line.Text, $"^Autopilot: {pattern}[.]$"))
            ? true
            : throw Eventually.NotYet(string.Join('\n', _lines)));

    ILogger ILoggerProvider.CreateLogger(string categoryName) =>
        categoryName == typeof(AutopilotService).FullName ? this : NullLogger.Instance;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(LogLevel level, EventId id, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        _lines.Enqueue((id.Id, level, formatter(state, exception)));

    void IDisposable.Dispose()
    {
    }
}
