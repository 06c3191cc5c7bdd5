using Orleans.Dashboard;

namespace Quorleans.Silo;

/// <summary>
/// Passes the nodes' log to the dashboard's Log Stream. The dashboard sees only the loggers of its own host, and a node's loggers
/// exist before its silo does.
/// </summary>
internal sealed class DashboardLogRelay : ILoggerProvider, ILogger
{
    private volatile ILogger? _stream;

    /// <summary>Begins to relay. Until the dashboard's first request, messages are dropped.</summary>
    /// <param name="host">The services that have the dashboard.</param>
    public void Connect(IServiceProvider host) => _stream = host.GetServices<ILoggerProvider>()
        .FirstOrDefault(static provider => provider.GetType().Assembly == typeof(DashboardOptions).Assembly)?.CreateLogger("Quorleans");

    public ILogger CreateLogger(string categoryName) => this;

    public bool IsEnabled(LogLevel logLevel) => _stream is not null;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        _stream?.Log(logLevel, eventId, state, exception, formatter);

    public void Dispose()
    {
        // The dashboard's host owns the stream.
    }
}
