using Quorleans.GrainInterfaces;
using static System.FormattableString;

namespace Quorleans.Hosting;

/// <summary>
/// Keeps a subject that changes again and again from flooding the list. Its first changes pass. After those, only a state that lasts is
/// recorded, and the required time doubles with each such state. Not thread-safe.
/// </summary>
internal sealed class FlapDamper
{
    /// <summary>The number of changes in a row that pass.</summary>
    public const int Burst = 20;

    /// <summary>The time without a change after which a subject begins anew.</summary>
    public const long CalmMs = 15 * 60_000;

    private const long FirstHoldMs = 30_000;
    private readonly Dictionary<string, Series> _subjects = [];

    /// <summary>Counts the events since the last orderly stop, so that a node in a crash loop does not flood its own list.</summary>
    public void Restore(IEnumerable<ClusterEvent> stored)
    {
        foreach (ClusterEvent change in stored)
        {
            if (change.Kind == EventKinds.NodeStop) _subjects.Clear();
            else Count(change).IsAnnounced = change.Kind == EventKinds.Flapping;
        }
    }

    /// <summary>Returns the event to record for a change: the change itself, a notice of flapping, or null.</summary>
    public ClusterEvent? Admit(ClusterEvent change)
    {
        Series series = Count(change);
        if (series.Changes <= Burst || change.Kind == EventKinds.NodeStop) return change;
        if (series.Held is not null) series.Omitted++;
        series.Held = change;
        if (series.IsAnnounced) return null;
        series.IsAnnounced = true;
        return change with
        {
            Kind = EventKinds.Flapping, Level = EventLevels.Warning, State = null, DurationMs = null,
            Text = $"{DescribeFlapping(change)}; only states that last are listed for now.",
        };
    }

    /// <summary>Returns the held changes that have lasted long enough.</summary>
    public List<ClusterEvent> Release(long nowMs)
    {
        List<ClusterEvent> released = [];
        foreach ((string subject, Series series) in _subjects)
        {
            long stableMs = nowMs - series.ChangedMs;
            if (series.Held is { } held && stableMs >= series.HoldMs) released.Add(Release(series, held));
            if (stableMs >= CalmMs) _subjects.Remove(subject);
        }

        return released;
    }

    private static string DescribeFlapping(ClusterEvent change) => change.Kind switch
    {
        EventKinds.Leader or EventKinds.NoLeader => $"The leader of {change.Group} keeps changing",
        EventKinds.NodeDown or EventKinds.NodeUp => $"Node {change.Node} keeps going and returning",
        EventKinds.NodeStart => $"Node {change.Node} keeps restarting",
        EventKinds.Alarm or EventKinds.AlarmEnd => $"The alarm {change.Alarm} keeps coming and going",
        _ => $"{change.Text} This keeps happening",
    };

    private static ClusterEvent Release(Series series, ClusterEvent held)
    {
        string omitted = series.Omitted == 0 ? "" : Invariant($" Changes while it was flapping: {series.Omitted}.");
        series.Held = null;
        series.Omitted = 0;
        series.IsAnnounced = false;
        series.HoldMs = Math.Min(CalmMs, 2 * series.HoldMs);
        return held with { Text = held.Text + omitted };
    }

    private Series Count(ClusterEvent change)
    {
        if (!_subjects.TryGetValue(change.Subject, out Series? series) || change.TimeMs - series.ChangedMs >= CalmMs)
        {
            series = new Series();
            _subjects[change.Subject] = series;
        }

        series.Changes++;
        series.ChangedMs = change.TimeMs;
        return series;
    }

    private sealed class Series
    {
        public long Changes { get; set; }

        public long ChangedMs { get; set; }

        public long HoldMs { get; set; } = FirstHoldMs;

        public ClusterEvent? Held { get; set; }

        public long Omitted { get; set; }

        public bool IsAnnounced { get; set; }
    }
}
