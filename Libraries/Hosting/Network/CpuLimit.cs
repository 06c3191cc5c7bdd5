using System.Globalization;

namespace Quorleans.Hosting;

/// <summary>
/// Asks Linux for the CPU limit of this process's control group, and whether it keeps stopping the process there (decision 0068). It has
/// no timer: its readers make it look, at most once a second. Thread-safe.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="read">Returns the text of a file; null if it cannot be read.</param>
internal sealed class CpuLimit(TimeProvider time, Func<string, string?> read)
{
    private const string Groups = "/proc/self/cgroup", Version1 = "/sys/fs/cgroup/cpu", Version2 = "/sys/fs/cgroup";

    // A short burst is throttled in many containers, and must not delay their failovers.
    private const int LeastThrottledPeriods = 5;

    // The followers of a saturated leader have less work, and are throttled in only a fifth to two fifths of their periods.
    private const int PeriodsForEachThrottled = 10;
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private long? _lookedAt;
    private Periods? _before;
    private bool _isReached;
    private double _cores;

    /// <summary>The limit of this process.</summary>
    public static CpuLimit OfProcess { get; } = new(TimeProvider.System, ReadFile);

    /// <summary>Whether the process was throttled in at least a tenth of the kernel's periods between the last two looks.</summary>
    public bool IsReached()
    {
        lock (_lock)
        {
            LookIfDue();
            return _isReached;
        }
    }

    /// <summary>Returns the limit in cores; infinity if there is none.</summary>
    public double ReadCores()
    {
        lock (_lock)
        {
            LookIfDue();
            return _cores;
        }
    }

    private static bool AreOftenThrottled(Periods before, Periods now)
    {
        if (now.Folder != before.Folder) return false;
        long throttled = now.Throttled - before.Throttled;
        return throttled >= LeastThrottledPeriods && PeriodsForEachThrottled * throttled >= now.All - before.All;
    }

    private static string? ReadFile(string path)
    {
        try
        {
            return OperatingSystem.IsLinux() && File.Exists(path) ? File.ReadAllText(path) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static long FindCount(string statistics, string name)
    {
        foreach (string line in statistics.Split('\n'))
        {
            if (line.Split(' ') is [var key, var text] && key == name && long.TryParse(text, CultureInfo.InvariantCulture, out long count))
                return count;
        }

        return 0;
    }

    private void LookIfDue()
    {
        if (_lookedAt is { } lookedAt && time.GetElapsedTime(lookedAt) < LookInterval) return;
        _lookedAt = time.GetTimestamp();
        Periods? now = ReadPeriods();
        _isReached = now is not null && _before is not null && AreOftenThrottled(_before, now);
        _cores = now is null ? double.PositiveInfinity : ReadCoresOf(now.Folder);
        _before = now;
    }

    // Version 2 has the quota and its period in one file, and version 1 in two. Without a limit, the quota is "max" or -1.
    private double ReadCoresOf(string folder)
    {
        string limit = read($"{folder}/cpu.max") ?? $"{read($"{folder}/cpu.cfs_quota_us")} {read($"{folder}/cpu.cfs_period_us")}";
        if (limit.Split(' ') is not [var quota, var period]) return double.PositiveInfinity;
        return ParsePositive(quota) / ParsePositive(period) ?? double.PositiveInfinity;

        static double? ParsePositive(string text) =>
            long.TryParse(text, CultureInfo.InvariantCulture, out long number) && number > 0 ? number : null;
    }

    // A supervisor may move a running process, so each look finds its group anew.
    private Periods? ReadPeriods()
    {
        foreach (string folder in ListFolders())
        {
            if (read($"{folder}/cpu.stat") is { } statistics)
                return new Periods(folder, FindCount(statistics, "nr_periods"), FindCount(statistics, "nr_throttled"));
        }

        return null;
    }

    /// <summary>The places where the group's files may be. Many containers see their own group at the root.</summary>
    private string[] ListFolders()
    {
        string[] folders = [];
        foreach (string line in read(Groups)?.Split('\n') ?? [])
        {
            if (line.Split(':', 3) is not [_, var controllers, var path]) continue;

            // A machine may have both versions. The controller then belongs to version 1.
            if (controllers.Split(',').Contains("cpu")) return [Version1 + path.TrimEnd('/'), Version1];
            if (controllers is "") folders = [Version2 + path.TrimEnd('/'), Version2];
        }

        return folders;
    }

    private sealed record Periods(string Folder, long All, long Throttled);
}
