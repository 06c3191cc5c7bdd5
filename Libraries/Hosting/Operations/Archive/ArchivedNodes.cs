using System.Collections.Concurrent;
using System.Text.Json;
using Quorleans.Archive;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>The archive's calls to the cluster's nodes. It calls its own node without a grain. Thread-safe.</summary>
/// <param name="host">The own node.</param>
/// <param name="grains">Reaches the other nodes.</param>
/// <param name="time">The clock.</param>
internal sealed class ArchivedNodes(NodeHost host, IGrainFactory grains, TimeProvider time) : IGroupCuts
{
    private static readonly TimeSpan CutTimeout = TimeSpan.FromSeconds(1), ChangesTimeout = TimeSpan.FromSeconds(5);
    private readonly CutLeaders _leaders = new(host.RequireService().Node, time);
    private readonly ConcurrentDictionary<string, bool> _serves = new();

    /// <summary>Whether the silo stops, and so can make no grain calls.</summary>
    public bool IsLeaving => host.Members.IsLeaving;

    /// <summary>A node whose program is too old for the archive; null if none was met.</summary>
    public string? OldNode => _serves.FirstOrDefault(static node => !node.Value).Key;

    private NodeService Own => host.RequireService();

    /// <summary>Answers a request for changes on a node.</summary>
    /// <returns>The encoded answer; empty if there is none.</returns>
    public static async Task<ReadOnlyMemory<byte>> AnswerAsync(NodeService node, byte[] request) =>
        TailRequest.Read(request, node.Shards.ShardCount) is { } tails
            ? await node.Tails.ReadAsync(tails).ConfigureAwait(false)
            : await node.Watches.ReadAsync(request).ConfigureAwait(false);

    /// <inheritdoc cref="IArchivedStore.ReadChangesAsync"/>
    public Task<ReadOnlyMemory<byte>> ReadChangesAsync(string node, byte[] request) => CallAsync<ReadOnlyMemory<byte>>(
        node, ChangesTimeout, () => AnswerAsync(Own, request), async grain => (await grain.ReadChanges(request)).Value,
        async peer => await PostAsync(peer, PeerProtocol.ChangesPath, request));

    /// <inheritdoc/>
    public async Task<GroupCut?> ReadAsync(GroupPlace group, long hold)
    {
        string name = GroupNames.Of(group.Gid);
        if (hold != 0) return await ReadAtAsync(_leaders.Of(group), name, hold);
        if (Own.Raft is { } raft && await raft.GetStateAsync(name) is { IsMember: true, Leader: { } known })
            _leaders.Set(group, IsLeaving ? Own.Node : known);
        return await _leaders.AskAsync(group, node => ReadAtAsync(new(node), name, hold: 0));
    }

    /// <inheritdoc/>
    public Task<long> HoldAsync(GroupPlace group, int holdMs)
    {
        string name = GroupNames.Of(group.Gid);
        return _leaders.HoldAsync(group, route => CallAsync<HoldReply>(
            route.Node, CutTimeout, async () => await Own.Captures.HoldWritesAsync(name, holdMs),
            async grain => await (route.Leader is { } leader ? grain.RelayHold(leader, name, holdMs) : grain.Hold(name, holdMs))));
    }

    private Task<GroupCut?> ReadAtAsync(CutRoute route, string group, long hold) => CallAsync(
        route.Node, CutLeaders.Timeout, () => Own.Captures.CutAsync(group, hold),
        async grain => JsonSerializer.Deserialize<GroupCut>(
            await (route.Leader is { } leader ? grain.RelayCut(leader, group, hold) : grain.Cut(group, hold)), OwnJson.Web),
        hold != 0 ? null : async peer => JsonSerializer.Deserialize<GroupCut>(
            await PostAsync(peer, PeerProtocol.CutPath, JsonSerializer.SerializeToUtf8Bytes(group, OwnJson.Web)), PeerProtocol.Json));

    private async Task<byte[]> PostAsync(ConfiguredNode node, string path, byte[] body) =>
        (await host.Peers.SendAsync(node, HttpMethod.Post, path, body, CutTimeout, CancellationToken.None)).Bytes;

    private async Task<T?> CallAsync<T>(
        string node, TimeSpan timeout, Func<Task<T?>> own, Func<IArchiveGrain, Task<T?>> other, Func<ConfiguredNode, Task<T?>>? peer = null)
    {
        try
        {
            if (node == Own.Node) return await own().WaitAsync(timeout, time);
            // The last restore point also needs the groups that have no replica here. Their nodes serve on until this one is done.
            if (IsLeaving && peer is not null && host.Peers.TryFind(node) is { Peer: > 0 } known) return await peer(known);
            // Orleans logs a call to a silo that is down, or that lacks the grain, as an error.
            if (IsLeaving || !host.IsUp(node))
            {
                _serves.TryRemove(node, out _);
                return default;
            }

            if (!_serves.GetValueOrDefault(node))
                _serves[node] = (await grains.GetGrain<INodeGrain>(node).GetDetails().WaitAsync(timeout, time)).ServesArchive;
            return _serves.GetValueOrDefault(node) ? await other(grains.GetGrain<IArchiveGrain>(node)).WaitAsync(timeout, time) : default;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The caller asks another node, or takes the cut later.
            return default;
        }
    }
}
