using Microsoft.Extensions.Logging;

namespace Quorleans.Hosting;

/// <summary>
/// Replaces Orleans' handler, which ends the process. A silo that was paused or disconnected finds that it was declared dead
/// and must stop, but other silos in this process must continue. A process with one silo ends with an exit status that gives the reason.
/// </summary>
/// <param name="node">The silo's node.</param>
/// <param name="evict">Stops the silo; called once, must return at once.</param>
/// <param name="logger">Receives the reason.</param>
internal sealed partial class NodeFatalErrorHandler(string node, Action<string> evict, ILogger<NodeFatalErrorHandler> logger)
    : IFatalErrorHandler
{
    private int _called;

    public bool IsUnexpected(Exception exception) => true;

    public void OnFatalException(object? sender, string? context, Exception? exception)
    {
        string reason = exception?.Message ?? context ?? "a fatal error without a message";
        if (Interlocked.Exchange(ref _called, 1) != 0) return;
        LogFatalError(logger, exception, node, reason);
        evict(reason);
    }

    [LoggerMessage(59, LogLevel.Error, "The silo of node {Node} stops after a fatal error: {Reason}")]
    private static partial void LogFatalError(ILogger logger, Exception? exception, string node, string reason);
}
