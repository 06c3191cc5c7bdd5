using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.Grains.Raft;
using Quorleans.Grains.Sharding;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>Connects the archive's writer to a silo. The node that leads the group <c>members</c> writes.</summary>
internal sealed class ArchivedStore : IArchivedStore
{
    private const long MostSpoolBytes = 64 << 20;
    private readonly NodeHost _host;
    private readonly NodeService _node;
    private readonly TimeProvider _time;
    private readonly OrleansClerk _clerk;
    private readonly ControllerLink _controller;
    private readonly ArchivedNodes _nodes;
    private readonly Cutter _cutter;
    private ShardMap? _map;

    public ArchivedStore(NodeHost host, IServiceProvider silo, TimeProvider time)
    {
        (_host, _node, _time) = (host, host.RequireService(), time);
        (_clerk, _controller) = (silo.GetRequiredService<OrleansClerk>(), silo.GetRequiredService<ShardingService>().Link);
        _nodes = new ArchivedNodes(host, silo.GetRequiredService<IGrainFactory>(), time);
        _cutter = new Cutter(_nodes);
    }

    public string Node => _node.Node;

    public IReadOnlyList<string> Nodes => [.. _host.Peers.Configuration.Nodes.Select(static node => node.Name).DefaultIfEmpty(Node)];

    public (Guid Id, ShardFunction Shards, KeyValueLimits Limits) Cluster =>
        (_host.Description!.ClusterId, _node.Shards, _host.Description.Limits);

    public IClerk Clerk => SystemKeys.ForSystemKeys(_clerk);

    public long SpoolBytes => Math.Min(MostSpoolBytes, _node.MemoryBudgetBytes / 4);

    public bool HasStoppingSilos => _host.StopNotices.FindStopping().Length > 0;

    public async Task<bool> LeadsAsync() =>
        _node is { Problem: null, Raft: { } raft } && await raft.GetStateAsync(GroupNames.Members) is { IsLeader: true };

    public Task<byte[]?> ReadChangesAsync(string node, byte[] request) => _nodes.ReadChangesAsync(node, request);

    public void Report(byte[] positions)
    {
        foreach (string node in Nodes) _nodes.ReportAsync(node, positions).Ignore();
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
        await using StoreCapture capture = await _clerk.CaptureAsync(cancellationToken);
        long capturedMs = _time.GetUtcNow().ToUnixTimeMilliseconds();
        for (int shard = after.Shard; shard < capture.Shards.Count; shard++)
        {
            TimesToLive times = new();
            await foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) in capture.ReadAsync(shard, cancellationToken))
                if (!times.TryTake(key.Span, value.Span)) break;

            KeyRange rest = shard > after.Shard || after.Key.IsEmpty ? KeyRange.All : new KeyRange((byte[])[.. after.Key.Span, 0], default);
            await foreach (ScanItem item in capture.ScanShardAsync(shard, rest, cancellationToken))
                yield return new(shard, ChangeKind.Put, item.Version, item.Key, item.Value, capturedMs + times.Take(item.Key.Span) ?? 0);
        }
    }

    // From the own replica of the shard controller, if there is one.
    private async Task<ShardMap?> GetMapAsync(CancellationToken cancellationToken)
    {
        if (_node is { LocalMap: { } local, Raft: { } raft } && await raft.GetStateAsync(GroupNames.Controller) is { IsMember: true })
            return local;
        return _map = (await _controller.GetMapAsync(_map, cancellationToken))?.Map ?? _map;
    }
}
