using System.Globalization;

namespace Quorleans.Hosting;

/// <summary>One series of backups in a folder. Its files are named after their time in UTC, so they sort by age.</summary>
/// <param name="folder">The folder.</param>
/// <param name="series">The text after the time in each name. All files with other names are foreign.</param>
internal sealed class BackupFolder(string folder, string series)
{
    private const string TimeFormat = "yyyy-MM-dd'T'HH-mm-ss'Z'";
    private readonly string _ending = $"{series}.qbackup";

    /// <summary>The path of the backup that begins at a time.</summary>
    public string PathAt(DateTimeOffset time) =>
        Path.Combine(folder, time.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture) + _ending);

    /// <summary>Finds the backups to delete after a new one is durable.</summary>
    /// <remarks>A backup with a later name than the new one was named by a wrong clock. Its age is unknown, so it goes first.</remarks>
    /// <param name="newest">The new one.</param>
    /// <param name="keep">The number of backups that stay, with the new one.</param>
    public string[] FindSurplus(string newest, int keep) =>
    [
        .. Find(_ending).Where(path => path != newest).OrderByDescending(path => string.CompareOrdinal(path, newest) < 0)
            .ThenByDescending(static path => path, StringComparer.Ordinal).Skip(keep - 1),
    ];

    /// <summary>Finds the unfinished files of processes that were killed.</summary>
    public string[] FindUnfinished() => [.. Find(_ending + DurableFile.PartEnding)];

    private IEnumerable<string> Find(string ending) =>
        from path in Directory.EnumerateFiles(folder, $"*{ending}")
        let name = Path.GetFileName(path)
        where name.EndsWith(ending, StringComparison.Ordinal)
            && DateTime.TryParseExact(name[..^ending.Length], TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out _)
        select path;
}
