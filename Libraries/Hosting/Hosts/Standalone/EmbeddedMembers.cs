using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>
/// Does for the group <c>members</c> of an embedded cluster what an operator does for a cluster of processes. It starts enough nodes for a
/// majority, and keeps the replicas on the first nodes. Calls must not overlap, except for <see cref="HasMajorityAsync"/>.
/// </summary>
/// <param name="nodes">All nodes of the cluster.</param>
internal sealed class EmbeddedMembers(IReadOnlyList<EmbeddedNode> nodes)
{
    private const string Group = GroupNames.Members, Voter = "Voter";
    private static readonly MembershipOptions Repair = new() { Timeout = TimeSpan.FromSeconds(10) };
    private volatile StandaloneSilo[] _borrowed = [];

    /// <summary>The nodes that shall have a replica: the first three, or the first one if there are fewer.</summary>
    public static IEnumerable<T> Choose<T>(IReadOnlyList<T> all) => all.Take(all.Count < 3 ? 1 : 3);

    /// <summary>Whether the open nodes have a majority of the group's votes.</summary>
    public async Task<bool> HasMajorityAsync()
    {
        ReplicaStatus[] replicas = await DescribeAsync();
        MemberStatus[] voters = [.. MembersOf(replicas).Where(static member => member.Kind == Voter)];
        return 2 * voters.Count(voter => replicas.Any(replica => replica.MemberId == voter.Id)) > voters.Length;
    }

    /// <summary>
    /// Waits until the group responds. If the open nodes are a minority, the stopped ones open without silos until
    /// <see cref="ReleaseAsync"/>. Such a node takes part in no other group.
    /// </summary>
    /// <param name="members">The client of a node that starts.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="ClusterException">A majority of the group's replicas is lost.</exception>
    public async Task WaitAsync(MembersClient members, CancellationToken cancellationToken)
    {
        while (true)
        {
            if (!await HasMajorityAsync()) await BorrowAsync(cancellationToken);
            try
            {
                await members.ReadAllAsync(cancellationToken);
                return;
            }
            catch (ClusterException e) when (e.Error == ClusterError.MembersUnavailable)
            {
                // The machine is busy, or another node has stopped meanwhile.
            }
        }
    }

    /// <summary>Closes the nodes that <see cref="WaitAsync"/> has opened.</summary>
    public Task ReleaseAsync() => Task.WhenAll(Interlocked.Exchange(ref _borrowed, []).Select(static silo => silo.DisposeAsync().AsTask()));

    /// <summary>Gives a replica to each chosen node that has none: a new node, or one with a new directory.</summary>
    /// <param name="silo">A silo that runs.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task RepairAsync(StandaloneSilo silo, CancellationToken cancellationToken)
    {
        if (!await HasMajorityAsync()) return;
        IReadOnlyList<MemberStatus> members = MembersOf(await DescribeAsync());
        foreach (EmbeddedNode node in Choose(nodes))
        {
            if (node.Service is not { Problem: null } service) continue;
            MemberStatus[] named = [.. members.Where(member => member.Node == node.Name)];
            if (named is [{ Kind: Voter } only] && only.NodeId == service.NodeId) continue;
            string[] names = [.. nodes.Select(static known => known.Name)];
            GroupAdministrator administrator = new(silo.Services.GetRequiredService<IGrainFactory>(), names);
            try
            {
                await (named.Any(member => member.NodeId != service.NodeId)
                    ? administrator.ReplaceReplicaAsync(Group, node.Name, node.Name, Repair, cancellationToken)
                    : administrator.AddReplicaAsync(Group, node.Name, Repair, cancellationToken));
            }
            catch (MembershipException)
            {
                // The cluster works without this replica. The status page shows that it is missing, and the next start tries again.
            }
        }
    }

    private async Task BorrowAsync(CancellationToken cancellationToken)
    {
        await ReleaseAsync();
        List<string> problems = [];
        foreach (EmbeddedNode node in nodes.Where(static node => node.Silo is null))
        {
            try
            {
                // Opening would give a missing directory a new identity.
                if (NodeDirectory.Peek(node.Status.DataDirectory) is null) continue;
                StandaloneSilo silo = node.CreateWithoutSilo();
                _borrowed = [.. _borrowed, silo];
                await silo.Node.OpenAsync(cancellationToken);
            }
            catch (Exception e) when (e is ClusterException or NodeDirectoryException or DiskException)
            {
                problems.Add(e.Message);
            }
        }

        if (await HasMajorityAsync()) return;
        foreach (NodeService service in OpenNodes().Where(open => Choose(nodes).Any(node => node.Name == open.Node)))
            if ((await service.DescribeAsync(Group)).Detail is { } why) problems.Add(why);
        throw new ClusterException(ClusterError.DataDirectory, "The cluster cannot start, because the membership table needs the data of "
            + $"a majority of {string.Join(", ", Choose(nodes).Select(static node => node.Name))}. Restore their directories. "
            + string.Join(' ', problems));
    }

    private IEnumerable<NodeService> OpenNodes() =>
        nodes.Select(static node => node.Silo).Concat(_borrowed).Select(static silo => silo?.Node.Service).OfType<NodeService>();

    private Task<ReplicaStatus[]> DescribeAsync() =>
        Task.WhenAll(OpenNodes().Where(static service => service.Problem is null).Select(static service => service.DescribeAsync(Group)));

    private static IReadOnlyList<MemberStatus> MembersOf(ReplicaStatus[] replicas) =>
        replicas.Where(static replica => replica.Members.Count > 0).MaxBy(static replica => replica.ConfigurationIndex)?.Members ?? [];
}
