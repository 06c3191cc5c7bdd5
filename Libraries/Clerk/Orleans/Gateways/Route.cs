using System.Collections.Concurrent;
using Quorleans.GrainInterfaces;

namespace Quorleans.Clerk;

/// <summary>A route for calls to nodes: grain calls, direct connections, or calls to the node in the same silo.</summary>
/// <param name="node">The node whose gateway it uses; null for the client's own connections, which may use any gateway.</param>
/// <param name="grains">Creates grain references.</param>
/// <param name="connections">Counts its interruptions; null inside a silo.</param>
/// <param name="home">The node in the same silo, or null.</param>
/// <param name="links">Direct connections; null if it has none.</param>
internal sealed class Route(string? node, IGrainFactory grains, ConnectionWatch? connections, IHomeNode? home = null, INodeLinks? links = null)
{
    private readonly ConcurrentDictionary<string, GrainCalls> _nodes = new(StringComparer.Ordinal);

    /// <summary>The node whose gateway it uses, or null.</summary>
    public string? Node => node;

    /// <summary>Its interruptions.</summary>
    public ConnectionWatch? Connections => connections;

    /// <summary>The number of changes of its connections.</summary>
    public int Changes => connections?.Changes ?? 0;

    /// <summary>Creates the request for an attempt. No operation joins it later, so the witness is newer than each of its reads.</summary>
    public SubmitRequest RequestFor(ClerkAttempt attempt) =>
        new(incarnation: 0, attempt.IsQuery, attempt.Payload) { Witness = attempt.IsQuery ? home?.WitnessOf(attempt.GroupName) : null };

    /// <summary>Asks a node for changes.</summary>
    public Task<WatchReply> WatchAsync(string name, long channel, int waitMs, byte[] request) =>
        HomeOf(name) is { } here ? here.WatchAsync(channel, waitMs, request) : GrainCallsTo(name).WatchAsync(channel, waitMs, request);

    /// <summary>Returns what carries a request to a node: the node in this silo, else a direct connection, else grain calls.</summary>
    /// <param name="name">The node.</param>
    /// <param name="bytes">The size of the request.</param>
    public INodeLink To(string name, int bytes) => DirectTo(name, bytes) ?? GrainCallsTo(name);

    /// <summary>Returns the node in this silo, or a direct connection; null if the request needs a grain call.</summary>
    /// <param name="name">The node.</param>
    /// <param name="bytes">The size of the request.</param>
    /// <remarks>Other nodes are called over this route when their own one is silent. So it must not use their direct connections.</remarks>
    public INodeLink? DirectTo(string name, int bytes) => HomeOf(name) ?? (node is null || node == name ? links?.Find(name, bytes) : null);

    private IHomeNode? HomeOf(string name) => home?.Name == name ? home : null;

    private GrainCalls GrainCallsTo(string name) =>
        _nodes.TryGetValue(name, out GrainCalls? calls) ? calls : _nodes.GetOrAdd(name, new GrainCalls(grains, name, home));
}
