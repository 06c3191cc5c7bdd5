using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// Finds the group that serves a shard. A replica's hint counts if its epoch is higher than the known one. The controller's map lags
/// behind the groups' logs. It counts in addition when the known group refuses repeatedly, or no longer exists.
/// </summary>
public sealed partial class ClerkCore
{
    // After this many refusals the controller's map is more reliable than the hint that led to the group.
    private const int DoubtAfterRefusals = 4;

    private bool _mustReroute;

    private static int GidOf(string group) =>
        GroupNames.TryParse(group, out int gid) ? gid : -1;

    private GroupState NewGroup(int gid, string name, IReadOnlyList<string> nodes) =>
        new(gid, name, NewLocator(name, nodes), NewLane(AttemptKind.Write), NewLane(AttemptKind.Read));

    private Lane NewLane(AttemptKind kind) =>
        new(kind, new Backlog(_timeoutMs, (long)_options.MaxBatchesInFlight * _options.MaxBatchBytes));

    private LeaderLocator NewLocator(string group, IReadOnlyList<string> nodes) =>
        new(group, nodes, _minBackOffMs, _maxBackOffMs, (int)(_random.Next() >> 40));

    private GroupState? FindGroup(int gid)
    {
        foreach (GroupState group in _groups)
            if (group.Gid == gid) return group;
        return null;
    }

    private GroupState AddGroup(int gid, IReadOnlyList<string> nodes)
    {
        GroupState group = NewGroup(gid, GroupNames.Of(gid), nodes);
        _groups.Add(group);
        return group;
    }

    private static GroupState GroupOf(ClerkOperation operation) => operation.Shard?.Group ?? ((ScanPart)operation).Group;

    private static Lane LaneOf(ClerkOperation operation)
    {
        GroupState group = GroupOf(operation);
        return operation.IsRead ? group.Reads : group.Writes;
    }

    private static void Enqueue(ClerkOperation operation)
    {
        operation.State = OperationState.Queued;
        operation.Lane = LaneOf(operation);

        // Large writes may wait for the archive, so its writer must not wait behind them.
        bool isOfArchive = operation.Key.Span.StartsWith("$archive/"u8);
        operation.Alone |= isOfArchive;
        if (isOfArchive) operation.Lane.Queue.Return(operation);
        else operation.Lane.Queue.Enqueue(operation);
    }

    private static void Return(ClerkOperation operation)
    {
        operation.State = OperationState.Queued;
        operation.Lane = LaneOf(operation);
        operation.Lane.Queue.Return(operation);
    }

    internal void ParkUntil(ClerkOperation operation, long timeMs)
    {
        operation.NotBeforeMs = timeMs;
        operation.State = OperationState.Parked;
        _parked.Add(operation);
    }

    /// <summary>Handles a replica's hint about the owner of a shard.</summary>
    private void LearnHint(ShardState shard, OwnerHint? hint)
    {
        if (hint is not { Group: > 0 and <= int.MaxValue } owner || owner.Epoch <= shard.Epoch) return;
        GroupState? group = FindGroup((int)owner.Group);
        if (group is null)
        {
            // Its nodes are unknown until the controller names them. Try the usual ones: any replica names the leader.
            group = AddGroup((int)owner.Group, _options.Nodes);
            _maps.RequestMap();
        }

        MoveTo(shard, group, owner.Epoch);
    }

    /// <summary>Takes the owners of shards from the controller's map, and forgets groups that no longer exist.</summary>
    internal void LearnOwners(ShardMap map)
    {
        for (int i = 0; i < _shards.Length; i++)
        {
            ShardState shard = _shards[i];
            ShardPlace place = map.Shards[i];
            bool isNews = place.Epoch > shard.Epoch || (place.Epoch == shard.Epoch && place.Owner != shard.Group.Gid);
            bool isDoubtful = shard.Refusals >= DoubtAfterRefusals || (shard.Group != _noGroup && map.Find(shard.Group.Gid) is null);
            if (!isNews && !isDoubtful) continue;
            GroupState owner = FindGroup(place.Owner) ?? _noGroup;
            if (owner != shard.Group) MoveTo(shard, owner, place.Epoch);
        }

        for (int i = _groups.Count - 1; i >= 0; i--)
        {
            GroupState group = _groups[i];
            if (map.Find(group.Gid) is null && !group.HasWork && !ServesAny(group)) _groups.RemoveAt(i);
        }
    }

    internal void LearnGroup(GroupPlace place)
    {
        if (place.Nodes.IsEmpty) return;
        string[] nodes = new string[place.Nodes.Length];
        for (int i = 0; i < nodes.Length; i++) nodes[i] = place.Nodes[i].Name;
        GroupState group = FindGroup(place.Gid) ?? AddGroup(place.Gid, nodes);
        if (group.Incarnation == place.Incarnation) group.Locator.SetNodes(nodes);
        else if (group.Incarnation == 0) group.Adopt(place.Incarnation, nodes);
        else group.BeginAnew(place.Incarnation, NewLocator(group.Name, nodes), LastAttempt);
    }

    private bool ServesAny(GroupState group)
    {
        foreach (ShardState shard in _shards)
            if (shard.Group == group) return true;
        return false;
    }

    private void MoveTo(ShardState shard, GroupState group, long epoch)
    {
        if (shard.Group != group)
        {
            shard.Group.LostShards = true;
            _mustReroute = true;
        }

        shard.MoveTo(group, epoch);
    }

    /// <summary>Moves operations that wait for a group to the new owners of its shards. Attempts in flight are handled when they are answered.</summary>
    private void Reroute(long nowMs)
    {
        _mustReroute = false;
        foreach (GroupState group in _groups) Reroute(group, nowMs);
        Reroute(_noGroup, nowMs);
    }

    private void Reroute(GroupState group, long nowMs)
    {
        if (!group.LostShards) return;
        group.LostShards = false;
        Reroute(group, group.Writes.Queue, nowMs);
        Reroute(group, group.Reads.Queue, nowMs);
    }

    private void Reroute(GroupState group, OperationQueue queue, long nowMs)
    {
        for (ClerkOperation? operation = queue.Head; operation is not null;)
        {
            ClerkOperation? next = operation.QueueNext;
            if (operation is ScanPart part)
            {
                if (IsOutdated(part)) Dissolve(part, nowMs);
            }
            else if (operation.Shard!.Group != group)
            {
                queue.Remove(operation);
                Enqueue(operation);
            }

            operation = next;
        }
    }
}
