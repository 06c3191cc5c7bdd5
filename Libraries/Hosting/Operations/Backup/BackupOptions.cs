namespace Quorleans.Hosting;

/// <summary>
/// Scheduled backups. Give every node the same options: they agree on one of them for each backup. The files are those of
/// <c>quorleans backup</c>, and <c>quorleans restore</c> reads them.
/// </summary>
public sealed record BackupOptions
{
    /// <summary>
    /// The folder for the files, which is created if it is missing. It should be on another disk than the data, and the same for all
    /// nodes. In an application, a relative path begins at the content root. Default: null, no scheduled backups.
    /// </summary>
    public string? Folder { get; set; }

    /// <summary>The time from the start of one backup to the next, 1 s to 366 days. The first begins at once. Default: one day.</summary>
    public TimeSpan Interval { get; set; } = TimeSpan.FromDays(1);

    /// <summary>
    /// The number of this cluster's backups that stay in the folder, 1 to 10,000. Older ones are deleted after a new one is durable.
    /// Other files, also backups of other clusters and of the CLI, are never deleted. Default: 7.
    /// </summary>
    public int Keep { get; set; } = 7;

    /// <summary>
    /// The age of the last good backup above which the cluster has the alarm <c>backup-age</c>; more than <see cref="Interval"/>.
    /// Default: null, twice the interval.
    /// </summary>
    public TimeSpan? MaxAge { get; set; }

    /// <summary>Returns a copy whose folder is a full path; null if there is no folder.</summary>
    /// <param name="root">The base of a relative path.</param>
    internal BackupOptions? Resolve(string root) =>
        Folder is null ? null : this with { Folder = string.IsNullOrWhiteSpace(Folder) ? "" : HomeFolder.Expand(Folder, root) };

    /// <summary>Returns the first wrong setting, without a full stop; null if there is none.</summary>
    internal string? FindProblem() => this switch
    {
        { Folder: { } folder } when string.IsNullOrWhiteSpace(folder) => "Backup:Folder is empty; name a folder, or remove the setting",
        _ when Interval < TimeSpan.FromSeconds(1) || Interval > TimeSpan.FromDays(366) =>
            $"Backup:Interval is {Interval:c}; it must be 1 s to 366 days",
        { Keep: < 1 or > 10_000 } => FormattableString.Invariant($"Backup:Keep is {Keep}; it must be 1 to 10000"),
        _ when MaxAge <= Interval => $"Backup:MaxAge is {MaxAge:c}; it must be more than the interval, {Interval:c}",
        _ => null,
    };
}
