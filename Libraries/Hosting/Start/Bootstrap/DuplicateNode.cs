using System.Net;
using System.Text.Json;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>
/// Finds a process on another machine that runs this node with another disk, for example on a cloned machine. The two processes would retire each other's silos, and only one of them has
/// the node's data.
/// </summary>
internal static class DuplicateNode
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>Sends a request to the peer port at the address of each silo of the node that is not dead.</summary>
    /// <param name="self">The node.</param>
    /// <param name="disk">Its disk id.</param>
    /// <param name="peers">Sends the requests.</param>
    /// <param name="members">Reads the silos from the membership table.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    /// <exception cref="ClusterException">A process with another disk answers.</exception>
    public static async Task RefuseAsync(ConfiguredNode self, Guid disk, PeerClient peers, MembersClient members, CancellationToken cancellationToken)
    {
        (MembersAnswer table, _) = await members.ReadAllAsync(cancellationToken).ConfigureAwait(false);
        IEnumerable<IPAddress> addresses = table.Rows.Where(row => row.Node == self.Name && row.Status != MembersRow.Dead).Select(static row => SiloAddress.FromParsableString(row.Silo).Endpoint.Address);
        foreach (IPAddress address in addresses.Distinct())
        {
            if (await FindDiskAsync(self, address, peers, cancellationToken).ConfigureAwait(false) is not { } other || other == disk) continue;
            throw Runs(self, address.ToString());
        }
    }

    /// <summary>Sends a request to the address that the node has announced, which may have another port than this process.</summary>
    /// <inheritdoc cref="RefuseAsync"/>
    public static async Task RefuseAnnouncedAsync(
        ConfiguredNode self, Guid disk, PeerClient peers, MembersClient members, CancellationToken cancellationToken)
    {
        NodesAnswer nodes = await members.ReadNodesAsync(cancellationToken).ConfigureAwait(false);
        if (nodes.Nodes.FirstOrDefault(node => node.Name == self.Name) is not { } place) return;
        ConfiguredNode announced = (self with { Peer = 0 }).MoveTo(place);
        if (announced.PeerUri == self.PeerUri) return;
        try
        {
            BootstrapReport report = await peers
                .AskAsync<BootstrapReport>(announced, PeerProtocol.BootstrapPath, null, Timeout, cancellationToken).ConfigureAwait(false);
            if (report.Node == self.Name && report.NodeId is { } other && other != disk) throw Runs(self, announced.PeerUri.Authority);
        }
        catch (Exception e) when (e is PeerException or JsonException)
        {
            // The node has moved to this process's address.
        }
    }

    private static ClusterException Runs(ConfiguredNode self, string address) => new(ClusterError.WrongState,
        $"Node '{self.Name}' already runs at {address}, with another disk. Give this process the name of another node, or first stop the "
        + $"process at {address}.");

    private static async Task<Guid?> FindDiskAsync(ConfiguredNode self, IPAddress address, PeerClient peers, CancellationToken cancellationToken)
    {
        try
        {
            PeerAnswer answer = await peers.AskAtAsync(address, self, PeerProtocol.BootstrapPath, Timeout, cancellationToken)
                .ConfigureAwait(false);
            BootstrapReport? report = JsonSerializer.Deserialize<BootstrapReport>(answer.Bytes, PeerProtocol.Json);
            return report is not null && report.Node == self.Name ? report.NodeId : null;
        }
        catch (Exception e) when (e is PeerException or JsonException)
        {
            // The silo has ended, or another node uses its address.
            return null;
        }
    }
}
