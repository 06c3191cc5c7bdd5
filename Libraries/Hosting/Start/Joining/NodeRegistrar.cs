using System.Net;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>A process's request to become a node.</summary>
/// <param name="Node">The name that it wants; null lets the cluster choose.</param>
/// <param name="Host">The IP address or DNS name of its peer port.</param>
/// <param name="Port">Its peer port.</param>
internal sealed record JoinRequest(string? Node, string Host, int Port);

/// <summary>The response to a <see cref="JoinRequest"/>.</summary>
/// <param name="Node">The name of the process's node.</param>
/// <param name="Nodes">All nodes.</param>
internal sealed record JoinResponse(string Node, NodeAddresses Nodes);

/// <summary>
/// Registers new nodes in the group <c>members</c>. A process at the address of a known node gets that node's name. So a request may be
/// repeated, and a node that has lost its disk returns under its name. Raft's members are bound to disks, so a name gives no vote.
/// </summary>
/// <param name="peers">Has the list of nodes.</param>
/// <param name="members">Changes the list.</param>
internal sealed class NodeRegistrar(PeerClient peers, MembersClient members)
{
    /// <summary>Finds or registers the node of a process.</summary>
    /// <param name="request">The request.</param>
    /// <param name="sender">The origin of the request.</param>
    /// <exception cref="PeerException">The request is refused, or the cluster cannot answer now.</exception>
    public async Task<JoinResponse> AdmitAsync(JoinRequest request, PeerSender sender)
    {
        Check(request, sender);
        if (peers.ClusterId is null) throw new PeerException("Starting", "this node is still starting", null, null);
        try
        {
            // Each further attempt means that another node was added meanwhile.
            for (int attempt = 0; attempt < ClusterConfiguration.MaximumNodes; attempt++)
            {
                peers.Learn(await members.ReadNodesAsync().ConfigureAwait(false));
                ClusterConfiguration cluster = peers.Configuration;
                MemberNode? there = cluster.Nodes.Select(static node => node.ToMember()).FirstOrDefault(node =>
                    node.Peer == request.Port && node.Address.Equals(request.Host, StringComparison.OrdinalIgnoreCase));
                if ((request.Node ?? there?.Name) is { } known && cluster.Nodes.Any(node => node.Name == known))
                    return new JoinResponse(known, NodeAddresses.Of(cluster));
                // AddNode refuses equal ports at one address, even the zeros of unused ones. The node announces those when it starts.
                int port = request.Port;
                MemberNode added = new(ChooseName(request, there, cluster), request.Host, port, port, port, port);
                if (await members.ExecuteAsync(new AddNode(added)).ConfigureAwait(false) == MembersStatus.Full) throw Full();
            }
        }
        catch (ClusterException failure)
        {
            throw new PeerException("Starting", failure.Message, null, failure);
        }

        throw new PeerException("Starting", "too many nodes are joining at once", null, null);
    }

    private static void Check(JoinRequest request, PeerSender sender)
    {
        if (request.Host is not { Length: > 0 and <= MembersLimits.MaxNameBytes } || request.Port is < 1 or > IPEndPoint.MaxPort
            || !HostAddress.TryParse(request.Host, out IPAddress? address, out _))
            throw Refuse($"its address is invalid, or has more than {MembersLimits.MaxNameBytes} characters");
        if (request.Node is { } name && !ClusterConfigurationFile.IsName(name))
            throw Refuse($"its name is invalid; {ClusterConfigurationFile.NameRule}");
        bool isLoopback = address is not null && IPAddress.IsLoopback(address);
        if (!sender.HasTls && !(sender.IsLoopback && isLoopback))
        {
            throw new PeerException("Forbidden", "a node on another machine may join only with TLS. Give all processes the same "
                + $"{QuorleansOptions.Section}:Secret, with the TlsMode Require or Prefer", null, null);
        }

        if (isLoopback && !sender.IsThisMachine)
        {
            throw Refuse($"other machines cannot reach it at {request.Host}. Set Orleans:Endpoints:AdvertisedIPAddress to an address of "
                + "its machine");
        }
    }

    private static string ChooseName(JoinRequest request, MemberNode? there, ClusterConfiguration cluster)
    {
        if (request.Node is { } removed && cluster.Removed.Contains(removed)) throw Refuse(NodeRegistry.WasRemoved(removed).Message);
        if (there is not null)
        {
            throw Refuse($"{request.Host}:{request.Port} is the address of node '{there.Name}', not of '{request.Node}'. Remove the option "
                + $"{nameof(QuorleansOptions.Node)}, or set another {nameof(QuorleansOptions.Port)}");
        }

        if (cluster.Nodes.Count >= ClusterConfiguration.MaximumNodes) throw Full();
        return request.Node ?? Enumerable.Range(1, int.MaxValue).Select(static number => FormattableString.Invariant($"n{number}"))
            .First(name => !cluster.Removed.Contains(name) && cluster.Nodes.All(node => node.Name != name));
    }

    private static PeerException Full() => Refuse(
        $"the cluster has its maximum of {ClusterConfiguration.MaximumNodes} nodes. Remove a lost one with the command node remove, or "
        + $"set {nameof(QuorleansOptions.StoresData)} to false");

    private static PeerException Refuse(string reason) => new("Refused", reason, null, null);
}
