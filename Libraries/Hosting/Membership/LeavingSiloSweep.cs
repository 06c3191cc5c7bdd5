using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Runtime.GrainDirectory;
using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>Makes a silo with <c>StopWait</c> forget the cached addresses of grains on silos that are shutting down.</summary>
/// <remarks>
/// Orleans uses such an address until its silo is dead, but that silo rejects calls shortly before. Without the address, a call asks the
/// directory, from which each deactivated grain has been removed.
/// </remarks>
internal sealed class LeavingSiloSweep(SiloPlan plan, BackgroundLoops loops, IServiceProvider services, ILogger<LeavingSiloSweep> logger)
    : ILifecycleParticipant<ISiloLifecycle>, ISiloStatusListener
{
    // An address returns to the cache while its grain is still active. Several sweeps fit into the time for which GracefulStop lingers.
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);
    private BackgroundLoop? _loop;

    /// <summary>The cache of Orleans' default grain directory; null if this version of Orleans keeps it elsewhere.</summary>
    public static IGrainDirectoryCache? FindCache(IServiceProvider silo) =>
        OrleansPrivates.DirectoryCache.Found is { DeclaringType: { } type } && silo.GetService(type) is { } directory
            ? (IGrainDirectoryCache?)OrleansPrivates.DirectoryCache.Property.GetValue(directory)
            : null;

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        if (plan.StopWait <= TimeSpan.Zero) return;
        lifecycle.Subscribe(
            nameof(LeavingSiloSweep), ServiceLifecycleStage.Active, _ => Start(), _ => _loop?.StopAsync() ?? Task.CompletedTask);
    }

    /// <inheritdoc/>
    public void SiloStatusChangeNotification(SiloAddress updatedSilo, SiloStatus status) => _loop?.Wake();

    private static TimeSpan Sweep(IGrainDirectoryCache cache, ISiloStatusOracle silos)
    {
        HashSet<SiloAddress?> leaving =
            [.. from silo in silos.GetApproximateSiloStatuses() where silo.Value == SiloStatus.ShuttingDown select silo.Key];
        if (leaving.Count == 0) return Timeout.InfiniteTimeSpan;
        foreach ((GrainAddress address, _) in cache.KeyValues)
            if (leaving.Contains(address.SiloAddress)) cache.Remove(address);
        return Pause;
    }

    private Task Start()
    {
        if (FindCache(services) is not { } cache) return Task.CompletedTask;
        ISiloStatusOracle silos = services.GetRequiredService<ISiloStatusOracle>();
        _loop = new("the removal of stopping silos' addresses", _ => Task.FromResult(Sweep(cache, silos)), TimeProvider.System, logger);
        silos.SubscribeToSiloStatusEvents(this);
        _ = _loop.RunAsync(loops);
        return Task.CompletedTask;
    }
}
