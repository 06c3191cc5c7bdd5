using System.Net;

namespace Quorleans.Hosting;

/// <summary>All nodes of a cluster, as one of them knows them. With this list, a process without a node needs the address of only one node.</summary>
/// <param name="Members">See <see cref="ClusterConfiguration.Members"/>.</param>
/// <param name="Replicas">See <see cref="ClusterConfiguration.Replicas"/>.</param>
/// <param name="Nodes">The nodes.</param>
internal sealed record NodeAddresses(IReadOnlyList<string> Members, IReadOnlyList<string> Replicas, IReadOnlyList<NodeAddress> Nodes)
{
    /// <summary>Creates the list from a configuration.</summary>
    public static NodeAddresses Of(ClusterConfiguration cluster) => new(cluster.Members, cluster.Replicas,
        [.. cluster.Nodes.Select(static node => new NodeAddress(node.Name, node.Host ?? node.Address.ToString(), node.Silo, node.Gateway, node.Http, node.Peer))]);

    /// <summary>Replaces the nodes of a configuration.</summary>
    public ClusterConfiguration ApplyTo(ClusterConfiguration cluster) => cluster with
    {
        Members = Members, Replicas = Replicas,
        Nodes =
        [
            .. Nodes.Select(node => new ConfiguredNode
            {
                Name = node.Name, Address = IPAddress.TryParse(node.Host, out IPAddress? address) ? address : IPAddress.Any, Host = address is null ? node.Host : null,
                Silo = node.Silo, Gateway = node.Gateway, Http = node.Http, Peer = node.Peer, HasTls = cluster.SendsTls,
                Data = Path.Combine(cluster.DataFolder, node.Name),
            }),
        ],
    };
}

/// <summary>The address of a node.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Host">Its IP address or DNS name.</param>
/// <param name="Silo">See <see cref="ConfiguredNode.Silo"/>.</param>
/// <param name="Gateway">See <see cref="ConfiguredNode.Gateway"/>.</param>
/// <param name="Http">See <see cref="ConfiguredNode.Http"/>.</param>
/// <param name="Peer">See <see cref="ConfiguredNode.Peer"/>.</param>
internal sealed record NodeAddress(string Name, string Host, int Silo, int Gateway, int Http, int Peer);
