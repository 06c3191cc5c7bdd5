using System.Text.Json;
using Microsoft.Extensions.Logging;
using Quorleans.Grains.Raft;
using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>A node's knowledge of its cluster's creation.</summary>
/// <param name="Node">The node.</param>
/// <param name="NodeId">The node's disk id, or null if it has none yet.</param>
/// <param name="ClusterId">The id of the cluster to which its disk belongs, or null.</param>
/// <param name="Description">The cluster's description, or null if the node does not have it.</param>
/// <param name="Data">
/// If the description is missing: the name of a file that proves that the disk has been used, or the path that <see cref="FormerFolder"/> found. Otherwise null.
/// </param>
/// <param name="Version">The newest cluster version that the node supports; 0 for a program from before cluster versions.</param>
internal sealed record FoundingReport(string Node, Guid? NodeId, Guid? ClusterId, ClusterDescription? Description, string? Data, int Version = 0);

/// <summary>
/// The creation of a cluster: the nodes agree on its id and on the disks of its first members. A node that has the cluster's description never
/// repeats this.
/// </summary>
/// <remarks>
/// The first founder asks all the others. If each of them answers that it has no cluster, their disks are bound to a new cluster id. The ids of these disks
/// become the description. The first founder writes it, and the others read it from there. This has four consequences:
/// <list type="bullet">
/// <item>A node with an empty new disk gets the description from the others. It names the old disk, so the node has no vote, although it has lost its votes.</item>
/// <item>Nothing is created while a founder does not answer, because it may be the one that has the description.</item>
/// <item>Nothing is created if a disk contains data, or if a founder's process has data from a former node name.</item>
/// <item>An interrupted creation is repeated. No replica runs before the description exists.</item>
/// </list>
/// A single founder has no other to ask. It listens for a <see cref="Greeting"/> first, because its cluster may have grown since.
/// </remarks>
internal sealed partial class Founding(PeerClient peers, ConfiguredNode self, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2), Pause = TimeSpan.FromMilliseconds(100), SayAgain = TimeSpan.FromSeconds(10);
    private readonly Lock _lock = new();
    private readonly IReadOnlyList<ConfiguredNode> _founders = peers.Configuration.Founders;
    private readonly bool _isAlone = peers.Configuration.Nodes.Count == 1;
    private ClusterDescription? _description, _invitation;
    private ClusterException? _misplaced;

    /// <summary>Whether this node may create the cluster if it is the first founder. Default: it may.</summary>
    public bool MayCreate { get; init; } = true;

    /// <summary>The time for which a single founder listens for a greeting before it creates the cluster. Default: none.</summary>
    public TimeSpan GreetingWait { get; init; }

    /// <summary>The description, or null while the node has none.</summary>
    public ClusterDescription? Description
    {
        get
        {
            lock (_lock) return _description;
        }
    }

    /// <summary>The highest cluster version at which a new cluster may begin; null for the newest.</summary>
    public Lazy<int>? HighestVersion { get; init; }

    /// <summary>Whether a new cluster may have ports without TLS that other machines reach. Default: it may.</summary>
    public bool AllowsInsecure { get; init; } = true;

    /// <summary>See <see cref="SiloPlan.DataDirectory"/>.</summary>
    public string? DataDirectory { get; init; }

    /// <summary>The reason why the node is waiting, or null.</summary>
    public string? Waiting { get; private set; }

    /// <summary>Reads the description from this disk, if it exists. Call it before the first answer to another node, which would otherwise report that a disk in use has lost it.</summary>
    /// <exception cref="ClusterException">It is damaged or unreadable.</exception>
    /// <exception cref="NodeDirectoryException">The directory cannot be used.</exception>
    public void Load()
    {
        if (ClusterFile.Read(self.Data) is not { } own) return;
        SurvivorRecovery.Complete(self, own);
        Know(own);
    }

    /// <summary>Returns this node's report.</summary>
    public FoundingReport Report()
    {
        lock (_lock)
        {
            NodeIdentity? identity = NodeDirectory.Peek(self.Data);
            // Only founders search for former folders here. Their disks are bound to the new cluster before any node has its description, so other folders of the same cluster are
            // recognized. Other nodes search in Adopt, when they know the cluster's id.
            string? data = _description is not null ? null : ClusterFile.FindData(self.Data) ?? (_founders.Any(founder => founder.Name == self.Name) ? FindFormer(identity?.ClusterId) : null);
            int version = _description is null && HighestVersion is { } highest ? highest.Value : KeyValue.ClusterFormats.Newest;
            return new FoundingReport(self.Name, identity?.NodeId, identity?.ClusterId, _description, data, version);
        }
    }

    private string? FindFormer(Guid? clusterId) =>
        FormerFolder.Find(self, clusterId, peers.Configuration, LocalMachine.Is)
        ?? (DataDirectory is { } folder && ClusterFile.FindData(self.Data) is null ? FormerFolder.FindUnused(folder, self, clusterId, peers.Configuration) : null);

    /// <summary>
    /// Handles the first founder's request to create a cluster: binds this node's disk to the new cluster, unless the node already has a description.
    /// </summary>
    /// <param name="clusterId">The new cluster's id.</param>
    /// <param name="by">The name of the requesting node.</param>
    /// <exception cref="ClusterException">This node is not a founder, or its directory belongs to another cluster.</exception>
    public FoundingReport Prepare(Guid clusterId, string by)
    {
        lock (_lock)
        {
            if (_founders.All(founder => founder.Name != self.Name) || by != _founders[0].Name)
                throw new ClusterException(ClusterError.Configuration, $"Node '{by}' wants to create the cluster with node '{self.Name}', but here the founders are {string.Join(", ", _founders.Select(static founder => founder.Name))}. Give all nodes the same configuration.");
            if (_description is null) Bind(clusterId);
            return Report();
        }
    }

    /// <summary>Takes the description from a greeting, for a node that has none.</summary>
    /// <param name="to">The node that the sender expects at this address.</param>
    /// <param name="from">The sender.</param>
    /// <param name="cluster">The sender's description.</param>
    /// <returns>Whether the greeting is for this node.</returns>
    public bool Invite(string to, NodeAddress from, ClusterDescription cluster)
    {
        lock (_lock)
        {
            if (to == self.Name) _invitation = cluster;
            else if (to.Length > 0 && _isAlone)
            {
                _misplaced = new ClusterException(ClusterError.OtherCluster,
                    $"This process has no data and would become node '{self.Name}' "
                    + $"of a new store, but a running cluster knows its address as node '{to}'. To return to that cluster, set "
                    + $"{QuorleansOptions.Section}:{nameof(QuorleansOptions.Join)} to {from.Host}:{from.Peer}.");
            }

            return to == self.Name;
        }
    }

    /// <summary>
    /// Finds the description: the one from <see cref="Load"/>, or that of another node. If no node has one, the cluster is created.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ClusterException">The directory or the configuration is invalid.</exception>
    public async Task<ClusterDescription> FindAsync(CancellationToken cancellationToken)
    {
        lock (_lock)
            if (_description is { } own) return own;
        long saidAt = 0, start = time.GetTimestamp();
        RepeatedProblem waiting = new(leastGap: TimeSpan.Zero, time);
        while (true)
        {
            Dictionary<string, string> problems = [];
            FoundingReport?[] reports = await Task.WhenAll(peers.Configuration.Nodes.Select(node => AskAsync(node, HttpMethod.Get, PeerProtocol.FoundingPath, problems, cancellationToken))).ConfigureAwait(false);
            ClusterDescription[] known = [.. reports.Select(static report => report?.Description).OfType<ClusterDescription>()];
            lock (_lock)
            {
                if (_misplaced is { } misplaced) throw misplaced;
                if (_invitation is { } invitation) known = [.. known, invitation];
            }

            // Write and sync the file on another thread than the caller's.
            if (known.Length > 0) return await Task.Run(() => Adopt(known), cancellationToken).ConfigureAwait(false);
            // With existing logs, a new description could name a disk that was replaced meanwhile. That member would have lost its votes.
            if (reports.FirstOrDefault(static report => report?.Data is not null) is { Data: { } data } used && _founders.All(founder => reports.Any(report => report?.Node == founder.Name)))
            {
                if (data.AsSpan().ContainsAny('/', '\\')) throw FormerFolder.Refuse(used.Node, data, hasCluster: false);
                throw new ClusterException(ClusterError.DataDirectory, $"Node '{used.Node}' has data ('{data}'), but no node has the cluster's description, cluster.json. Restore that file on any node from a copy. Without it, it is unknown which disks belong to the cluster.");
            }

            bool isDue = MayCreate && (_founders.Count > 1 || time.GetElapsedTime(start) >= GreetingWait);
            if (isDue && _founders is [{ } first, ..] && first.Name == self.Name
                && _founders.All(founder => reports.Any(report => report?.Node == founder.Name)))
            {
                if (await FoundAsync(problems, cancellationToken).ConfigureAwait(false) is { } created) return created;
            }

            Waiting = Describe(problems);
            if (saidAt == 0 || time.GetElapsedTime(saidAt) > SayAgain)
            {
                // Not in the first round, because nodes that start together usually find each other soon.
                if (saidAt != 0 && waiting.IsDue(Waiting)) LogWaiting(logger, self.Name, Waiting);
                saidAt = time.GetTimestamp();
            }

            await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(false);
        }
    }

    private string Describe(Dictionary<string, string> problems)
    {
        if (!MayCreate || _founders.Count == 0)
        {
            return _isAlone
                ? $"for a call from its cluster, because {nameof(QuorleansOptions.Join)} names only this process. To create a new store, "
                    + $"start it once without {nameof(QuorleansOptions.Join)}"
                : $"for a node of its cluster ({string.Join("; ", problems.Select(static one => $"{one.Key}: {one.Value.TrimEnd('.')}"))})";
        }

        string[] missing = [.. _founders.Where(founder => problems.ContainsKey(founder.Name)).Select(founder => $"{founder.Name} at {founder.PeerUri.Authority} ({problems[founder.Name].TrimEnd('.')})")];
        return missing.Length == 0
            ? $"for {_founders[0].Name} to create the cluster"
            : $"for {string.Join(", ", missing)}, to create the cluster or to find an existing one; the first start needs {string.Join(", ", _founders.Select(static founder => founder.Name))}";
    }

    private async Task<ClusterDescription?> FoundAsync(Dictionary<string, string> problems, CancellationToken cancellationToken)
    {
        if (!AllowsInsecure && peers.Certificates is not { AcceptsPlain: false }
            && peers.Configuration.Nodes.FirstOrDefault(static node => !node.IsLocal) is { } open)
            throw new ClusterException(ClusterError.Configuration,
                $"The ports of node '{open.Name}' at {open.Host ?? open.Address.ToString()} would have no TLS, so anyone in its network "
                + "could read and change the data. Add \"secretFile\" (`quorleans secret new` makes one) "
                + "or \"tls\" to the configuration, or start this first node with --insecure.");
        Guid id = await Task.Run(() => Bind(NodeDirectory.Peek(self.Data)?.ClusterId ?? Guid.NewGuid()), cancellationToken).ConfigureAwait(false);
        FoundingReport?[] reports = await Task.WhenAll(_founders.Select(founder =>
            AskAsync(founder, HttpMethod.Post, $"{PeerProtocol.FoundingPath}?id={id}&by={self.Name}", problems, cancellationToken))).ConfigureAwait(false);
        // If a node has found another cluster's description meanwhile, the next round reads it from there.
        if (reports.Any(report => report is null || report.Description is not null || report.ClusterId != id || report.NodeId is null)) return null;
        return await Task.Run(() =>
        {
            Dictionary<string, ClusterNode> disks = reports.ToDictionary(static report => report!.Node, static report => new ClusterNode(report!.Node, report.NodeId!.Value));
            return Keep(new ClusterDescription
            {
                FormatVersion = Math.Max(KeyValue.ClusterFormats.First, reports.Min(static report => report!.Version)),
                ClusterId = id,
                Nodes = [.. peers.Configuration.Replicas.Select(name => disks[name])],
                Members = [.. peers.Configuration.Members.Select(name => disks[name])],
                Limits = peers.Configuration.Limits,
            });
        }, cancellationToken).ConfigureAwait(false);
    }

    private ClusterDescription Adopt(ClusterDescription[] known)
    {
        if (known.Any(other => other.ClusterId != known[0].ClusterId))
            throw new ClusterException(ClusterError.OtherCluster, $"The configured nodes are in different clusters: {string.Join(", ", known.Select(static one => one.ClusterId).Distinct())}. Correct the configuration, or empty the data directories that do not belong to it.");
        if (FindFormer(known[0].ClusterId) is { } folder) throw FormerFolder.Refuse(self.Name, folder, hasCluster: true);
        lock (_lock)
        {
            Bind(known[0].ClusterId);
            return Keep(known[0]);
        }
    }

    // Without a description, nothing has run on the disk, so it may still be bound to another cluster. Afterwards it may not.
    private Guid Bind(Guid clusterId)
    {
        lock (_lock)
        {
            if (NodeDirectory.Peek(self.Data) is { } identity && identity.ClusterId != clusterId) ClusterFile.ForgetNewborn(self.Data);
            using NodeDirectory directory = NodeDirectory.Open(self.Data, self.Name, clusterId);
            return clusterId;
        }
    }

    private ClusterDescription Keep(ClusterDescription description)
    {
        // Write the file and set the description under one lock, so that a report never contains only one of them.
        lock (_lock)
        {
            ClusterFile.Write(self.Data, description);
            return Know(description);
        }
    }

    /// <summary>Sets the description, in place of <see cref="Load"/> if it is not in the node's directory.</summary>
    public ClusterDescription Know(ClusterDescription description)
    {
        lock (_lock) _description = description;
        peers.ClusterId = description.ClusterId;
        Waiting = null;
        return description;
    }

    private async Task<FoundingReport?> AskAsync(ConfiguredNode node, HttpMethod method, string path, Dictionary<string, string> problems, CancellationToken cancellationToken)
    {
        try
        {
            PeerAnswer answer = await peers.SendAsync(node, method, path, null, Timeout, cancellationToken).ConfigureAwait(false);
            FoundingReport? report = JsonSerializer.Deserialize<FoundingReport>(answer.Bytes, PeerProtocol.Json);
            if (report?.Node == node.Name) return report;
            lock (problems) problems[node.Name] = $"it calls itself '{report?.Node}'";
        }
        catch (Exception e) when (e is PeerException or JsonException)
        {
            lock (problems) problems[node.Name] = e.Message;
        }

        return null;
    }

    [LoggerMessage(56, LogLevel.Warning, "Node {Node} waits {What}.")]
    private static partial void LogWaiting(ILogger logger, string node, string what);
}
