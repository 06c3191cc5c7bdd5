using Orleans.Concurrency;
using Orleans.Placement;
using Quorleans.GrainInterfaces;
using Quorleans.Grains;

namespace Quorleans.Hosting.Shedding;

/// <inheritdoc cref="IPoolProbeGrain"/>
[RandomPlacement, Immovable, Reentrant, GrainType("quorleans.poolprobe")]
internal sealed class PoolProbeGrain : Grain, IPoolProbeGrain, IGuardedGrain
{
    /// <inheritdoc/>
    public async Task<long> MeasureWaitMs()
    {
        // A pause of the garbage collector, or of a CPU quota, delays only one of the two.
        PoolProbe probe = new();
        long firstMs = await probe.MeasureAsync();
        return Math.Min(firstMs, await probe.MeasureAsync());
    }
}
