using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>A replica's own view of its term, leader and log. <see cref="ReplicaStatus"/> explains the members.</summary>
internal sealed record RaftOverview(
    long Term, string? Leader, long FirstIndex, long LastIndex, long DurableIndex, long CommitIndex, long AppliedIndex, long SnapshotIndex)
{
    /// <summary>Takes the values from a replica's report.</summary>
    public static RaftOverview Of(ReplicaStatus replica) => new(
        replica.Term, replica.Leader, replica.FirstIndex, replica.LastIndex, replica.DurableIndex, replica.CommitIndex,
        replica.AppliedIndex, replica.SnapshotIndex);
}

/// <summary>A leader and a member of its group, of which one does not hear the other.</summary>
internal sealed record DownLink(string From, string To)
{
    /// <summary>Finds the links of a leader that are down.</summary>
    public static DownLink[] Find(ReplicaStatus leader, IEnumerable<ReplicaOverview> replicas)
    {
        // During `node replace`, a node is two members, and its lost disk never answers.
        ILookup<string, bool> heard = leader.Members.ToLookup(static member => member.Node, static member => member.IsActive);
        return
        [
            .. from replica in replicas
               where replica.Node != leader.Node && heard.Contains(replica.Node)
               where replica.IsCutOff || !heard[replica.Node].Contains(true)
               select new DownLink(leader.Node, replica.Node),
        ];
    }
}
