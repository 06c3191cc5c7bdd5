using Microsoft.Extensions.Logging;
using Quorleans.Silo;

namespace Quorleans.Processes.Tests;

public sealed class EventLogWriterTests : ILogger
{
    private readonly List<(LogLevel Level, string Text)> _entries = [];

    [Fact]
    public void EachLine_BecomesAnEntry_HoweverItIsWritten()
    {
        using (EventLogWriter writer = new(this))
        {
            // The console's logger calls Write.
            writer.Write("12:00:00.000 warn: The disk is slow.\r\n12:00:00.001 info: ");
            writer.Write("n1 leads.\n");
            writer.WriteLine("quorleans: the port is in use");
            writer.Write("unfinished");
        }

        Assert.Equal(
            [
                (LogLevel.Warning, "12:00:00.000 warn: The disk is slow."), (LogLevel.Information, "12:00:00.001 info: n1 leads."),
                (LogLevel.Error, "quorleans: the port is in use"), (LogLevel.Error, "unfinished"),
            ],
            _entries);
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        _entries.Add((logLevel, formatter(state, exception)));
}
