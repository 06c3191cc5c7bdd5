using System.Collections.Concurrent;
using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Handoff;
using Quorleans.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Sharding;

/// <summary>
/// Applies the shard controller's newest map to this node. It creates replicas of new groups, deletes those of removed groups, and drives hand-offs
/// for the groups that this node leads. It polls the map, so no message is essential.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class ShardingService : IDisposable
{
    private static readonly TimeSpan RestAfterFailure = TimeSpan.FromMilliseconds(500), IdleRest = TimeSpan.FromMilliseconds(500), AskAgain = TimeSpan.FromSeconds(3);
    private readonly ConcurrentDictionary<string, GroupDriver> _drivers = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<GroupId, bool> _beginning = new();
    private readonly WriteDelays _delays;
    private readonly ClientStrain _strain = new();
    private readonly Lock _strainLock = new();
    private readonly BackgroundLoop _loop;
    private readonly NodeService _node;
    private readonly GroupCaller _caller;
    private readonly TimeProvider _time;
    private readonly ILogger<ShardingService> _logger;
    private readonly NodeReconciler _reconciler;
    private volatile ShardMap? _map;
    private long _askedAt, _batches;
    private long _controllersTimeMs;
    private uint _referrals;
    private volatile ControllerView? _view;

    /// <summary>Creates the service. It starts when the silo is active.</summary>
    /// <param name="node">The node that the silo hosts.</param>
    /// <param name="caller">Calls other nodes.</param>
    /// <param name="silos">Has the nodes that are up.</param>
    /// <param name="time">The clock.</param>
    /// <param name="logger">Receives errors.</param>
    public ShardingService(NodeService node, GroupCaller caller, SiloLocator silos, [FromKeyedServices(StoreClock.Key)] TimeProvider time, ILogger<ShardingService> logger)
    {
        (_node, _caller, _time, _logger) = (node, caller, time, logger);
        _delays = new WriteDelays(node.Shards);
        _loop = new("the update of the shard map", StepAsync, time, logger)
        {
            RetryPause = RestAfterFailure, SharesWakeUps = true, LogError = error => LogRoundFailed(logger, node.Node, error),
        };
        _reconciler = new NodeReconciler(new ControllerNode(node.Node, node.NodeId));
        // Any running node may host the controller: it may have moved away from all its initial nodes, which may no longer exist.
        Link = new ControllerLink(caller, () => [.. node.ControllerNodes.Union(_map?.Nodes.Select(static known => known.Name) ?? [], StringComparer.Ordinal).Union(silos.Nodes, StringComparer.Ordinal)]);
    }

    /// <summary>The node's connection to the controller.</summary>
    public ControllerLink Link { get; }

    /// <summary>The newest map known to this node, or null.</summary>
    public ShardMap? Map => _map;

    /// <summary>Whether all groups are active and no shard is moving.</summary>
    internal bool IsIdle =>
        _map is { } map && map.Groups.All(static place => place.Phase == GroupPhase.Active) && map.Gone.IsEmpty && !map.Shards.Any(static shard => shard.IsMoving);

    /// <summary>The newest map in the form that drivers of moves need, or null.</summary>
    internal ControllerView? View => _view;

    /// <summary>Continues a move to a group that this node leads, because its source has made progress.</summary>
    /// <param name="group">The destination's name.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="move">The move's id.</param>
    public void Poke(string group, int shard, long move)
    {
        if (_drivers.TryGetValue(group, out GroupDriver? driver)) driver.Poke(shard, move);
    }

    /// <inheritdoc/>
    /// <remarks>A host may be disposed without being stopped. This method then ends the service in the background.</remarks>
    public void Dispose() => _ = StopAsync();

    /// <summary>Starts the service when the silo is active.</summary>
    internal void Start(BackgroundLoops loops)
    {
        _node.DelayOfWrites = _delays.Of;
        _node.NodeOfShard = NodeOf;
        _node.LocalMapChanged = LookAgain;
        _node.OnClusterChange(WakeAll);
        _ = _loop.RunAsync(loops);
    }

    /// <summary>Stops the service before the node closes.</summary>
    internal async Task StopAsync()
    {
        _node.LocalMapChanged = null;
        await _loop.StopAsync().ConfigureAwait(false);
        foreach (string name in _drivers.Keys) await StopDrivingAsync(name).ConfigureAwait(false);
    }

    /// <summary>Reads the map immediately, because it has probably changed.</summary>
    internal void LookAgain() => _loop.Wake();

    /// <summary>Delays writes to a shard whose copy is slower than the writes.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="delayMs">The delay in milliseconds; 0 for none.</param>
    internal void Slow(string group, ShardId shard, int delayMs) => _delays.Set(group, shard, delayMs);

    /// <summary>The milliseconds for which copies should still spare this node's clients; 0 if they do not suffer.</summary>
    internal int MeasureStrain()
    {
        lock (_strainLock)
        {
            (long batches, double waitedMs) = _node.Submissions.Activity.Waited;
            return _strain.Sample((long)_time.GetElapsedTime(0).TotalMilliseconds, batches, waitedMs, isMoving: !IsIdle);
        }
    }

    /// <summary>Adds to the answer for a move's destination how long it should spare the clients of this node.</summary>
    internal async Task<SubmitReply> WithStrainAsync(Task<SubmitReply> pull)
    {
        SubmitReply reply = await pull.ConfigureAwait(false);
        return reply.Status != OutcomeStatus.Ok ? reply : new SubmitReply(reply.Status, reply.Result)
        {
            LeaderHint = reply.LeaderHint, LogTimeMs = reply.LogTimeMs, RetryAfterMs = MeasureStrain(),
        };
    }

    // Returns another node for each call, because a node may be down.
    private string? NodeOf(ShardId shard) =>
        _map is { } map && map.Find(map.Shards[shard.Value].Owner) is { Nodes.IsEmpty: false } owner ? owner.Nodes[(int)(Interlocked.Increment(ref _referrals) % (uint)owner.Nodes.Length)].Name : null;

    private async Task<TimeSpan> StepAsync(CancellationToken cancellationToken)
    {
        await RoundAsync(cancellationToken).ConfigureAwait(false);

        // Learns the usual duration of clients' batches before a move.
        MeasureStrain();
        if (!IsIdle) return TimeSpan.FromMilliseconds(_reconciler.PauseMs);

        // Without clients there is nothing to learn, and the local replicas report their changes.
        long before = _batches;
        (_batches, _) = _node.Submissions.Activity.Waited;
        return _batches == before && _node.Raft?.HasGroup(GroupNames.Controller) == true ? AskAgain : IdleRest;
    }

    private void WakeAll()
    {
        LookAgain();
        foreach ((_, GroupDriver driver) in _drivers) driver.LookAgain();
    }

    /// <summary>
    /// Finds the newest map. A query to the controller costs messages between all its nodes. An idle node with a replica of the controller therefore
    /// reads the map from that replica. It still sends a query now and then, in case the replica is disconnected.
    /// </summary>
    private async Task<(ShardMap Map, long TimeMs)?> FindMapAsync(CancellationToken cancellationToken)
    {
        if (IsIdle && _node.LocalMap?.Revision == _map!.Revision && _time.GetElapsedTime(_askedAt) < AskAgain - IdleRest)
            return (_map, _controllersTimeMs);
        (ShardMap Map, long TimeMs)? seen = await Link.GetMapAsync(_map, cancellationToken).ConfigureAwait(false);
        if (seen is not null) (_askedAt, _controllersTimeMs) = (_time.GetTimestamp(), seen.Value.TimeMs);
        return seen;
    }

    private async Task RoundAsync(CancellationToken cancellationToken)
    {
        if (_node.Raft is not { } raft || await FindMapAsync(cancellationToken).ConfigureAwait(false) is not { } seen) return;
        List<NodeEffect> effects = [];
        _reconciler.Learn(seen.Map, effects);
        if (_reconciler.Map is { } map && map != _map)
        {
            (_map, _view) = (map, map.ToView());
            foreach (GroupDriver driver in _drivers.Values) driver.LookAgain();
        }

        foreach (GroupPlace place in _reconciler.Places) _reconciler.Step(place, await FindAsync(raft, place).ConfigureAwait(false), effects);
        foreach (GroupId hosted in raft.Groups)
            if (GroupNames.TryParse(hosted.Name, out int gid)) _reconciler.Sweep(gid, hosted.Incarnation, effects);
        foreach (NodeEffect effect in effects) await CarryAsync(raft, effect, new LogTime(seen.TimeMs), cancellationToken).ConfigureAwait(false);
        foreach (string name in _drivers.Keys)
            if (!raft.HasGroup(name)) await StopDrivingAsync(name).ConfigureAwait(false);
    }

    private static async Task<HostedGroup> FindAsync(RaftNode raft, GroupPlace place)
    {
        string name = GroupNames.Of(place.Gid);
        ReplicaState? state = await raft.GetStateAsync(name).ConfigureAwait(false);
        bool isSettled = state is not null && !state.Membership.IsJoint && state.Membership.Index <= state.Commit;
        return new HostedGroup
        {
            Incarnation = state?.Group.Incarnation ?? 0, PastIncarnation = raft.FindPast(name)?.Incarnation ?? 0,
            Leads = state is { IsLeader: true }, Version = isSettled ? state!.Membership.Index.Value : 0,
            Nodes = isSettled ? [.. state!.Membership.Voters.Select(static voter => new ControllerNode(voter.Node, voter.NodeId))] : [],
        };
    }

    private async Task CarryAsync(RaftNode raft, NodeEffect effect, LogTime controllersTime, CancellationToken cancellationToken)
    {
        GroupPlace place = effect.Place;
        GroupId id = IdOf(place);
        switch (effect.Kind)
        {
            case NodeEffectKind.Report:
                await Link.ReportAsync(effect.Report!, cancellationToken).ConfigureAwait(false);
                break;
            case NodeEffectKind.Begin:
                // Not awaited: on a full disk the creation waits for space, which the deletion of another group may make.
                if (_beginning.TryAdd(id, true)) _ = BeginAsync(id, place, cancellationToken);
                break;
            case NodeEffectKind.Drive:
                GroupRef self = new(place.Gid, place.Incarnation);
                // The gid was removed and joined again between two polls. Stop the driver of the earlier incarnation.
                if (_drivers.TryGetValue(id.Name, out GroupDriver? other) && other.Self != self) await StopDrivingAsync(id.Name).ConfigureAwait(false);
                _drivers.GetOrAdd(id.Name, _ => new GroupDriver(self, raft, this, _caller, _node.Handoff, _time, _logger, _node.Shards));
                raft.RaiseTime(id.Name, controllersTime);
                break;
            default:
                await StopDrivingAsync(id.Name).ConfigureAwait(false);
                if (await raft.EndGroupAsync(id).ConfigureAwait(false)) await Link.ReportAsync(_reconciler.Cleaned(place), cancellationToken).ConfigureAwait(false);
                break;
        }
    }

    private async Task BeginAsync(GroupId id, GroupPlace place, CancellationToken stopping)
    {
        try
        {
            await _node.CreateGroupAsync(id, place.Nodes.Select(static node => (node.Name, node.NodeId))).ConfigureAwait(false);
            LookAgain();
        }
        catch (Exception) when (stopping.IsCancellationRequested)
        {
            // The next start creates the replica.
        }
        catch (Exception e)
        {
            LogRoundFailed(_logger, _node.Node, e);
            await Task.Delay(RestAfterFailure, _time, CancellationToken.None).ConfigureAwait(false);
        }
        finally
        {
            _beginning.TryRemove(id, out _);
        }
    }

    private async Task StopDrivingAsync(string name)
    {
        if (_drivers.TryRemove(name, out GroupDriver? driver)) await driver.DisposeAsync().ConfigureAwait(false);
    }

    private static GroupId IdOf(GroupPlace place) => new(GroupNames.Of(place.Gid), place.Incarnation);

    [LoggerMessage(20, LogLevel.Warning, "Node {Node} could not apply the shard controller's map; it will retry.")]
    private static partial void LogRoundFailed(ILogger logger, string node, Exception reason);
}
