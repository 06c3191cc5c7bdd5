using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>A group as some silos of a test cluster see it. It is read without messages, so no fault or call filter hides it.</summary>
/// <param name="Name">The group's name.</param>
/// <param name="Replicas">One report of each silo, also of those without a replica.</param>
internal sealed record TestGroup(string Name, ReplicaStatus[] Replicas)
{
    /// <summary>The members in the newest configuration among the reports.</summary>
    public IReadOnlyList<MemberStatus> Members => Replicas
        .MaxBy(static replica => (replica.ConfigurationIndex, replica.Members.Count))?.Members ?? [];

    /// <summary>The members that vote.</summary>
    public MemberStatus[] Voters => [.. Members.Where(static member => !member.IsLearner)];

    /// <summary>Whether the silos have the disks of a majority of the voters.</summary>
    public bool HasMajority => IsMajority(static _ => true);

    /// <summary>The leader, if a majority follows it. A leader that has just lost its followers still reports its role.</summary>
    public ReplicaStatus? Leader =>
        ReplicaStatus.FindLeader(Replicas) is { } leader && IsMajority(replica => Follows(replica, leader)) ? leader : null;

    /// <summary>Reads a group.</summary>
    public static async Task<TestGroup> ReadAsync(string name, IEnumerable<TestSilo> silos) =>
        new(name, await Task.WhenAll(silos.Select(silo => silo.Host.RequireService().DescribeAsync(name))).ConfigureAwait(false));

    /// <summary>The groups of which some silos have replicas.</summary>
    public static string[] NamesOn(params IEnumerable<TestSilo> silos) =>
    [
        .. silos.SelectMany(static silo => silo.Host.Service?.Raft?.Groups ?? [])
            .Select(static group => group.Name).Distinct().Order(StringComparer.Ordinal),
    ];

    /// <summary>Whether a majority of the voters has reports that meet a condition.</summary>
    public bool IsMajority(Func<ReplicaStatus, bool> condition) =>
        2 * Voters.Count(voter => ReplicaOf(voter) is { } replica && condition(replica)) > Voters.Length;

    /// <summary>Whether a member follows the leader, and has its configuration.</summary>
    public bool IsCurrent(MemberStatus member) =>
        Leader is { } leader && ReplicaOf(member) is { } replica && Follows(replica, leader)
        && replica.ConfigurationIndex == leader.ConfigurationIndex;

    /// <summary>The report of the silo with a member's disk; null if there is none.</summary>
    public ReplicaStatus? ReplicaOf(MemberStatus member) => Array.Find(Replicas, replica => replica.NodeId == member.NodeId);

    private static bool Follows(ReplicaStatus replica, ReplicaStatus leader) =>
        replica.Term == leader.Term && replica.Leader == leader.Node;
}
