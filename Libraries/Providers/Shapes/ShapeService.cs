using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Quorleans.Clerk;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Shapes;

/// <summary>Records the build in the catalogs of all providers when the silo starts. It neither delays nor refuses the start.</summary>
internal sealed partial class ShapeService(IServiceProvider services, ILogger<ShapeRecorder> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private const int SampleStates = 50;
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);
    private readonly CancellationTokenSource _stop = new();
    private Task _recording = Task.CompletedTask;

    /// <summary>Lets a silo record its build when it starts.</summary>
    public static void AddTo(IServiceCollection services) =>
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, ShapeService>());

    /// <summary>Adds the services for the catalog of a provider.</summary>
    public static void AddCatalog(IServiceCollection services, string provider)
    {
        services.TryAddSingleton<GrainClasses>();
        services.TryAddKeyedSingleton(provider, (all, _) => CreateRecorder(
            all, provider, all.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>().Get(provider),
            all.GetRequiredKeyedService<StateIndexes>(provider)));
    }

    /// <summary>Creates a recorder. A provider that is created at run time passes an empty name, because no grain declares it.</summary>
    public static ShapeRecorder CreateRecorder(
        IServiceProvider services, string provider, QuorleansGrainStorageOptions options, StateIndexes states) => new(
            provider, new ShapeStore(states.Clerk, services.GetLimits(options.ClerkKey), states.Scope, TimeProvider.System),
            services.GetRequiredService<GrainClasses>(), (options.GrainStorageSerializer as StateJsonSerializer)?.Contracts,
            services.GetRequiredService<ILogger<ShapeRecorder>>()) { MigratesFrom = options.MigrateFrom };

    /// <summary>Looks at the first states of each grain type that may have some which its class no longer reads.</summary>
    public static async Task LogAbandonedAsync(IServiceProvider services, string provider, CancellationToken cancellationToken)
    {
        ShapeRecorder recorder = services.GetRequiredKeyedService<ShapeRecorder>(provider);
        StateIndexes states = services.GetRequiredKeyedService<StateIndexes>(provider);
        GrainClasses grains = services.GetRequiredService<GrainClasses>();
        StateCatalog stored = new(RangeReaders.Of(states.Clerk)) { ShowsDamaged = true };
        foreach (string type in grains.UsersOf(provider))
        {
            AbandonedStates abandoned = new(grains.All[type], recorder.Catalog.FindGrain(type), services);
            if (!abandoned.MayExist) continue;
            IAsyncEnumerable<StateEntry> all = stored.ListAsync(states.Scope, GrainType.Create(type), [], SampleStates, cancellationToken);
            await foreach (StateEntry state in all.Take(SampleStates).Where(static one => one.Record.Exists).ConfigureAwait(false))
            {
                if (abandoned.Inspect(state.Name, state.Record.Content.Span) is { } change) recorder.Log(change);
            }
        }
    }

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe("Quorleans classes", ServiceLifecycleStage.Active, _ => StartAsync(), StopAsync);

    /// <inheritdoc/>
    public void Dispose() => _stop.Cancel();

    private Task StartAsync()
    {
        _recording = Task.WhenAll(services.GetServices<IndexedProvider>().Distinct().Select(one => Task.Run(() => RecordAsync(one.Name))));
        return Task.CompletedTask;
    }

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _recording.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RecordAsync(string provider)
    {
        while (true)
        {
            try
            {
                ShapeRecorder recorder = services.GetRequiredKeyedService<ShapeRecorder>(provider);
                foreach (string type in await recorder.StartAsync(_stop.Token).ConfigureAwait(false))
                    if (await IsOrphanAsync(provider, type).ConfigureAwait(false)) recorder.Log(ClassChange.WithoutClass(type));
                await LogAbandonedAsync(services, provider, _stop.Token).ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (e is ClerkException or QuorleansStorageException)
            {
                // The store does not serve yet.
                await Task.Delay(RetryPause, _stop.Token).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                if (!_stop.IsCancellationRequested) LogFailed(logger, provider, e);
                return;
            }
        }
    }

    // The silos of a cluster may host different classes.
    private async Task<bool> IsOrphanAsync(string provider, string name)
    {
        (StateIndexes states, GrainType type) = (services.GetRequiredKeyedService<StateIndexes>(provider), GrainType.Create(name));
        return !services.GetRequiredService<IClusterManifestProvider>().Current.Silos.Values.Any(silo => silo.Grains.ContainsKey(type))
            && await new StateCatalog(RangeReaders.Of(states.Clerk)) { ShowsDamaged = true }
                .ListAsync(states.Scope, type, [], 1, _stop.Token)
                .Take(RangeReaders.All).AnyAsync(static state => state.Record.Exists, _stop.Token).ConfigureAwait(false);
    }

    [LoggerMessage(9672, LogLevel.Warning, "The classes of the provider '{Provider}' were not recorded. Their first writes try again.")]
    private static partial void LogFailed(ILogger logger, string provider, Exception exception);
}
