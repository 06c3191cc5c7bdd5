using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Configuration;
using Orleans.Messaging;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>The directory of a client that has the cluster's configuration. It reads the table and the nodes at the peer ports.</summary>
internal sealed class ConfiguredDirectory : ClusterDirectory
{
    // A client can use a configured gateway, so it need not wait as long as a silo.
    private static readonly TimeSpan TableTimeout = TimeSpan.FromSeconds(2), NodesStaleness = TimeSpan.FromSeconds(5);
    private readonly MembersClient _members;
    private readonly PeerClient _peers;
    private readonly TimeProvider _time;
    private long _nodesReadAt;

    /// <summary>Creates the directory.</summary>
    /// <param name="members">Reads the table.</param>
    /// <param name="peers">Receives the added and removed nodes, so that the table is still found after it has moved.</param>
    /// <param name="time">The clock.</param>
    /// <param name="gatewayTls">The certificates for the gateways of an application with its own TLS; null for the cluster's.</param>
    public ConfiguredDirectory(MembersClient members, PeerClient peers, TimeProvider time, ClusterCertificates? gatewayTls = null)
    {
        (_members, _peers, _time) = (members, peers, time);
        Security = new ClientSecurity(gatewayTls ?? peers.Certificates, peers.Certificates, peers.Configuration.Credentials)
        {
            ChecksAllCalls = peers.Configuration.HasUsers,
        };
        Table = new TableGatewayList(ReadAsync, GatewayAddresses.Staleness)
        {
            Fallback = new GatewayAddresses(() => peers.Configuration.Nodes.Select(GatewayOf)),
            FindTlsProblem = cancellationToken => FindTlsProblemAsync(
                peers.Configuration, peers.Certificates, "Name them in the cluster's configuration", cancellationToken),
        };
    }

    /// <summary>The gateways of the active silos; the configured ones while the table has no majority.</summary>
    public TableGatewayList Table { get; }

    /// <inheritdoc/>
    public override ClientSecurity Security { get; }

    /// <inheritdoc/>
    public override IGatewayListProvider GatewayList => Table;

    /// <inheritdoc/>
    public override IPeerDirectory Peers => _peers;

    /// <inheritdoc/>
    public override IReadOnlyList<NamedGateway> NodeGateways => _peers.Configuration is var now
        ? [.. now.Founders.Union(now.Nodes).Select(static node => new NamedGateway(node.Name, GatewayOf(node)))]
        : [];

    /// <summary>Connects a client to the cluster of a configuration.</summary>
    /// <param name="client">The client's builder.</param>
    /// <param name="configuration">The cluster.</param>
    /// <param name="gatewayTls">The certificates for the gateways of an application with its own TLS; null for the cluster's.</param>
    public static void AddTo(IClientBuilder client, ClusterConfiguration configuration, ClusterCertificates? gatewayTls = null)
    {
        IServiceCollection services = client.Services;
        SetOptions(client);
        services.PostConfigure<ClientMessagingOptions>(
            options => options.MaxMessageBodySize = Math.Max(options.MaxMessageBodySize, configuration.MaxMessageBytes));
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddSingleton(configuration);
        services.TryAddSingleton(provider => new PeerClient(
            provider.GetRequiredService<ClusterConfiguration>() with
            {
                HasApplicationTls = gatewayTls is not null || ClientTls.HasUseTls<ClientConnectionOptions>(provider),
            },
            TimeProvider.System));
        services.TryAddSingleton(static provider =>
            new MembersClient(provider.GetRequiredService<PeerClient>(), TimeProvider.System) { Timeout = TableTimeout });
        client.UseCluster(
            provider => new ConfiguredDirectory(
                provider.GetRequiredService<MembersClient>(), provider.GetRequiredService<PeerClient>(), TimeProvider.System, gatewayTls),
            configuration.Credentials is not null || configuration.Secret is not null);
        services.AddSingleton(static provider => new NodeGateways(provider.GetRequiredService<GatewayClients>()));
    }

    /// <summary>Sets the options of a client whose silos run the store and no application.</summary>
    public static void SetOptions(IClientBuilder client)
    {
        client.Configure<ClusterOptions>(static ids => (ids.ClusterId, ids.ServiceId) = (OrleansIds.ClusterId, OrleansIds.ServiceId));
        client.Configure<GatewayOptions>(static options => options.GatewayListRefreshPeriod = GatewayAddresses.Staleness);
    }

    /// <summary>Returns the reason if TLS keeps a process from the peer port of every node that runs, and null otherwise.</summary>
    /// <inheritdoc cref="TlsProbe.FindProblemAsync"/>
    public static Task<string?> FindTlsProblemAsync(
        ClusterConfiguration cluster, ClusterCertificates? certificates, string remedy, CancellationToken cancellationToken) =>
        TlsProbe.FindProblemAsync(
            [.. cluster.Nodes.Select(static node => new DnsEndPoint(node.Host ?? node.Address.ToString(), node.Peer))],
            certificates is { SendsTls: true } ? certificates : null, arePeerPorts: true, remedy, cancellationToken);

    /// <summary>The address of a node's gateway.</summary>
    public static DnsEndPoint GatewayOf(ConfiguredNode node) => new(node.Host ?? node.Address.ToString(), node.Gateway);

    /// <inheritdoc/>
    public override void Complete(ClerkOptions clerk) =>
        (clerk.Limits, clerk.Nodes) = (_peers.Configuration.Limits, _peers.Configuration.NodesToAsk(clerk.Nodes));

    private async Task<IEnumerable<MembershipEntry>> ReadAsync(CancellationToken cancellationToken)
    {
        (MembersAnswer table, long logTime) = await _members.ReadAllAsync(cancellationToken).ConfigureAwait(false);
        long now = _time.GetTimestamp();
        if (_nodesReadAt == 0 || _time.GetElapsedTime(_nodesReadAt, now) >= NodesStaleness)
        {
            _peers.Learn(await _members.ReadNodesAsync(cancellationToken).ConfigureAwait(false));
            _nodesReadAt = now;
        }

        return table.Rows.Where(static row => row.Status == (int)SiloStatus.Active)
            .Select(row => SiloEntry.Decode(row, logTime, _time.GetUtcNow().UtcDateTime));
    }
}
