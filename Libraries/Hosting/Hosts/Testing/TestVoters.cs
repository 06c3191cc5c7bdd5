using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// Changes the voters of a test cluster when a silo starts or stops gracefully. The autopilot would first watch a new node for ten seconds,
/// and a stopped one for minutes. Both may work at once, because each change names the configuration that it replaces.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="own">The silo that starts or stops.</param>
internal sealed class TestVoters(TestNodes cluster, TestSilo own)
{
    /// <summary>The time between two looks at the nodes.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private static readonly string[] InitialGroups = [GroupNames.Members, GroupNames.Controller, NodeService.StoreGroup];

    // A test that switches the autopilot off places the replicas itself.
    private bool IsEnabled => own.Host.Plan.Autopilot.Enabled != false;

    // An even number of voters tolerates no more failures than the next lower one.
    private int WantedVoters => Math.Clamp((cluster.InitialSilos - 1) | 1, 1, own.Host.Plan.Autopilot.Voters);

    /// <summary>Gives the first nodes their votes. Only the last of their silos to start does this; the others return at once.</summary>
    public Task GrowAsync(CancellationToken limit) => TakeTurnAsync(async () =>
    {
        TestSilo[] first = Array.FindAll(cluster.Connected, silo => silo.Node.Number < WantedVoters);
        if (first.Length < WantedVoters || !first.Contains(own)) return;
        await Task.WhenAll(InitialGroups.Select(group => GrowAsync(group, first, limit))).ConfigureAwait(false);
    }, limit);

    /// <summary>Lets each group keep a majority without the stopping silo.</summary>
    public Task HandOverAsync(CancellationToken limit) => TakeTurnAsync(async () =>
    {
        await Task.WhenAll(TestGroup.NamesOn(own).Select(group => HandOverAsync(group, limit))).ConfigureAwait(false);
        own.MarkStopping();
    }, limit);

    private static Guid DiskOf(TestSilo silo) => silo.Host.RequireService().NodeId;

    private static NodeService NodeOf(ReplicaStatus replica, TestSilo[] silos) =>
        silos.First(silo => DiskOf(silo) == replica.NodeId).Host.RequireService();

    // The order is: add learners, promote them, move the leadership, remove the other voters. Returns whether nothing is left to do.
    private static async Task<bool> StepAsync(TestGroup group, NodeService leading, TestSilo[] voters)
    {
        ReplicaStatus leader = group.Leader!;
        MembershipRequest change = new() { Expected = leader.ConfigurationIndex };
        MemberStatus[] wanted = [.. leader.Members.Where(member => voters.Any(silo => DiskOf(silo) == member.NodeId))];
        int[] learners = [.. wanted.Where(static member => member.IsLearner).Select(static member => member.Id)];
        int[] surplus = [.. leader.Members.Except(wanted).Where(static member => member.IsVoter).Select(static member => member.Id)];
        TestSilo? missing = Array.Find(voters, silo => wanted.All(member => member.NodeId != DiskOf(silo)));

        Task step;
        if (missing is not null)
            step = leading.ChangeMembershipAsync(group.Name, change with { AddNode = missing.Node.Name, AddNodeId = DiskOf(missing) });
        else if (learners.Length > 0)
            step = leading.ChangeMembershipAsync(group.Name, change with { Promote = learners });
        else if (!voters.Select(DiskOf).Contains(leader.NodeId))
            step = leading.TransferLeadershipAsync(group.Name, voters[0].Node.Name);
        else if (surplus.Length > 0)
            step = leading.ChangeMembershipAsync(group.Name, change with { Remove = surplus });
        else
            return wanted.All(group.IsCurrent);

        // The leader refuses a step that comes too early. The next look at the group shows the result in either case.
        await step.ConfigureAwait(false);
        return false;
    }

