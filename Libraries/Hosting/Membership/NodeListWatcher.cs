using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Quorleans.KeyValue.Members;
using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>Keeps a node's list of the cluster's nodes up to date, in memory and on its disk, and reports if the node itself was removed.</summary>
/// <param name="self">The node.</param>
/// <param name="peers">Receives changes.</param>
/// <param name="members">Queries the group.</param>
/// <param name="local">Returns the list from this node's own replica of the group; null if it has none.</param>
/// <param name="users">Receives the users; null if the cluster has none.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Receives disk errors.</param>
internal sealed partial class NodeListWatcher(
    ConfiguredNode self, PeerClient peers, MembersClient members, Func<NodesAnswer?> local, Authenticator? users, TimeProvider time,
    ILogger logger)
{
    /// <summary>The category of its log messages. Users' filters name it, so it does not follow the name of the class.</summary>
    public const string LogCategory = "Quorleans.Hosting.NodeFollower";

    // A linearizable read costs messages between the group's nodes, so it is not done in every round.
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1), QueryPause = TimeSpan.FromSeconds(5);
    private long _kept;
    private long? _queriedAt;
    private bool _isRemoved;

    /// <summary>Whether the file contains all nodes, and not only changes. The configuration of a node that starts from seeds lacks the others.</summary>
    public bool KeepsAll { get; init; }

    /// <summary>Whether no configuration has the node's address, so that other nodes depend on its announcement.</summary>
    public bool IsUnlisted { get; init; }

    /// <summary>Reads the list from the disk.</summary>
    /// <exception cref="ClusterException">The file is not usable, or it contains that the node was removed.</exception>
    public void Load()
    {
        if (KeepsAll)
        {
            // SeedList has read the file already, if it was needed.
            _kept = -1;
            return;
        }

        NodesAnswer kept = NodesFile.Read(self.Data);
        _kept = kept.Version;
        peers.Learn(kept);
        RequireSelf();
    }

    /// <summary>Queries the group once.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ClusterException">The node was removed, or no node answers for the group.</exception>
    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        await LearnAsync(await members.ReadNodesAsync(cancellationToken).ConfigureAwait(false)).ConfigureAwait(false);
        RequireSelf();
        await LearnUsersAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Reports this node's address to the cluster, if the cluster does not have it. Processes with another address in their configuration file then
    /// use this one.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ClusterException">No node answers for the group.</exception>
    public async Task AnnounceAsync(CancellationToken cancellationToken)
    {
        MemberNode place = self.ToMember();
        // The silo's ports are 0 in an application's silo. Processes that share one list of hosts only correct an earlier announcement.
        bool isNeeded = place.Silo != 0 || (IsUnlisted && peers.Configuration.Nodes.Count > 1)
            || peers.Known.Nodes.Any(node => node.Name == self.Name);
        if (!isNeeded || peers.Known.Nodes.Contains(place)) return;
        try
        {
            await members.ExecuteAsync(new PlaceNode(place), cancellationToken).ConfigureAwait(false);
            await RefreshAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (ClusterException refusal) when (refusal.Error == ClusterError.WrongState)
        {
            LogNotAnnounced(logger, self.Name, refusal.Message);
        }
    }

    /// <summary>Creates the loop that updates the list until the node is removed.</summary>
    /// <param name="removed">Called once, after the node's removal.</param>
    public BackgroundLoop CreateLoop(Action removed) =>
        new("the update of the list of nodes", stop => StepAsync(removed, stop), time, logger) { FirstPause = Pause, SharesWakeUps = true };

    /// <summary>Reads the users immediately after a change on this node. The other nodes read them within a second.</summary>
    public async Task LearnUsersAsync(CancellationToken cancellationToken)
    {
        if (users is null) return;
        users.Learn(await members.ReadUsersAsync(cancellationToken).ConfigureAwait(false));
        if (users.Secret is not null) return;
        // All nodes must have the secret before the first user exists, which makes it necessary.
        await members.ExecuteAsync(new KeepSecret(RandomNumberGenerator.GetBytes(32)), cancellationToken).ConfigureAwait(false);
        users.Learn(await members.ReadUsersAsync(cancellationToken).ConfigureAwait(false));
    }

    private async Task<TimeSpan> StepAsync(Action removed, CancellationToken cancellationToken)
    {
        if (_isRemoved) return Timeout.InfiniteTimeSpan;
        try
        {
            // Read the local replica first. Its leader may know nodes that this node cannot reach yet.
            if (local() is { } known) await LearnAsync(known).ConfigureAwait(false);
            if (_queriedAt is not { } last || time.GetElapsedTime(last) > QueryPause - Pause || local() is null)
            {
                _queriedAt = time.GetTimestamp();
                await LearnAsync(await members.ReadNodesAsync(cancellationToken).ConfigureAwait(false)).ConfigureAwait(false);
            }

            await LearnUsersAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (ClusterException)
        {
            // The group has no majority. Keep the known list.
        }

        // A change of the local replica wakes the loop. Users are read from the leader, so they need the short pause.
        TimeSpan left = _queriedAt is { } at && users is null && local() is not null ? QueryPause - time.GetElapsedTime(at) : Pause;
        if (!peers.Configuration.Removed.Contains(self.Name)) return left > Pause ? left : Pause;
        _isRemoved = true;
        removed();
        return Timeout.InfiniteTimeSpan;
    }

    private async Task LearnAsync(NodesAnswer nodes)
    {
        peers.Learn(nodes);
        if (nodes.Version <= _kept || (IsUnlisted && nodes.Version == 0 && peers.Configuration.Nodes.Count == 1)) return;
        try
        {
            NodesAnswer list = KeepsAll ? nodes with { Nodes = [.. peers.Configuration.Nodes.Select(static node => node.ToMember())] } : nodes;
            await Task.Run(() => NodesFile.Write(self.Data, list)).ConfigureAwait(false);
            _kept = nodes.Version;
        }
        catch (DiskException cause)
        {
            // The next round writes it again.
            LogNotKept(logger, self.Name, cause.Message);
        }
    }

    private void RequireSelf()
    {
        if (peers.Configuration.Removed.Contains(self.Name)) throw NodeRegistry.WasRemoved(self.Name);
    }

    [LoggerMessage(58, LogLevel.Information,
        "Node {Node} cannot announce its address; the others use the one in their configuration files. {Reason}")]
    private static partial void LogNotAnnounced(ILogger logger, string node, string reason);

    [LoggerMessage(57, LogLevel.Warning, "Node {Node} cannot write its list of nodes: {Reason}")]
    private static partial void LogNotKept(ILogger logger, string node, string reason);
}
