using System.ComponentModel;
using Orleans.Messaging;
using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>
/// The gateways for clients: those of the active silos in the membership table. While the table has no majority,
/// the gateways in the configuration are used, because running silos continue to serve.
/// </summary>
/// <param name="members">Reads the table.</param>
/// <param name="peers">Receives the added and removed nodes, so that the table is still found after it has moved.</param>
/// <param name="time">The clock.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
[Obsolete("Use UseQuorleansClustering.")]
public sealed class RaftGatewayList(MembersClient members, PeerClient peers, TimeProvider time) : IGatewayListProvider
{
    private readonly TableGatewayList _list = new ConfiguredDirectory(members, peers, time).Table;

    /// <inheritdoc/>
    public TimeSpan MaxStaleness => _list.MaxStaleness;

    /// <inheritdoc/>
    public bool IsUpdatable => true;

    /// <inheritdoc/>
    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    /// <inheritdoc/>
    public Task<IList<Uri>> GetGateways() => GetGatewaysAsync(CancellationToken.None);

    /// <inheritdoc/>
    /// <exception cref="ClusterException">The nodes at the configured addresses belong to another cluster.</exception>
    public Task<IList<Uri>> GetGatewaysAsync(CancellationToken cancellationToken) => _list.GetGatewaysAsync(cancellationToken);
}
