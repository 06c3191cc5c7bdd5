using System.Diagnostics;
using System.Globalization;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary>Checks this machine before a node is started on it: ports, the data directory, and the duration of its disk's syncs.</summary>
internal static class MachineCheck
{
    private const int Syncs = 50, BlockBytes = 4096;
    private const long LeastFreeBytes = 1L << 30;
    private static readonly TimeSpan SlowSync = TimeSpan.FromMilliseconds(20);

    /// <summary>Runs the checks.</summary>
    /// <param name="node">The node that this machine will host.</param>
    /// <returns>The results of all checks.</returns>
    public static (IReadOnlyList<string> Good, IReadOnlyList<ClusterAlarm> Bad) Run(ConfiguredNode node)
    {
        List<string> good = [];
        List<ClusterAlarm> bad = [];
        CheckPorts(node, good, bad);
        try
        {
            CheckDisk(node.Data, good, bad);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            bad.Add(new ClusterAlarm(AlarmKinds.DataDirectory, true, $"The data directory {node.Data} cannot be written: {e.Message}",
                "Choose a directory that this user may write."));
        }

        return (good, bad);
    }

    private static void CheckPorts(ConfiguredNode node, List<string> good, List<ClusterAlarm> bad)
    {
        int before = bad.Count;
        List<string> unknown = [];
        foreach ((string name, int port) in (ReadOnlySpan<(string, int)>)[("silo", node.Silo), ("gateway", node.Gateway), ("http", node.Http), ("peer", node.Peer)])
        {
            if (port == 0)
            {
                unknown.Add(name);
                continue;
            }

            try
            {
                LoopbackPorts.RequireFree(node.Address, port, $"The port \"{name}\" of node '{node.Name}'");
            }
            catch (ClusterException e)
            {
                bad.Add(new ClusterAlarm(AlarmKinds.Port, true, e.Message, "If the node runs already, leave out --node."));
            }
        }

        if (unknown.Count > 0) good.Add($"these ports of {node.Name} are unknown and were not checked: {string.Join(", ", unknown)}");
        else if (bad.Count == before) good.Add($"the ports of {node.Name} are free at {node.Address}");
    }

    private static void CheckDisk(string folder, List<string> good, List<ClusterAlarm> bad)
    {
        PrivateFiles.CreateFolder(folder);
        DriveInfo drive = new(folder);
        string space = string.Create(CultureInfo.InvariantCulture, $"{drive.AvailableFreeSpace >> 20} MiB");
        if (drive.AvailableFreeSpace < LeastFreeBytes)
            bad.Add(new ClusterAlarm(AlarmKinds.DiskSpace, false, $"The disk of {folder} has {space} left.",
                "Make space, or use a larger disk."));
        else good.Add($"the disk of {folder} has {space} left");

        TimeSpan[] times = new TimeSpan[Syncs];
        string path = Path.Combine(folder, ".doctor");
        using (FileStream file = new(path, FileMode.Create, FileAccess.Write, FileShare.None, 1, FileOptions.DeleteOnClose))
        {
            byte[] block = new byte[BlockBytes];
            for (int i = 0; i < times.Length; i++)
            {
                long start = Stopwatch.GetTimestamp();
                file.Write(block);
                file.Flush(flushToDisk: true);
                times[i] = Stopwatch.GetElapsedTime(start);
            }
        }

        Array.Sort(times);
        string text = string.Create(CultureInfo.InvariantCulture, $"{times[Syncs / 2].TotalMilliseconds:F1} ms, the slowest of {Syncs} {times[^1].TotalMilliseconds:F1} ms");
        if (times[Syncs / 2] > SlowSync)
            bad.Add(new(AlarmKinds.SlowDisk, false, $"A sync of the disk of {folder} takes {text}; every write waits for one.",
                "Use a disk that is not shared, or a faster one."));
        else good.Add($"a sync of that disk takes {text}");
    }
}
