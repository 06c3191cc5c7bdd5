using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using Quorleans.GrainInterfaces;
using Quorleans.Raft;

namespace Quorleans.Grains.Raft;

// The node's status for the console, the dashboard and alarms.
public sealed partial class NodeService
{
    private static readonly string Version = typeof(NodeService).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split('+')[0] ?? "";
    private readonly NodeActivity _activity = new();

    /// <summary>The shards whose replicas differed at the last comparison by this node, one sentence for each.</summary>
    public IReadOnlyList<string> Findings { get; set; } = [];

    /// <summary>Returns the values for <see cref="NodeDetails.CertificateExpiresMs"/> and <see cref="NodeDetails.LacksUsers"/>.</summary>
    internal Func<(DateTimeOffset? CertificateExpiry, bool LacksUsers)> DescribeSecurity { get; set; } = static () => default;

    /// <summary>Returns the node's status.</summary>
    public async Task<NodeDetails> DescribeNodeAsync()
    {
        using Process process = Process.GetCurrentProcess();
        (long free, long size) = Space(_directory.Path);
        List<ReplicaStatus> replicas = [];
        foreach (GroupId group in Raft?.Groups.Order() ?? Enumerable.Empty<GroupId>()) replicas.Add(await DescribeAsync(group.Name).ConfigureAwait(false));
        (DateTimeOffset? expiry, bool lacksUsers) = DescribeSecurity();
        return new NodeDetails
        {
            Node = Node,
            Version = Version,
            ClockMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            UpMs = (long)(DateTime.Now - process.StartTime).TotalMilliseconds,
            DataDirectory = _directory.Path,
            DiskFreeBytes = free,
            DiskBytes = size,
            SyncP99Us = Raft?.Statistics.SyncLatency.Quantile(0.99) ?? 0,
            SyncUs = Raft is { Statistics.Syncs: > 0 } raft ? raft.Statistics.RecentSync.TotalMicroseconds : 0,
            Reads = _activity.Reads,
            Writes = _activity.Writes,
            LatencyP99Us = _activity.LatencyP99Us,
            MemoryBytes = process.WorkingSet64,
            MemoryBudgetBytes = Raft?.Memory.BudgetBytes ?? 0,
            DataBytes = Raft?.Memory.DataBytes ?? 0,
            DataLimitBytes = Raft?.Memory.DataLimitBytes ?? 0,
            FileLimit = FileLimit(),
            CertificateExpiresMs = expiry?.ToUnixTimeMilliseconds(),
            LacksUsers = lacksUsers,
            Problem = Problem,
            Replicas = replicas,
            Findings = Findings,
        };
    }

    private static (long Free, long Size) Space(string path)
    {
        try
        {
            DriveInfo drive = new(path);
            return (drive.AvailableFreeSpace, drive.TotalSize);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return (-1, -1);
        }
    }

    // Only Linux has the limit in a file. Other systems have higher limits.
    private static long FileLimit()
    {
        const string name = "Max open files";
        try
        {
            string? line = File.Exists("/proc/self/limits") ? File.ReadLines("/proc/self/limits").FirstOrDefault(static line => line.StartsWith(name, StringComparison.Ordinal)) : null;
            return long.TryParse(line?[name.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries)[0], NumberStyles.None, CultureInfo.InvariantCulture, out long limit) ? limit : -1;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return -1;
        }
    }
}
