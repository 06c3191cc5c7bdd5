using System.Collections.Immutable;
using System.ComponentModel;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// The shard controller: the groups, their nodes, and the target owner of each shard. A command is complete when it returns. The moves that follow from
/// it run in the background, while shards are served; <see cref="GetMapAsync"/> shows them.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IShardController
{
    /// <summary>Adds groups and distributes the shards evenly, with as few moves as possible.</summary>
    /// <param name="groups">The groups and their nodes.</param>
    /// <param name="cancellationToken">Cancels the wait; the command may still be executed.</param>
    /// <exception cref="ShardControllerException">The command was refused, or its outcome is unknown.</exception>
    Task<ControllerResult> JoinAsync(ImmutableArray<JoiningGroup> groups, CancellationToken cancellationToken = default);

    /// <summary>Removes groups and distributes their shards over the others.</summary>
    /// <inheritdoc cref="JoinAsync"/>
    Task<ControllerResult> LeaveAsync(ImmutableArray<int> gids, CancellationToken cancellationToken = default);

    /// <summary>Assigns one shard to a group, until the next distribution.</summary>
    /// <inheritdoc cref="JoinAsync"/>
    Task<ControllerResult> MoveAsync(ShardId shard, int gid, CancellationToken cancellationToken = default);

    /// <summary>Distributes the shards over the existing groups.</summary>
    /// <inheritdoc cref="JoinAsync"/>
    Task<ControllerResult> RebalanceAsync(CancellationToken cancellationToken = default);

    /// <summary>Returns a numbered configuration.</summary>
    /// <param name="number">Its number; -1 for the newest.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ShardControllerException">The controller does not answer.</exception>
    Task<ConfigurationAnswer> QueryAsync(long number = ConfigurationQuery.Newest, CancellationToken cancellationToken = default);

    /// <summary>Returns the current owner of each shard, and the moves in progress.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ShardControllerException">The controller does not answer.</exception>
    Task<ShardMap> GetMapAsync(CancellationToken cancellationToken = default);

    /// <summary>Returns the effect that a command would have, without executing it.</summary>
    /// <param name="command">A Join, Leave, Move or Rebalance.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ShardControllerException">The controller does not answer.</exception>
    Task<PlanAnswer> PlanAsync(ControllerCommand command, CancellationToken cancellationToken = default);
}
