using Microsoft.Extensions.Logging;

namespace Quorleans.Hosting;

/// <summary>Writes events to a node's log. The end of a problem is a warning, too, so that a log with the problem has its end.</summary>
internal static partial class EventLogging
{
    /// <summary>The category of the messages.</summary>
    public const string Category = "Quorleans.Events";

    /// <summary>Logs an event that a node has seen.</summary>
    public static void Write(ILogger logger, string node, ClusterEvent change)
    {
        Action<ILogger, string, string>? log = change.Kind switch
        {
            EventKinds.Leader when change.Level != EventLevels.Info => LogFailover,
            EventKinds.NoLeader => LogNoLeader,
            EventKinds.NodeDown => LogNodeDown,
            EventKinds.NodeUp => LogNodeUp,
            EventKinds.Alarm => LogAlarm,
            EventKinds.AlarmEnd => LogAlarmEnd,
            EventKinds.Flapping => LogFlapping,
            // The host and the autopilot have messages of their own.
            EventKinds.NodeStart or EventKinds.NodeStop or EventKinds.Autopilot => null,
            _ => LogChange,
        };
        log?.Invoke(logger, node, change.Text);
    }

    /// <summary>Logs that the records are only in memory.</summary>
    [LoggerMessage(448, LogLevel.Warning, "Node {Node} cannot save its events and charts, and keeps them in memory. {Error}")]
    public static partial void LogUnsaved(ILogger logger, string node, string error);

    /// <summary>Logs that some stored records are lost.</summary>
    [LoggerMessage(449, LogLevel.Warning, "Node {Node} skips unreadable events or samples in {Folder}. The store's data is not affected.")]
    public static partial void LogDamaged(ILogger logger, string node, string folder);

    [LoggerMessage(440, LogLevel.Information, "{Node} sees a change: {Change}")]
    private static partial void LogChange(ILogger logger, string node, string change);

    [LoggerMessage(441, LogLevel.Warning, "{Node} sees a failover: {Change}")]
    private static partial void LogFailover(ILogger logger, string node, string change);

    [LoggerMessage(442, LogLevel.Warning, "{Node} sees an outage: {Change}")]
    private static partial void LogNoLeader(ILogger logger, string node, string change);

    [LoggerMessage(443, LogLevel.Warning, "{Node} misses a node: {Change}")]
    private static partial void LogNodeDown(ILogger logger, string node, string change);

    [LoggerMessage(444, LogLevel.Warning, "{Node} sees a node return: {Change}")]
    private static partial void LogNodeUp(ILogger logger, string node, string change);

    [LoggerMessage(445, LogLevel.Warning, "{Node} sees an alarm: {Change}")]
    private static partial void LogAlarm(ILogger logger, string node, string change);

    [LoggerMessage(446, LogLevel.Warning, "{Node} sees a recovery: {Change}")]
    private static partial void LogAlarmEnd(ILogger logger, string node, string change);

    [LoggerMessage(447, LogLevel.Warning, "{Node} sees flapping: {Change}")]
    private static partial void LogFlapping(ILogger logger, string node, string change);
}
