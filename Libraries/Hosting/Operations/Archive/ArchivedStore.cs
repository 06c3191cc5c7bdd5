using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.Grains.Sharding;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Members;
using Quorleans.Raft.Node;

namespace Quorleans.Hosting;

/// <summary>Connects the archive's writer to a silo. The node that leads the group <c>members</c> writes.</summary>
internal sealed class ArchivedStore : IArchivedStore, IDisposable
{
    private const long MostSpoolBytes = 64 << 20;
    private const int LeastObjectBytes = 2 << 20;
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(3);
    private readonly NodeHost _host;
    private readonly NodeService _node;
    private readonly TimeProvider _time;
    private readonly OrleansClerk? _clerk;
    private readonly ControllerLink _controller;
    private readonly ArchivedNodes _nodes;
    private readonly Cutter _cutter;
    private readonly GroupCaller _groups;
    private Func<TailStatus[]>? _lastTails;
    private List<string[]> _lastVoters = [];

    public ArchivedStore(NodeHost host, IServiceProvider silo, TimeProvider time)
    {
        (_host, _node, _time) = (host, host.RequireService(), time);
        // The uploads need writes to the store. In the silo's Clerk, those would wait behind the writes that wait for the uploads.
        // A node without the setting only guards the tails, and needs no Clerk for that.
        _clerk = host.Plan.Archive is null
            ? null
            : StoreClients.CreateClerk(silo, host.Complete(silo.GetRequiredService<IOptions<ClerkOptions>>().Value));
        _controller = silo.GetRequiredService<ShardingService>().Link;
        _nodes = new ArchivedNodes(host, silo.GetRequiredService<IGrainFactory>(), time);
        (_cutter, _groups) = (new Cutter(_nodes), silo.GetRequiredService<GroupCaller>());
    }

    public string Node => _node.Node;

    public IReadOnlyList<string> Nodes => [.. _host.Peers.Configuration.Nodes.Select(static node => node.Name).DefaultIfEmpty(Node)];

    public ShardMap? Map { get; private set; }

    public bool HasSeveralGroups => Map is { } map && Cutter.GroupsOf(map).Count > 1;

    public (Guid Id, ShardFunction Shards, KeyValueLimits Limits) Cluster =>
        (_host.Description!.ClusterId, _node.Shards, _host.Description.Limits);

    public IClerk Clerk => SystemKeys.ForSystemKeys(_clerk!);

    public long SpoolBytes => Math.Min(MostSpoolBytes, _node.MemoryBudgetBytes / 4);

    // A node that becomes the writer takes these buffers within a second, before its caches can yield.
    public int ObjectBytes => (int)Math.Clamp(_node.MemoryBudgetBytes / 36, LeastObjectBytes, ArchiveObjects.MostObjectBytes);

    public bool HasStoppingSilos => _host.StopNotices.FindStopping().Length > 0;

    public bool MayHaveTails => _node.ClusterVersion >= ClusterFormats.Tails;

    public TailStatus[] Tails => (_lastTails ?? _node.Tails.Observe())();

    public long MostTailBytes => TailGuard.LimitOf(Tails, _node.Tails.MeasureFreeBytes(), _node.MemoryBudgetBytes);

    public void SlowWrites(IEnumerable<(int Gid, long RoomBytes)> rooms) => _node.Tails.Throttle.SetRooms(rooms);

    public void Dispose() => _clerk?.Dispose();

    /// <summary>Keeps <see cref="Tails"/> and the voters readable, before the node closes.</summary>
    public async Task PrepareToCloseAsync() => (_lastTails, _lastVoters) = (_node.Tails.Observe(), await _host.ListVotersAsync());

    // Orleans still lists a killed silo as active, so the nodes themselves are asked. Of two that stop together, at least one finds the
    // other closed, because each closes before it asks.
    public async Task<bool> HasEndedMajorityAsync()
    {
        string[] others = [.. _lastVoters.SelectMany(static voters => voters).Except([Node])];
        bool[] areOpen = await Task.WhenAll(others.Select(IsOpenAsync));
        return _lastVoters.Exists(voters => 2 * voters.Intersect(others.Where((_, i) => areOpen[i])).Count() <= voters.Length);
    }

