using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>
/// Chooses the node that is asked for each shard's changes. The own node comes first, because it costs no call.
/// </summary>
/// <remarks>
/// All replicas have the same tail. Before cluster version 8 there are only the nodes' windows for watches, which differ. A change then
/// counts as lost when all nodes have lacked it for a while.
/// </remarks>
/// <param name="self">The own node.</param>
/// <param name="shardCount">The number of shards.</param>
internal sealed class NodeChooser(string self, int shardCount)
{
    private const int ReturnAfterMs = 10_000, LostAfterMs = 3_000;
    private readonly Source[] _sources = [.. Enumerable.Repeat(new Source(self, 0), shardCount)];

    /// <summary>The cluster's nodes.</summary>
    public IReadOnlyList<string> Nodes { get; set; } = [self];

    /// <summary>Whether the next change of a shard is in no window.</summary>
    public bool HasGap { get; private set; }

    /// <summary>The node to ask.</summary>
    public string Of(int shard, long nowMs)
    {
        ref Source source = ref _sources[shard];
        if (source.BehindSinceMs is null && nowMs - source.SinceMs > ReturnAfterMs)
            source = new Source(self, nowMs) { Previous = source.Node == self ? null : source.Node };
        return source.Node;
    }

    /// <summary>Takes a node's answer for a shard.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="end">The answer; null if the call has failed.</param>
    /// <param name="hasAdvanced">Whether the shard's position has advanced.</param>
    /// <param name="isOverdue">Whether a cut has waited long for the shard. The node may be lagging.</param>
    /// <param name="nowMs">A monotonic time.</param>
    /// <returns>Whether another node is asked next.</returns>
    public bool Take(int shard, ChangesEnd? end, bool hasAdvanced, bool isOverdue, long nowMs)
    {
        ref Source source = ref _sources[shard];
        if (hasAdvanced) source = new Source(source.Node, source.SinceMs);
        if (end?.Status == ChangesStatus.Behind) source.BehindSinceMs ??= nowMs;
        if (end?.Status == ChangesStatus.Ok && (hasAdvanced || (!isOverdue && source.BehindSinceMs is null))) return false;

        // Hints could keep the search between two nodes.
        string asked = source.Node;
        string? hint = source.BehindSinceMs is null && end is { Status: ChangesStatus.Elsewhere, Node: var named } && named != asked
            ? named
            : source.Previous;
        source.Previous = null;
        (source.Node, source.SinceMs) = (hint ?? Nodes.SkipWhile(node => node != asked).Skip(1).FirstOrDefault() ?? Nodes[0], nowMs);
        HasGap |= source.BehindSinceMs is { } since && ++source.Misses > 2 * Nodes.Count && nowMs - since > LostAfterMs;
        return source.Node != asked;
    }

    private record struct Source(string Node, long SinceMs, long? BehindSinceMs = null, int Misses = 0, string? Previous = null);
}
