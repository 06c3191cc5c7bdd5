using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Clusters;

/// <summary>A cluster whose silos have the providers. Tests use the services of n1.</summary>
public abstract class ProviderCluster : IAsyncLifetime
{
    /// <summary>A storage whose cleared states leave a record.</summary>
    public const string Keeping = "Keeping";

    /// <summary>A storage whose cleared states leave nothing.</summary>
    public const string Deleting = "Deleting";

    /// <summary>As <see cref="Keeping"/>, with the same states, over a <see cref="LossyClerk"/>.</summary>
    public const string Lossy = "Lossy";

    /// <summary>As <see cref="Deleting"/>, with the same states, over a <see cref="LossyClerk"/>.</summary>
    public const string LossyDeleting = "LossyDeleting";

    /// <summary>As <see cref="Keeping"/>, with the same states, and with Orleans' default serializer.</summary>
    public const string OrleansJson = "OrleansJson";

    /// <summary>A stream provider.</summary>
    public const string Streams = "Streams";

    public abstract IServiceProvider Services { get; }

    public IClerk Clerk => Services.GetRequiredService<IClerk>().ForSystemKeys();

    public IGrainFactory Grains => Services.GetRequiredService<IGrainFactory>();

    public abstract ValueTask InitializeAsync();

    public abstract ValueTask DisposeAsync();

    protected static void AddProviders(ISiloBuilder silo)
    {
        silo.AddQuorleansGrainStorageAsDefault();
        silo.AddQuorleansGrainStorage(Keeping);
        silo.Services.AddKeyedSingleton(OrleansJson, static (services, _) => services.GetRequiredService<IGrainStorageSerializer>());
        silo.AddQuorleansGrainStorage(OrleansJson);
        silo.AddQuorleansGrainStorage(Deleting, options =>
        {
            options.DeleteStateOnClear = true;
            options.KeyPrefix = "deleting";
        });
        silo.Services.AddKeyedSingleton<IClerk>(
            Lossy, static (services, _) => new LossyClerk(services.GetRequiredService<IClerk>().ForSystemKeys()));
        silo.AddQuorleansGrainStorage(Lossy, options => options.ClerkKey = Lossy);
        silo.AddQuorleansGrainStorage(
            LossyDeleting, options => (options.ClerkKey, options.DeleteStateOnClear, options.KeyPrefix) = (Lossy, true, "deleting"));
        silo.AddQuorleansGrainStorage("PubSubStore");
        silo.UseQuorleansReminderService();
        silo.UseQuorleansLeaseProvider();
        silo.AddMemoryStreams(Streams);
    }
}

/// <summary>The providers in the silos of the server.</summary>
public abstract class EmbeddedProviderCluster : ProviderCluster
{
    private readonly RunningCluster _running;

    protected EmbeddedProviderCluster(int nodes) => _running = new(options => options with
    {
        Nodes = nodes,
        ConfigureSilo = (_, silo) =>
        {
            silo.Services.AddQuorleansClerk();
            AddProviders(silo);
            SetTimeouts(silo);
        },
    });

    public EmbeddedCluster Cluster => _running.Cluster;

    public override IServiceProvider Services => _running.Services;

    public override async ValueTask InitializeAsync()
    {
        await Cluster.StartAsync();
        await ServesAsync();
    }

    public override async ValueTask DisposeAsync()
    {
        await _running.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    /// <summary>Waits until the store answers.</summary>
    public Task ServesAsync() => Eventually.Holds("the store serves", async () => (await Clerk.GetAsync("any")).Version == 0,
        Expected.NoResponse);

    protected virtual void SetTimeouts(ISiloBuilder silo)
    {
        silo.Services.Configure<ClerkOptions>(LongTimeouts.ForClerk);
        LongTimeouts.ForSilo(silo);
    }
}

/// <summary>One node.</summary>
public sealed class OneNode() : EmbeddedProviderCluster(1);

/// <summary>One node that several test classes share: <c>[Collection(nameof(SharedNode))]</c>.</summary>
[CollectionDefinition(nameof(SharedNode))]
public sealed class SharedNode : ICollectionFixture<OneNode>;

/// <summary>Three nodes.</summary>
public sealed class ThreeNodes() : EmbeddedProviderCluster(3);

/// <summary>Three nodes that tests restart.</summary>
public sealed class RestartedNodes() : EmbeddedProviderCluster(3)
{
    // The last silo stops without a majority, and may wait for its writes until they time out.
    protected override void SetTimeouts(ISiloBuilder silo)
    {
    }
}
