using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// Queries to the shard controller: with the first operation, when the map is old, and when a shard's group is unknown. At most one query
/// is in flight to each replica. Without an answer the Clerk uses hints and the map that it has.
/// </summary>
internal sealed class ShardMapTracker(ClerkCore clerk, ClerkOptions options, ShardState[] shards, GroupState? controller)
{
    // The maximum pause between two queries while the answers contain nothing new.
    private const int MaxAskPauseMs = 1_000;

    private readonly int _suspectAfterMs = ClerkCore.Milliseconds(options.SuspectAfter);
    private readonly int _minBackOffMs = ClerkCore.Milliseconds(options.MinBackOff);
    private readonly int _mapRefreshMs = ClerkCore.Milliseconds(options.MapRefresh);
    private byte[] _mapQuery = [];
    private long _mapQueryFor = -2;
    private long _lastAttemptBeforeMap;
    private bool _mapWanted;
    private int _askPauseMs;
    private long _askAtMs = long.MinValue;
    private long _mapOldAtMs = long.MinValue;

    internal string? Problem { get; private set; }

    private bool UsesController => controller is not null && clerk.Outstanding > 0;

    internal ShardMap? Map { get; private set; }

    /// <summary>Requests a new map, because the group of a shard or its leader is unknown.</summary>
    internal void RequestMap()
    {
        if (controller is not null) _mapWanted = true;
    }

    /// <summary>Requests a new map if a group has no leader: the group may have been removed or moved.</summary>
    internal void RequestMapFor(GroupState group, long nowMs)
    {
        if (group.Locator.Leader is not null) return;
        if (group.LeaderlessMs == long.MaxValue) group.LeaderlessMs = nowMs;
        if (nowMs - group.LeaderlessMs < _suspectAfterMs) return;
        group.LeaderlessMs = nowMs;
        RequestMap();
    }

    internal void AskController(long nowMs)
    {
        if (!UsesController) return;
        if (nowMs >= _mapOldAtMs || clerk.HasUnroutedWork) _mapWanted = true;
        if (!_mapWanted || nowMs < _askAtMs) return;
        GroupState group = controller!;
        LeaderLocator locator = group.Locator;
        if (locator.Leader is { Probe: { } asked } && SuspectsAtMs(asked) <= nowMs) locator.Forget(nowMs);
        if (locator.Leader is { } leader)
        {
            if (leader.Probe is null) clerk.Ask(group, leader, AttemptKind.Map, MapQueryPayload(), nowMs);
        }
        else
        {
            if (locator.ProbeAtMs <= nowMs && options.LiveNodes is { } live) locator.AddNodes(live());
            clerk.AskReplicas(group, AttemptKind.Map, MapQueryPayload(), nowMs);
        }
    }

    internal long NextControllerTime()
    {
        if (!UsesController) return long.MaxValue;
        if (!_mapWanted) return _mapOldAtMs;
        LeaderLocator locator = controller!.Locator;
        if (locator.Leader is not { } leader) return Math.Max(_askAtMs, locator.ProbeAtMs);
        return leader.Probe is { } asked ? SuspectsAtMs(asked) : _askAtMs;
    }

    /// <summary>Handles an answer of the controller.</summary>
    /// <returns>Whether it was valid.</returns>
    internal bool ReadMap(ClerkAttempt attempt, ReadOnlyMemory<byte> answer, long nowMs)
    {
        ValidationError error = ControllerCodec.TryRead(answer.Span, out ControllerAnswer? read);
        if (read is MapAnswer { Map: { } current }) ForgetMapOfOtherCluster(attempt, current);
        long before = Map?.Revision ?? -1;
        if (error.IsError) Problem = error.Message;
        else if (read is not MapAnswer told) Problem = "its answer does not match the query";
        else Problem = (told.Map ?? Map) is { } map ? LearnMap(map) : "it reported no change, but this Clerk has no map yet";
        if (Problem is not null)
        {
            controller!.Locator.Denied(attempt.Replica, null, Problem, nowMs);
            return false;
        }

        _mapWanted = false;
        _mapOldAtMs = nowMs + _mapRefreshMs;
        bool isNews = Map!.Revision > before;
        if (isNews) _lastAttemptBeforeMap = clerk.LastAttempt;
        _askPauseMs = isNews ? _minBackOffMs : Math.Min(Math.Max(1, _askPauseMs) * 2, MaxAskPauseMs);
        _askAtMs = nowMs + _askPauseMs;
        return true;
    }

    /// <summary>
    /// Queries are linearizable, so a lower revision can only be the late answer to an earlier query. If a later query returns one, the
    /// cluster was replaced, for example by a restored one, and its revisions and epochs began again.
    /// </summary>
    private void ForgetMapOfOtherCluster(ClerkAttempt query, ShardMap answer)
    {
        if (Map is null || answer.Revision >= Map.Revision || query.Id <= _lastAttemptBeforeMap) return;
        Map = null;
        foreach (ShardState shard in shards) shard.MoveTo(shard.Group, epoch: 0);
    }

    private long SuspectsAtMs(ClerkAttempt query) => query.SentMs + _suspectAfterMs + clerk.ExtensionMs;

    private byte[] MapQueryPayload()
    {
        long known = Map?.Revision ?? -1;
        if (known != _mapQueryFor) _mapQuery = ControllerCodec.Encode(new MapQuery(known));
        _mapQueryFor = known;
        return _mapQuery;
    }

    /// <summary>Handles a map of all shards from the controller.</summary>
    /// <returns>Null, or the error message.</returns>
    private string? LearnMap(ShardMap map)
    {
        if (map.Shards.Length != shards.Length)
            return $"the cluster has {map.Shards.Length} shards, and {nameof(ClerkOptions)}.{nameof(ClerkOptions.Shards)} {shards.Length}";
        if (Map is not null && map.Revision < Map.Revision) return null;
        if (Map is null || map.Revision > Map.Revision)
        {
            Map = map;
            foreach (GroupPlace place in map.Groups) clerk.LearnGroup(place);
        }

        clerk.LearnOwners(map);
        return null;
    }
}
