using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>Publishes the cluster's alarms as a node last found them, until the node stops. A collector causes no survey.</summary>
internal sealed class AlarmMetrics : IDisposable
{
    private const int Absent = 0, Warning = 1, Serious = 2;
    private static readonly Meter Meter = new(NodeMetrics.MeterName);
    private static readonly ConcurrentDictionary<AlarmMetrics, bool> Nodes = new();
    private readonly KeyValuePair<string, object?> _node;
    private readonly Func<IReadOnlyList<ClusterAlarm>?> _readAlarms;

    static AlarmMetrics() => Meter.CreateObservableGauge(
        "quorleans.alarm.level", static () => Nodes.Keys.SelectMany(static node => node.Measure()),
        description: "For each kind of alarm: 0 if the cluster has none, 1 for a warning, and 2 for a serious alarm.");

    /// <param name="node">The node that surveys the cluster.</param>
    /// <param name="readAlarms">Returns the alarms of its last survey, or null if they are unknown.</param>
    public AlarmMetrics(string node, Func<IReadOnlyList<ClusterAlarm>?> readAlarms)
    {
        (_node, _readAlarms) = (new("node", node), readAlarms);
        Nodes[this] = true;
    }

    public void Dispose() => Nodes.TryRemove(this, out _);

    // Some exporters repeat the last value of a series that is no longer measured, so every kind has a value at all times.
    private IEnumerable<Measurement<int>> Measure()
    {
        if (_readAlarms() is not { } alarms) yield break;
        foreach (AlarmKind kind in AlarmKinds.All.Where(static kind => kind.Source == AlarmSource.Assessment))
        {
            int? level = alarms.Where(alarm => alarm.Is(kind)).Max(static alarm => (int?)(alarm.IsSerious ? Serious : Warning));
            yield return new Measurement<int>(level ?? Absent, _node, new KeyValuePair<string, object?>("kind", kind.Name));
        }
    }
}
