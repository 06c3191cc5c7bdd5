using Quorleans.Grains.Raft;
using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>Carries out a node's <see cref="StoreDecision"/>, and responds to the questions of other nodes for theirs.</summary>
/// <remarks>
/// To create a store, the first founder binds the disks of all founders to a new cluster id. The ids of these disks become the
/// description. The first founder writes it, and the others read it from there. No replica runs before the description exists, so an
/// interrupted creation is repeated.
/// </remarks>
/// <param name="peers">Asks the other nodes.</param>
/// <param name="self">This node.</param>
/// <param name="discovery">The source of its name.</param>
/// <param name="time">The clock.</param>
internal sealed class Bootstrapper(PeerClient peers, ConfiguredNode self, PeerDiscovery discovery, TimeProvider time)
{
    /// <summary>The time between two rounds of questions.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private readonly ClusterConfiguration _initial = peers.Configuration;
    private volatile ClusterDescription? _description;
    private Beacon? _forSelf, _forOther;

    /// <summary>The description, or null while the node has none.</summary>
    public ClusterDescription? Description => _description;

    /// <summary>The highest cluster version at which a new cluster may begin; null for the newest.</summary>
    public Lazy<int>? HighestVersion { get; init; }

    /// <summary>See <see cref="StoreSettings.Insecurity"/>.</summary>
    public string? Insecurity { get; init; }

    /// <summary>See <see cref="SiloPlan.DataDirectory"/>.</summary>
    public string? DataDirectory { get; init; }

    /// <summary>The reason of the last <see cref="StoreDecision.Wait"/>; null once the node has its description.</summary>
    public string? Waiting { get; private set; }

    /// <summary>The settings for the decision, without the nodes that were added or removed since the start.</summary>
    public StoreSettings Settings => new(
        discovery, self.Name, [.. _initial.Founders.Select(static node => node.Name)], _initial.Nodes.Count)
    {
        MayCreateStore = _initial.MayCreateStore, HasTls = _initial.SendsTls, Insecurity = Insecurity,
    };

    /// <summary>Reads the description from this disk. Call it before the first report, which would otherwise say that it is lost.</summary>
    /// <exception cref="ClusterException">It is damaged or unreadable.</exception>
    /// <exception cref="NodeDirectoryException">The directory cannot be used.</exception>
    public void Load()
    {
        if (ClusterFile.Read(self.Data) is not { } own) return;
        SurvivorRecovery.Complete(self, own);
        Know(own);
    }

    /// <summary>Sets the description, in place of <see cref="Load"/> if it is not in the node's directory.</summary>
    public ClusterDescription Know(ClusterDescription description)
    {
        (_description, peers.ClusterId, Waiting) = (description, description.ClusterId, null);
        return description;
    }

    /// <summary>Returns this node's report.</summary>
    public BootstrapReport Report()
    {
        lock (_lock)
        {
            NodeIdentity? identity = NodeDirectory.Peek(self.Data);
            // Only founders search for former folders here. Their disks are bound to the new cluster before any node has its description,
            // so other folders of the same cluster are recognized. Other nodes search in Adopt, when they know the cluster's id.
            string? data = _description is not null ? null
                : ClusterFile.FindData(self.Data) ?? (Settings.Founders.Contains(self.Name) ? FindFormer(identity?.ClusterId) : null);
            int version = _description is null && HighestVersion is { } highest ? highest.Value : KeyValue.ClusterFormats.Newest;
            return new BootstrapReport(self.Name, identity?.NodeId, identity?.ClusterId, _description, data, version);
        }
    }

    /// <summary>Handles the first founder's proposal: binds this disk to the new cluster, unless the node has a description.</summary>
    /// <param name="clusterId">The new cluster's id.</param>
    /// <param name="by">The name of the requesting node.</param>
    /// <exception cref="ClusterException">This node is not a founder, or its directory belongs to another cluster.</exception>
    public BootstrapReport Prepare(Guid clusterId, string by)
    {
        IReadOnlyList<string> founders = Settings.Founders;
        if (!founders.Contains(self.Name) || by != founders[0])
        {
            throw new ClusterException(ClusterError.Configuration, $"Node '{by}' wants to create the cluster with node '{self.Name}', but "
                + $"here the founders are {string.Join(", ", founders)}. Give all nodes the same configuration.");
        }

        lock (_lock)
        {
            if (_description is null) Bind(clusterId);
            return Report();
        }
    }

