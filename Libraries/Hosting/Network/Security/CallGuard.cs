using System.Collections.Concurrent;
using System.Reflection;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.MapReduce.Jobs;
using Quorleans.Raft.Node;

namespace Quorleans.Hosting;

/// <summary>Checks the role of the user behind each grain call that comes from a client. Calls between nodes have the nodes' secret.</summary>
/// <param name="users">The users.</param>
internal sealed class CallGuard(Authenticator users) : IIncomingGrainCallFilter
{
    /// <summary>The entries of the request context.</summary>
    public const string UserEntry = NodeGrain.UserEntry, NodeEntry = "quorleans-node";

    // No user has this role: only a node may call.
    internal const UserRole Node = (UserRole)byte.MaxValue;

    /// <summary>The role that may ask for late responses.</summary>
    internal const UserRole RoleOfLateReplies = UserRole.Write;

    // Orleans' own interfaces. Some of its calls between silos come before this silo knows the secret.
    private const UserRole Internal = (UserRole)(byte.MaxValue - 1);
    private static readonly ConcurrentDictionary<MethodInfo, UserRole?> Roles = new();

    /// <inheritdoc/>
    public async Task Invoke(IIncomingGrainCallContext context)
    {
        if (users.HasUsers && !users.IsNode(RequestContext.Get(NodeEntry) as string) && RoleOf(context) is { } needed)
        {
            string? refusal = await users.RefuseAsync(RequestContext.Get(UserEntry) as string, needed);
            if (refusal is not null)
            {
                context.Result = Refuse(context, refusal);
                return;
            }
        }

        await context.Invoke();
        // A watch's call waits for seconds. A user who was removed meanwhile must not get the changes that were made after that.
        if (!users.HasUsers || context.InterfaceMethod.ReturnType != typeof(Task<WatchReply>)) return;
        if (users.IsNode(RequestContext.Get(NodeEntry) as string)) return;
        if (await users.RefuseAsync(RequestContext.Get(UserEntry) as string, UserRole.Read) is { } late)
            context.Result = Refuse(context, late);
    }

    /// <summary>The response to a batch that the user may not submit.</summary>
    internal static SubmitReply Forbid(string reason) => new(OutcomeStatus.Invalid, default) { Error = reason, IsForbidden = true };

    /// <summary>Makes the response to a refused call, or throws if it cannot hold a refusal. Clients repeat calls that throw.</summary>
    internal static object Refuse(IIncomingGrainCallContext context, string refusal)
    {
        Type answer = context.InterfaceMethod.ReturnType;
        SubmitReply reply = Forbid(refusal);
        if (answer == typeof(Task<SubmitReply>)) return reply;
        if (answer == typeof(Task<SubmitReplies>)) return new SubmitReplies([.. ((SubmitRequests)context.Request.GetArgument(0)!).Batches.Select(_ => reply)], []);
        if (answer == typeof(Task<MembershipReply>)) return new MembershipReply(MembershipStatus.Invalid, null, refusal);
        if (answer == typeof(Task<JobFrame>)) return new JobFrame(JobCodec.Encode(new JobAnswer { Error = refusal }));
        return answer == typeof(Task<string>) ? refusal : throw new UnauthorizedAccessException(refusal);
    }

    private static UserRole? RoleOf(IIncomingGrainCallContext context)
    {
        UserRole? role = Roles.GetOrAdd(context.InterfaceMethod, static method => Find(method));
        if (role == Internal) return context.SourceId?.IsClient() == true ? Node : null;
        // The needed role of these calls depends on their arguments.
        if (context.Request.GetArgumentCount() != 1) return role;
        // The shard controller's commands come from clients through its own grain.
        if (context.InterfaceMethod.DeclaringType == typeof(IShardControllerGrain)) return context.Request.GetArgument(0) is SubmitRequest { IsQuery: true } ? UserRole.Read : role;
        return context.Request.GetArgument(0) switch
        {
            SubmitRequest request => RoleOf(NodeGrainKey.Of(context.TargetId).Group, request),
            SubmitRequests requests => RoleOf(requests),
            _ => role,
        };
    }

    /// <summary>The role that all batches of a call need. The node refuses a call whose groups and batches do not match.</summary>
    internal static UserRole RoleOf(SubmitRequests requests)
    {
        UserRole needed = UserRole.Read;
        for (int i = 0; i < Math.Min(requests.Groups.Length, requests.Batches.Length); i++)
            if (RoleOf(requests.Groups[i], requests.Batches[i]) is var role && role > needed) needed = role;
        return needed;
    }

