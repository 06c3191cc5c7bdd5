using Quorleans.Archive;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>The alarms about the archive.</summary>
internal static class ArchiveAlarms
{
    /// <summary>The age of the newest restore point above which the archive lags. An idle store gets one each minute.</summary>
    public const long MostAgeMs = ChangeCollector.IdleCutEveryMs + 30_000;

    /// <summary>The state by the node that writes the archive, or else by any node; null if no node that answers has one.</summary>
    public static ArchiveStatus? StatusOf(IEnumerable<NodeOverview> nodes) =>
        nodes.Select(static node => node.Details?.Archive).OfType<ArchiveStatus>().OrderBy(static status => !status.IsWriter)
            .FirstOrDefault();

    /// <summary>Returns the alarm, or null.</summary>
    public static ClusterAlarm? Find(ClusterOverview overview)
    {
        if (StatusOf(overview.Nodes) is not { } status) return null;
        string? leader = overview.Groups.FirstOrDefault(static group => group.Name == GroupNames.Members)?.Leader;
        return !status.IsWriter && overview.Nodes.Any(node => node.Name == leader && node.Details is { Archive: null })
            ? new(AlarmKinds.ArchiveLag, true, $"Node {leader} would write the archive, but lacks the setting.",
                "Give all nodes the same archive.")
            : Find(status with { HasDropped = overview.Nodes.Any(static node => node.Details?.Archive?.HasDropped == true) });
    }

    /// <summary>Returns the alarm of a writer, or null.</summary>
    public static ClusterAlarm? Find(ArchiveStatus status)
    {
        const string repair =
            "Remove the cause; the store goes on, and the archive heals by itself. `archive status` shows what it can restore.";
        return status switch
        {
            { IsWriter: false } => null,
            { IsForeign: true } => new(
                AlarmKinds.ArchiveForeign, true, $"This cluster does not write the archive {status.Location}. {status.Problem}",
                "If this cluster has lost its data, restore it first: stop the nodes, and run `archive restore --archive PLACE --to "
                + "EMPTY-DIRECTORY --adopt`. Give a copy another archive, or none. Only if this cluster's data shall replace the "
                + "archived data: archive adopt"),
            { HasDropped: true } => new(
                AlarmKinds.ArchiveGap, true,
                $"The changes that wait for the archive exceed their limit, so the store drops the oldest. {status.Problem}".TrimEnd(),
                repair),
            { Gap: { } reason, Problem: null } => new(
                AlarmKinds.ArchiveGap, false, $"The archive has a gap, because {reason}.", "Wait for its new base; see: archive verify"),
            { AgeMs: > MostAgeMs, HasBase: false, Problem: null } => new(
                AlarmKinds.ArchiveLag, false, "The archive has no new restore points until its base is complete.", "Wait for it."),
            { AgeMs: > MostAgeMs } => new(
                AlarmKinds.ArchiveLag, true,
                $"The archive has got no restore point for {BackupAlarms.Format(status.AgeMs)}. {status.Problem}".TrimEnd(),
                repair),
            { Problem: { } problem } => new(AlarmKinds.ArchiveFailed, false, problem, repair),
            _ => null,
        };
    }
}
