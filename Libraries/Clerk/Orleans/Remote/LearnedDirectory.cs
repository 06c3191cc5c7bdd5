using System.Collections.Concurrent;
using System.Net;
using Orleans.Messaging;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>The directory of a client that knows only gateways. It asks a silo for the rest.</summary>
/// <remarks>
/// Behind NAT or a tunnel, the address that a node announces may lead to another cluster. So the client uses a node's gateway and peer
/// port only after that gateway has answered with the cluster's id. Until then, all calls use the given gateways.
/// </remarks>
/// <param name="gateways">The given gateways.</param>
/// <param name="security">The certificates and the user.</param>
internal sealed class LearnedDirectory(IGatewayListProvider gateways, ClientSecurity security) : ClusterDirectory, IPeerDirectory
{
    // Orleans chooses the gateway by the grain's key, and one gateway may be paused.
    private const int Keys = 8;
    private static readonly TimeSpan TimeForAnnounced = TimeSpan.FromSeconds(3);
    private static readonly ClerkOptions Defaults = new();

    // The nodes that have a gateway, and whether it is at the announced address.
    private readonly ConcurrentDictionary<string, bool> _reached = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, Uri> _failed = new(StringComparer.Ordinal);
    private volatile ClusterLayout? _layout;
    private long _firstAskedAt;
    private int _calls;

    /// <summary>The timeout of a refresh.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The last answer of a silo; null if there is none yet.</summary>
    public ClusterLayout? Layout => _layout;

    /// <inheritdoc/>
    public override ClientSecurity Security => security;

    /// <inheritdoc/>
    public override IGatewayListProvider GatewayList => gateways;

    /// <inheritdoc/>
    public override IPeerDirectory Peers => this;

    /// <inheritdoc/>
    public override IReadOnlyList<NamedGateway> NodeGateways
    {
        get
        {
            if (_layout is not { } layout) return [];
            NamedGateway[] announced =
            [
                .. layout.Nodes.Where(static node => node.Gateway > 0)
                    .Select(static node => new NamedGateway(node.Name, new DnsEndPoint(node.GatewayHost, node.Gateway), node.SiloHost)),
            ];
            Interlocked.CompareExchange(ref _firstAskedAt, TimeProvider.System.GetTimestamp(), 0);
            bool needsGiven = TimeProvider.System.GetElapsedTime(_firstAskedAt) > TimeForAnnounced
                && !Array.TrueForAll(announced, gateway => _reached.ContainsKey(gateway.Name));
            if (!needsGiven || gateways is not GatewayAddresses given) return announced;
            // NAT may hide the announced addresses. Each given gateway then belongs to some node.
            IEnumerable<DnsEndPoint> others = given.Addresses.Except(announced.Select(static gateway => gateway.Address));
            return [.. announced, .. others.Select(static address => new NamedGateway(GatewayAddresses.Format(address), address))];
        }
    }

    /// <inheritdoc/>
    /// <remarks>Nodes accept the id in place of the name, which other clusters may have, too.</remarks>
    public string? Cluster => _layout?.Id.ToString();

    /// <inheritdoc/>
    public ClusterCertificates? Certificates => security.Peers;

    /// <inheritdoc/>
    public ClusterCredentials? Credentials => security.Credentials;

    /// <inheritdoc/>
    public bool HasApplicationTls => _layout?.HasApplicationTls ?? false;

    /// <inheritdoc/>
    public Uri? FindPeerPort(string node) =>
        _layout is { } layout && CanOpenPeerPorts(layout) && _reached.GetValueOrDefault(node)
        && Array.Find(layout.Nodes, known => known.Name == node) is { Peer: > 0 } found
            ? ChoosePeerPort(found)
            : null;

    /// <inheritdoc/>
    public void ReportUnreachable(string node, Uri address) => _failed[node] = address;

    /// <inheritdoc/>
    /// <remarks>Options that the application has set stay.</remarks>
    public override void Complete(ClerkOptions clerk)
    {
        if (_layout is not { } layout) return;
        if (layout.Nodes.Length > 0 && clerk.Nodes.SequenceEqual(Defaults.Nodes))
            clerk.Nodes = Array.ConvertAll(layout.Nodes, static node => node.Name);
        if (clerk.Shards == Defaults.Shards && layout.ShardFunction != clerk.Shards.Name)
            clerk.Shards = ShardFunction.Parse(layout.ShardFunction);
        (int value, int batch, int reply) = layout.MaxBytes;
        KeyValueLimits limits = Defaults.Limits with { MaxValueBytes = value, MaxBatchBytes = batch, MaxReplyBytes = reply };
        if (clerk.Limits == Defaults.Limits && limits.Problem() is null) clerk.Limits = limits;
    }

    /// <inheritdoc/>
    public override async Task<bool> RefreshAsync(HedgedCalls calls, CancellationToken cancellationToken)
    {
        try
        {
            ClusterLayout? layout =
                await calls.CallAsync(null, AskAsync, HedgedCalls.QuestionSilence, Timeout, cancellationToken).ConfigureAwait(false);
            if (layout is not null) _layout = layout;
            return layout is not null;
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellationToken.IsCancellationRequested)
        {
            // The silos may be of an earlier release, or an application's filter may refuse the call.
            return false;
        }
    }

    /// <inheritdoc/>
    public override async Task<string?> IdentifyAsync(string gateway, IGrainFactory route, CancellationToken cancellationToken)
    {
        ClusterLayout answer = await AskAsync(route).WaitAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new InvalidOperationException($"The silo behind the gateway of {gateway} knows no store.");
        if (_layout is not { } layout || answer.Id != layout.Id) return null;
        if (!Array.Exists(layout.Nodes, node => node.Name == gateway))
            return answer.Responder is { } responder && _reached.TryAdd(responder, false) ? responder : null;
        _reached[gateway] = true;
        return gateway;
    }

    // A short name such as shop-0.shop means nothing in another Kubernetes namespace. So after a failure, the silo's address is next.
    private Uri ChoosePeerPort(NodeLayout node)
    {
        UriBuilder port = new(Uri.UriSchemeHttp, node.PeerHost, node.Peer);
        if (port.Uri.HostNameType == UriHostNameType.Dns && port.Uri == _failed.GetValueOrDefault(node.Name))
            port.Host = node.SiloHost ?? node.GatewayHost;
        return port.Uri;
    }

    private Task<ClusterLayout?> AskAsync(IGrainFactory route) =>
        route.GetGrain<IDirectoryGrain>(Interlocked.Increment(ref _calls) & (Keys - 1)).Describe();

    // A direct connection must be as safe as a grain call, and must not show a certificate that the node refuses.
    private bool CanOpenPeerPorts(ClusterLayout layout) => security.GatewayTls is null
        ? !layout.HasApplicationTls
        : layout.HasPeerTls && security.Peers is { SendsTls: true } own && !(layout.HasApplicationTls && own.OwnFile is not null);
}