    public async Task<bool> LeadsAsync() =>
        _node is { Problem: null, Raft: { } raft } && await raft.GetStateAsync(GroupNames.Members) is { IsLeader: true };

    public Task<ReadOnlyMemory<byte>> ReadChangesAsync(string node, byte[] request) => _nodes.ReadChangesAsync(node, request);

    public async Task<bool> SendAsync(TailCommand command, int? gid, CancellationToken cancellationToken)
    {
        if (await GetMapAsync(cancellationToken) is not { } map) return false;
        SubmitRequest request = new(incarnation: 0, isQuery: false, command.Encode());
        SubmitReply[] replies = await Task.WhenAll(
            from place in Cutter.GroupsOf(map)
            where place.Gid == (gid ?? place.Gid)
            select _groups.CallAsync(
                GroupNames.Of(place.Gid), [.. place.Nodes.Select(static node => node.Name)], request, cancellationToken));
        return replies.All(static reply => reply.Status == OutcomeStatus.Ok);
    }

    public async Task<(Cut? Cut, string? Problem)> TryCutAsync(CancellationToken cancellationToken)
    {
        ShardMap? map = await GetMapAsync(cancellationToken);
        Cut? cut = map is null ? null : await _cutter.TryCutAsync(map, mayHold: !_nodes.IsLeaving);
        return (cut, cut is not null ? null
            : _nodes.OldNode is { } old ? $"node {old} runs a program without an archive"
            : map is null ? "the shard controller does not answer" : _cutter.Problem);
    }

    public async IAsyncEnumerable<Change> ReadItemsAsync(Change after, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using StoreCapture capture = await _clerk!.CaptureAsync(cancellationToken);
        long capturedMs = _time.GetUtcNow().ToUnixTimeMilliseconds();
        for (int shard = after.Shard; shard < capture.Shards.Count; shard++)
        {
            long? clockMs = null;
            await foreach (ScanItem origin in capture.ScanShardAsync(shard, KeyRange.OfKey(ArchivedKeys.Tail), cancellationToken))
            {
                clockMs = TailOrigin.Read(origin.Value.Span).ClockMs;
                yield return new(shard, ChangeKind.Put, origin.Version, origin.Key, origin.Value, 0);
            }

            TimesToLive times = new();
            await foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) in capture.ReadAsync(shard, cancellationToken))
                if (!times.TryTake(key.Span, value.Span)) break;

            KeyRange rest = shard > after.Shard || after.Key.IsEmpty ? KeyRange.All : new KeyRange((byte[])[.. after.Key.Span, 0], default);
            await foreach (ScanItem item in capture.ScanShardAsync(shard, rest, cancellationToken))
            {
                long endMs = times.Take(item.Key.Span) is { } leftMs ? -(clockMs + leftMs) ?? capturedMs + leftMs : 0;
                yield return new(shard, ChangeKind.Put, item.Version, item.Key, item.Value, endMs);
            }
        }
    }

    private async Task<bool> IsOpenAsync(string name)
    {
        if (_host.Peers.TryFind(name) is not { Peer: > 0 } node) return false;
        try
        {
            await _host.Peers.SendAsync(node, HttpMethod.Post, PeerProtocol.TableQuery, MembersCodec.ReadNodes(), AnswerTimeout, default);
            return true;
        }
        catch (PeerException e)
        {
            // These come from a follower, and from a node without that group. A closed node says that it is starting.
            return e.Code is nameof(OutcomeStatus.NotLeader) or nameof(OutcomeStatus.Unavailable);
        }
    }

    // From the own replica of the shard controller, if there is one.
    private async Task<ShardMap?> GetMapAsync(CancellationToken cancellationToken)
    {
        if (_node is { LocalMap: { } local, Raft: { } raft } && await raft.GetStateAsync(GroupNames.Controller) is { IsMember: true })
            return Map = local;
        return Map = (await _controller.GetMapAsync(Map, cancellationToken))?.Map ?? Map;
    }
}
