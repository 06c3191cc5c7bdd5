using Quorleans.GrainInterfaces;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Embedded;

/// <summary>Orleans leaks an object for each call that begins on a thread outside the pool.</summary>
[Slow]
public sealed class RaftCallThreadTests
{
    [Fact]
    public async Task RaftCalls_BeginOnThePool_AlthoughOtherThreadsRunTheLoop()
    {
        int onPool = 0, elsewhere = 0;
        await using RunningCluster running = await RunningCluster.StartAsync(options => options with
        {
            // With so few heartbeats in an election timeout, idle groups do not fall silent.
            ConfigureNode = static node => node with { Raft = node.Raft with { HeartbeatTicks = (node.Raft.ElectionTicks / 3) + 1 } },
            ConfigureSilo = (_, silo) => silo.AddOutgoingGrainCallFilter(call =>
            {
                if (call.Grain is IRaftReplicaGrain && call.MethodName == nameof(IRaftReplicaGrain.AppendEntries))
                    Interlocked.Increment(ref Thread.CurrentThread.IsThreadPoolThread ? ref onPool : ref elsewhere);
                return call.Invoke();
            }),
        });

        // The thread that counts the ticks sends the heartbeats.
        await Eventually.Holds("the leaders have sent heartbeats", () => Task.FromResult(Volatile.Read(ref onPool) >= 100));
        Assert.Equal(0, Volatile.Read(ref elsewhere));
    }
}
