using System.ComponentModel;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>A separate Orleans client for each node's gateway: see <see cref="INodeGateways"/>. Every way to connect has them.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NodeGateways : INodeGateways, IHostedService, IDisposable
{
    private readonly GatewayClients _clients;

    /// <summary>Creates the clients for the nodes of a configuration.</summary>
    /// <param name="peers">Has the nodes.</param>
    /// <param name="time">The clock.</param>
    /// <param name="logger">Receives connection errors.</param>
    public NodeGateways(PeerClient peers, TimeProvider time, ILogger<NodeGateways> logger)
    {
        ArgumentNullException.ThrowIfNull(peers);
        ConfiguredDirectory directory = new(new MembersClient(peers, time), peers, time);
        _clients = new GatewayClients(directory, Configure, time, logger);

        void Configure(IClientBuilder client)
        {
            ConfiguredDirectory.SetOptions(client);
            if (peers.Certificates is not { } certificates) return;
            client.Configure<ClientConnectionOptions>(
                options => options.ConfigureConnection(port => ClientTls.Connect(port, certificates)));
            client.AddOutgoingGrainCallFilter(new ClientLogin(directory.Security));
        }
    }

    internal NodeGateways(GatewayClients clients) => _clients = clients;

    /// <inheritdoc/>
    public IReadOnlyList<NodeGateway> Open => _clients.Open;

    /// <inheritdoc/>
    public Task StartAsync(CancellationToken cancellationToken) => _clients.StartAsync(cancellationToken);

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken) => _clients.StopAsync(cancellationToken);

    /// <inheritdoc/>
    public void Dispose() => _clients.Dispose();
}
