using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// One change of a shard's owner, as the controller planned it. A shard has at most one move in progress. So a move with a higher id was planned after all
/// moves of the shard with lower ids had ended.
/// </summary>
/// <param name="Id">The index in the controller's log of the entry that planned it. One entry may plan moves of several shards.</param>
/// <param name="Shard">The shard.</param>
/// <param name="From">The current owner; none: the destination starts with an empty shard.</param>
/// <param name="To">The new owner.</param>
/// <param name="Epoch">The shard's epoch at the destination: one more than at the source; 1 for the first owner.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ShardMove(long Id, ShardId Shard, GroupRef From, GroupRef To, long Epoch)
{
    /// <inheritdoc/>
    public override string ToString() => string.Create(
        System.Globalization.CultureInfo.InvariantCulture, $"move {Id} of shard {Shard} from {From} to {To} (epoch {Epoch})");
}

/// <summary>A move in progress in the newest configuration.</summary>
/// <param name="Move">The move.</param>
/// <param name="AbortWanted">
/// Whether to abort it if the source has not frozen the shard yet. The source's log decides: either the abort or the freeze comes first.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct MoveOrder(ShardMove Move, bool AbortWanted = false);

/// <summary>The part of the controller's newest configuration that drivers of moves need.</summary>
/// <param name="Index">The index in the controller's log. The view with the higher index is newer.</param>
/// <param name="Moves">The moves in progress, of this group or of all, in any order.</param>
/// <param name="Epochs">Each shard's committed epoch, by shard number; 0: it never had an owner.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ControllerView(long Index, IReadOnlyList<MoveOrder> Moves, IReadOnlyList<long> Epochs);
