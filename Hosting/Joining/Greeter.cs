using System.Text.Json;
using Microsoft.Extensions.Logging;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>A node's message to the address of another node: this cluster exists, and expects its node there.</summary>
/// <param name="To">The expected node.</param>
/// <param name="From">The sender, with its current address.</param>
/// <param name="Cluster">The cluster's description.</param>
/// <param name="Nodes">All nodes, as the sender knows them.</param>
/// <param name="HasMajority">Whether the sender has just read the membership table. A node that is left over cannot.</param>
internal sealed record Greeting(string To, NodeAddress From, ClusterDescription Cluster, NodeAddresses Nodes, bool HasMajority);

/// <summary>The response to a <see cref="Greeting"/>.</summary>
/// <param name="HasOtherStore">Whether the receiver has the same secret and service id, but another store.</param>
internal sealed record GreetingResponse(bool HasOtherStore);

/// <summary>
/// Sends a <see cref="Greeting"/> twice a second to each node that is down. A node that has lost its disk finds its cluster by it, and
/// nodes whose addresses have changed find each other without a majority. <see cref="Reception"/> handles the greetings.
/// </summary>
/// <param name="host">This node, which is open.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Receives the addresses of other stores.</param>
internal sealed partial class Greeter(NodeHost host, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500), Timeout = TimeSpan.FromSeconds(2);
    private readonly RepeatedProblem _conflicts = new(leastGap: TimeSpan.FromMinutes(1), time);

    /// <summary>Sends greetings until it is cancelled. A silent node does not delay those to the others.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        Dictionary<(string, Uri), Task> sending = [];
        while (!cancellationToken.IsCancellationRequested)
        {
            foreach ((string, Uri) done in sending.Where(static one => one.Value.IsCompleted).Select(static one => one.Key).ToArray())
                sending.Remove(done);
            foreach ((ConfiguredNode node, bool isMember) in FindReceivers())
            {
                if (!sending.ContainsKey((node.Name, node.PeerUri)))
                    sending[(node.Name, node.PeerUri)] = GreetAsync(node, isMember, cancellationToken);
            }

            await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await Task.WhenAll(sending.Values).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private IEnumerable<(ConfiguredNode Node, bool IsMember)> FindReceivers()
    {
        ClusterConfiguration cluster = host.Peers.Configuration;
        string self = host.Self!.Name;
        // A process with a store of its own may have started while its seeds were down.
        if (cluster.Nodes.Count == 1) return host.Plan.Join?.Seeds.Select(static seed => (seed with { Name = "" }, false)) ?? [];
        // The settings of a node that has created the store alone let it create another one. It may return before Orleans misses its
        // silo, so it is greeted even while it seems to be up.
        string? creator = cluster.Secret is not null && host.Description!.Nodes is [{ } only] ? only.Name : null;

        // Its machine may be replaced by one with another address, to which a seed's name leads.
        IEnumerable<ConfiguredNode> seeds = creator is null || creator == self ? []
            : host.Plan.Join?.Seeds.Where(static seed => seed.Host is not null).Select(seed => seed with { Name = creator }) ?? [];
        return cluster.Nodes.Where(node => node.Name != self && (node.Name == creator || !host.IsUp(node.Name)))
            .Concat(seeds).Select(static node => (node, true));
    }

    private async Task GreetAsync(ConfiguredNode node, bool isMember, CancellationToken cancellationToken)
    {
        ConfiguredNode self = host.Self!;
        NodeAddress from = new(self.Name, self.Host ?? self.Address.ToString(), 0, 0, 0, self.Peer);
        Greeting greeting = new(node.Name, from, host.Description!, NodeAddresses.Of(host.Peers.Configuration), HasMajority: false);
        try
        {
            if (!(await SendAsync(greeting).ConfigureAwait(false)).HasOtherStore) return;
            string address = host.Peers.PlaceOf(node).Authority;
            lock (_conflicts)
                if (_conflicts.IsDue(address)) LogOtherStore(logger, self.Name, address);
            if (!isMember) return;
            await host.Members.ReadNodesAsync(cancellationToken).ConfigureAwait(false);
            await SendAsync(greeting with { HasMajority = true }).ConfigureAwait(false);
        }
        catch (Exception e) when (e is PeerException or JsonException or ClusterException)
        {
            // The node is down or runs an earlier program, or the membership table has no majority.
        }

        Task<GreetingResponse> SendAsync(Greeting message) =>
            host.Peers.AskAsync<GreetingResponse>(node, PeerProtocol.GreetingPath, message, Timeout, cancellationToken);
    }

    [LoggerMessage(230, LogLevel.Critical, "Node {Node} expects a node of its cluster at {Address}, but the process there has another "
        + "store with the same secret and ServiceId. Writes to one store are missing in the other. Stop the process whose store you do "
        + "not need, move its data directory away, and start it with Orleans:Quorleans:Join set to a node of the other store.")]
    private static partial void LogOtherStore(ILogger logger, string node, string address);
}
