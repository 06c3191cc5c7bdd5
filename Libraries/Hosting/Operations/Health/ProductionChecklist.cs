using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quorleans.Archive;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting.Shedding;
using Quorleans.Providers;
using Quorleans.Providers.Configuration;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Hosting;

/// <summary>
/// The checks of <c>doctor --production</c> (docs/checklist.md). They are no alarms, because a developer's cluster rightly fails them.
/// </summary>
internal static class ProductionChecklist
{
    private const string CallDefaults = "Call UseQuorleansDefaults(QuorleansDefaults.V0_11) on all silos";
    private static readonly TimeSpan SlowDetection = TimeSpan.FromSeconds(10);

    private static readonly (AlarmKind Kind, Func<Setup, bool> IsUnmet, string Problem, string Action)[] Items =
    [
        (AlarmKinds.NotLinux, static _ => !OperatingSystem.IsLinux(),
            "the operating system is not Linux", "Use others for development only."),
        (AlarmKinds.NoTls, static node => node.Host.Peers.Certificates is not { AcceptsPlain: false },
            "ports accept connections without TLS", "Give all processes the same secret, with TlsMode Require."),
        (AlarmKinds.ServiceId, static node => node.LacksServiceId, "the ServiceId is not set",
            "Set Orleans:ServiceId. If the store has grain states already, set it to 'default': another name hides them."),
        (AlarmKinds.TemporaryData, static node => node.HasTemporaryData,
            "the data is in a temporary folder, in memory, in a container without a volume, or in the program's folder",
            "Stop the process, move the data to a disk that outlives deployments, and set the data directory."),
        (AlarmKinds.NoBackups, static node => node.Host.Plan is { Backup: null, Archive: null },
            "no backups are scheduled, and there is no archive",
            "Set Orleans:Quorleans:Archive or Backup:Folder, or the server's --archive or --backup-folder."),
        (AlarmKinds.LocalArchive, static node => node.HasLocalArchive,
            "the archive is on the file system of the data", "Use S3 or Azure, or mount its folder from another machine."),
        (AlarmKinds.LocalBackups, static node => node.HasLocalBackups,
            "backups go to the file system of the data", "Mount the backup folder from another machine."),
        (AlarmKinds.OpenBrowser, static node => node.Host.HasOpenBrowser, "the browser shows all data to every signed-in user",
            "Call RequireAuthorization on the result of MapQuorleansBrowser, with a policy that asks for a role or a claim."),
        (AlarmKinds.SlowDetection, static node => node.Probes.ProbeTimeout * node.Probes.NumMissedProbesLimit > SlowDetection,
            "Orleans is slow to move the grains of a frozen host",
            $"{CallDefaults}, or only UseQuorleansFailureDetection. "
            + "The defaults leave it out in the environment Development, and keep your own ProbeTimeout and NumMissedProbesLimit."),
        (AlarmKinds.NoPlacement, static node => node.IsApplication && !DataPlacement.IsAddedTo(node.Silo),
            "grains do not run beside their data, which matters from the fourth node on",
            $"{CallDefaults}, or only UseQuorleansPlacement."),
        (AlarmKinds.NoLoadShedding, static node => node.Lacks<LoadShedder>(),
            "nothing refuses excess requests in a peak of traffic", $"{CallDefaults}, or only UseQuorleansLoadShedding."),
        (AlarmKinds.NoHeapLimit, static node => node.Lacks<WriteLimiter>(),
            "a burst of large writes can fill the heap, and the heap a small container", $"{CallDefaults}, or only UseQuorleansHeapLimit."),
        (AlarmKinds.LargeDirectoryCache, static node => node.HasLargeDirectoryCache,
            "the cache of Orleans' grain directory can take more than 5 % of the heap",
            $"{CallDefaults}, or lower GrainDirectoryOptions.CacheSize."),
        (AlarmKinds.InferredClasses, static node => node.InfersClasses,
            "changed state classes are read with inferences, which can be wrong",
            "Call UseQuorleansStrictClasses on all silos; docs/classes.md has the steps."),
    ];

    /// <summary>Whether a finding is only a recommendation, and leaves the exit status alone.</summary>
    public static bool IsAdvice(ClusterAlarm finding) => AlarmKinds.Find(finding.Kind)?.Source == AlarmSource.Advice;

    /// <summary>Names the providers whose events wait in vain. That is advice, because a removed provider may be meant to return.</summary>
    public static IEnumerable<ClusterAlarm> FindStrandedEvents(ClusterOverview overview) =>
        from provider in overview.Nodes.SelectMany(static node => node.Details?.StrandedProviders ?? []).Distinct()
        select new ClusterAlarm(
            AlarmKinds.StrandedEvents, false, $"Events wait for the stream provider '{provider}', which no running silo has.",
            "To deliver them, add the provider again. To delete them, use 'streams drop'.");