    private async Task TakeTurnAsync(Func<Task> change, CancellationToken limit)
    {
        if (!IsEnabled) return;
        await cluster.VoterChanges.WaitAsync(limit).ConfigureAwait(false);
        try
        {
            await change().WaitAsync(limit).ConfigureAwait(false);
        }
        finally
        {
            cluster.VoterChanges.Release();
        }
    }

    private async Task GrowAsync(string name, TestSilo[] first, CancellationToken limit)
    {
        TestGroup group = await TestGroup.ReadAsync(name, cluster.Connected).ConfigureAwait(false);
        bool hasOtherSingleVoter = group.Voters is [var only] && only.NodeId != DiskOf(own);
        if (group.Voters.Length < first.Length || hasOtherSingleVoter) await ReachAsync(name, first, limit).ConfigureAwait(false);
    }

    private async Task HandOverAsync(string name, CancellationToken limit)
    {
        TestGroup group = await RemoveLearnerAsync(name, limit).ConfigureAwait(false);
        TestSilo[] others = Array.FindAll(cluster.Connected, silo => silo != own);
        if (others.Length == 0 || !Votes(own)) return;

        // An added silo is not expected back, so a spare node takes its vote. An initial silo keeps its vote for a restart.
        TestSilo[] voters = Array.FindAll(others, Votes);
        TestSilo[] refilled = [.. voters.Union(others).Take(group.Voters.Length)];
        bool canRefill = refilled.Length == group.Voters.Length;
        bool isAdded = own.Node.Number >= cluster.InitialSilos;
        bool isNeeded = 2 * voters.Length <= group.Voters.Length;
        if (canRefill && (isAdded || isNeeded)) await ReachAsync(name, refilled, limit).ConfigureAwait(false);
        else if (isNeeded) await ReachAsync(name, [others[0]], limit).ConfigureAwait(false);

        bool Votes(TestSilo silo) => group.Voters.Any(voter => voter.NodeId == DiskOf(silo));
    }

    // The autopilot promotes two learners at once. If both of their silos were stopping, the group would lose its majority.
    private async Task<TestGroup> RemoveLearnerAsync(string name, CancellationToken limit)
    {
        while (true)
        {
            TestSilo[] silos = cluster.Connected;
            TestGroup group = await TestGroup.ReadAsync(name, silos).ConfigureAwait(false);
            MemberStatus? learner = group.Members.FirstOrDefault(member => member.IsLearner && member.NodeId == DiskOf(own));
            if (learner is null || silos.Length < 3 || !group.HasMajority) return group;
            if (group.Leader is { } leader)
            {
                MembershipRequest removal = new() { Expected = leader.ConfigurationIndex, Remove = [learner.Id] };
                await NodeOf(leader, silos).ChangeMembershipAsync(name, removal).ConfigureAwait(false);
            }

            await Task.Delay(Pause, limit).ConfigureAwait(false);
        }
    }

    // Ends early if the test takes away the majority, or one of the new voters.
    private async Task ReachAsync(string name, TestSilo[] voters, CancellationToken limit)
    {
        while (voters.All(static silo => silo.IsConnected))
        {
            TestSilo[] silos = cluster.Connected;
            ShareAddresses(silos);
            TestGroup group = await TestGroup.ReadAsync(name, silos).ConfigureAwait(false);
            if (!group.HasMajority) return;
            if (group.Leader is { IsChanging: false } leader && await StepAsync(group, NodeOf(leader, silos), voters).ConfigureAwait(false))
            {
                if (name == GroupNames.Members) cluster.LastVoter = voters is [var only] ? only.Node.Name : null;
                return;
            }

            await Task.Delay(Pause, limit).ConfigureAwait(false);
        }
    }

    // A node learns of those that joined after it only within a second. A test may kill the node that knows them all before that.
    private static void ShareAddresses(TestSilo[] silos)
    {
        foreach (TestSilo from in silos)
        {
            foreach (TestSilo to in silos) to.Host.Peers.Learn(from.Host.Peers.Known);
        }
    }
}