    /// <summary>The role that a request to a replica needs.</summary>
    /// <param name="group">The replica's group.</param>
    /// <param name="request">The request.</param>
    internal static UserRole RoleOf(string group, SubmitRequest request)
    {
        // Clients ask the replicas of the shard controller for the map. Only nodes send them commands.
        if (group == GroupNames.Controller) return request.IsQuery ? UserRole.Read : Node;
        // Clients reach the membership table, which also has the users, only by the peer ports: see PeerService.
        if (!GroupNames.TryParse(group, out _) || KeyValueCodec.IsInternal(request.Payload)) return Node;
        return request.IsQuery ? UserRole.Read : UserRole.Write;
    }

    private static UserRole? Find(MethodInfo method) => (method.DeclaringType?.Name, method.Name) switch
    {
        (nameof(IRaftReplicaGrain), nameof(IRaftReplicaGrain.Submit)) or (nameof(INodeGrain), nameof(INodeGrain.Submit)) => UserRole.Write,
        (nameof(INodeGrain), nameof(INodeGrain.Await)) => RoleOfLateReplies,
        (nameof(IRaftReplicaGrain), nameof(IRaftReplicaGrain.GetShards) or nameof(IRaftReplicaGrain.GetState)) or (nameof(INodeGrain), nameof(INodeGrain.GetDetails) or nameof(INodeGrain.Watch)) => UserRole.Read,
        (nameof(IRaftReplicaGrain), nameof(IRaftReplicaGrain.ChangeMembership) or nameof(IRaftReplicaGrain.TransferLeadership) or nameof(IRaftReplicaGrain.HoldWrites)
            or nameof(IRaftReplicaGrain.Capture) or nameof(IRaftReplicaGrain.ReadCapture) or nameof(IRaftReplicaGrain.ReadCaptureRange) or nameof(IRaftReplicaGrain.CommitCapture) or nameof(IRaftReplicaGrain.EndCapture)) => UserRole.Operate,
        (nameof(IRaftReplicaGrain) or nameof(INodeGrain), _) => Node,
        (nameof(IAutopilotGrain), nameof(IAutopilotGrain.Plan)) => UserRole.Read,
        (nameof(IAutopilotGrain), nameof(IAutopilotGrain.Switch)) => UserRole.Operate,
        (nameof(IAutopilotGrain), _) => Node,
        (nameof(IJournalGrain), _) => UserRole.Read,
        (nameof(IShardControllerGrain), nameof(IShardControllerGrain.GetState)) => UserRole.Read,
        (nameof(IJobCoordinatorGrain), nameof(IJobCoordinatorGrain.Find) or nameof(IJobCoordinatorGrain.List) or nameof(IJobCoordinatorGrain.ReadLog) or nameof(IJobCoordinatorGrain.GetState)) => UserRole.Read,
        (nameof(IJobCoordinatorGrain), nameof(IJobCoordinatorGrain.Heartbeat)) => Node,
        (nameof(ITaskTrackerGrain), nameof(ITaskTrackerGrain.ReadLog) or nameof(ITaskTrackerGrain.GetState)) => UserRole.Read,
        (nameof(ITaskTrackerGrain), _) => Node,
        (nameof(IOperatorGrain), nameof(IOperatorGrain.ReadTimesToLive)) => UserRole.Read,
        (nameof(IOperatorGrain), _) => UserRole.Operate,
        // A client asks for the list of grain types, and for the addresses that the peer ports also give without a user.
        ("IClusterManifestSystemTarget" or nameof(IDirectoryGrain), _) => null,
        _ => method.DeclaringType is { IsPublic: true } ? UserRole.Operate : Internal,
    };
}

/// <summary>Adds the nodes' secret to the calls of a silo.</summary>
/// <param name="users">Has the secret.</param>
internal sealed class NodeSignature(Authenticator users) : IOutgoingGrainCallFilter
{
    /// <inheritdoc/>
    public async Task Invoke(IOutgoingGrainCallContext context)
    {
        // The entry may come from the call that caused this one. Clients must never see it.
        if (context.TargetId.IsClient() || users.Secret is not { } secret) RequestContext.Remove(CallGuard.NodeEntry);
        else RequestContext.Set(CallGuard.NodeEntry, secret);
        await context.Invoke();
    }
}
