using System.ComponentModel;
using Orleans.Messaging;
using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>The gateways of an embedded cluster, for clients in the same process: those of the silos that are active now.</summary>
/// <param name="table">The cluster's membership table.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
[Obsolete("Use UseEmbeddedCluster.")]
public sealed class ProcessGatewayList(ProcessMembershipTable table) : IGatewayListProvider
{
    private readonly TableGatewayList _list = EmbeddedClusterClientExtensions.ListGateways(table);

    /// <inheritdoc/>
    public TimeSpan MaxStaleness => _list.MaxStaleness;

    /// <inheritdoc/>
    public bool IsUpdatable => true;

    /// <inheritdoc/>
    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    /// <inheritdoc/>
    public Task<IList<Uri>> GetGateways() => _list.GetGateways();
}
