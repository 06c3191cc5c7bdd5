using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Replication;

/// <summary>Transfers while Raft's clock stands still. No election timeout expires, so only a transfer can change the leader.</summary>
[Slow]
public sealed class LeadershipTransferTests
{
    private static readonly string[] Groups = ["members", "ctl", "g1"];
    private readonly RaftClock _clock = new();

    [Fact]
    public async Task TheLeadershipIsHandedOver_WhenTheLeadersSiloStopsGracefully()
    {
        await using RunningCluster cluster = await StartAsync();
        OrleansClerk clerk = await cluster.ConnectAsync();
        await clerk.PutAsync("key", "before");
        ReplicaStatus before = await StopClockAsync(cluster);

        await cluster.Cluster.StopNodeAsync(before.Node);
        ReplicaStatus after = await cluster.ReplicaAsync(await cluster.LeaderAsync());
        Assert.NotEqual(before.Node, after.Node);
        Assert.Equal(before.Term + 1, after.Term);
        _clock.IsStopped = false;
        await clerk.AppendAsync("key", " and after");
        Assert.Equal("before and after", await clerk.GetStringAsync("key"));
    }

    [Fact]
    public async Task LeadershipMoves_WhenAskedTo()
    {
        await using RunningCluster cluster = await StartAsync();
        await cluster.Cluster.GetServices("n1")!.GetRequiredService<IClerk>().PutAsync("key", "before");
        ReplicaStatus before = await StopClockAsync(cluster);
        string target = before.Node == "n3" ? "n1" : "n3";

        Assert.Contains("is not the leader", await Replica(target).TransferLeadership(before.Node), StringComparison.Ordinal);
        Assert.Contains("no vote", await Replica(before.Node).TransferLeadership("n9"), StringComparison.Ordinal);
        Assert.Null(await Replica(before.Node).TransferLeadership(target));
        ReplicaStatus after = await cluster.ReplicaAsync(target);
        Assert.Equal((true, before.Term + 1), (after.IsLeader, after.Term));

        IRaftReplicaGrain Replica(string node) =>
            cluster.Cluster.GetServices(target)!.GetRequiredService<IGrainFactory>().GetGrain<IRaftReplicaGrain>($"g1/{node}");
    }

    private Task<RunningCluster> StartAsync() => RunningCluster.StartAsync(options => options with
    {
        Autopilot = new AutopilotOptions { Enabled = false },
        ConfigureNode = node => node with { Time = _clock },
        ConfigureSilo = static (_, silo) =>
            silo.Services.Configure<ClerkOptions>(static clerk => clerk.OperationTimeout = Eventually.Timeout),
    });

    // Stops the clock when no election is in progress, and returns the leader of g1.
    private async Task<ReplicaStatus> StopClockAsync(RunningCluster cluster)
    {
        await Eventually.Holds("all replicas follow their leaders", async () =>
        {
            _clock.IsStopped = true;
            TestGroup[] groups = await Task.WhenAll(Groups.Select(cluster.Cluster.ReadGroupAsync));
            return _clock.IsStopped = groups.All(static group => group.Leader is { } leader && group.Replicas
                .Count(one => (one.Leader, one.Term, one.AppliedIndex) == (leader.Node, leader.Term, leader.LastIndex)) == 3);
        });
        return await cluster.ReplicaAsync(await cluster.LeaderAsync());
    }

    /// <summary>The real time, whose periodic timers can be stopped. They give a node its ticks.</summary>
    private sealed class RaftClock : TimeProvider
    {
        private readonly Lock _lock = new();

        public bool IsStopped
        {
            get;
            set
            {
                lock (_lock) field = value;
            }
        }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(period == Timeout.InfiniteTimeSpan ? callback : one => Tick(callback, one), state, dueTime, period);

        private void Tick(TimerCallback callback, object? state)
        {
            lock (_lock)
            {
                if (!IsStopped) callback(state);
            }
        }
    }
}
