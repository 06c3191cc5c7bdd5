using System.Net;
using Orleans.Messaging;

namespace Quorleans.Clerk;

/// <summary>
/// A client's knowledge of its cluster. The ways to connect differ only in their directory;
/// <see cref="ClusterClientSetup.UseCluster"/> builds everything else from it. Thread-safe.
/// </summary>
internal abstract class ClusterDirectory
{
    /// <summary>The certificates and the user.</summary>
    public abstract ClientSecurity Security { get; }

    /// <summary>The gateways of the host's own Orleans client.</summary>
    public abstract IGatewayListProvider GatewayList { get; }

    /// <summary>The peer ports for direct connections.</summary>
    public abstract IPeerDirectory Peers { get; }

    /// <summary>The gateways that need a client of their own, the most important first.</summary>
    public abstract IReadOnlyList<NamedGateway> NodeGateways { get; }

    /// <summary>Puts the cluster's nodes and limits into the options of a new Clerk, as far as they are known.</summary>
    public abstract void Complete(ClerkOptions clerk);

    /// <summary>Asks the cluster for changes.</summary>
    /// <param name="calls">Makes grain calls.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>False if the cluster gave no answer.</returns>
    public virtual Task<bool> RefreshAsync(HedgedCalls calls, CancellationToken cancellationToken) => Task.FromResult(true);

    /// <summary>Finds the node behind a gateway that has just been connected.</summary>
    /// <param name="gateway">The <see cref="NamedGateway.Name"/>.</param>
    /// <param name="route">Makes calls through that gateway.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The node; null if the gateway must not be used.</returns>
    public virtual Task<string?> IdentifyAsync(string gateway, IGrainFactory route, CancellationToken cancellationToken) =>
        Task.FromResult<string?>(gateway);
}

/// <summary>One gateway.</summary>
/// <param name="Name">Its node, or its address if the node is unknown.</param>
/// <param name="Address">Its current address.</param>
/// <param name="SiloHost">The IP address to use if the DNS does not know that address, as in another Kubernetes namespace.</param>
internal readonly record struct NamedGateway(string Name, DnsEndPoint Address, string? SiloHost = null);
