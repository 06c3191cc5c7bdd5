using Microsoft.Extensions.Logging;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>Writes events to a node's log. The end of a problem is a warning, too, so that a log with the problem has its end.</summary>
/// <param name="logger">Receives the messages.</param>
/// <param name="node">The node.</param>
/// <param name="joinedMs">The time at which its silo joined the cluster. Before that, the start has messages of its own.</param>
internal sealed partial class EventLogging(ILogger logger, string node, long joinedMs)
{
    /// <summary>The category of the messages.</summary>
    public const string Category = "Quorleans.Events";

    private const long RelatedMs = 5000;
    private readonly List<ClusterEvent> _earlyElections = [];
    private long _startEndsMs = joinedMs + ProblemWatch.StartGraceMs;

    /// <summary>Logs an event that the node has seen. Not thread-safe.</summary>
    public void Write(ClusterEvent change)
    {
        // Processes that still compile their code miss heartbeats. So an early election is news only if a node or a majority is lost.
        bool isEarly = change.TimeMs < _startEndsMs;
        if (isEarly && change.Kind is EventKinds.Leader or EventKinds.Flapping)
        {
            _earlyElections.Add(change);
            return;
        }

        if (change.Kind is EventKinds.NodeDown or EventKinds.NoLeader) LogElectionsAround(change);
        Log(change);
    }

    private void LogElectionsAround(ClusterEvent loss)
    {
        foreach (ClusterEvent election in _earlyElections.Where(one => loss.TimeMs - one.TimeMs <= RelatedMs)) Log(election);
        _earlyElections.Clear();
        _startEndsMs = 0;
    }

    private void Log(ClusterEvent change)
    {
        Action<ILogger, string, string>? log = change.Kind switch
        {
            // The replica has found its leader again. That is a recovery, like the end of an alarm.
            EventKinds.Leader when change.IsSameTerm => LogAlarmEnd,
            EventKinds.Leader when change.Level != EventLevels.Info => LogFailover,
            EventKinds.NoLeader => LogNoLeader,
            EventKinds.NodeDown => LogNodeDown,
            EventKinds.NodeUp => LogNodeUp,
            EventKinds.Alarm => LogAlarm,
            // An alarm that has turned into another one ends with a warning, and is no recovery.
            EventKinds.AlarmEnd when change.Level == EventLevels.Info => LogAlarmEnd,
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
