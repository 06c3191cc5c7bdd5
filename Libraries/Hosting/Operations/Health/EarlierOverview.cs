using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>Corrects the overview of a node whose program has no <see cref="ClusterAssessment"/>.</summary>
internal static class EarlierOverview
{
    /// <summary>Assesses an overview again if an earlier program has made it.</summary>
    public static ClusterOverview Amend(ClusterOverview overview)
    {
        overview = overview with { Alarms = [.. overview.Alarms.Select(static alarm => alarm.WithoutTrace())] };
        if (overview.AssessmentVersion > 0) return overview;
        HashSet<string> serving =
            [.. overview.Nodes.Where(static node => node.Details is { Problem: null }).Select(static node => node.Name)];
        ClusterOverview amended = overview with
        {
            Groups = [.. overview.Groups.Select(group => group with
            {
                Replicas = [.. group.Replicas.Select(replica => Amend(group, replica, serving))],
            })],
        };
        IReadOnlyList<ClusterAlarm> found = ClusterAlarm.Find(amended);
        // Without a leader, that program takes the voters that answer for all, and reports single copies.
        HashSet<string> replaced = [AlarmKinds.SingleCopy.Name, .. found.Select(static alarm => alarm.Kind)];
        IEnumerable<ClusterAlarm> kept = overview.Alarms.Where(alarm => !replaced.Contains(alarm.Kind));
        return amended with { Alarms = [.. found.Concat(kept).OrderByDescending(static alarm => alarm.IsSerious)] };
    }

    // That program calls every member without a replica unreachable, even if its node answers. Without a leader it lists only voters.
    private static ReplicaOverview Amend(GroupOverview group, ReplicaOverview replica, HashSet<string> serving)
    {
        if (replica.State != ReplicaOverview.Unreachable)
            return replica with { IsCutOff = group.Leader is not null && IsCampaigning(replica) };
        if (group.Leader is null) replica = replica with { Role = ReplicaOverview.Voter };
        if (!serving.Contains(replica.Node)) return replica;
        return replica with { State = nameof(ReplicaCondition.NotMember), HasLostVote = replica.HasVote };
    }

    private static bool IsCampaigning(ReplicaOverview replica) => replica.Role is "PreCandidate" or "Candidate";
}
