using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// Makes all shards refuse the writes of silos that were declared dead (docs/internals/decisions/0041-fences.md). Every silo of an
/// application does this for each eviction that it learns of, so no fence depends on one process. Thread-safe.
/// </summary>
/// <remarks>
/// The membership table withholds an eviction from Orleans until the shards have answered, for <see cref="LongestWait"/> at most. A shard
/// that has not answered by then gets no other operation from this silo's Clerk before the fence.
/// </remarks>
internal sealed class SiloFence(
    IServiceProvider services, IOptions<ClusterOptions> cluster, BackgroundLoops loops, ILogger<SiloFence> logger)
    : ILifecycleParticipant<ISiloLifecycle>, ISiloStatusListener, IDisposable
{
    // The table may have more rows of evicted silos than a shard keeps fences. The older ones would displace the newer.
    private const int MostPending = 100, MostKnown = 4096;
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(2), RetryPause = TimeSpan.FromSeconds(5);
    private readonly Lock _lock = new();
    private readonly HashSet<SiloAddress> _known = [];
    private readonly List<SiloAddress> _pending = [];
    private Task _answered = Task.CompletedTask;
    private IClerk? _clerk;
    private BackgroundLoop? _loop;
    private volatile bool _isActive, _mustRead;

    /// <summary>Adds the service to an application's silo.</summary>
    public static void AddTo(IServiceCollection services) => services
        .AddSingleton<SiloFence>()
        .AddSingleton<IIncomingGrainCallFilter, EvictedCallFilter>()
        .AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(static provider => provider.GetRequiredService<SiloFence>())
        .AddSingleton(static provider => new ClerkOwner(() =>
            provider.GetRequiredService<SiloFence>().IdOf(provider.GetRequiredService<ILocalSiloDetails>().SiloAddress)));

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        // The Clerk can call other silos by then, and no grain is active yet.
        lifecycle.Subscribe(
            nameof(SiloFence), ServiceLifecycleStage.BecomeActive - 1, _ => Start(), _ => _loop?.StopAsync() ?? Task.CompletedTask);
        // The groups may need this silo for their quorum, so it waits for no fence while it joins.
        lifecycle.Subscribe(nameof(SiloFence), ServiceLifecycleStage.Active, _ => SetActive(true), _ => SetActive(false));
    }

    /// <summary>Fences the evicted silos among rows of the membership table.</summary>
    /// <returns>The time at which Orleans may learn of the rows. The task does not fail.</returns>
    public Task ObserveAsync(IEnumerable<MembershipEntry> rows)
    {
        lock (_lock)
        {
            if (_known.Count > MostKnown) _known.Clear();
            SiloAddress[] evicted =
                [.. rows.Where(IsEvicted).OrderBy(static row => row.IAmAliveTime).Select(static row => row.SiloAddress).Where(_known.Add)];
            if (evicted.Length > 0)
            {
                AddPending(evicted);
                if (_clerk is not null) _answered = WaitAsync(FencePendingAsync(_clerk));
            }

            return _isActive ? _answered : Task.CompletedTask;
        }

        static async Task WaitAsync(Task fencing) =>
            await fencing.WaitAsync(LongestWait, TimeProvider.System).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Whether the table or gossip has told this silo of another one's death.</summary>
    public bool IsDead(SiloAddress silo)
    {
        lock (_lock)
        {
            if (_known.Contains(silo)) return true;
        }

        return services.GetRequiredService<ISiloStatusOracle>().IsDeadSilo(silo);
    }

    /// <inheritdoc/>
    /// <remarks>Gossip does not tell an eviction from a graceful stop. The table does.</remarks>
    public void SiloStatusChangeNotification(SiloAddress updatedSilo, SiloStatus status)
    {
        lock (_lock)
        {
            if (status != SiloStatus.Dead || _known.Contains(updatedSilo)) return;
        }

        _mustRead = true;
        _loop?.Wake();
    }

    /// <inheritdoc/>
    /// <remarks>A host may be disposed without being stopped.</remarks>
    public void Dispose() => _ = _loop?.StopAsync();

    // A silo that stops gracefully votes for its own death. Its process may still write afterwards.
    private static bool IsEvicted(MembershipEntry row) =>
        row.Status == SiloStatus.Dead && row.SuspectTimes?.Exists(vote => vote.Item1.Equals(row.SiloAddress)) != true;

    private static TransactionStep StepFor(IClerk clerk, int shard, byte[] silos) =>
        new(OperationKind.Fence, clerk.Shards.KeyOf(new ShardId(shard)), silos);

    // Applications that share a store may have silos with the same address.
    private byte[] IdOf(SiloAddress silo) =>
        SHA256.HashData(Encoding.UTF8.GetBytes($"{cluster.Value.ClusterId}/{SiloEntry.Key(silo)}"))[..sizeof(ulong)];

    private Task Start()
    {
        // Another provider's table does not report its rows.
        _mustRead = services.GetRequiredService<IMembershipTable>() is not (RaftMembershipTable or ClerkMembershipTable);
        _loop = new("the fencing of evicted silos", StepAsync, TimeProvider.System, logger) { HasLongSteps = true };
        IClerk clerk = services.GetRequiredService<IClerk>();
        lock (_lock) _ = FencePendingAsync(_clerk = clerk);
        services.GetRequiredService<ISiloStatusOracle>().SubscribeToSiloStatusEvents(this);
        _ = _loop.RunAsync(loops);
        return Task.CompletedTask;
    }

    private Task SetActive(bool isActive)
    {
        _isActive = isActive;
        return Task.CompletedTask;
    }

    private void AddPending(SiloAddress[] silos)
    {
        _pending.AddRange(silos);
        _pending.RemoveRange(0, Math.Max(0, _pending.Count - MostPending));
    }

    // The caller holds the lock. All operations are submitted before the first await.
    private async Task FencePendingAsync(IClerk clerk)
    {
        if (_pending.Count == 0) return;
        SiloAddress[] silos = [.. _pending];
        _pending.Clear();
        byte[] ids = [.. silos.SelectMany(IdOf)];
        // A refusal must lead to a retry although another shard does not answer.
        bool isRefused = false;
        await Task.WhenAll(Enumerable.Range(0, clerk.Shards.ShardCount).Select(FenceAsync)).ConfigureAwait(false);

        async Task FenceAsync(int shard)
        {
            try
            {
                await clerk.ExecuteAsync(StepFor(clerk, shard, ids)).ConfigureAwait(false);
            }
            catch (ClerkException)
            {
                // Usually the cluster version is below 6.
                lock (_lock)
                {
                    if (!isRefused) AddPending(silos);
                    isRefused = true;
                }
            }
        }
    }

    private async Task<TimeSpan> StepAsync(CancellationToken cancellationToken)
    {
        if (_mustRead) await ReadTableAsync(cancellationToken).ConfigureAwait(false);
        lock (_lock)
        {
            if (_pending.Count == 0) return RetryPause;
        }

        try
        {
            // An empty fence in one shard shows whether the store accepts them, and delays few operations.
            await _clerk!.ExecuteAsync(StepFor(_clerk, 0, []), cancellationToken).ConfigureAwait(false);
            lock (_lock) _ = FencePendingAsync(_clerk);
        }
        catch (ClerkException)
        {
            // The next step asks again.
        }

        return RetryPause;
    }

    private async Task ReadTableAsync(CancellationToken cancellationToken)
    {
        _mustRead = false;
        try
        {
            MembershipTableData table =
                await services.GetRequiredService<IMembershipTable>().ReadAllAsync(cancellationToken).ConfigureAwait(false);
            _ = ObserveAsync(table.Members.Select(static row => row.Item1));
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellationToken.IsCancellationRequested)
        {
            // Orleans logs that its table is unavailable.
            _mustRead = true;
        }
    }
}
