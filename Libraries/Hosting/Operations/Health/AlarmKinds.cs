namespace Quorleans.Hosting;

/// <summary>
/// All kinds of alarms, and of the other findings of <c>doctor</c>. docs/monitoring.md and docs/checklist.md explain each kind, and
/// docs/internals/changes.md has the recipe for a new one.
/// </summary>
internal static class AlarmKinds
{
    // The initializers below fill this list, so it comes first.
    private static readonly List<AlarmKind> Rows = [];

    // Nodes, groups and replicas.
    public static AlarmKind NodeDown { get; } = Add("node-down", AlarmSource.Assessment, AlarmScope.Node);
    public static AlarmKind NodeFailed { get; } = Add("node-failed", AlarmSource.Assessment, AlarmScope.Node);
    public static AlarmKind NoVote { get; } = Add("no-vote", AlarmSource.Assessment, AlarmScope.Node);
    public static AlarmKind NoLeader { get; } = Add("no-leader", AlarmSource.Assessment, AlarmScope.Group);
    public static AlarmKind NoController { get; } = Add("no-controller", AlarmSource.Assessment, AlarmScope.Group);
    public static AlarmKind NoSpareVote { get; } = Add("no-spare-vote", AlarmSource.Assessment, AlarmScope.Group);
    public static AlarmKind ReplicaFailed { get; } = Add("replica-failed", AlarmSource.Assessment, AlarmScope.Replica);
    public static AlarmKind ReplicaIdle { get; } = Add("replica-idle", AlarmSource.Assessment, AlarmScope.Replica);
    public static AlarmKind Lag { get; } = Add("lag", AlarmSource.Assessment, AlarmScope.Replica);
    public static AlarmKind ReplicaDamaged { get; } = Add("replica-damaged", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind KeysLost { get; } = Add("keys-lost", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind ReplicasDiffer { get; } = Add("replicas-differ", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind SingleCopy { get; } = Add("single-copy", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind SecondStore { get; } = Add("second-store", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind ScaleDown { get; } = Add("scale-down", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind StopWaiting { get; } = Add("stop-waiting", AlarmSource.Assessment, AlarmScope.Other);

    // The resources of a node's machine.
    public static AlarmKind DiskFull { get; } = Add("disk-full", AlarmSource.Assessment, AlarmScope.Replica);
    public static AlarmKind DiskSpace { get; } = Add("disk-space", AlarmSource.Assessment, AlarmScope.NodeIfSerious);
    public static AlarmKind SlowDisk { get; } = Add("slow-disk", AlarmSource.Assessment, AlarmScope.NodeIfSerious);
    public static AlarmKind DisksFilling { get; } = Add("disks-filling", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind MemoryTight { get; } = Add("memory-tight", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind MemorySpace { get; } = Add("memory-space", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind MemoryFull { get; } = Add("memory-full", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind CpuStarved { get; } = Add("cpu-starved", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind Overloaded { get; } = Add("overloaded", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind FileLimit { get; } = Add("file-limit", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind Clock { get; } = Add("clock", AlarmSource.Assessment, AlarmScope.Other);

    // Background work.
    public static AlarmKind BackupFailed { get; } = Add("backup-failed", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind BackupAge { get; } = Add("backup-age", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind ArchiveFailed { get; } = Add("archive-failed", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind ArchiveLag { get; } = Add("archive-lag", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind ArchiveGap { get; } = Add("archive-gap", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind ArchiveForeign { get; } = Add("archive-foreign", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind LoopStalled { get; } = Add("loop-stalled", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind EventsSetAside { get; } = Add("events-set-aside", AlarmSource.StatusPage, AlarmScope.Other);
    public static AlarmKind StrandedEvents { get; } = Add("stranded-events", AlarmSource.Advice, AlarmScope.Other);

    // Security.
    public static AlarmKind Certificate { get; } = Add("certificate", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind WeakSecret { get; } = Add("weak-secret", AlarmSource.Assessment, AlarmScope.Other);
    public static AlarmKind NoUsers { get; } = Add("no-users", AlarmSource.Assessment, AlarmScope.Other);

    // The findings of doctor --node and doctor --may-stop.
    public static AlarmKind Port { get; } = Add("port", AlarmSource.Doctor, AlarmScope.Other);
    public static AlarmKind DataDirectory { get; } = Add("data-directory", AlarmSource.Doctor, AlarmScope.Other);
    public static AlarmKind Needed { get; } = Add("needed", AlarmSource.Doctor, AlarmScope.Other);

    // The findings of doctor --production.
    public static AlarmKind FewMachines { get; } = Add("few-machines", AlarmSource.Doctor, AlarmScope.Other);
    public static AlarmKind Unchecked { get; } = Add("unchecked", AlarmSource.Doctor, AlarmScope.Other);
    public static AlarmKind SettingsDiffer { get; } = Add("settings-differ", AlarmSource.Doctor, AlarmScope.Other);
    public static AlarmKind NotLinux { get; } = Add("not-linux", AlarmSource.Doctor, AlarmScope.Other);
    public static AlarmKind NoTls { get; } = Add("no-tls", AlarmSource.Doctor, AlarmScope.Other);
    public static AlarmKind ServiceId { get; } = Add("service-id", AlarmSource.Doctor, AlarmScope.Other);
    public static AlarmKind TemporaryData { get; } = Add("temporary-data", AlarmSource.Doctor, AlarmScope.Other);
    public static AlarmKind NoBackups { get; } = Add("no-backups", AlarmSource.Doctor, AlarmScope.Other);
    public static AlarmKind LocalArchive { get; } = Add("local-archive", AlarmSource.Doctor, AlarmScope.Other);
    public static AlarmKind LocalBackups { get; } = Add("local-backups", AlarmSource.Doctor, AlarmScope.Other);
    public static AlarmKind OpenBrowser { get; } = Add("open-browser", AlarmSource.Doctor, AlarmScope.Other);
    public static AlarmKind SlowDetection { get; } = Add("slow-detection", AlarmSource.Doctor, AlarmScope.Other);
    public static AlarmKind InferredClasses { get; } = Add("inferred-classes", AlarmSource.Advice, AlarmScope.Other);
    public static AlarmKind NoPlacement { get; } = Add("no-placement", AlarmSource.Advice, AlarmScope.Other);
    public static AlarmKind NoLoadShedding { get; } = Add("no-load-shedding", AlarmSource.Advice, AlarmScope.Other);
    public static AlarmKind NoHeapLimit { get; } = Add("no-heap-limit", AlarmSource.Advice, AlarmScope.Other);
    public static AlarmKind LargeDirectoryCache { get; } = Add("large-directory-cache", AlarmSource.Advice, AlarmScope.Other);
    public static AlarmKind InMemory { get; } = Add("in-memory", AlarmSource.Advice, AlarmScope.Other);

    /// <summary>All rows.</summary>
    public static IReadOnlyList<AlarmKind> All => Rows;

    /// <summary>Returns the row with a name, or null. An overview from a node with a later program may have unknown kinds.</summary>
    public static AlarmKind? Find(string name) => Rows.Find(row => row.Name == name);

    private static AlarmKind Add(string name, AlarmSource source, AlarmScope scope)
    {
        AlarmKind row = new(name, source, scope);
        Rows.Add(row);
        return row;
    }
}
