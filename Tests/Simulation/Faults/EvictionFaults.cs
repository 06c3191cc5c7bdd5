using System.Buffers.Binary;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Simulation;

/// <summary>Clients whose silos are declared dead, only in the profile <c>evictions</c>.</summary>
internal static class EvictionFaults
{
    internal const string Name = "client evicted";

    /// <summary>Makes a quarter of a run's faults evictions.</summary>
    internal static Swarm AddTo(Swarm swarm, SimulationOptions options, ShardFunction shards, Func<SerialOrder> order)
    {
        if (options.Without.Contains(Name)) return swarm;
        Fault eviction = new(Name, "client", f => Evict(f, shards, order()));
        return swarm with { Faults = [.. swarm.Faults, .. Enumerable.Repeat(eviction, 1 + (swarm.Faults.Count / 3))] };
    }

    // One client fences another in all shards, as a silo does. The victim goes on working until it notices, and then restarts.
    private static bool Evict(FaultInjector f, ShardFunction shards, SerialOrder order)
    {
        int victim = f.Random.Below(f.Clerks.Count);
        SimulatedClerk witness = f.Random.Of(f.Clerks);
        if (witness.IsPaused) return false;
        ulong silo = SerialOrder.SiloOf(f.Clerks[victim].Client);
        byte[] id = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(id, silo);
        for (int i = 0; i < shards.ShardCount; i++)
        {
            ClerkOperation fence = new(OperationKind.Fence, shards.KeyOf(new ShardId(i)), id);
            order.BeginFence(witness.Client, silo, i, fence);
            witness.Submit(fence, static _ => { });
        }

        return f.Until(f.Random.Between(100_000, 3_000_000), () => f.Workload.Kill(victim));
    }
}
