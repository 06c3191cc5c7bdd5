using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Concurrency;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>Describes the cluster from this silo's memory, so it also answers without a majority.</summary>
[StatelessWorker(1), GrainType("quorleans.directory")]
internal sealed class DirectoryGrain : Grain, IDirectoryGrain
{
    /// <inheritdoc/>
    public Task<ClusterLayout?> Describe()
    {
        // Every silo with this assembly has the grain, also one without a store.
        if (ServiceProvider.GetService<NodeHost>()?.Description is not { } description) return Task.FromResult<ClusterLayout?>(null);
        PeerClient peers = ServiceProvider.GetRequiredService<PeerClient>();
        ClusterConfiguration cluster = peers.Configuration;
        ClusterOptions ids = ServiceProvider.GetRequiredService<IOptions<ClusterOptions>>().Value;
        KeyValueLimits limits = description.Limits;
        return Task.FromResult<ClusterLayout?>(new ClusterLayout
        {
            Id = description.ClusterId,
            ServiceId = ids.ServiceId, ClusterId = ids.ClusterId,
            Responder = peers.Local?.Node,
            Nodes = [.. cluster.Nodes.Select(node => Describe(node, description)).OrderByDescending(static node => node.IsInitial)],
            ShardFunction = description.ShardFunction,
            MaxBytes = (limits.MaxValueBytes, limits.MaxBatchBytes, limits.MaxReplyBytes),
            HasPeerTls = peers.Certificates is not null,
            HasApplicationTls = cluster.HasApplicationTls,
        });
    }

    private NodeLayout Describe(ConfiguredNode node, ClusterDescription description)
    {
        string host = node.Host ?? node.Address.ToString();
        MembershipEntry? row = ServiceProvider.GetRequiredService<SiloLocator>().TryFind(node.Name, out SiloAddress? silo)
            ? ServiceProvider.GetService<RaftMembershipTable>()?.FindLastRead(silo)
            : null;
        NodeLayout layout = new(node.Name, description.Nodes.Any(first => first.Name == node.Name), host, node.Gateway, host, node.Peer)
        {
            SiloHost = silo?.Endpoint.Address.ToString(), Machine = row?.HostName,
        };
        // An application chooses the ports of its gateways, whatever the configuration says.
        if (ServiceProvider.GetService<SiloNodes>() is null) return layout with { SiloPort = node.Silo };
        // Without a secret, the peer port is on the loopback, where a client on another machine would look in vain.
        bool isHidden = ServiceProvider.GetRequiredService<NodeHost>().Claim is { IsUnlisted: true } && node.IsLocal && row is not null
            && !System.Net.IPAddress.IsLoopback(row.SiloAddress.Endpoint.Address);
        if (isHidden) layout = layout with { Peer = 0 };
        return layout with
        {
            GatewayHost = row?.SiloAddress.Endpoint.Address.ToString() ?? host, Gateway = row?.ProxyPort ?? 0,
            SiloPort = row?.SiloAddress.Endpoint.Port ?? 0,
        };
    }
}
