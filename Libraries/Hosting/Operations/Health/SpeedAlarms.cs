using Quorleans.GrainInterfaces;
using static System.FormattableString;

namespace Quorleans.Hosting;

/// <summary>Tells a slow disk from a lack of CPU time, which makes the disk's operations look slow, too.</summary>
internal static class SpeedAlarms
{
    private const double SlowSyncUs = 50_000;

    // Shorter waits are reported only if they have slowed the log, or lengthened the election timeouts.
    private const int StarvedPercent = 25;

    public static bool IsStarved(NodeDetails details) => details.IsStarved || details.CpuWaitPercent >= StarvedPercent;

    public static IEnumerable<ClusterAlarm> Find(string node, NodeDetails details, ClusterOverview overview)
    {
        bool isStarved = IsStarved(details);
        ClusterAlarm? disk = OfOperations(node, overview, isStarved);
        bool hasSlowSyncs = disk is null && details.SyncP99Us > SlowSyncUs;
        bool cpuSlowsSyncs = hasSlowSyncs && details.CpuWaitPercent > 0;
        if (disk is not null) yield return disk;
        if (isStarved || cpuSlowsSyncs) yield return OfCpu(node, details.CpuWaitPercent);
        else if (hasSlowSyncs) yield return OfSyncs(node, details.SyncP99Us / 1000);
    }

    private static ClusterAlarm? OfOperations(string node, ClusterOverview overview, bool isStarved)
    {
        const string action = "Check or replace the disk. The node leaves its leaderships to voters with faster disks.";
        ReplicaOverview[] replicas = [.. overview.Groups.Select(group => group.Find(node)).OfType<ReplicaOverview>()];
        if (replicas.Any(static replica => replica.DiskHangs))
            return new(AlarmKinds.SlowDisk, true, $"The disk of node {node} hangs.", action);
        return !isStarved && replicas.Max(static replica => (int?)replica.DiskDelayMs) is > 0 and int delayMs
            ? new(AlarmKinds.SlowDisk, false, Invariant($"Operations of the disk of node {node} recently took {delayMs} ms."), action)
            : null;
    }

    private static ClusterAlarm OfCpu(string node, int percent) => new(
        AlarmKinds.CpuStarved, false,
        Invariant($"Node {node} lacks CPU time: it has spent {percent} % of the last 20 s in long waits for it."),
        "Raise the CPU limit of its container, or move other work off its machine.");

    private static ClusterAlarm OfSyncs(string node, double ms) => new(
        AlarmKinds.SlowDisk, false,
        Invariant($"One of 100 syncs of the log takes {ms:F0} ms or more on node {node}; every write waits for one."),
        "Use a disk that is not shared, or a faster one.");
}
