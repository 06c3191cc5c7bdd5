using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Providers;
using Orleans.Storage;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Storage;

/// <summary>The instances of <see cref="QuorleansGrainStorageProvider"/> in one silo. Thread-safe.</summary>
/// <param name="services">The silo's root services. Those of a provider's creator may end with an activation.</param>
internal sealed class CreatedProviders(IServiceProvider services, SerializerChoice serializers)
{
    private const int Most = 10_000;
    private readonly List<Entry> _running = [];

    /// <summary>Creates a provider from valid options, and starts its background work.</summary>
    /// <exception cref="OrleansConfigurationException">Its expiry differs from a neighbour's, or there are too many.</exception>
    public (IGrainStorage Storage, IDisposable Upkeep) Add(string name, QuorleansGrainStorageOptions options)
    {
        if (options.GrainStorageSerializer == services.GetService<IGrainStorageSerializer>()) options.GrainStorageSerializer = null!;
        serializers.PostConfigure(name, options);
        var all = services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>();
        string[] neighbours = [.. services.GetServices<IndexedProvider>().Select(static one => one.Name)
            .Where(other => other != ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME && options.SharesStatesWith(all.Get(other)))];
        StateIndexes indexes = null!;
        if (options.GrainStorageSerializer is StateJsonSerializer own)
            options.GrainStorageSerializer = own.With(() => ShapeService.CreateRecorder(services, "", options, indexes));
        indexes = QuorleansGrainStorageExtensions.CreateIndexes(services, name, options, neighbours);
        IGrainStorage storage = QuorleansGrainStorageExtensions.Create(services, options, indexes);
        Entry entry = new(name, options, _running);
        foreach (string other in neighbours) entry.RequireSameExpiry(other, all.Get(other));
        lock (_running)
        {
            foreach (Entry other in _running) entry.RequireSameExpiry(other.Name, other.Options);
            if (_running.Count >= Most)
            {
                throw new OrleansConfigurationException(
                    $"Cannot create the grain storage provider '{name}': this silo has {Most} already. Reuse them, or dispose of some.");
            }

            _running.Add(entry);
        }

        // The creator is usually a grain's call, whose scheduler and request context the work must not inherit.
        IndexService upkeep = services.GetRequiredService<IndexService>();
        ThreadPool.UnsafeQueueUserWorkItem(one => _ = upkeep.KeepAsync(indexes, one.End), entry, preferLocal: false);
        return (storage, entry);
    }

    private sealed class Entry(string name, QuorleansGrainStorageOptions options, List<Entry> running) : IDisposable
    {
        public string Name => name;

        public QuorleansGrainStorageOptions Options => options;

        public CancellationTokenSource End { get; } = new();

        // Unlike registered providers, tenants have the same grain types. So a rule for one type must be equal, too.
        public void RequireSameExpiry(string other, QuorleansGrainStorageOptions theirs)
        {
            if (!options.SharesStatesWith(theirs)) return;
            bool hasSameTypes = options.ExpireAfterByGrainType.Keys.ToHashSet().SetEquals(theirs.ExpireAfterByGrainType.Keys);
            if (hasSameTypes && !ExpiryRules.Contradict(options, theirs) && !ExpiryRules.Contradict(theirs, options)) return;
            throw new OrleansConfigurationException($"The grain storage provider '{name}' has the same KeyPrefix as '{other}', but another "
                + "expiry, so one would delete the states of the other. Give it its own KeyPrefix, or the same rules.");
        }

        public void Dispose()
        {
            lock (running) running.Remove(this);
            End.Cancel();
        }
    }
}
