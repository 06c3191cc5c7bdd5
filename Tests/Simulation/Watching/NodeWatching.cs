using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Simulation;

/// <summary>Answers watches between the start and the stop of a simulated node, as <c>NodeWatches</c> does in a real one. All decisions are those of the real <see cref="WatchDesk"/>.</summary>
internal sealed class NodeWatching
{
    private const long LookUs = 200_000;
    private static readonly byte[] NoReads = [KeyValueCodec.ReadBatch, KeyValueCodec.FirstVersion, 0];
    private readonly ShardedCluster _cluster;
    private readonly SimulatedNode _node;
    private readonly WatchDesk _desk;
    private readonly Dictionary<long, WaitingRequest> _channels = [];
    private readonly Dictionary<GroupRef, Place> _places = [];
    private int _turn;
    private bool _isTimed;
    private bool _isDue;

    internal NodeWatching(ShardedCluster cluster, SimulatedNode node, long windowBytes)
    {
        (_cluster, _node, Life) = (cluster, node, node.Life);
        _desk = new WatchDesk(cluster.Options.Shards.ShardCount, windowBytes) { FindNode = FindNode };
    }

    internal int Life { get; }

    internal void Take(StoreChanges changes)
    {
        _desk.Take(changes);
        if (_desk.Due.Count == 0 || _isDue) return;
        _isDue = true;
        _node.After(World.StepUs, EndDue);
    }

    /// <summary>Answers a request; with null if the node cannot.</summary>
    internal async Task AskAsync(WatchPoll poll, Action<byte[]?> answer)
    {
        if (_node.Raft is not { } raft) return;
        if (ChangesRequest.Read(poll.Request, _cluster.Options.Shards.ShardCount, out ChangesRequest? request) is { IsError: true } error) throw new InvalidOperationException(error.Message);
        try
        {
            await LookAsync(raft).ConfigureAwait(false);
            List<ShardHeads> heads = await ReadHeadsAsync(raft, request!).ConfigureAwait(false);
            if (heads.Exists(static head => head.State is { IsPartial: true })) await _node.LeaveLoopAsync().ConfigureAwait(false);
            if (_node.Life != Life) return;
            byte[]? known = _desk.Answer(request!, heads);
            foreach (ShardHeads head in heads) head.Release();
            if (known is not null)
            {
                answer(known);
                return;
            }
        }
        catch (RaftRefusedException)
        {
            answer(null);
            return;
        }

        if (_channels.Remove(poll.Channel, out WaitingRequest? earlier)) End(earlier);
        WaitingRequest wait = _desk.Wait(request!);
        if (wait.Tag is List<Action<byte[]?>> others) others.Add(answer);
        else wait.Tag = new List<Action<byte[]?>> { answer };
        _channels[poll.Channel] = wait;
        _node.After(_node.Elapsing(poll.WaitMs * 1000L), () => End(wait));
        if (_isTimed) return;
        _isTimed = true;
        _node.After(LookUs, () => _ = LookAgainAsync());
    }

    /// <summary>Answers the archive at once.</summary>
    internal async Task<byte[]?> ReadAsync(byte[] payload)
    {
        if (_node.Raft is not { } raft) return null;
        ChangesRequest.Read(payload, _cluster.Options.Shards.ShardCount, out ChangesRequest? request);
        request!.WantsLifetimes = true;
        await LookAsync(raft).ConfigureAwait(false);
        return _desk.Answer(request, [], isFinal: true);
    }

    private void EndDue()
    {
        _isDue = false;
        foreach (WaitingRequest wait in _desk.Due.ToArray()) End(wait);
        _desk.Due.Clear();
    }

    private void End(WaitingRequest wait)
    {
        if (wait.Tag is not List<Action<byte[]?>> callers) return;
        wait.Tag = null;
        byte[] answer = _desk.End(wait);
        foreach (Action<byte[]?> caller in callers) caller(answer);
    }

    private async Task LookAgainAsync()
    {
        try
        {
            if (_node.Raft is { } raft) await LookAsync(raft).ConfigureAwait(false);
        }
        catch (RaftRefusedException)
        {
            // It is looked at again.
        }

        if (_node.Life != Life) return;
        _isTimed = _desk.Waiting > 0;
        if (_isTimed) _node.After(LookUs, () => _ = LookAgainAsync());
    }

    private async Task LookAsync(RaftNode raft)
    {
        HashSet<GroupRef> gone = [.. _places.Keys];
        foreach (GroupId group in raft.Groups.ToArray())
        {
            if (!GroupNames.TryParse(group.Name, out int gid)) continue;
            GroupRef self = new(gid, group.Incarnation);
            ReplicaState? state = await raft.GetStateAsync(group.Name).ConfigureAwait(false);
            bool isSound = state is { Failure: null, IsMember: true };
            _places[self] = new Place(isSound && state!.Role == RaftRole.Leader, isSound ? state!.Leader : null);
            gone.Remove(self);
        }

        foreach (GroupRef group in gone) _places[group] = default;
        foreach ((GroupRef group, Place place) in _places) _desk.SetLeader(group, place.Leads, place.Leader);
        foreach (GroupRef group in gone) _places.Remove(group);
        EndDue();
    }

    private async Task<List<ShardHeads>> ReadHeadsAsync(RaftNode raft, ChangesRequest request)
    {
        SortedDictionary<string, (GroupRef Group, bool WithState)> needed = new(StringComparer.Ordinal);
        foreach (ShardPosition position in request.Positions)
        {
            if (position.Kind == PositionKind.After) continue;
            GroupRef owner = _desk.OwnerOf(position.Shard);
            foreach ((GroupRef group, Place place) in _places)
            {
                if ((!owner.IsNone && owner != group) || !(place.Leads || (position.AnyReplica && place.Leader is not null))) continue;
                string name = GroupNames.Of(group.Gid);
                needed[name] = (group, needed.GetValueOrDefault(name).WithState || position.Kind == PositionKind.State);
            }
        }

        List<ShardHeads> heads = [];
        foreach ((string name, (GroupRef group, bool withState)) in needed)
        {
            Outcome outcome = await raft.QueryAsync(name, group.Incarnation, NoReads, onFollower: true, isUrgent: true).ConfigureAwait(false);
            if (outcome.Status != OutcomeStatus.Ok) continue;
            heads.Add(await raft.LookAsync(name, (machine, _, _) => ((KeyValueStateMachine)((IWrappedMachine)machine).Inner).ReadHeads(withState)).ConfigureAwait(false));
        }

        return heads;
    }

    private string? FindNode(ShardId shard)
    {
        if (_cluster.ShardingOf(_node)?.Map is not { } map || map.Find(map.Shards[shard.Value].Owner) is not { Nodes.IsEmpty: false } owner) return null;
        return owner.Nodes[_turn++ % owner.Nodes.Length].Name;
    }

    private readonly record struct Place(bool Leads, string? Leader);
}
