using System.ComponentModel;
using System.Text.Json.Serialization;

namespace Quorleans.GrainInterfaces;

/// <summary>A node's report about itself: its machine, its load and its replicas.</summary>
[GenerateSerializer, Immutable, Alias("Quorleans.NodeDetails")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NodeDetails
{
    /// <summary>Its name.</summary>
    [Id(0)] public required string Node { get; init; }

    /// <summary>The version of its program.</summary>
    [Id(1)] public string Version { get; init; } = "";

    /// <summary>Its wall clock, in milliseconds since 1970.</summary>
    [Id(2)] public long ClockMs { get; init; }

    /// <summary>The time since its start in milliseconds.</summary>
    [Id(3)] public long UpMs { get; init; }

    /// <summary>Its data directory.</summary>
    [Id(4)] public string DataDirectory { get; init; } = "";

    /// <summary>Bytes that its user may still write to the disk of the data directory; -1 when unknown.</summary>
    [Id(5)] public long DiskFreeBytes { get; init; } = -1;

    /// <summary>The size of that disk in bytes; -1 when unknown.</summary>
    [Id(6)] public long DiskBytes { get; init; } = -1;

    /// <summary>The 99th percentile of the duration of syncs of the log since the start, in microseconds.</summary>
    [Id(7)] public double SyncP99Us { get; init; }

    /// <summary>The duration of recent syncs, in microseconds.</summary>
    [Id(8)] public double SyncUs { get; init; }

    /// <summary>Clients' reads answered here since the start.</summary>
    [Id(9)] public long Reads { get; init; }

    /// <summary>Clients' writes answered here since the start.</summary>
    [Id(10)] public long Writes { get; init; }

    /// <summary>The 99th percentile of the duration of recent batches, from their arrival at the node to the answer, in microseconds.</summary>
    [Id(11)] public double LatencyP99Us { get; init; }

    /// <summary>The process's memory in bytes.</summary>
    [Id(12)] public long MemoryBytes { get; init; }

    /// <summary>The maximum number of open files and connections of the process; -1 when unknown.</summary>
    [Id(13)] public long FileLimit { get; init; } = -1;

    /// <summary>
    /// The time at which its certificate or one of its authorities expires, in milliseconds since 1970; null without TLS.
    /// </summary>
    [Id(20)] public long? CertificateExpiresMs { get; init; }

    /// <summary>Whether its configuration asks for passwords, but the cluster has no user, so that no client needs one.</summary>
    [Id(21)] public bool LacksUsers { get; init; }

    /// <summary>Whether it accepts a secret that is plainly not random; false from earlier programs.</summary>
    [Id(22)] public bool HasWeakSecret { get; init; }

    /// <summary>The state of scheduled backups; null if the node has no schedule, or has not read it yet.</summary>
    [Id(30)] public BackupStatus? Backup { get; init; }

    /// <summary>A sentence for each background loop that has not succeeded for too long; null from earlier programs.</summary>
    [Id(60)] internal string[]? StalledLoops { get; init; }

    /// <summary>The stream providers whose events wait, and which no running silo has; null from earlier programs.</summary>
    [Id(61), JsonInclude] internal string[]? StrandedProviders { get; init; }

    /// <summary>The reason why the node does not serve; null if it does.</summary>
    [Id(14)] public string? Problem { get; init; }

    /// <summary>Its replicas.</summary>
    [Id(15)] public IReadOnlyList<ReplicaStatus> Replicas { get; init; } = [];

    /// <summary>The shards whose replicas differed at this node's last comparison, one sentence for each.</summary>
    [Id(16)] public IReadOnlyList<string> Findings { get; init; } = [];

    /// <summary>The node's memory budget in bytes; 0 when unknown.</summary>
    [Id(17)] public long MemoryBudgetBytes { get; init; }

    /// <summary>The memory of its replicas' data in bytes.</summary>
    [Id(18)] public long DataBytes { get; init; }

    /// <summary>The value of <see cref="DataBytes"/> from which it refuses writes that add data; 0 when unknown.</summary>
    [Id(19)] public long DataLimitBytes { get; init; }

    /// <summary>The reason why its heap is tight even with the smallest caches; otherwise null.</summary>
    [Id(140)] internal string? HeapShortage { get; init; }

    /// <summary>The share of the last seconds that it has spent in long waits for a CPU; 0 from earlier programs.</summary>
    [Id(141)] internal int CpuWaitPercent { get; init; }

    /// <summary>Whether these waits and slow answers have led to its longest election timeouts.</summary>
    [Id(142)] internal bool IsStarved { get; init; }

    /// <summary>The cause of its load shedding's refusals in the last minute; none from earlier programs.</summary>
    [Id(160)] internal Shortage Overload { get; init; }

    /// <summary>Its failure domain, such as a rack or an availability zone; null if it names none.</summary>
    [Id(40)] public string? Zone { get; init; }

    /// <summary>The name of its machine; null from earlier programs.</summary>
    [Id(41), JsonInclude] internal string? Machine { get; init; }

    /// <summary>The items of the production checklist that it does not meet; null from earlier programs.</summary>
    [Id(90), JsonInclude] internal string[]? UnmetItems { get; init; }

    /// <summary>The settings that all nodes should share, each as "name: value"; null from earlier programs.</summary>
    [Id(91), JsonInclude] internal string[]? SharedSettings { get; init; }

    /// <summary>The remedies for its silo's providers in memory, by their problems; null from earlier programs.</summary>
    [Id(92), JsonInclude] internal Dictionary<string, string>? MemoryProviders { get; init; }

    /// <summary>The id of its data directory; empty from earlier programs.</summary>
    [Id(42)] internal Guid DiskId { get; init; }

    /// <summary>A random id if its log was damaged at its start, and it could begin with an empty one; otherwise empty.</summary>
    [Id(43)] internal Guid Damage { get; init; }

    /// <summary>The autopilot's state as this node knows it; null if it has no autopilot.</summary>
    [Id(44)] internal AutopilotStatus? Autopilot { get; init; }

    /// <summary>Whether its silo lacks the option <c>MapReduce</c>, and so runs no tasks; false from earlier programs.</summary>
    [Id(45)] internal bool LacksTracker { get; init; }

    /// <summary>How the node could create a second store, and the setting that ends that; otherwise null.</summary>
    [Id(70)] internal string? SecondStoreRisk { get; init; }

    /// <summary>The state of its archive; null if it has no such setting.</summary>
    [Id(100), JsonInclude] internal ArchiveStatus? Archive { get; init; }

    /// <summary>Whether it answers the node that writes the archive; false from earlier programs.</summary>
    [Id(101)] internal bool ServesArchive { get; init; }

    /// <summary>The newest results of its recorder; null from earlier programs, which keep no events.</summary>
    [Id(120)] internal RecentRecords? Recent { get; init; }
}
