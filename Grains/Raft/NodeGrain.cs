using System.ComponentModel;
using Orleans.Dashboard;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;

namespace Quorleans.Grains.Raft;

/// <summary>
/// The address of a node. It forwards every call to the <see cref="NodeService"/>, and has no state, like <see cref="RaftReplicaGrain"/>.
/// </summary>
/// <param name="service">This silo's node.</param>
/// <param name="silos">Finds the silos of nodes.</param>
/// <param name="silo">This silo.</param>
[NodePlacement]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NodeGrain(NodeService service, SiloLocator silos, ILocalSiloDetails silo) : NodeBoundGrain(silos, silo), INodeGrain
{
    /// <summary>The entry of the request context with a client's user and password.</summary>
    internal const string UserEntry = "quorleans-user";

    private static string? User => NameOf(RequestContext.Get(UserEntry) as string);

    /// <summary>The user's name in <c>NAME:PASSWORD</c>.</summary>
    internal static string? NameOf(string? credentials) => credentials?.Split(':')[0];

    /// <inheritdoc/>
    public Task<RaftFrames> AppendEntries(RaftFrames request) => service.HandleBatchAsync(request);

    /// <inheritdoc/>
    [NoProfiling]
    public Task<SubmitReplies> Submit(SubmitRequests request) => service.SubmitBatchesAsync(request, User);

    /// <inheritdoc/>
    [NoProfiling]
    public Task<SubmitReply> Await(long ticket) => service.LateReplies.TakeAsync(ticket, User);

    /// <inheritdoc/>
    [NoProfiling]
    public Task<WatchReply> Watch(long channel, int waitMs, byte[] request) => service.WatchAsync(channel, waitMs, request);

    /// <inheritdoc/>
    [NoProfiling]
    public Task<NodeDetails> GetDetails() => service.DescribeNodeAsync();
}
