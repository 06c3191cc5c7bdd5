using System.Text.Json;
using Microsoft.Extensions.Logging;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>A node's message to the address of another node: this cluster exists, and expects its node there.</summary>
/// <param name="To">The expected node; empty if the sender does not know which node is there.</param>
/// <param name="From">The sender, with its current address.</param>
/// <param name="Cluster">The cluster's description.</param>
/// <param name="Nodes">All nodes, as the sender knows them.</param>
/// <param name="HasMajority">Whether the sender has just read the membership table. A node that is left over cannot.</param>
internal sealed record Beacon(string To, NodeAddress From, ClusterDescription Cluster, NodeAddresses Nodes, bool HasMajority);

/// <summary>The response to a <see cref="Beacon"/>.</summary>
/// <param name="HasOtherStore">Whether the receiver has the same secret and service id, but another store.</param>
internal sealed record BeaconResponse(bool HasOtherStore);

/// <summary>
/// Sends a <see cref="Beacon"/> twice a second to each node that is down. A node that has lost its disk finds its cluster by it, and
/// nodes whose addresses have changed find each other without a majority. <see cref="BeaconReceiver"/> handles the beacons.
/// </summary>
/// <param name="host">This node, which is open.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Receives the addresses of other stores.</param>
internal sealed partial class BeaconSender(NodeHost host, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500), Timeout = TimeSpan.FromSeconds(2);
    private readonly RepeatedProblem _conflicts = new(leastGap: TimeSpan.FromMinutes(1), time);
    private readonly Dictionary<(string, Uri), Task> _sending = [];

    /// <summary>Sends beacons until it is cancelled. A silent node does not delay those to the others.</summary>
    public async Task RunAsync(BackgroundLoops loops, CancellationToken cancellationToken)
    {
        await new BackgroundLoop("the search for nodes that are down", StepAsync, time, logger) { RetryPause = Pause, SharesWakeUps = true }
            .RunAsync(loops, cancellationToken).ConfigureAwait(false);
        await Task.WhenAll(_sending.Values).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task<TimeSpan> StepAsync(CancellationToken cancellationToken)
    {
        KeyValuePair<(string, Uri), Task>[] ended = [.. _sending.Where(static one => one.Value.IsCompleted)];
        foreach (((string, Uri) receiver, _) in ended) _sending.Remove(receiver);
        foreach ((ConfiguredNode node, bool isMember) in FindReceivers())
        {
            if (!_sending.ContainsKey((node.Name, node.PeerUri)))
                _sending[(node.Name, node.PeerUri)] = NotifyAsync(node, isMember, cancellationToken);
        }

        // Passes a beacon's unexpected exception to the loop.
        await Task.WhenAll(ended.Select(static one => one.Value)).ConfigureAwait(false);
        return Pause;
    }

    private IEnumerable<(ConfiguredNode Node, bool IsMember)> FindReceivers()
    {
        ClusterConfiguration cluster = host.Peers.Configuration;
        string self = host.Self!.Name;
        // The settings of a node that has created the store alone let it create another one. It may return before Orleans misses its
        // silo, so it gets beacons even while it seems to be up.
        string? creator = cluster is { SendsTls: true, Nodes.Count: > 1 } && host.Description!.Nodes is [{ } only] ? only.Name : null;
        ConfiguredNode[] others = [.. cluster.Nodes.Where(node => node.Name != self)];
        foreach (ConfiguredNode node in others.Where(node => node.Name == creator || !host.IsUp(node.Name))) yield return (node, true);

        // A node that is down may be at a seed's address. A process with a store of its own may have started while its seeds were down.
        bool missesNodes = others.Length == 0 || others.Any(node => !host.IsUp(node.Name));
        foreach (ConfiguredNode seed in host.Plan.Join?.Seeds ?? [])
        {
            // The creator's machine may be replaced by one with another address, to which a seed's name leads.
            if (creator is not null && creator != self && seed.Host is not null) yield return (seed with { Name = creator }, true);
            else if (missesNodes && cluster.Nodes.All(node => node.PeerUri != seed.PeerUri)) yield return (seed with { Name = "" }, false);
        }
    }

    private async Task NotifyAsync(ConfiguredNode node, bool isMember, CancellationToken cancellationToken)
    {
        ConfiguredNode self = host.Self!;
        NodeAddress from = new(self.Name, self.Host ?? self.Address.ToString(), 0, 0, 0, self.Peer);
        Beacon beacon = new(node.Name, from, host.Description!, NodeAddresses.Of(host.Peers.Configuration), HasMajority: false);
        try
        {
            if (!(await SendAsync(beacon).ConfigureAwait(false)).HasOtherStore) return;
            string address = host.Peers.Places.Find(node).Authority;
            lock (_conflicts)
                if (_conflicts.IsDue(address)) LogOtherStore(logger, self.Name, address);
            if (!isMember) return;
            await host.Members.ReadNodesAsync(cancellationToken).ConfigureAwait(false);
            await SendAsync(beacon with { HasMajority = true }).ConfigureAwait(false);
        }
        catch (Exception e) when (e is PeerException or JsonException or ClusterException)
        {
            // The node is down or runs an earlier program, or the membership table has no majority.
        }

        Task<BeaconResponse> SendAsync(Beacon message) =>
            host.Peers.AskAsync<BeaconResponse>(node, PeerProtocol.BeaconPath, message, Timeout, cancellationToken);
    }

    [LoggerMessage(230, LogLevel.Critical, "Node {Node} expects a node of its cluster at {Address}, but the process there has another "
        + "store with the same secret and ServiceId. Writes to one store are missing in the other. Stop the process whose store you do "
        + "not need, move its data directory away, and start it with Orleans:Quorleans:Join set to a node of the other store.")]
    private static partial void LogOtherStore(ILogger logger, string node, string address);
}
