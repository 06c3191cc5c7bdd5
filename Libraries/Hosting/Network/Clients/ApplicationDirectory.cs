using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Quorleans.Clerk;
using Quorleans.Grains.Placement;

namespace Quorleans.Hosting;

/// <summary>The directory of an application's client. Only the membership table has the gateways of the application's silos.</summary>
internal sealed class ApplicationDirectory : ClusterDirectory
{
    private readonly TableGatewayList _table;
    private readonly PeerClient _peers;
    private readonly SiloNodes _silos;

    /// <summary>Creates the directory.</summary>
    /// <param name="table">The application's membership table.</param>
    /// <param name="services">The client's services.</param>
    public ApplicationDirectory(IMembershipTable table, IServiceProvider services)
    {
        (_peers, _silos) = (services.GetRequiredService<PeerClient>(), services.GetRequiredService<SiloNodes>());
        Security = new ClientSecurity(_peers.Certificates, _peers.Certificates, _peers.Configuration.Credentials);
        _table = new TableGatewayList(table, services.GetRequiredService<IOptions<GatewayOptions>>().Value.GatewayListRefreshPeriod)
        {
            FindTlsProblem = cancellationToken => ConfiguredDirectory.FindTlsProblemAsync(
                _peers.Configuration, _peers.Certificates, $"Set {QuorleansOptions.Section}:Secret", cancellationToken),
        };
        _peers.Places.FindSilo = node => _table.Active.Select(static silo => silo.SiloAddress).Where(silo => _silos.Find(silo) == node)
            .MaxBy(static silo => silo.Generation)?.Endpoint.Address;
    }

    /// <inheritdoc/>
    public override ClientSecurity Security { get; }

    /// <inheritdoc/>
    public override IGatewayListProvider GatewayList => _table;

    /// <inheritdoc/>
    public override IPeerDirectory Peers => _peers;

    /// <inheritdoc/>
    /// <remarks>The row of a node's earlier silo may still say Active.</remarks>
    public override IReadOnlyList<NamedGateway> NodeGateways =>
    [
        .. _table.Active.OrderByDescending(static silo => silo.SiloAddress.Generation)
            .Select(silo => new NamedGateway(
                _silos.Find(silo.SiloAddress) ?? "", new DnsEndPoint(silo.SiloAddress.Endpoint.Address.ToString(), silo.ProxyPort)))
            .Where(static gateway => gateway.Name.Length > 0).DistinctBy(static gateway => gateway.Name)
            .OrderBy(gateway => _peers.Configuration.Replicas.Contains(gateway.Name) ? 0 : 1),
    ];

    /// <inheritdoc/>
    /// <remarks>
    /// The client has learned the names by now, unless its Clerk is created before it starts. A silo logs an error for each call to a node
    /// that does not exist.
    /// </remarks>
    public override void Complete(ClerkOptions clerk)
    {
        if (!_peers.HasSeeds && _peers.Configuration.Nodes.Count > 0) clerk.Nodes = _peers.Configuration.NodesToAsk(clerk.Nodes);
        OrleansClerk.FollowNodes(clerk, () => [.. NodeGateways.Select(static gateway => gateway.Name)]);
    }

    /// <inheritdoc/>
    /// <remarks>By default Orleans reads the table only once a minute.</remarks>
    public override async Task<bool> RefreshAsync(HedgedCalls calls, CancellationToken cancellationToken)
    {
        Task read = _table.GetGatewaysAsync(cancellationToken);
        await read.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return read.IsCompletedSuccessfully;
    }
}
