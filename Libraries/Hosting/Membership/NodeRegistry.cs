using System.ComponentModel;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>
/// The nodes of a running cluster: those in the configuration file, with all later changes, which the group <c>members</c> records. For tools; silos
/// update their own lists.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NodeRegistry : IDisposable
{
    private static readonly TimeSpan FindTimeout = TimeSpan.FromSeconds(5);
    private readonly PeerClient _peers;
    private readonly MembersClient _members;
    private readonly bool _isShared;

    /// <summary>Creates the registry's client without sending anything.</summary>
    /// <param name="configuration">The configuration file's cluster. One of its nodes must be reachable.</param>
    /// <param name="patience">The timeout of a call. If no node accepts a connection, a call fails immediately.</param>
    /// <param name="time">The clock; null for the system's.</param>
    public NodeRegistry(ClusterConfiguration configuration, TimeSpan patience, TimeProvider? time = null)
    {
        _peers = new PeerClient(configuration, time ?? TimeProvider.System);
        _members = new MembersClient(_peers, time ?? TimeProvider.System) { Timeout = patience, NeedsAListener = true };
    }

    /// <summary>Creates the registry's client on a node's own connections, which it does not dispose.</summary>
    internal NodeRegistry(PeerClient peers, MembersClient members) => (_peers, _members, _isShared) = (peers, members, true);

    /// <summary>Reads the current cluster.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The configuration with the nodes that were added, and without those that were removed.</returns>
    /// <exception cref="ClusterException">No node answered for the group in time.</exception>
    public async Task<ClusterConfiguration> ReadAsync(CancellationToken cancellationToken = default)
    {
        _peers.Learn(await _members.ReadNodesAsync(cancellationToken).ConfigureAwait(false));
        return _peers.Configuration;
    }

    /// <summary>Adds a node, which may start afterwards. Repeating it has no effect.</summary>
    /// <param name="node">The node. Its data directory is not recorded.</param>
    /// <param name="cancellationToken">Cancels the wait; the node may still be added.</param>
    /// <exception cref="ClusterException">Its name or a port is in use or invalid, or no node answered for the group in time.</exception>
    public async Task AddAsync(ConfiguredNode node, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        ClusterConfiguration now = await ReadAsync(cancellationToken).ConfigureAwait(false);
        MemberNode added = node.ToMember();
        if (now.Removed.Contains(node.Name)) throw WasRemoved(node.Name);
        if (now.Nodes.FirstOrDefault(known => known.Name == node.Name) is { } same && same.ToMember() != added)
            throw new ClusterException(ClusterError.Configuration, $"Node '{node.Name}' already exists, at {same.Host ?? same.Address.ToString()} with silo port {same.Silo}, gateway {same.Gateway}, http {same.Http} and peer {same.Peer}. Choose another name.");
        ClusterConfigurationFile.Check([.. now.Nodes.Where(known => known.Name != node.Name), node], "");
        if (now.Nodes.Count >= ClusterConfiguration.MaximumNodes && now.Nodes.All(known => known.Name != node.Name))
            throw new ClusterException(ClusterError.Configuration, $"The cluster has {now.Nodes.Count} nodes; more are not possible. Remove one first.");
        // Earlier programs expect an address in AddNode.
        MembersCommand command = node.Host is null ? new AddNode(added) : new PlaceNode(added);
        switch (await _members.ExecuteAsync(command, cancellationToken).ConfigureAwait(false))
        {
            case MembersStatus.Done: return;
            case MembersStatus.Removed: throw WasRemoved(node.Name);
            case MembersStatus.Full: throw new ClusterException(ClusterError.Configuration, $"{MembersLimits.MaxNodes} nodes were added; more are not possible. Remove one first.");
            default: throw new ClusterException(ClusterError.Configuration, $"Another node has the name '{node.Name}' or one of its ports; it was added meanwhile. List the nodes, and choose others.");
        }
    }

    /// <summary>
    /// Removes a node for good: its process ends, and its name is never reused. The caller has ensured that the node hosts no replica. Repeating it has no effect.
    /// </summary>
    /// <param name="node">The node's name.</param>
    /// <param name="cancellationToken">Cancels the wait; the node may still be removed.</param>
    /// <exception cref="ClusterException">There is no such node, or no node answered for the group in time.</exception>
    public async Task RemoveAsync(string node, CancellationToken cancellationToken = default)
    {
        ClusterConfiguration now = await ReadAsync(cancellationToken).ConfigureAwait(false);
        if (now.Removed.Contains(node)) return;
        now.Find(node);
        if (await _members.ExecuteAsync(new RemoveNode(node), cancellationToken).ConfigureAwait(false) != MembersStatus.Done)
            throw new ClusterException(ClusterError.WrongState, $"{MembersLimits.MaxRemovedNodes} nodes were removed from this cluster, which is the limit for their names. Stop the node and leave it in the list.");
    }

    /// <summary>Adds or changes a user without a password of the caller. The configuration must name a node's certificate.</summary>
    /// <exception cref="ClusterException">
    /// The certificate is a client's, there are too many users, or the group does not answer.
    /// </exception>
    internal async Task PutUserAsync(ClusterUser user, CancellationToken cancellationToken)
    {
        if (await _members.ExecuteAsync(new PutUser(user), cancellationToken).ConfigureAwait(false) == MembersStatus.Full)
            throw new ClusterException(ClusterError.WrongState, $"There are {MembersLimits.MaxUsers} users. Name one of them.");
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_isShared) _peers.Dispose();
    }

    /// <summary>
    /// Returns the configuration for a node's process, which contains that node even if the file does not. The list on the node's own disk comes first, so that a
    /// whole cluster of added nodes can start.
    /// </summary>
    /// <param name="configuration">The configuration file's cluster.</param>
    /// <param name="node">The node's name.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ClusterException">The cluster has no such node, the node was removed, or the cluster does not answer.</exception>
    public static async Task<ClusterConfiguration> FindAsync(ClusterConfiguration configuration, string node, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        configuration = configuration.ForNode(node);
        return await OwnAddress.FindAsync(await FindNodeAsync(configuration, node, cancellationToken).ConfigureAwait(false), node, TimeProvider.System, cancellationToken).ConfigureAwait(false);
    }

    internal static ClusterException WasRemoved(string node) =>
        new(ClusterError.Removed, $"Node '{node}' was removed from the cluster, and its name cannot be used again. Add the machine under another name, with an empty data directory.");

    private static async Task<ClusterConfiguration> FindNodeAsync(ClusterConfiguration configuration, string node, CancellationToken cancellationToken)
    {
        if (configuration.Nodes.Any(known => known.Name == node)) return configuration;
        if (!ClusterConfigurationFile.IsName(node)) configuration.Find(node);
        ClusterConfiguration kept = configuration.With(NodesFile.Read(Path.Combine(configuration.DataFolder, node)));
        if (kept.Nodes.Any(known => known.Name == node)) return kept;
        using NodeRegistry registry = new(kept, FindTimeout);
        try
        {
            ClusterConfiguration now = await registry.ReadAsync(cancellationToken).ConfigureAwait(false);
            now.Find(node);
            return now;
        }
        catch (ClusterException cause) when (cause.Error == ClusterError.MembersUnavailable)
        {
            throw new ClusterException(ClusterError.UnknownNode,
                $"'{configuration.Source}' has no node '{node}'. It may have been added to the running cluster, which cannot be reached: {cause.Message} The nodes are {string.Join(", ", kept.Nodes.Select(static known => known.Name))}. Correct the name, or start it again when the cluster is up.", cause);
        }
    }
}