    /// <summary>Keeps a beacon for the next decision.</summary>
    /// <returns>Whether the beacon is for this node.</returns>
    public bool Invite(Beacon beacon)
    {
        lock (_lock)
        {
            if (beacon.To == self.Name) _forSelf = beacon;
            else if (beacon.To.Length > 0) _forOther = beacon;
            return beacon.To == self.Name;
        }
    }

    /// <summary>Decides again and again, until the node has a description.</summary>
    /// <param name="waiting">Receives the reason of each wait.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ClusterException">The directory or the configuration is invalid.</exception>
    public async Task<ClusterDescription> FindAsync(Action<string> waiting, CancellationToken cancellationToken)
    {
        for (long start = time.GetTimestamp(); ; await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(false))
        {
            // A node with a description need not ask anybody.
            IEnumerable<ConfiguredNode> others = peers.Configuration.Nodes.Where(node => _description is null && node.Name != self.Name);
            StoreSurvey survey = await BootstrapReport.CollectAsync(peers, others, cancellationToken).ConfigureAwait(false);
            lock (_lock)
            {
                Beacon[] beacons = [.. ((Beacon?[])[_forSelf, _forOther]).OfType<Beacon>()];
                survey = survey with { Reports = [Report(), .. survey.Reports], Beacons = beacons };
            }

            StoreDecision decision = StoreDecision.Of(Settings, survey with { Listened = time.GetElapsedTime(start) });
            ClusterDescription? store = decision switch
            {
                StoreDecision.Open open => open.Store,
                StoreDecision.Join join => Adopt(join.Store),
                StoreDecision.Create => await CreateAsync(cancellationToken).ConfigureAwait(false),
                StoreDecision.Refuse refusal => throw new ClusterException(refusal.Error, refusal.Reason),
                _ => null,
            };
            if (store is not null) return store;
            if (decision is StoreDecision.Wait wait) Waiting = wait.Reason;
            waiting($"It waits {Waiting}.");
        }
    }

    private string? FindFormer(Guid? clusterId) => FormerFolder.Find(self, clusterId, peers.Configuration, LocalMachine.Is)
        ?? (DataDirectory is { } folder && ClusterFile.FindData(self.Data) is null
            ? FormerFolder.FindUnused(folder, self, clusterId, peers.Configuration)
            : null);

    private async Task<ClusterDescription?> CreateAsync(CancellationToken cancellationToken)
    {
        Guid id = NodeDirectory.Peek(self.Data)?.ClusterId ?? Guid.NewGuid();
        BootstrapReport own = Prepare(id, self.Name);
        StoreSurvey survey = await BootstrapReport
            .CollectAsync(peers, _initial.Founders.Skip(1), cancellationToken, $"?id={id}&by={self.Name}").ConfigureAwait(false);
        BootstrapReport[] reports = [own, .. survey.Reports];
        Waiting = string.Join("; ", survey.Silent.Select(static one => $"{one.Key} at {one.Value}").Prepend("for the founders' consent"));
        // If a node has found another cluster's description meanwhile, the next round reads it from there.
        if (!StoreDecision.IsAgreed(Settings, id, reports)) return null;
        ClusterDescription description = new()
        {
            FormatVersion = Math.Max(KeyValue.ClusterFormats.First, reports.Min(static report => report.Version)),
            ClusterId = id, Nodes = DisksOf(_initial.Replicas), Members = DisksOf(_initial.Members), Limits = _initial.Limits,
        };
        lock (_lock) return _forSelf is null ? Keep(description) : null;

        ClusterNode[] DisksOf(IEnumerable<string> nodes) =>
            [.. nodes.Select(node => new ClusterNode(node, reports.First(report => report.Node == node).NodeId!.Value))];
    }

    private ClusterDescription Adopt(ClusterDescription store)
    {
        if (FindFormer(store.ClusterId) is { } folder) throw FormerFolder.Refuse(self.Name, folder, hasCluster: true);
        lock (_lock)
        {
            Bind(store.ClusterId);
            return Keep(store);
        }
    }

    // Without a description, nothing has run on the disk, so it may still be bound to another cluster. Afterwards it may not.
    private void Bind(Guid clusterId)
    {
        if (NodeDirectory.Peek(self.Data) is { } identity && identity.ClusterId != clusterId) ClusterFile.ForgetNewborn(self.Data);
        NodeDirectory.Open(self.Data, self.Name, clusterId).Dispose();
    }

    // The caller holds the lock, so that no report has the file without the description.
    private ClusterDescription Keep(ClusterDescription description)
    {
        ClusterFile.Write(self.Data, description);
        return Know(description);
    }
}
