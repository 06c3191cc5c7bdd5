using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// Queries to the shard controller: with the first operation, when the map is old, and when a shard's group is unknown. At most one query is in flight to
/// each replica. Without an answer the Clerk uses hints and the map that it has.
/// </summary>
public sealed partial class ClerkCore
{
    // The maximum pause between two queries while the answers contain nothing new.
    private const int MaxAskPauseMs = 1_000;

    private byte[] _mapQuery = [];
    private long _mapQueryFor = -2;
    private long _lastAttemptBeforeMap;
    private bool _mapWanted;
    private int _askPauseMs;
    private long _askAtMs = long.MinValue;
    private long _mapOldAtMs = long.MinValue;
    private string? _mapProblem;

    // With the default timeout, from half a second to four seconds.
    private const int MaxProbeDoublings = 3;

    /// <summary>The number of the newest configuration received from the controller; -1 before the first.</summary>
    public long ConfigurationNumber => _map?.Number ?? -1;

    private bool UsesController => _controller is not null && Outstanding > 0;

    /// <summary>Requests a new map, because the group of a shard or its leader is unknown.</summary>
    private void RequestMap()
    {
        if (_controller is not null) _mapWanted = true;
    }

    /// <summary>Requests a new map if a group has no leader: the group may have been removed or moved.</summary>
    private void RequestMapFor(GroupState group, long nowMs)
    {
        if (group.Locator.Leader is not null) return;
        if (group.LeaderlessMs == long.MaxValue) group.LeaderlessMs = nowMs;
        if (nowMs - group.LeaderlessMs < _suspectAfterMs) return;
        group.LeaderlessMs = nowMs;
        RequestMap();
    }

    private void AskController(long nowMs)
    {
        if (!UsesController) return;
        if (nowMs >= _mapOldAtMs || _noGroup.HasWork) _mapWanted = true;
        if (!_mapWanted || nowMs < _askAtMs) return;
        GroupState group = _controller!;
        LeaderLocator locator = group.Locator;
        if (locator.Leader is { Probe: { } asked } && asked.SentMs + _suspectAfterMs <= nowMs) locator.Forget(nowMs);
        if (locator.Leader is { } leader)
        {
            if (leader.Probe is null) Ask(group, leader, AttemptKind.Map, MapQueryPayload(), nowMs);
        }
        else
        {
            if (locator.ProbeAtMs <= nowMs && _options.LiveNodes is { } live) locator.AddNodes(live());
            AskReplicas(group, AttemptKind.Map, MapQueryPayload(), nowMs);
        }
    }

    private void AskReplicas(GroupState group, AttemptKind kind, byte[] payload, long nowMs)
    {
        LeaderLocator locator = group.Locator;
        foreach (Replica replica in locator.Replicas)
        {
            if (replica.Probe is not { } probe || probe.SentMs + ProbeTimeoutMs(replica) > nowMs) continue;
            replica.Probe = null;
            replica.Unanswered++;
        }

        while (locator.ProbeAtMs <= nowMs && locator.NextToProbe(nowMs, _random.NextDouble()) is { } replica)
            Ask(group, replica, kind, payload, nowMs);
    }

    // An overloaded node answers late. If thousands of clients repeated their probes before it can answer, the node would only handle probes.
    private long ProbeTimeoutMs(Replica replica) => (long)_probeTimeoutMs << Math.Min(replica.Unanswered, MaxProbeDoublings);

    private void Ask(GroupState group, Replica replica, AttemptKind kind, byte[] payload, long nowMs)
    {
        ClerkAttempt question = new(++_lastAttempt, kind, group, replica, payload, [], nowMs);
        replica.Probe = question;
        Effects.Sends.Add(question);
    }

    private long NextControllerTime()
    {
        if (!UsesController) return long.MaxValue;
        if (!_mapWanted) return _mapOldAtMs;
        LeaderLocator locator = _controller!.Locator;
        if (locator.Leader is not { } leader) return Math.Max(_askAtMs, locator.ProbeAtMs);
        return leader.Probe is { } asked ? asked.SentMs + _suspectAfterMs : _askAtMs;
    }

    /// <summary>Handles an answer of the controller.</summary>
    /// <returns>Whether it was valid.</returns>
    private bool ReadMap(ClerkAttempt attempt, ReadOnlyMemory<byte> answer, long nowMs)
    {
        ValidationError error = ControllerCodec.TryRead(answer.Span, out ControllerAnswer? read);
        if (read is MapAnswer { Map: { } current }) ForgetMapOfOtherCluster(attempt, current);
        long before = _map?.Revision ?? -1;
        if (error.IsError) _mapProblem = error.Message;
        else if (read is not MapAnswer told) _mapProblem = "its answer does not match the query";
        else _mapProblem = (told.Map ?? _map) is { } map ? LearnMap(map) : "it reported no change, but this Clerk has no map yet";
        if (_mapProblem is not null)
        {
            _controller!.Locator.Denied(attempt.Replica, null, _mapProblem, nowMs);
            return false;
        }

        _mapWanted = false;
        _mapOldAtMs = nowMs + _mapRefreshMs;
        bool isNews = _map!.Revision > before;
        if (isNews) _lastAttemptBeforeMap = _lastAttempt;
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
        if (_map is null || answer.Revision >= _map.Revision || query.Id <= _lastAttemptBeforeMap) return;
        _map = null;
        foreach (ShardState shard in _shards) shard.MoveTo(shard.Group, epoch: 0);
    }

    private byte[] MapQueryPayload()
    {
        long known = _map?.Revision ?? -1;
        if (known != _mapQueryFor) _mapQuery = ControllerCodec.Encode(new MapQuery(known));
        _mapQueryFor = known;
        return _mapQuery;
    }
}
