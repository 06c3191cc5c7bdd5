using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Autopilot;
using Xunit;

namespace Quorleans.Simulation.Tests;

/// <summary>Counts the work of an operation on real nodes and Clerks, in the groups that the planner makes (decision 0069).</summary>
public sealed class GrowthLawTests(ITestOutputHelper output)
{
    private const int Callers = 32, OperationsOfCaller = 6;

    [Theory]
    [InlineData(3)]
    [InlineData(6)]
    [InlineData(12)]
    public void Work_FollowsTheLaws(int nodes)
    {
        ShardedCluster cluster = Create(nodes);
        SimulatedClerk[] clerks = [.. cluster.Base.Nodes.Select(node => new SimulatedClerk(
            cluster.World, cluster.Network, $"c-{node.Name}",
            new ClerkOptions { Controller = GroupNames.Controller, Nodes = cluster.ControllerNodes }) { Home = node.Name })];
        Load(cluster, clerks, OperationKind.Put);
        int operations = nodes * Callers * OperationsOfCaller;
        Work write = Count(cluster, operations, () => Load(cluster, clerks, OperationKind.Put));
        Work read = Count(cluster, operations, () => Load(cluster, clerks, OperationKind.Get));
        cluster.World.RunFor(TimeSpan.FromSeconds(1));
        Work idle = Count(cluster, nodes, () => cluster.World.RunFor(TimeSpan.FromSeconds(1)));
        output.WriteLine($"{nodes} nodes\na write: {write}\na read: {read}\na second of an idle node: {idle}");

        // Each Clerk divides its callers among the groups, down to a batch for each operation. Leaders join the batches of all Clerks.
        double batches = Math.Min(1, 3.0 * cluster.Map!.Groups.Length / Callers);
        Assert.All([write, read], work => Assert.InRange(work.Batches, 0.01, batches));
        Assert.All([write, read], static work => Assert.InRange(work.RaftRequests, 0, 0.2));
        Assert.InRange(write.Syncs, 0.01, 0.2);
        Assert.InRange(write.Turns, 0.01, 0.35);

        // A node exchanges pulses only with the other members of its groups.
        Assert.InRange(idle.Pulses, 1, 60);
        Assert.Equal(0, idle.Syncs);
    }

    [Theory, Slow]
    [InlineData(32)]
    [InlineData(64)]
    public void WorkOfLargeClusters_FollowsTheLaws(int nodes) => Work_FollowsTheLaws(nodes);

    private static ShardedCluster Create(int nodes)
    {
        ModelCluster model = new(nodes);
        model.Settle(periodMs: 10_000);
        GroupView[] groups = [.. model.Groups.Values.Where(static group => group.HoldsData)];
        ShardedCluster cluster = new(
            new World(1), 3, nodes - 3, static machines => new SimulatedNodeOptions { Machines = machines, SendsPulses = true },
            new ShardedClusterOptions { Shards = ShardFunction.Default, HasFirstGroup = false });
        cluster.Base.Start();
        RunUntil(cluster, () => cluster.Map?.Nodes.Length == nodes);
        ControllerCommand join = ControllerCommand.Join(
            [.. groups.Select(static group => new JoiningGroup(group.Gid, [.. group.Voters.Select(static voter => voter.Node)]))]);
        SimulatedRequester admin = new(cluster.World, cluster.Network, "admin", GroupNames.Controller, cluster.ControllerNodes);
        admin.Send(isQuery: false, ControllerCodec.Encode(new CommandSession(new ClientId(UInt128.MaxValue), 1, 0), join), static _ => { });
        RunUntil(cluster, () => cluster.Map!.Shards.All(static shard => shard is { Owner: > 0, IsMoving: false }));
        foreach (SimulatedNode node in cluster.Base.Nodes)
        {
            node.DiskTimes.SyncUs = 1_000;
            foreach (GroupView group in groups.Where(group => node.Core(group.Name)?.Role == Raft.RaftRole.Leader))
                _ = node.Raft!.TransferLeadershipAsync(group.Name, group.Leader!);
        }

        cluster.World.RunFor(TimeSpan.FromSeconds(1));
        return cluster;
    }

    private static void Load(ShardedCluster cluster, SimulatedClerk[] clerks, OperationKind kind)
    {
        int busy = clerks.Length * Callers, keys = 0;
        for (int i = busy - 1; i >= 0; i--) Call(clerks[i % clerks.Length], OperationsOfCaller);
        RunUntil(cluster, () => busy == 0);

        void Call(SimulatedClerk clerk, int left)
        {
            byte[] key = Encoding.UTF8.GetBytes($"key/{keys++}");
            clerk.Submit(kind == OperationKind.Get ? new ClerkOperation(kind, key) : new ClerkOperation(kind, key, key), done =>
            {
                Assert.Null(done.Error);
                if (left > 1) Call(clerk, left - 1);
                else busy--;
            });
        }
    }

    private static void RunUntil(ShardedCluster cluster, Func<bool> isDone) =>
        Assert.True(cluster.World.RunUntil(isDone, TimeSpan.FromMinutes(1)));

    private static Work Count(ShardedCluster cluster, double units, Action run)
    {
        long[] before = Read();
        run();
        double[] each = [.. Read().Zip(before, (end, start) => Math.Round((end - start) / units, 2))];
        return new Work(each[0], each[1], each[2], each[3], each[4]);

        long[] Read() =>
        [
            .. ((PacketKind[])[PacketKind.ClientRequest, PacketKind.RaftRequest, PacketKind.Pulse])
                .Select(cluster.Network.Counters.Packets),
            cluster.Base.Nodes.Sum(static node => node.Raft!.Statistics.Syncs),
            cluster.Base.Nodes.Sum(static node => node.Turns),
        ];
    }

    private sealed record Work(double Batches, double RaftRequests, double Pulses, double Syncs, double Turns);
}
