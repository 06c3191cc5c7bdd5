using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>
/// Chooses the node that is asked for each shard's changes. The own node comes first if it may have the shard, because it costs no call.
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

    /// <summary>Says which nodes have a shard. It may be stale, so it only decides who is asked first. Null to ask all in turn.</summary>
    public ShardMap? Map { get; set; }

    /// <summary>Whether the next change of a shard is in no window.</summary>
    public bool HasGap { get; private set; }

    /// <summary>The node to ask.</summary>
    public string Of(int shard, long nowMs)
    {
        ref Source source = ref _sources[shard];
        if (source.BehindSinceMs is not null || nowMs - source.SinceMs <= ReturnAfterMs) return source.Node;

        // A node with a backlog fills each answer, and so never shows that it lacks a shard. That shard would wait for the whole backlog.
        IReadOnlyList<string> holders = HoldersOf(shard);
        string best = Map is null || holders.Contains(self) ? self : holders.Contains(source.Node) ? source.Node : holders[0];
        source = new Source(best, nowMs) { Previous = source.Node == best ? null : source.Node };
        return best;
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
        bool isAwaited = isOverdue || source.BehindSinceMs is not null;
        bool isStuck = isAwaited && !hasAdvanced;
        if (end?.Status == ChangesStatus.Ok && !isStuck)
        {
            source.Failures = 0;
            return false;
        }

        // Hints could keep the search between two nodes.
        string asked = source.Node;
        string? hint = source.BehindSinceMs is null && end is { Status: ChangesStatus.Elsewhere, Node: var named } && named != asked
            ? named
            : source.Previous;
        source.Previous = null;
        source.Node = hint ?? NextOf(shard, asked, source.Failures++);
        source.SinceMs = nowMs;
        HasGap |= source.BehindSinceMs is { } since && ++source.Misses > 2 * Nodes.Count && nowMs - since > LostAfterMs;
        return source.Node != asked;
    }

    // The map may be stale, so all nodes are tried once each of the shard's holders has failed twice.
    private string NextOf(int shard, string asked, int failures)
    {
        IReadOnlyList<string> holders = HoldersOf(shard);
        IReadOnlyList<string> nodes = failures < 2 * holders.Count ? holders : Nodes;
        return nodes.SkipWhile(node => node != asked).Skip(1).FirstOrDefault() ?? nodes[0];
    }

    private IReadOnlyList<string> HoldersOf(int shard)
    {
        if (Map is not { } map) return Nodes;
        ShardPlace place = map.Shards[shard];
        string[] holders =
        [
            .. map.Groups.Where(group => group.Gid == place.Owner || group.Gid == place.MoveTo)
                .SelectMany(static group => group.Nodes, static (_, node) => node.Name).Distinct(),
        ];
        return holders.Length > 0 ? holders : Nodes;
    }

    private record struct Source(string Node, long SinceMs, long? BehindSinceMs = null, int Misses = 0, string? Previous = null)
    {
        /// <summary>The number of requests in a row that have brought nothing.</summary>
        public int Failures { get; set; }
    }
}
