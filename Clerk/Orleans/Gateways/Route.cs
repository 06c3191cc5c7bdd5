using System.Collections.Concurrent;
using Quorleans.GrainInterfaces;

namespace Quorleans.Clerk;

/// <summary>A route for calls to nodes: grain calls, or direct ones to the node in the same silo or over a link.</summary>
/// <param name="node">The node whose gateway it uses; null for the client's own connections, which may use any gateway.</param>
/// <param name="grains">Creates grain references.</param>
/// <param name="connections">Counts its interruptions; null inside a silo.</param>
/// <param name="home">The node in the same silo, or null.</param>
/// <param name="links">Direct connections; null if it has none.</param>
internal sealed class Route(string? node, IGrainFactory grains, ConnectionWatch? connections, IHomeNode? home = null, INodeLinks? links = null)
{
    private readonly ConcurrentDictionary<string, IRaftReplicaGrain> _replicas = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, INodeGrain> _nodes = new(StringComparer.Ordinal);

    /// <summary>The node whose gateway it uses, or null.</summary>
    public string? Node => node;

    /// <summary>Its interruptions.</summary>
    public ConnectionWatch? Connections => connections;

    /// <summary>The number of changes of its connections.</summary>
    public int Changes => connections?.Changes ?? 0;

    /// <summary>Submits a batch to a replica.</summary>
    /// <param name="attempt">The batch.</param>
    /// <param name="direct">The result of <see cref="DirectTo"/> for the node, if it is known.</param>
    public Task<SubmitReply> SubmitAsync(ClerkAttempt attempt, INodeLink? direct = null)
    {
        SubmitRequest request = new(incarnation: 0, attempt.IsQuery, attempt.Payload);
        direct ??= DirectTo(attempt.Node, attempt.Payload.Length);
        if (direct is not null) return direct.SubmitAsync(attempt.GroupName, request);
        return IsDown(attempt.Node) ? FailAsync<SubmitReply>(attempt.Node, attempt.Target) : Replica(attempt.Target).Submit(request);
    }

    /// <summary>Submits batches for several groups to a node.</summary>
    public Task<SubmitReplies> SubmitAsync(string name, SubmitRequests request) =>
        DirectTo(name, request.Batches.Sum(static batch => batch.Payload.Length)) is { } direct ? direct.SubmitAsync(request)
        : IsDown(name) ? FailAsync<SubmitReplies>(name, name) : NodeOf(name).Submit(request);

    /// <summary>Waits for an outcome that was not known when a node answered.</summary>
    public Task<SubmitReply> AwaitAsync(string name, long ticket) => DirectTo(name, 0) is { } direct ? direct.AwaitAsync(ticket) : NodeOf(name).Await(ticket);

    /// <summary>Asks a node for changes.</summary>
    public Task<WatchReply> WatchAsync(string name, long channel, int waitMs, byte[] request) =>
        HomeOf(name) is { } here ? here.WatchAsync(channel, waitMs, request)
        : IsDown(name) ? FailAsync<WatchReply>(name, name) : NodeOf(name).Watch(channel, waitMs, request);

    /// <summary>Returns the way to a node that needs no grain call; null if there is none now.</summary>
    /// <param name="name">The node.</param>
    /// <param name="bytes">The size of the request.</param>
    /// <remarks>Other nodes are called over this route when their own one is silent. So it must not use their links.</remarks>
    public INodeLink? DirectTo(string name, int bytes) => HomeOf(name) ?? (node is null || node == name ? links?.Find(name, bytes) : null);

    // The failure arrives on another thread, as that of a grain call does. The Clerk's next attempts would otherwise nest.
    private static async Task<T> FailAsync<T>(string name, string grain)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        throw NodeUnavailableException.NodeIsNotUp(name, grain);
    }

    // Orleans would fail the call with the same exception, and log it as an error.
    private bool IsDown(string name) => home?.IsUp(name) == false;

    private IHomeNode? HomeOf(string name) => home?.Name == name ? home : null;

    private IRaftReplicaGrain Replica(string address) =>
        _replicas.TryGetValue(address, out IRaftReplicaGrain? replica) ? replica : _replicas.GetOrAdd(address, grains.GetGrain<IRaftReplicaGrain>(address));

    private INodeGrain NodeOf(string name) =>
        _nodes.TryGetValue(name, out INodeGrain? grain) ? grain : _nodes.GetOrAdd(name, grains.GetGrain<INodeGrain>(name));
}
