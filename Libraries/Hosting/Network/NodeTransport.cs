using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Hosting;

/// <summary>
/// Sends a node's Raft messages. Snapshots and joins are rare and large, so they never use a direct connection.
/// <code>
/// members        a direct connection, else HTTP/2. Orleans sends no message before it has this group's table
/// other groups   grain calls. With RaftTransport.Direct, and for a node that outlives its silo, a direct connection, else grain calls
/// pulses         a direct connection. They are no Raft messages
/// </code>
/// </summary>
/// <param name="peers">Has the addresses of the nodes, the certificates and the <see cref="RaftTransport"/>.</param>
internal sealed class NodeTransport(PeerClient peers) : IRaftTransport, IDisposable
{
    // Heartbeats are answered at once, and Raft retransmits much earlier. On calm nodes, a peer that is silent for this time is paused or
    // disconnected.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private readonly bool _isDirect = peers.Configuration.RaftTransport == RaftTransport.Direct;
    private readonly ConnectionPool<OutgoingConnection> _connections = new(
        peers, peers.Refusals, mostDoublings: 0, (target, cancellation) => ConnectAsync(target, peers.ClusterId!.Value, cancellation));

    private volatile Silo? _silo;

    /// <summary>Returns whether a node may serve although grain calls between it and this node fail; null if none does.</summary>
    public Func<string, bool>? LacksGrainCalls { get; init; }

    /// <summary>Opens a direct connection for Raft's messages.</summary>
    /// <param name="target">The node.</param>
    /// <param name="cluster">The cluster's id.</param>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    /// <inheritdoc cref="Dialer.ConnectAsync"/>
    public static Task<OutgoingConnection?> ConnectAsync(DirectTarget target, Guid cluster, CancellationToken cancellationToken) =>
        Dialer.ConnectAsync(
            target, DirectProtocol.Introduce(cluster, target.Node),
            channel => new OutgoingConnection(
                channel, target.Time, () => Timeout + target.ReadPatience(), Deliver, DirectConnection.MaximumBytes),
            cancellationToken);

    /// <summary>Lets the thread of a connection run the event loop after it has passed received messages to the node.</summary>
    public static void Deliver(Action takeMessages) => RaftNode.Deliver(static take => take(), takeMessages, answersOnLoop: true);

    /// <summary>Enables the groups other than <c>members</c>. Until the silo starts they reach no node, which Raft tolerates.</summary>
    public void ConnectGrains(IGrainFactory grains, SiloLocator silos) => ConnectGrains(
        new GrainTransport(grains, silos), node => silos.TryFind(node, out _) && peers.Local is { } own && silos.TryFind(own.Node, out _));

    /// <inheritdoc cref="ConnectGrains(IGrainFactory, SiloLocator)"/>
    /// <param name="grains">Makes the grain calls.</param>
    /// <param name="areSilosUp">Whether the silos of a node and of this node are active.</param>
    public void ConnectGrains(IRaftTransport grains, Func<string, bool> areSilosUp) => _silo = new Silo(grains, areSilosUp);

    /// <inheritdoc/>
    public bool CanBatch(GroupId group) => group.Name != GroupNames.Members;

    /// <inheritdoc/>
    public Task<byte[]> SendAsync(GroupId group, Member to, MessageKind kind, byte[] frame)
    {
        bool isMembers = group.Name == GroupNames.Members;
        bool fits = kind is not (MessageKind.InstallSnapshot or MessageKind.Join or MessageKind.Repair)
            && frame.Length < DirectConnection.MaximumBytes;
        if (fits && (isMembers || IsDirect(to.Node)) && Find(to.Node) is { } connection) return connection.SendAsync(frame);
        if (isMembers) return PostAsync(to.Node, frame);
        return _silo?.Grains.SendAsync(group, to, kind, frame) ?? NotUp<byte[]>(to.Node);
    }

    /// <inheritdoc/>
    public Task<byte[][]> SendBatchAsync(string node, GroupFrame[] frames) => IsDirect(node) && Find(node) is { } connection
        ? connection.SendBatchAsync(Array.ConvertAll(frames, static frame => frame.Bytes))
        : _silo?.Grains.SendBatchAsync(node, frames) ?? NotUp<byte[][]>(node);

    /// <inheritdoc/>
    /// <remarks>Without both silos, grain calls fail. The groups must then notice that by their heartbeats.</remarks>
    public Task<byte[]>? TrySendPulse(string node, byte[] frame) => _silo?.AreSilosUp(node) == true ? Find(node)?.SendAsync(frame) : null;

    /// <summary>Whether a node's peer port refuses connections, or Orleans lacks its silo or this one. A frozen node is neither.</summary>
    public bool IsDown(string node) => _silo?.AreSilosUp(node) != true || (Find(node) is null && _connections.IsClosed(node));

    /// <summary>Ends all direct connections.</summary>
    public void Dispose() => _connections.Dispose();

    private static Task<T> NotUp<T>(string node) => Task.FromException<T>(NodeUnavailableException.NodeIsNotUp(node, node));

    // A node without an active silo must not lead another group than members, because clients could not reach it by grain calls.
    private bool IsDirect(string node) => (_isDirect && _silo?.AreSilosUp(node) == true) || LacksGrainCalls?.Invoke(node) == true;

    private OutgoingConnection? Find(string node) => peers.ClusterId is null ? null : _connections.Find(node);

    private async Task<byte[]> PostAsync(string node, byte[] frame)
    {
        ConfiguredNode to = peers.TryFind(node) ?? throw new PeerException("Unreachable", $"node {node} is not known", null, null);
        TimeSpan timeout = Timeout + peers.Patience;
        return (await peers.SendAsync(to, HttpMethod.Post, PeerProtocol.RaftPath, frame, timeout, default).ConfigureAwait(false)).Bytes;
    }

    private sealed record Silo(IRaftTransport Grains, Func<string, bool> AreSilosUp);
}
