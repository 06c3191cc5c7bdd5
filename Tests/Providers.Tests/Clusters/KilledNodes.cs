using Orleans.TestingHost;
using Quorleans.Providers.Tests.Guest;
using Quorleans.Testing;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Clusters;

/// <summary>Three silos, of which those of n2 and n3 crash and restart in turn, as long as tests run.</summary>
public sealed class KilledNodes : ProviderCluster
{
    private InProcessTestCluster _cluster = null!;
    private Task _killing = Task.CompletedTask;
    private volatile bool _hasEnded;

    public override IServiceProvider Services => _cluster.Silos[0].ServiceProvider;

    public override async ValueTask InitializeAsync()
    {
        _cluster = await TestSilos.StartAsync(3, static silo => AddProviders(silo.UseQuorleans()));
        _killing = KillAsync(_cluster.GetStore());
    }

    public override async ValueTask DisposeAsync()
    {
        _hasEnded = true;
        await using (_cluster) await _killing;
    }

    private async Task KillAsync(TestStore store)
    {
        store.Timeout = Eventually.Timeout;
        for (int round = 0; !_hasEnded; round++)
        {
            await store.RestartAsync(_cluster.Silos[1 + (round % 2)]);
            await store.GetGroupLeaderAsync("g1");
        }

        // A graceful stop would first move the votes, which takes longer.
        await store.CrashAllAsync();
    }
}
