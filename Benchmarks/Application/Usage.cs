using System.Diagnostics;
using System.Globalization;

namespace Quorleans.Benchmarks.Application;

/// <summary>Reads Linux's counters of used resources. On other systems they are 0.</summary>
internal static class Usage
{
    // These index /proc/PID/stat after the program's name. The four times are those of the process and of its ended children.
    private const int Parent = 1, FirstTime = 11, Times = 4, TicksPerSecond = 100;
    private const int WrittenSectors = 6, SectorBytes = 512;

    /// <summary>The CPU time of processes and their children.</summary>
    public static double CpuSeconds(IEnumerable<int> ids) => Folders("/proc").Sum(folder =>
        int.TryParse(Path.GetFileName(folder), out int id) && StatusIn(folder) is [_, ..] status
        && (ids.Contains(id) || ids.Contains((int)Number(status[Parent])))
            ? status.Skip(FirstTime).Take(Times).Sum(Number) / TicksPerSecond
            : 0);

    /// <summary>How often the present threads of processes have gone to sleep.</summary>
    public static IEnumerable<(string Thread, double Count)> WakeUps(IEnumerable<int> ids) =>
        from id in ids
        from thread in Folders($"/proc/{id}/task")
        from line in Read($"{thread}/status").Split('\n')
        where line.StartsWith("voluntary_ctxt_switches:", StringComparison.Ordinal)
        select (thread, (double)Number(line.Split(':')[1]));

    /// <summary>Flushes the page cache, and returns the bytes that all disks have written.</summary>
    /// <remarks>The counter of a process is too high: for each small write it counts a whole folio of the cache.</remarks>
    public static async Task<double> DiskBytesAsync()
    {
        if (!OperatingSystem.IsLinux()) return 0;
        using Process sync = Process.Start("sync");
        await sync.WaitForExitAsync();
        // A disk without a device, such as a RAID, passes its writes on to others.
        return SectorBytes * Folders("/sys/block").Where(static disk => Directory.Exists($"{disk}/device"))
            .Sum(static disk => Number(File.ReadAllText($"{disk}/stat").Split(' ', StringSplitOptions.RemoveEmptyEntries)[WrittenSectors]));
    }

    /// <summary>The bytes that all processes have sent on the loopback, with the headers of TCP and IP.</summary>
    public static double NetworkBytes() =>
        OperatingSystem.IsLinux() ? Number(File.ReadAllText("/sys/class/net/lo/statistics/tx_bytes")) : 0;

    private static string[] Folders(string parent) => OperatingSystem.IsLinux() ? Directory.GetDirectories(parent) : [];

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private static string[] StatusIn(string folder) =>
        Read($"{folder}/stat").Split(") ")[^1].Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private static string Read(string file)
    {
        try
        {
            return File.ReadAllText(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The process has ended, or is another user's.
            return "";
        }
    }
}
