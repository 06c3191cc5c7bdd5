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
        ArchiveStatus[] all = [.. overview.Nodes.Select(static node => node.Details?.Archive).OfType<ArchiveStatus>()];
        // Each node has limits of its own, and the first one that is reached counts.
        ArchiveStatus fullest = all.Where(static one => one.Backlog is not null).MinBy(static one => one.Backlog!.Urgency) ?? status;
        string? leader = overview.Groups.FirstOrDefault(static group => group.Name == GroupNames.Members)?.Leader;
        return !status.IsWriter && overview.Nodes.Any(node => node.Name == leader && node.Details is { Archive: null })
            ? new(AlarmKinds.ArchiveLag, true, $"Node {leader} would write the archive, but lacks the setting.",
                "Give all nodes the same archive.")
            : Find(status with
            {
                HasDropped = all.Any(static one => one.HasDropped), Backlog = fullest.Backlog, HasBackpressure = fullest.HasBackpressure,
            });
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
                AlarmKinds.ArchiveForeign, true,
                Join($"This cluster does not write the archive {status.Location}.", status.Problem,
                    status.Backlog is { IsTight: true } ? DescribeBacklog(status) : null),
                "If this cluster has lost its data, restore it first: stop the nodes, and run `archive restore --archive PLACE --to "
                + "EMPTY-DIRECTORY --adopt`. Give a copy another archive, or none. Only if this cluster's data shall replace the "
                + "archived data: archive adopt"),
            { HasDropped: true } => new(
                AlarmKinds.ArchiveGap, true,
                $"The changes that wait for the archive exceed their limit, so the store drops the oldest. {status.Problem}".TrimEnd(),
                repair),
            { Backlog.IsTight: true } => new(
                AlarmKinds.ArchiveLag, true,
                Join("The changes that wait for the archive take over half of their limit.", status.Problem, DescribeBacklog(status)),
                "Remove the cause, give the archive a faster link, or write less. Larger disks and memory budgets raise the limit."),
            { Gap: { } reason, Problem: null } => new(
                AlarmKinds.ArchiveGap, false, $"The archive has a gap, because {reason}.", "Wait for its new base; see: archive verify"),
            { AgeMs: > MostAgeMs, HasBase: false, Problem: null } => new(
                AlarmKinds.ArchiveLag, false, "The archive has no new restore points until its base is complete.", "Wait for it."),
            { AgeMs: > MostAgeMs } => new(
                AlarmKinds.ArchiveLag, true,
                Join($"The archive has got no restore point for {BackupAlarms.Format(status.AgeMs)}.", status.Problem,
                    DescribeBacklog(status)),
                repair),
            { Problem: { } problem } => new(AlarmKinds.ArchiveFailed, false, Join(problem, DescribeBacklog(status)), repair),
            _ => null,
        };
    }

    /// <summary>Whether a kind of alarm is about the archive. The cluster has at most one of these at a time.</summary>
    public static bool Includes(string? kind) =>
        kind == AlarmKinds.ArchiveFailed.Name || kind == AlarmKinds.ArchiveLag.Name || kind == AlarmKinds.ArchiveGap.Name
        || kind == AlarmKinds.ArchiveForeign.Name;

    private static string? DescribeBacklog(ArchiveStatus status)
    {
        if (status.Backlog is not { } backlog) return null;
        string size = FormattableString.Invariant(
            $"{backlog.Bytes >> 20} MiB of changes of {GroupNames.Of(backlog.Gid)} wait, and the limit is {backlog.MostBytes >> 20} MiB.");
        return Join(size, (backlog.LeftMs, status.HasBackpressure) switch
        {
            (< 1000, true) => "Writes fail as Busy until the archive goes on.",
            (long leftMs, true) => $"Writes slow down near it, which is {BackupAlarms.Format(leftMs)} away at the present rate.",
            (null, true) => "Writes slow down near it.",
            (long leftMs, false) => $"At the present rate, the store drops changes in {BackupAlarms.Format(leftMs)}.",
            (null, false) => "They do not grow at present.",
        });
    }

    private static string Join(params string?[] sentences) => string.Join(' ', sentences.OfType<string>());
}
