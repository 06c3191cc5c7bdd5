using Quorleans.GrainInterfaces;

namespace Quorleans.Clerk;

/// <summary>The next step towards a goal: a request, or a wait.</summary>
/// <param name="Progress">The progress.</param>
/// <param name="Request">The request to the leader, or null to wait.</param>
internal readonly record struct MembershipMove(MembershipProgress Progress, MembershipRequest? Request)
{
    internal static MembershipMove Wait(string why) => new(new MembershipProgress(MembershipStep.Waiting, why), null);
}

/// <summary>
/// The desired configuration: one disk is a voter, and one node's other disks are removed. The next step depends only on the leader's state, so an earlier caller may have begun the change.
/// </summary>
/// <param name="group">The group.</param>
/// <param name="comes">The node that gets a replica, or null.</param>
/// <param name="disk">That node's disk id.</param>
/// <param name="goes">The node that loses its replica, or null.</param>
internal sealed class MembershipGoal(string group, string? comes, Guid disk, string? goes)
{
    private bool _begun;

    internal MembershipMove Next(ReplicaStatus leader, bool force)
    {
        if (leader.IsChanging) return MembershipMove.Wait($"a change of {group} is in progress");
        MemberStatus? added = leader.Members.FirstOrDefault(member => comes is not null && member.NodeId == disk);
        // If both names are equal, remove the node's other disk.
        List<MemberStatus> leaving = [.. leader.Members.Where(member => goes is not null && member.Node == goes && (comes is null || member.NodeId != disk))];
        if (goes is not null && leaving.Count == 0 && !_begun && added is not { IsVoter: true })
            throw new MembershipException($"{group} has no replica on {goes}; it has on {string.Join(", ", leader.Members.Select(static member => member.Node))}.");
        // Without a learner to promote, the group would lose a voter and get none.
        if (comes is not null && comes != goes && added is { IsVoter: true } && leaving.Any(static member => member.IsVoter))
            throw new MembershipException($"{comes} already has a replica of {group}, so it cannot take over that of {goes}. Name another node, or repeat the drain; to have one replica less, use remove-replica.");
        _begun = true;
        if (comes is not null && added is null) return Add(leader);
        if (added is { IsLearner: true })
        {
            if (!added.IsCaughtUp && !(force && added.MatchIndex > 0)) return CatchUp(leader, added);
            return Change(leader, [added.Id], leaving, force);
        }

        return leaving.Count > 0 ? Change(leader, [], leaving, force) : new MembershipMove(new MembershipProgress(MembershipStep.Done, Say(leader)), null);
    }

    private MembershipMove Add(ReplicaStatus leader) => new(
        new MembershipProgress(MembershipStep.Adding, $"adding {comes} to {group} as a learner"),
        new MembershipRequest { Expected = leader.ConfigurationIndex, AddNode = comes, AddNodeId = disk });

    private static MembershipMove CatchUp(ReplicaStatus leader, MemberStatus learner)
    {
        string how = learner.SnapshotBytes >= 0 ? FormattableString.Invariant($"{learner.SnapshotBytes >> 10:N0} KiB of a snapshot")
            : FormattableString.Invariant($"entry {Math.Max(0, learner.MatchIndex):N0} of {leader.LastIndex:N0}");
        string text = $"{learner.Node} catches up: {how}{(learner.IsActive ? "" : "; it does not answer")}";
        return new(new MembershipProgress(MembershipStep.CatchingUp, text, Math.Max(0, learner.MatchIndex), leader.LastIndex, learner.SnapshotBytes), null);
    }

    private MembershipMove Change(ReplicaStatus leader, int[] promoted, List<MemberStatus> leaving, bool force)
    {
        string text = (promoted.Length > 0, leaving.Count > 0) switch
        {
            (true, true) => $"giving {comes} the vote of {goes}",
            (true, false) => $"giving {comes} a vote",
            _ => $"removing {goes}",
        };
        return new(
            new MembershipProgress(MembershipStep.Changing, text),
            new MembershipRequest { Expected = leader.ConfigurationIndex, Promote = promoted, Remove = [.. leaving.Select(static member => member.Id)], Force = force });
    }

    private string Say(ReplicaStatus leader) => $"{group} has replicas on {string.Join(", ", leader.Members.Select(static member => member.Node))}";
}
