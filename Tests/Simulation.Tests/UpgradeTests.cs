using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Store;
using Xunit;

namespace Quorleans.Simulation.Tests;

/// <summary>
/// Rolling upgrades to a simulated next program: it has transactions, which the program before it cannot read. One node at a time, under load, forward and back.
/// </summary>
[Slow]
public sealed class UpgradeTests
{
    private const int Next = ClusterFormats.Newest + 1;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(20);
    private static readonly ClusterFormats Older = ClusterFormats.Own with { WriteBatches = [1] }, Newer = ClusterFormats.Own with { Highest = Next, WriteBatches = [1, Next] };
    private readonly HashSet<string> _upgraded = [];
    private int _refused;
    private int _done;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void ARollingUpgrade_StopsNobody_AndTheNewFormatWaitsForTheLastNode(ulong seed)
    {
        World world = new(seed);
        SimulatedCluster cluster = new(world, 3, new SimulatedNodeOptions
        {
            Machines = (node, _) => new KeyValueStateMachine { Formats = _upgraded.Contains(node.Name) ? Newer : Older }, SnapshotThresholdBytes = 3_000, RetainedBytes = 0,
        });
        cluster.Start();
        SimulatedClerk clerk = new(world, cluster.Network, "c1", new ClerkOptions());
        Write(clerk, 1);
        foreach (string step in (string[])["+n1", "+n2", "-n2", "-n1", "+n3", "+n2", "+n1"]) Replace(world, cluster, step);
        Assert.True(_refused > 0, "No transaction was tried.");
        Assert.Equal(0, _done);

        cluster.Leader!.Submit("g1", isQuery: false, RaiseVersion.Encode(Next), static _ => { });
        Assert.True(world.RunUntil(() => _done > 10 && cluster.Nodes.All(static node => node.Machine("g1") is KeyValueStateMachine { ClusterVersion: Next }), Limit), "The new format was never taken.");
        Replace(world, cluster, "+n2");
        AllServe(cluster);
    }

    // The node starts again at once with the other program, as a supervisor does after an upgrade.
    private void Replace(World world, SimulatedCluster cluster, string step)
    {
        SimulatedNode node = cluster.Nodes.Single(node => node.Name == step[1..]);
        node.Crash(UnsyncedFate.Random);
        world.RunFor(TimeSpan.FromMilliseconds(300));
        if (step[0] == '+') _upgraded.Add(node.Name);
        else _upgraded.Remove(node.Name);
        Assert.True(cluster.Start(node), node.StartFailure?.ToString());
        world.RunFor(TimeSpan.FromSeconds(2));
        Assert.True(world.RunUntil(() => cluster.Leader is { } leader && node.Core("g1")?.Applied >= leader.Core("g1")!.Commit, Limit), $"{step} does not catch up: {node.Failure("g1")}");
        AllServe(cluster);
    }

    private static void AllServe(SimulatedCluster cluster) => Assert.All(cluster.Nodes, static node => Assert.Null(node.Failure("g1")));

    private void Write(SimulatedClerk clerk, int number)
    {
        byte[] value = Encoding.ASCII.GetBytes(new string('x', 200));
        ClerkOperation operation = number % 5 == 0 ? new ClerkOperation(Txn.Of(Do.Put("t"u8.ToArray(), value))) : new ClerkOperation(OperationKind.Put, Encoding.ASCII.GetBytes($"k{number % 20}"), value);
        clerk.Submit(operation, ended =>
        {
            if (ended.Transaction is not null && ended.Error is null) _done++;
            else if (ended.Transaction is not null) _refused++;
            else Assert.Null(ended.Error);
            clerk.After(10_000, () => Write(clerk, number + 1));
        });
    }
}
