using System.Globalization;

namespace Quorleans.Benchmarks.Scale;

/// <summary>Gives each of some processes the same share of a core, as if each had a small machine. It needs root on Linux.</summary>
internal sealed class CpuQuota : IDisposable
{
    private const int PeriodUs = 20_000;
    private const string Version1 = "/sys/fs/cgroup/cpu", Version2 = "/sys/fs/cgroup";
    private readonly List<string> _groups = [];

    /// <exception cref="InvalidOperationException">This user may not create control groups.</exception>
    public CpuQuota(int processes)
    {
        try
        {
            if (!File.Exists($"{Root}/cgroup.procs")) throw new IOException($"{Root} has none.");
            while (_groups.Count < processes)
                _groups.Add(Directory.CreateDirectory($"{Root}/quorleans-scale-{Environment.ProcessId}-{_groups.Count}").FullName);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Dispose();
            throw new InvalidOperationException($"Equal quotas need Linux's control groups, and root. {e.Message}", e);
        }
    }

    private static string Root => Directory.Exists(Version1) ? Version1 : Version2;

    public void Limit(IEnumerable<int> processIds, int percent)
    {
        foreach ((string group, int id) in _groups.Zip(processIds))
        {
            int quotaUs = PeriodUs * percent / 100;
            if (Root == Version2)
            {
                Write($"{group}/cpu.max", $"{quotaUs} {PeriodUs}");
            }
            else
            {
                Write($"{group}/cpu.cfs_period_us", $"{PeriodUs}");
                Write($"{group}/cpu.cfs_quota_us", $"{quotaUs}");
            }

            Write($"{group}/cgroup.procs", $"{id}");
        }
    }

    /// <summary>Removes the groups. Their processes must have ended.</summary>
    public void Dispose() => _groups.ForEach(Directory.Delete);

    private static void Write(string file, FormattableString text) => File.WriteAllText(file, text.ToString(CultureInfo.InvariantCulture));
}
