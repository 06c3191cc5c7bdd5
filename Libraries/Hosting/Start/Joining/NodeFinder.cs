using System.Net;
using System.Text.Json;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>
/// Finds the node of a process that no configured list names, and gives the process the list of all nodes. The first case that applies
/// decides:
/// <list type="number">
/// <item>A folder with data has no process: this process becomes that node.</item>
/// <item>There are seeds, or another folder has a store: a node of that cluster names and registers this one (<see cref="NodeRegistrar"/>).
/// The process waits until one answers, and never creates a store.</item>
/// <item>Otherwise one process of the directory becomes n1, and may create the store (<see cref="StoreDecision"/>).</item>
/// </list>
/// </summary>
/// <param name="plan">The settings.</param>
/// <param name="peers">Asks other nodes, and receives the list.</param>
/// <param name="time">The clock.</param>
internal sealed class NodeFinder(JoinPlan plan, PeerClient peers, TimeProvider time)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(3), JoinTimeout = TimeSpan.FromSeconds(15);
    private readonly NodeFolders _folders = plan.Folders;
    private readonly List<string> _problems = [];
    private string? _used;
    private int _port;

    /// <inheritdoc cref="NodeHost.Registering"/>
    public Action? Registering { get; init; }

    /// <summary>Claims a folder and a port, and registers the node if it is new.</summary>
    /// <param name="waiting">Receives the reason why there is no node yet.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ClusterException">The named node is in use, the cluster refuses, or the data is of another cluster.</exception>
    public async Task<ConfiguredNode> FindAsync(Action<string> waiting, CancellationToken cancellationToken)
    {
        if (plan.Name is { } name && !_folders.TryClaim(name)) throw _folders.InUse(name);
        while (true)
        {
            _problems.Clear();
            _used ??= plan.ListCandidates().FirstOrDefault(_folders.TryClaim);
            ConfiguredNode? found = await (_used is null ? BeginAsync(cancellationToken) : ResumeAsync(_used, cancellationToken))
                .ConfigureAwait(false);
            if (found is not null)
            {
                _folders.SaveAddress(found.ToMember());
                return found;
            }

            waiting(DescribeWait());
            await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(false);
        }
    }

    private static NodeAddress AddressOf(MemberNode node) => new(node.Name, node.Address, 0, 0, 0, node.Peer);

    private string DescribeWait() => _problems.Count == 0
        ? $"Another process is creating the store in '{_folders.Path}'."
        : $"No node of its cluster admits it yet ({string.Join("; ", _problems)}). " + (plan.Seeds.Count > 0
            ? $"Start one of them, or name a node that runs in {QuorleansOptions.Section}:{nameof(QuorleansOptions.Join)}. "
                + "A process that joins never creates a store."
            : $"'{_folders.Path}' has folders of that cluster, so this process creates no other store.");

    private async Task<ConfiguredNode?> ResumeAsync(string name, CancellationToken cancellationToken)
    {
        ClusterDescription? own = ClusterFile.Read(_folders.PathOf(name));
        IReadOnlyList<MemberNode> kept = NodesFile.Read(_folders.PathOf(name)).Nodes;
        string[] neighbours = FindNeighbours(name, own);
        bool knowsOthers = kept.Any(node => node.Name != name);
        ClaimPort(name, kept.Select(AddressOf));
        if (plan.Seeds.Count > 0 && !knowsOthers)
        {
            // The store may be one that the process created while it ran alone. It must not serve that beside the seeds' store.
            peers.ClusterId = own?.ClusterId;
            if (await JoinAsync(plan.Seeds, name, cancellationToken).ConfigureAwait(false) is { } joined) return joined;
            if (!plan.Seeds.Any(seed => seed.Peer == _port && LocalMachine.Is(seed))) return null;
        }

        // Each process writes its address before it reads the others'. So one of any two knows the other's new one, and sends it a beacon.
        _folders.SaveAddress(Describe(name, [.. kept.Select(AddressOf)]).ToMember());
        IEnumerable<MemberNode> saved = _folders.ListAddresses().Where(node => neighbours.Contains(node.Name));
        NodeAddresses all = new(
            own?.Members.Select(static node => node.Name).ToArray() ?? [name],
            own?.Nodes.Select(static node => node.Name).ToArray() ?? [name],
            [.. saved.Concat(kept).DistinctBy(static node => node.Name).Select(AddressOf)]);
        return Use(name, all);
    }

    // Folders of another cluster may be left over, for example after a recovery. They matter only if a process uses them.
    private string[] FindNeighbours(string name, ClusterDescription? own)
    {
        IReadOnlyList<string> nodes = _folders.ListNodes();
        List<string> neighbours = [];
        foreach ((string other, ClusterDescription cluster) in _folders.ListStores().Where(store => store.Node != name))
        {
            if (own is null || cluster.ClusterId == own.ClusterId) neighbours.Add(other);
            else if (plan.Name is null && _folders.IsClaimed(other))
            {
                throw new ClusterException(ClusterError.OtherCluster, $"'{_folders.PathOf(name)}' has the data of another store than "
                    + $"'{_folders.PathOf(other)}', which a running process uses. Move the folder that you do not need out of "
                    + $"'{_folders.Path}'.");
            }
        }

        return [.. neighbours.Where(nodes.Contains)];
    }

    private async Task<ConfiguredNode?> BeginAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<(string Node, ClusterDescription Cluster)> stores = _folders.ListStores();
        if (stores.Count == 0 && plan.Seeds.Count == 0) return BeginAsFirst();
        IEnumerable<MemberNode> nearby = [];
        if (stores is [var (first, cluster), ..])
        {
            // The option Node of a process that has run alone was changed.
            if (plan is { Name: { } renamed, Seeds.Count: 0 } && stores.Count == 1 && _folders.ListKnown(first).Count <= 1
                && !_folders.IsClaimed(first))
                throw FormerFolder.Refuse(renamed, _folders.PathOf(first), hasCluster: false);
            // Another application on this machine may have taken over a port. The id keeps this node out of its store.
            peers.ClusterId = cluster.ClusterId;
            nearby = _folders.ListAddresses().Where(node => _folders.HasData(node.Name)).Concat(_folders.ListKnown(first));
        }

        NodeAddresses others = new([], [], [.. nearby.Select(AddressOf)]);
        ConfiguredNode[] seeds = [.. plan.Seeds.Concat(others.ApplyTo(peers.Configuration).Nodes).DistinctBy(static seed => seed.PeerUri)];
        Registering?.Invoke();
        if (await JoinAsync(seeds, plan.Name, cancellationToken).ConfigureAwait(false) is { } joined) return joined;
        // The only seed is this process itself. It listens until the other nodes call it.
        return stores.Count == 0 && plan.Seeds.All(seed => JoinPlan.IsOwn(seed, plan.Port, plan.SetsPort))
            && _folders.IsFirstProcess && _folders.Ports.TryClaim(Describe(NodeFolders.FirstName, []).Address, plan.Port)
            ? BeginAsFirst()
            : null;
    }

    private ConfiguredNode? BeginAsFirst()
    {
        string name = plan.Name ?? NodeFolders.FirstName;
        // The previous holder of the right may have created the store and ended since the last look.
        if (!_folders.TryClaimCreation() || _folders.ListStores().Count > 0 || !_folders.TryClaim(name)) return null;
        if (_port == 0) _port = ClaimPort([], isFirst: true, []);
        return Use(name, new NodeAddresses([name], [name], []));
    }

    private async Task<ConfiguredNode?> JoinAsync(IReadOnlyList<ConfiguredNode> seeds, string? name, CancellationToken cancellationToken)
    {
        int foreign = 0;
        foreach (ConfiguredNode seed in seeds)
        {
            try
            {
                NodeAddresses all = await peers
                    .AskAsync<NodeAddresses>(seed, PeerProtocol.AddressesPath, null, AskTimeout, cancellationToken).ConfigureAwait(false);
                ClaimPort(name, all.Nodes);
                MemberNode own = Describe(name ?? "", all.Nodes).ToMember();
                JoinResponse response = await peers.AskAsync<JoinResponse>(
                    seed, PeerProtocol.JoinPath, new JoinRequest(name, own.Address, own.Peer), JoinTimeout, cancellationToken)
                    .ConfigureAwait(false);
                if (_folders.TryClaim(response.Node)) return Use(response.Node, response.Nodes);
                throw _folders.InUse(response.Node);
            }
            catch (PeerException refusal) when (refusal.Code is "Refused" or "Forbidden")
            {
                throw new ClusterException(ClusterError.Configuration,
                    $"The node at {seed.PeerUri.Authority} does not let this process join: {refusal.Message.TrimEnd('.')}.", refusal);
            }
            catch (Exception failure) when (failure is PeerException or JsonException)
            {
                _problems.Add($"{seed.PeerUri.Authority}: {failure.Message.TrimEnd('.')}");
                if (failure is PeerException { Code: "OtherCluster" } && plan.Seeds.Contains(seed)) foreign++;
            }
        }

        // A node with data must not start while any seed has another store.
        if (foreign == 0 || (foreign < plan.Seeds.Count && _used is null)) return null;
        throw new ClusterException(ClusterError.OtherCluster,
            $"This process cannot join, because it belongs to another cluster ({string.Join("; ", _problems)}). All processes need the "
            + "same ServiceId." + (peers.ClusterId is null ? "" : $" Two stores cannot be merged: to join without the data in "
                + $"'{_folders.Path}', move that folder away."));
    }

    private void ClaimPort(string? name, IEnumerable<NodeAddress> cluster)
    {
        if (_port != 0) return;
        NodeAddress[] saved = [.. _folders.ListAddresses().Select(AddressOf)];
        NodeAddress[] here = [.. saved.Concat(cluster.Where(node => node.Host == plan.Host || node.Name == name))];
        IReadOnlyList<string> nodes = _folders.ListNodes();
        bool isFirst = _used is null
            ? nodes.Count == 0 && _folders.IsFirstProcess
            : (nodes.Count == 0 || nodes[0] == _used) && !saved.Any(node => node.Name != _used && node.Peer == plan.Port);
        // A process without a name takes the port of a node whose folder is gone. The cluster then gives it that node's name.
        IEnumerable<NodeAddress> own = name is null
            ? saved.Where(node => !_folders.HasData(node.Name))
            : here.Where(node => node.Name == name);
        // Others are told the default port of a node that runs alone, so it returns to that port as soon as it can.
        if (isFirst && plan.Seeds.Count == 0 && here.All(node => node.Name == name)) own = [];
        _port = ClaimPort(own.Select(static node => node.Peer), isFirst, [.. here.Where(node => node.Name != name).Select(PortOf)]);

        static int PortOf(NodeAddress node) => node.Peer;
    }

    private int ClaimPort(IEnumerable<int> earlier, bool isFirst, int[] ofOthers)
    {
        IPAddress address = Describe("", []).Address;
        bool ownsPort = isFirst || plan is { Name: not null, SharesPort: false };
        if (plan.SetsPort && ownsPort)
        {
            _folders.Ports.TryClaim(address, plan.Port);
            return plan.Port;
        }

        // The first process of a machine may take the port of a known node: it replaces that node, whose disk is lost.
        bool takesFirst = isFirst ? plan.IsOutsideList || !JoinPlan.AreNeighbours(plan.Seeds, _folders, plan.Port, plan.SetsPort)
            : plan.SetsPort && _folders.ListNodes().Count > 0 && !ofOthers.Contains(plan.Port);
        int[] all = [.. PortClaims.From(plan.Port)];
        IEnumerable<int> ports = earlier.Where(all.Contains).Concat(all.Take(takesFirst ? 1 : 0)).Concat(all.Skip(1).Except(ofOthers));
        return _folders.Ports.Claim(address, ports, $"{QuorleansOptions.Section}:{nameof(QuorleansOptions.Port)}");
    }

    // Other machines reach the peer port only with the secret. While TLS is optional, a cluster on one machine stays there.
    private ConfiguredNode Describe(string name, IReadOnlyList<NodeAddress> all)
    {
        ClusterConfiguration cluster = peers.Configuration;
        bool isOpen = cluster.Secret is not null && (cluster.TlsMode == TlsMode.Require || plan.Seeds.Count > 0
            || all.Any(static node => !IPAddress.TryParse(node.Host, out IPAddress? host) || !IPAddress.IsLoopback(host)));
        ConfiguredNode node = new()
        {
            Name = name, Silo = 0, Gateway = 0, Http = 0, Peer = _port, Data = _folders.PathOf(name), HasTls = cluster.SendsTls,
        };
        return !isOpen ? node
            : plan.Listening is { } listening ? node with { Address = listening, Host = plan.Host }
            : node with { Address = IPAddress.Parse(plan.Host) };
    }

    private ConfiguredNode Use(string name, NodeAddresses all)
    {
        ConfiguredNode self = Describe(name, all.Nodes);
        ClusterConfiguration cluster = all.ApplyTo(peers.Configuration);
        peers.Use(cluster with { Nodes = [self, .. cluster.Nodes.Where(node => node.Name != name)] });
        return self;
    }
}
