using System.Net;
using Quorleans.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Samples.RaftCluster;

/// <summary>Creates the group, and adds nodes to it.</summary>
internal sealed class Members(RaftNode node, GroupId group, HttpTransport transport, Responses responses)
{
    /// <summary>Creates the group with this node as its only member. An operator does that once, on one node.</summary>
    public async Task<IResult> CreateGroupAsync()
    {
        Membership alone = Membership.Initial([(node.Options.Node, node.Options.NodeId)]);
        try
        {
            await node.CreateGroupAsync(group, alone.Voters[0].Id, alone);
            return Responses.Line($"{node.Options.Node} votes");
        }
        catch (RaftRefusedException refusal)
        {
            return Responses.Line(refusal.Message, HttpStatusCode.Conflict);
        }
    }

    /// <summary>Makes a node a voter. Each step follows from the current membership, so the request can be repeated at any point.</summary>
    public async Task<IResult> AddAsync(string name, HttpRequest request)
    {
        if (!HttpTransport.IsNode(name)) return Responses.Line("The nodes are n1 to n9.", HttpStatusCode.BadRequest);
        if (await transport.FindDiskAsync(name) is not { } disk) return Responses.TryAgain($"{name} does not respond.");
        while (true)
        {
            ReplicaState? state = await node.GetStateAsync(group.Name);
            if (state is not { IsLeader: true }) return responses.ToLeader(state?.Leader, request);

            bool isCommitted = state.Membership.Index <= state.Commit && !state.Membership.IsJoint;
            if (!isCommitted) return Responses.TryAgain("A change of members is in progress.");

            MembershipChange? change = NextChange(state.Membership, new NewMember(name, disk));
            if (change is null) return Responses.Line($"{name} votes");

            MembershipOutcome outcome = await node.ChangeMembershipAsync(group.Name, change);
            if (!outcome.IsDone) return Responses.TryAgain($"{outcome.Status}: {outcome.Error}");
        }
    }

    private static MembershipChange? NextChange(Membership current, NewMember wanted)
    {
        MembershipChange change = new() { Expected = current.Index };
        Member member = current.All().FirstOrDefault(known => known.Node == wanted.Node);
        if (member.Id.IsNone) return change with { Add = [wanted] };

        // The node has lost its disk, and with it its votes. It must join as a new member.
        if (member.NodeId != wanted.NodeId) return change with { Remove = [member.Id] };

        return current.IsVoter(member.Id) ? null : change with { Promote = [member.Id] };
    }
}
