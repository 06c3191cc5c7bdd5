using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using Quorleans.GrainInterfaces;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;

namespace Quorleans.Grains.Raft;

/// <summary>Describes a node and its machine for the CLI, the dashboard and alarms.</summary>
/// <param name="replicas">The node's replicas.</param>
/// <param name="reports">Describes each replica.</param>
/// <param name="activity">Counts clients' operations.</param>
internal sealed class NodeReports(LocalReplicas replicas, ReplicaReports reports, NodeActivity activity)
{
    /// <summary>The version of the program.</summary>
    public static readonly string Version =
        typeof(NodeReports).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split('+')[0] ?? "";

    // A node of an embedded cluster starts again within its process.
    private readonly long _started = Stopwatch.GetTimestamp();
    private volatile StarvedSyncs? _starved;

    /// <summary>Returns the node's status.</summary>
    /// <param name="security">See <see cref="NodeService.DescribeSecurity"/>.</param>
    /// <param name="findings">See <see cref="NodeService.Findings"/>.</param>
    public async Task<NodeDetails> DescribeAsync(
        (DateTimeOffset? Expiry, bool LacksUsers, bool HasWeakSecret) security, IReadOnlyList<string> findings)
    {
        RaftNode? raft = replicas.Raft;
        (long free, long size) = Space(replicas.Path);
        List<ReplicaStatus> states = [];
        foreach (GroupId group in raft?.Groups.Order() ?? Enumerable.Empty<GroupId>())
            states.Add(await reports.DescribeAsync(group.Name).ConfigureAwait(false));
        int cpuWaitPercent = raft?.CpuWaits?.Percent ?? 0;
        return new NodeDetails
        {
            Node = replicas.Node,
            Version = Version,
            ClockMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            UpMs = (long)Stopwatch.GetElapsedTime(_started).TotalMilliseconds,
            DataDirectory = replicas.Path,
            DiskFreeBytes = free,
            DiskBytes = size,
            SyncP99Us = raft is null ? 0 : MeasureSyncs(raft.Statistics.SyncLatency, lacksCpu: cpuWaitPercent > 0),
            CpuWaitPercent = cpuWaitPercent,
            IsStarved = cpuWaitPercent > 0 && raft is { IsStarved: true },
            SyncUs = raft is { Statistics.Syncs: > 0 } ? raft.Statistics.RecentSync.TotalMicroseconds : 0,
            Reads = activity.Reads,
            Writes = activity.Writes,
            LatencyP99Us = activity.LatencyP99Us,
            // On Linux, the class Process reads a file for each thread, and an overloaded process has many.
            MemoryBytes = Environment.WorkingSet,
            MemoryBudgetBytes = raft?.Memory.BudgetBytes ?? 0,
            DataBytes = raft?.Memory.DataBytes ?? 0,
            DataLimitBytes = raft?.Memory.DataLimitBytes ?? 0,
            HeapShortage = raft?.Memory.Allowance.Shortage?.ToString(),
            FileLimit = FileLimit(),
            CertificateExpiresMs = security.Expiry?.ToUnixTimeMilliseconds(),
            LacksUsers = security.LacksUsers,
            HasWeakSecret = security.HasWeakSecret,
            Problem = replicas.Problem,
            Replicas = states,
            Findings = findings,
            Machine = Environment.MachineName,
            DiskId = replicas.DiskId,
            Damage = replicas.Damage,
        };
    }

    /// <summary>Reads the figures for the charts, with the reads and writes since the start. Much cheaper than a status.</summary>
    public NodeSample ReadGauges() => new()
    {
        Node = replicas.Node,
        Reads = activity.Reads,
        Writes = activity.Writes,
        LatencyP99Us = (long)activity.LatencyP99Us,
        SyncUs = replicas.Raft is { Statistics.Syncs: > 0 } raft ? (long)raft.Statistics.RecentSync.TotalMicroseconds : 0,
        MemoryBytes = Environment.WorkingSet,
        DiskFreeBytes = Space(replicas.Path).Free,
    };

    /// <summary>The free bytes and the size of the disk of a folder; -1 if unknown.</summary>
    public static (long Free, long Size) Space(string path)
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

    // Syncs that waited for a CPU say nothing about the disk, so they stop counting when the shortage is over.
    private double MeasureSyncs(LatencyHistogram syncs, bool lacksCpu)
    {
        if (lacksCpu) _starved = new StarvedSyncs(syncs, syncs.Since(null));
        else if (_starved is { } starved && starved.Source == syncs) syncs = syncs.Since(starved.Copy);
        return syncs.Quantile(0.99);
    }

    // Only Linux has the limit in a file. Other systems have higher limits.
    private static long FileLimit()
    {
        const string file = "/proc/self/limits", name = "Max open files";
        try
        {
            if (!File.Exists(file)) return -1;
            string? line = File.ReadLines(file).FirstOrDefault(static line => line.StartsWith(name, StringComparison.Ordinal));
            string? number = line?[name.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries)[0];
            return long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out long limit) ? limit : -1;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return -1;
        }
    }

    private sealed record StarvedSyncs(LatencyHistogram Source, LatencyHistogram Copy);
}
