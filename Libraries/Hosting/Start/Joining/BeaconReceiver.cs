using Microsoft.Extensions.Logging;
using Quorleans.Grains.Raft;
using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>Handles the <see cref="Beacon"/>s of other nodes.</summary>
/// <remarks>
/// <code>
/// this node has         effect
/// the same store        it learns the sender's address, and nodes that it does not know
/// no store yet          it joins the sender's cluster instead of creating one
/// another store         both log it. If this store has one node and the sender's has a majority, this one stops for good
/// </code>
/// The last two need the secret. Without it, the sender may be another application that has used this port before.
/// </remarks>
/// <param name="self">This node.</param>
/// <param name="peers">Receives addresses.</param>
/// <param name="bootstrap">Has or awaits the cluster's description.</param>
/// <param name="logger">Receives the addresses of other stores.</param>
internal sealed partial class BeaconReceiver(ConfiguredNode self, PeerClient peers, Bootstrapper bootstrap, ILogger logger)
{
    /// <summary>The category of its log messages. Users' filters name it, so it does not follow the name of the class.</summary>
    public const string LogCategory = "Quorleans.Hosting.Reception";

    private const string MarkName = ".second-store";
    private readonly RepeatedProblem _conflicts = new(leastGap: TimeSpan.FromMinutes(1), TimeProvider.System);
    private int _isStopped;

    /// <summary>Whether a sender's own address replaces the known one. A configured list has priority.</summary>
    public bool FollowsSenders { get; init; }

    /// <summary>Called once with the reason if this node's store is a second one. It must stop the node, and return at once.</summary>
    public required Action<string> Stop { get; init; }

    /// <summary>Refuses the folder of a store that was found to be a second one.</summary>
    /// <exception cref="ClusterException">It is such a folder.</exception>
    public static void RefuseSecondStore(ConfiguredNode node)
    {
        if (File.Exists(Path.Combine(node.Data, MarkName))) throw new ClusterException(ClusterError.OtherCluster, Explain(node));
    }

    /// <summary>Handles a beacon.</summary>
    /// <exception cref="PeerException">It is incomplete, or comes from another machine without TLS.</exception>
    public BeaconResponse Receive(Beacon beacon, PeerSender sender)
    {
        if (!sender.HasTls && !sender.IsLoopback) throw new PeerException("Forbidden", "a beacon needs TLS", null, null);
        if (beacon is not { To: not null, From.Host: not null, Cluster.Nodes: not null, Nodes.Nodes: { } nodes }
            || nodes.Count > ClusterConfiguration.MaximumNodes || !nodes.Append(beacon.From).All(IsValid))
            throw new PeerException("Invalid", "the beacon is malformed", null, null);
        ClusterDescription? own = bootstrap.Description;
        bool isSame = own?.ClusterId == beacon.Cluster.ClusterId;
        bool isInvited = own is null && sender.HasTls && bootstrap.Invite(beacon);
        if (isInvited || (isSame && (FollowsSenders || sender.HasTls) && beacon.From.Name != self.Name))
            peers.Meet(beacon.Nodes, FollowsSenders ? beacon.From : null);
        if (own is null || isSame || !sender.HasTls) return new BeaconResponse(false);
        string address = FormattableString.Invariant($"{beacon.From.Host}:{beacon.From.Peer}");
        lock (_conflicts)
            if (_conflicts.IsDue(address)) LogOtherStore(logger, self.Name, address);

        // A recovered store has the initial disks of the cluster that it continues, and must outlive the nodes that it gave up.
        bool isSecond = beacon.HasMajority && peers.Configuration.Nodes.Count == 1 && !own.Nodes.SequenceEqual(beacon.Cluster.Nodes);
        if (isSecond && Interlocked.Exchange(ref _isStopped, 1) == 0) Retire(address);
        return new BeaconResponse(true);
    }

    private static bool IsValid(NodeAddress? node) => node is { Name: not null, Peer: > 0 and <= System.Net.IPEndPoint.MaxPort }
        && Uri.CheckHostName(node.Host) != UriHostNameType.Unknown;

    private static string Explain(ConfiguredNode node) =>
        $"'{node.Data}' has a second store: a running cluster with the same secret and ServiceId expects its own node at this address. "
        + "This happens if a node loses its disk and starts while it cannot be reached. The cluster lacks the writes to this store. "
        + "Move the folder away and start again; the process then returns to the cluster. To use this store nevertheless, give it "
        + $"another secret and delete the file {MarkName} in its folder.";

    private void Retire(string address)
    {
        try
        {
            new LocalDisk(self.Data).Replace(MarkName, System.Text.Encoding.UTF8.GetBytes(address));
        }
        catch (DiskException)
        {
            // After a restart, the next beacon stops the node again.
        }

        // The host may end the process at once, so the mark comes first.
        Stop(Explain(self));
    }

    [LoggerMessage(231, LogLevel.Critical, "Node {Node} was called by a node at {Address} that has another store with the same secret and "
        + "ServiceId. Writes to one store are missing in the other. Stop the process whose store you do not need.")]
    private static partial void LogOtherStore(ILogger logger, string node, string address);
}
