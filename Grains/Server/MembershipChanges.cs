using Quorleans.GrainInterfaces;
using Quorleans.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Raft;

/// <summary>Executes the changes of a group's configuration that clients request.</summary>
/// <param name="replicas">The node's replicas.</param>
internal sealed class MembershipChanges(LocalReplicas replicas)
{
    /// <summary>Changes a group's configuration, if this node leads it.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="request">The change.</param>
    /// <returns>The result, when it is known.</returns>
    public async Task<MembershipReply> ChangeAsync(string group, MembershipRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (replicas.Raft is not { } raft) return new MembershipReply(MembershipStatus.Unavailable, null, replicas.Problem);
        MembershipChange change = new()
        {
            Expected = new LogIndex(request.Expected),
            Add = request.AddNode is null ? [] : [new NewMember(request.AddNode, request.AddNodeId)],
            Promote = [.. request.Promote.Select(static id => new MemberId(id))],
            Remove = [.. request.Remove.Select(static id => new MemberId(id))],
            Force = request.Force,
        };
        MembershipOutcome outcome = await raft.ChangeMembershipAsync(group, change).ConfigureAwait(false);
        return new MembershipReply(ToStatus(outcome), outcome.Leader, outcome.Error);
    }

    private static MembershipStatus ToStatus(MembershipOutcome outcome) => outcome.Status switch
    {
        MembershipChangeStatus.Accepted => outcome.IsDone ? MembershipStatus.Done : MembershipStatus.Unknown,
        MembershipChangeStatus.NotLeader => MembershipStatus.NotLeader,
        MembershipChangeStatus.NotReady or MembershipChangeStatus.InProgress => MembershipStatus.NotReady,
        MembershipChangeStatus.Stale => MembershipStatus.Stale,
        MembershipChangeStatus.Invalid => MembershipStatus.Invalid,
        MembershipChangeStatus.Unchanged => MembershipStatus.Unchanged,
        MembershipChangeStatus.NotCaughtUp => MembershipStatus.NotCaughtUp,
        MembershipChangeStatus.NoQuorum => MembershipStatus.NoQuorum,
        _ => MembershipStatus.Unavailable,
    };
}
