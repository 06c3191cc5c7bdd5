using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.Logging;

namespace Quorleans.Providers.Outbox;

/// <summary>The log of handlers whose effect is not stored in one step.</summary>
internal static partial class OutboxLog
{
    private static readonly ConcurrentDictionary<(GrainType, MethodInfo), bool> Warned = [];

    /// <summary>Warns once for each handler.</summary>
    public static void WarnOfSplit(ILogger logger, GrainType type, Delegate handler)
    {
        if (Warned.TryAdd((type, handler.Method), true)) LogSplit(logger, handler.Method.Name, type);
    }

    [LoggerMessage(9111, LogLevel.Error, "The handler of the stream {Stream} in {Grain} has failed after its write. That write has stored "
        + "the event as handled, so it is not repeated. Make the write the handler's last step, and send an event for later work.")]
    public static partial void LogFailedAfterWrite(ILogger logger, Exception exception, StreamId stream, GrainId grain);

    [LoggerMessage(9112, LogLevel.Warning, "The event handler {Handler} of the class '{Class}' changes its state, and then waits for a "
        + "call that writes this state. Such a write stores the event as handled, so a later failure of the handler cannot be undone. "
        + "Make the changes after the wait, or write before it.")]
    public static partial void LogDependent(ILogger logger, string handler, GrainType @class);

    [LoggerMessage(9113, LogLevel.Error, "{Grain} is deactivated, and loses its unsaved changes: an event handler has changed the state, "
        + "another call has changed it, too, and then the handler has failed. Make the handler's changes after its last await.")]
    public static partial void LogMixed(ILogger logger, GrainId grain);

    [LoggerMessage(9110, LogLevel.Warning, "The event handler {Handler} of the class '{Class}' stores its effect with several writes. "
        + "The first one stores the event as handled, so a crash would lose the others. Write once, or leave the write to the inbox.")]
    private static partial void LogSplit(ILogger logger, string handler, GrainType @class);
}
