using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration.Overrides;
using Orleans.Providers;
using Orleans.Runtime.Placement;
using Quorleans.Clerk;
using Quorleans.Grains.Placement;
using Quorleans.KeyValue;
using Quorleans.Providers.Storage;

namespace Quorleans.Hosting;

/// <summary>Places a grain on the silo that leads the group with its states, or else by the silo's default strategy.</summary>
internal sealed class StateLeaderDirector(
    NodeHost host, SiloLocator silos, PlacementStrategy fallback, PlacementDirectorResolver directors, IServiceProvider services)
    : IPlacementDirector
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1), ProbeTimeout = TimeSpan.FromMilliseconds(500);
    private readonly Dictionary<ShardId, (Task Done, long BegunAt)> _probes = [];

    // A key prefix and a state's name are outside the hash tag, so all states of a grain are in the shard of this key.
    private readonly StateKeys _keys =
        new(services.GetProviderClusterOptions(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME).Value.ServiceId, keyPrefix: "");

    /// <inheritdoc/>
    public async Task<SiloAddress> OnAddActivation(PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        string? leader = null;
        if (host.Service is not null)
        {
            OrleansClerk clerk = services.GetRequiredService<OrleansClerk>();
            byte[] key = _keys.Of(target.GrainIdentity, stateName: "").Record;
            await RefreshAsync(clerk, key).ConfigureAwait(false);
            leader = clerk.LeaderOf(key);
        }

        SiloAddress[] compatible = context.GetCompatibleSilos(target);
        if (IPlacementDirector.GetPlacementHint(target.RequestContextData, compatible) is { } asked) return asked;
        return leader is not null && silos.TryFind(leader, out SiloAddress? silo) && compatible.Contains(silo)
            ? silo
            : await directors.GetPlacementDirector(fallback).OnAddActivation(fallback, target, context).ConfigureAwait(false);
    }

    // A Clerk learns of new leaders and moved shards from responses, and a silo whose grains are all elsewhere gets none.
    private Task RefreshAsync(OrleansClerk clerk, byte[] key)
    {
        ShardId shard = clerk.Shards.Of(key);
        lock (_probes)
        {
            if (!_probes.TryGetValue(shard, out var last) || TimeProvider.System.GetElapsedTime(last.BegunAt) >= ProbeInterval)
                _probes[shard] = last = (ProbeAsync(clerk, key), TimeProvider.System.GetTimestamp());
            return last.Done;
        }
    }

    private static async Task ProbeAsync(OrleansClerk clerk, byte[] key)
    {
        using CancellationTokenSource limit = new(ProbeTimeout);
        try
        {
            await clerk.GetAsync(key, limit.Token).ConfigureAwait(false);
            // A former leader still serves the read. The Clerk follows its hint with the next one.
            if (clerk.LeaderOf(key) is null) await clerk.GetAsync(key, limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ClerkException or OperationCanceledException)
        {
            // The grain's own read reports an unavailable store.
        }
    }
}