    /// <summary>Checks a node's own set-up, for its report.</summary>
    public static (string[] Unmet, string[] Settings, Dictionary<string, string>? InMemory) Inspect(NodeHost host, IServiceProvider silo)
    {
        Setup node = new(host, silo);
        (AutopilotOptions autopilot, BackupOptions? backup) = (host.Plan.Autopilot, host.Plan.Backup);
        FormattableString[] settings =
        [
            $"ServiceId: {node.ServiceId}", $"Autopilot:Enabled: {autopilot.Enabled}", $"Autopilot:Voters: {autopilot.Voters}",
            $"Autopilot:TimeUntilDead: {autopilot.TimeUntilDead}", $"Backup:Interval: {backup?.Interval}", $"Backup:Keep: {backup?.Keep}",
            $"Archive: {host.Plan.Archive}", $"ArchiveRetention: {host.Plan.Archive?.Retention}",
            $"ArchiveBackpressure: {host.Plan.Archive?.Backpressure}",
            $"The id of ArchiveKey: {(host.Plan.Archive?.Key is { } key ? Convert.ToHexString(new ArchiveKeys(key).CurrentId) : "")}",
        ];
        string[] unmet = [.. from item in Items where item.IsUnmet(node) select item.Kind.Name];
        return (unmet, [.. settings.Select(FormattableString.Invariant)], silo.GetService<MemoryProviders>()?.Findings);
    }

    /// <summary>Finds the unmet items in the reports of the nodes that answer.</summary>
    public static IEnumerable<ClusterAlarm> Find(ClusterOverview overview)
    {
        NodeDetails[] nodes = [.. overview.Nodes.Select(static node => node.Details).OfType<NodeDetails>()];
        if (overview.Nodes.Count < 3)
            yield return new(AlarmKinds.FewMachines, false, "The cluster has fewer than three nodes.", "Start more.");
        foreach (IGrouping<string?, NodeDetails> machine in nodes.GroupBy(static node => node.Machine))
        {
            if (machine.Key is not null && machine.Count() > 1)
                yield return new(AlarmKinds.FewMachines, false, $"{Names(machine)} share the machine {machine.Key}.",
                    "Give each node its own.");
        }

        if (Names(nodes.Where(static node => node.UnmetItems is null)) is { Length: > 0 } old)
            yield return new(AlarmKinds.Unchecked, false, $"On {old}, the program is too old to report its set-up.", "Upgrade it.");
        foreach ((AlarmKind kind, _, string problem, string action) in Items)
        {
            if (Names(nodes.Where(node => node.UnmetItems?.Contains(kind.Name) == true)) is { Length: > 0 } names)
                yield return new(kind, false, $"On {names}, {problem}.", action);
        }

        IEnumerable<ClusterAlarm> inMemory =
            from node in nodes
            from finding in node.MemoryProviders ?? []
            group node by (Problem: finding.Key, Remedy: finding.Value) into same
            select new ClusterAlarm(AlarmKinds.InMemory, false, $"On {Names(same)}, {same.Key.Problem}.", same.Key.Remedy);
        foreach (ClusterAlarm finding in inMemory) yield return finding;

        IEnumerable<string> differences =
            from node in nodes
            from setting in node.SharedSettings ?? []
            group node by setting into same
            let parts = same.Key.Split(": ", 2)
            group $"'{parts[^1]}' on {Names(same)}" by parts[0] into values
            where values.Count() > 1
            select $"{values.Key} is {string.Join(", but ", values)}.";
        foreach (string text in differences)
            yield return new(AlarmKinds.SettingsDiffer, false, text, "Give all processes the same settings.");
    }

    private static string Names(IEnumerable<NodeDetails> nodes) => string.Join(", ", nodes.Select(static node => node.Node));

    private sealed record Setup(NodeHost Host, IServiceProvider Silo)
    {
        public string ServiceId => Silo.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;

        public ClusterMembershipOptions Probes => Silo.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value;

        public bool IsApplication => Host.Plan.Profile.Memory.HasApplication;

        public bool HasLargeDirectoryCache => IsApplication
            && Silo.GetRequiredService<IOptions<GrainDirectoryOptions>>().Value.CacheSize > ContainerHeap.OfProcess.DirectoryEntries;

        public bool LacksServiceId =>
            ServiceId == ClusterOptions.DefaultServiceId && Silo.GetService<IConfiguration>()?["Orleans:ServiceId"] is null;

        public bool InfersClasses => Silo.GetService<StrictClasses>() is null && Silo.GetServices<IndexedProvider>().Any(provider =>
            Silo.GetRequiredService<GrainClasses>().StoredIn(provider.Name).Any()
            && Silo.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>().Get(provider.Name).GrainStorageSerializer
                is StateJsonSerializer);

        public bool HasTemporaryData =>
            IsIn(Data, Path.GetTempPath()) || IsIn(Data, AppContext.BaseDirectory)
            || MountOf(Data) is [_, _, "tmpfs" or "ramfs" or "overlay", ..];

        public bool HasLocalBackups => Host.Plan.Backup?.Folder is { } folder && SharesDevice(folder);

        public bool HasLocalArchive =>
            Host.Plan.Archive?.Location is { } folder && ArchiveLocation.IsFolder(folder) && SharesDevice(folder);

        private string Data => Host.Self!.Data;

        public bool Lacks<TService>() => IsApplication && !Silo.GetRequiredService<IServiceProviderIsService>().IsService(typeof(TService));

        private bool SharesDevice(string folder) => MountOf(folder) is [var device, ..] && device == MountOf(Data)?[0];

        private static bool IsIn(string path, string folder) => $"{path}/".StartsWith($"{folder.TrimEnd('/')}/", StringComparison.Ordinal);

        // Returns device, folder and type. Only paths are compared, because a look at a network folder may hang.
        private static string[]? MountOf(string path)
        {
            try
            {
                return File.ReadLines("/proc/self/mounts").Select(static line => line.Split(' '))
                    .Where(mount => mount.Length > 2 && IsIn(path, mount[1].Replace(@"\040", " ", StringComparison.Ordinal)))
                    .OrderBy(static mount => mount[1].Length).LastOrDefault();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return null;
            }
        }
    }
}
