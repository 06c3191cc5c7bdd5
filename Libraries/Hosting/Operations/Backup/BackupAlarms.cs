using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>The alarms about scheduled backups.</summary>
internal static class BackupAlarms
{
    private const string Action = "Check the backup folder on the nodes, and their logs. Take a backup by hand meanwhile: backup FILE";

    /// <summary>The state by the node that knows the newest backup; null if no node that answers has a schedule.</summary>
    public static BackupStatus? StatusOf(ClusterOverview overview) =>
        overview.Nodes.Select(static node => node.Details?.Backup).OfType<BackupStatus>().MinBy(static status => status.AgeMs);

    /// <summary>Returns the alarm, or null.</summary>
    public static ClusterAlarm? Find(ClusterOverview overview) => StatusOf(overview) switch
    {
        { } status when status.AgeMs > status.MaxAgeMs => new ClusterAlarm(AlarmKinds.BackupAge, true, DescribeAge(status), Action),
        { Problem: { } problem } =>
            new ClusterAlarm(AlarmKinds.BackupFailed, false, $"The last scheduled backup failed {problem}.", Action),
        _ => null,
    };

    /// <summary>The sentences for a backup that is too old.</summary>
    public static string DescribeAge(BackupStatus status) =>
        (status.File is null
            ? $"No scheduled backup has succeeded for {Format(status.AgeMs)}."
            : $"The last good backup is {Format(status.AgeMs)} old; the limit is {Format(status.MaxAgeMs)}.")
        + (status.Problem is { } problem ? $" The last attempt failed {problem}." : "");

    /// <summary>A duration in its usual unit.</summary>
    public static string Format(long milliseconds) => TimeSpan.FromMilliseconds(milliseconds) switch
    {
        { TotalMinutes: < 2 } time => FormattableString.Invariant($"{(long)time.TotalSeconds} s"),
        { TotalHours: < 2 } time => FormattableString.Invariant($"{(long)time.TotalMinutes} min"),
        { TotalDays: < 4 } time => FormattableString.Invariant($"{(long)time.TotalHours} h"),
        var time => FormattableString.Invariant($"{time.Days} days"),
    };
}
