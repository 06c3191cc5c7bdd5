using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration.Overrides;
using Orleans.Providers;
using Quorleans.Clerk;
using Quorleans.Grains.Placement;
using Quorleans.KeyValue;
using Quorleans.Providers.Storage;

namespace Quorleans.Hosting;

/// <summary>Follows the leaders of all shards while grains are placed or in use. No caller waits for it.</summary>
internal sealed class ShardLeaders(IServiceProvider services)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(4);

    // A Clerk learns of new leaders and moved shards from responses. This scan gets one from each group, and finds no key.
    private static readonly ScanRequest Probe = new() { Prefix = "$index/none"u8.ToArray(), Limit = 1 };
    private readonly StateKeys _keys =
        new(services.GetProviderClusterOptions(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME).Value.ServiceId, keyPrefix: "");

    private volatile GrainHomes _homes = GrainHomes.Unknown;
    private long _dueTicks;

    public static TimeSpan Now => TimeProvider.System.GetElapsedTime(0);

    private OrleansClerk Clerk => field ??= services.GetRequiredService<OrleansClerk>();

    /// <summary>The shard of all states of a grain.</summary>
    public ShardId ShardOf(GrainId grain) => Clerk.Shards.Of(_keys.Of(grain, stateName: "").Record);

    /// <summary>Returns the last view, and begins the next one if that is due.</summary>
    /// <param name="isRecent">Whether the view is a few seconds old at most. That of an idle silo can have any age.</param>
    public GrainHomes Look(out bool isRecent)
    {
        long due = Volatile.Read(ref _dueTicks);
        TimeSpan now = Now;
        if (now.Ticks >= due && Interlocked.CompareExchange(ref _dueTicks, (now + Interval).Ticks, due) == due)
            ThreadPool.UnsafeQueueUserWorkItem(static leaders => _ = leaders.RefreshAsync(), this, preferLocal: false);
        GrainHomes homes = _homes;
        isRecent = now - homes.SeenAt < 3 * Interval;
        return homes;
    }

    private async Task RefreshAsync()
    {
        using CancellationTokenSource limit = new(Interval / 2);
        try
        {
            // The leaders of a separate store are in none of the application's silos.
            if (services.GetService<ClerkConnection>() is not null || services.GetService<SiloLocator>() is not { } silos) return;
            IClerk store = services.GetRequiredService<IClerk>();
            if (store is DeferredClerk { Opened: null }) return;
            await ProbeAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _homes = _homes.With(Clerk.AllShards().Select(shard => SiloOf(shard, silos)), Now);
        }
        catch (ObjectDisposedException)
        {
            // The silo has stopped.
        }
    }

    private async Task ProbeAsync(CancellationToken cancellationToken)
    {
        await Clerk.ScanAsync(Probe, cancellationToken).ConfigureAwait(false);

        // A former leader still serves the read. The Clerk follows its hint with the next one.
        bool lacksLeader = Clerk.AllShards().Any(shard => Clerk.LeaderOf(shard) is null);
        if (lacksLeader) await Clerk.ScanAsync(Probe, cancellationToken).ConfigureAwait(false);
    }

    private SiloAddress? SiloOf(ShardId shard, SiloLocator silos) =>
        Clerk.LeaderOf(shard) is { } node && silos.TryFind(node, out SiloAddress? silo) ? silo : null;
}
