using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Metadata;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>
/// Finds silos that share another provider's membership table, but not their data: without <see cref="QuorleansOptions.Nodes"/> each of them is the only node of its own store. The first silo
/// cannot know that others will follow, so <see cref="MembershipTableValidator"/> allows it.
/// </summary>
internal sealed partial class SplitStoreWarning(IServiceProvider services, SiloPlan plan, ILogger<SplitStoreWarning> logger) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private Task _watching = Task.CompletedTask;

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        if (plan.Node is null || plan.Configuration.Nodes.Count > 1) return;
        lifecycle.Subscribe("Quorleans split store", ServiceLifecycleStage.Active, _ => BeginAsync(), _ => EndAsync());
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        // A host may be disposed without being stopped.
        if (!_stopping.IsCancellationRequested) _stopping.Cancel();
        _stopping.Dispose();
    }

    private Task BeginAsync()
    {
        if (services.GetRequiredService<IMembershipTable>() is not RaftMembershipTable) _watching = Task.Run(WatchAsync);
        return Task.CompletedTask;
    }

    private async Task EndAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _watching.ConfigureAwait(false);
    }

    private bool IsUnknown(SiloAddress silo) => services.GetRequiredService<SiloNodes>().Find(silo) is null;

    private async Task ReadTableAsync()
    {
        while (true)
        {
            try
            {
                await services.GetRequiredService<RaftMembershipTable>().ReadAllAsync(_stopping.Token).ConfigureAwait(false);
                return;
            }
            catch (ClusterException failure) when (failure.Error == ClusterError.MembersUnavailable)
            {
                // The request has waited for its timeout, so the next one follows at once.
            }
        }
    }

    private async Task WatchAsync()
    {
        SiloAddress own = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        // Silos without a store may belong to the cluster, too.
        _ = new OwnGrainTypes().TryGetGrainType(typeof(NodeGrain), out GrainType node);
        try
        {
            await foreach (ClusterManifest cluster in services.GetRequiredService<IClusterManifestProvider>().Updates.WithCancellation(_stopping.Token).ConfigureAwait(false))
            {
                SiloAddress[] others =
                    [.. cluster.Silos.Where(silo => silo.Value.Grains.ContainsKey(node)).Select(static silo => silo.Key).Where(IsUnknown)];
                if (others.Length == 0) continue;
                // A silo of this store writes its row before it joins Orleans' table.
                await ReadTableAsync().ConfigureAwait(false);
                if (Array.Find(others, IsUnknown) is not { } other) continue;
                LogSplit(logger, own, other);
                return;
            }
        }
        catch (OperationCanceledException)
        {
            // The silo stops.
        }
    }

    [LoggerMessage(55, LogLevel.Critical, "The silos {Own} and {Other} are in one cluster, but each keeps its own data, so grains find their states only by chance. Stop one of them, and set "
        + "Join or Nodes to the other, without another clustering provider; or keep the data in a separate cluster: "
        + "options.Connect(\"host:port\").")]
    private static partial void LogSplit(ILogger logger, SiloAddress own, SiloAddress other);
}
