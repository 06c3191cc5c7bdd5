using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Orleans.TestingHost;
using Quorleans.Providers.Tests.Indexes;
using Quorleans.Providers.Tests.Storage;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Guest;

/// <summary>Libraries decorate a provider, or create one for each tenant.</summary>
[Slow]
public sealed class WrappedProviderTests(WrappedProviderTests.Application application) : IClassFixture<WrappedProviderTests.Application>
{
    private static readonly GrainIndex<Cart, string> ByOwner =
        new("owner", "owned", StorageCalls.Name, static cart => [cart.Owner]) { IsUnique = true };

    private IServiceProvider Silo => application.Cluster.Silos[0].ServiceProvider;

    [Fact]
    public async Task Decorator_ServesGrains()
    {
        Assert.IsType<Decorator>(Silo.GetRequiredService<IGrainStorage>());
        Assert.Equal(1, await Silo.GetRequiredService<IGrainFactory>().GetGrain<IVisitGrain>("k").Count());
    }

    [Fact]
    public async Task DecoratedProvider_KeepsItsOptions_AndCopiesStatesBack()
    {
        GrainId grain = StorageCalls.NewGrain();
        await Silo.Storage("new").WriteAsync(grain, "ann");
        Assert.False((await Silo.Storage("Default").ReadAsync(grain)).RecordExists);
        Assert.Equal(1, await QuorleansMigration.CopyStatesBackAsync<Cart>(Silo, "cart", StorageCalls.Name, "new"));
        Assert.Equal("ann", (await Silo.Storage("Default").ReadAsync(grain)).State!.Owner);
    }

    [Fact]
    public async Task StatesOfANamedProvider_GoBackToItsOwnOldProvider_WithoutItsName()
    {
        await using InProcessTestCluster cluster = await TestSilos.StartAsync(1, static silo => silo.UseQuorleans()
            .AddQuorleansGrainStorage("old", static options => options.KeyPrefix = "old")
            .AddQuorleansGrainStorage("old-bank", static options => options.KeyPrefix = "old-bank")
            .AddQuorleansGrainStorageAsDefault(static options => options.MigrateFrom("old"))
            .AddQuorleansGrainStorage("bank", static options => options.MigrateFrom("old-bank")));
        IServiceProvider services = cluster.Silos[0].ServiceProvider;
        GrainId grain = GrainId.Create("vault", "ann");
        await services.Storage("bank").WriteAsync(grain, "ann");

        Assert.Equal(1, await QuorleansMigration.CopyStatesBackAsync<Cart>(services, "vault", StorageCalls.Name));

        Assert.Equal("ann", (await services.Storage("old-bank").ReadAsync(grain)).State!.Owner);
        Assert.False((await services.Storage("old").ReadAsync(grain)).RecordExists);
    }

    [Fact]
    public async Task Tenants_AreSeparatedByTheirPrefixes_AndGetTheCheckedSerializer()
    {
        GrainId grain = StorageCalls.NewGrain();
        using QuorleansGrainStorageProvider north = Create(new() { KeyPrefix = "north" }), south = Create(new() { KeyPrefix = "south" });
        GrainState<Cart> written = await north.WriteAsync(grain, "ann");
        await south.WriteAsync(grain, "bob");
        await north.ClearStateAsync(StorageCalls.Name, grain, written);
        Assert.Equal((null, "bob"), ((await north.ReadAsync(grain)).State!.Owner, (await south.ReadAsync(grain)).State!.Owner));
        await Assert.ThrowsAsync<QuorleansStorageException>(() => north.WriteAsync(StorageCalls.NewGrain(), "\U0001F600"[..1]));
    }

    [Fact]
    public async Task Tenant_WithTheRegisteredPrefix_HasItsIndexes()
    {
        await Eventually.Holds(
            "the index is ready", async () => (await Silo.GetRequiredService<GrainStates>().GetIndexStatusAsync(ByOwner)).IsReady);
        using QuorleansGrainStorageProvider tenant = Create(new());
        await tenant.WriteAsync(GrainId.Create("owned", "1"), "ann");
        await Assert.ThrowsAsync<UniqueIndexException>(() => tenant.WriteAsync(GrainId.Create("owned", "2"), "ann"));
    }

    [Fact]
    public async Task Tenant_ExpiresItsStates_UntilItIsDisposed()
    {
        GrainId grain = StorageCalls.NewGrain();
        BackgroundLoops loops = Silo.GetRequiredService<BackgroundLoops>();
        int running;
        using (QuorleansGrainStorageProvider trial = Create(new() { KeyPrefix = "trial", ExpireAfter = TimeSpan.FromSeconds(1) }))
        {
            await trial.WriteAsync(grain, "ann");
            await Eventually.Holds("the state has expired", async () => !(await trial.ReadAsync(grain)).RecordExists);
            AssertRefused("another expiry", new() { KeyPrefix = "trial" });
            running = loops.All.Count();
        }

        await Eventually.Holds("its two loops have ended", () => loops.All.Count() <= running - 2);
        Create(new() { KeyPrefix = "trial" }).Dispose();
    }

    [Fact]
    public void Tenant_WithWrongOptions_IsRefused()
    {
        AssertRefused("MaxStateBytes = 0", new() { MaxStateBytes = 0 });
        AssertRefused("in the same records", new() { MigrateFrom = "Default" });
        AssertRefused("same KeyPrefix as 'Default'", new() { ExpireAfterByGrainType = { ["cart"] = TimeSpan.FromDays(1) } });
    }

    private void AssertRefused(string expected, QuorleansGrainStorageOptions options) =>
        Assert.Contains(expected, Assert.Throws<OrleansConfigurationException>(() => Create(options)).Message, StringComparison.Ordinal);

    // A library knows only the types, and fills in the silo's serializer.
    private QuorleansGrainStorageProvider Create(QuorleansGrainStorageOptions options)
    {
        options.GrainStorageSerializer = Silo.GetRequiredService<IGrainStorageSerializer>();
        ActivatorUtilities.CreateInstance<QuorleansGrainStorageOptionsValidator>(Silo, options, "tenant").ValidateConfiguration();
        return ActivatorUtilities.CreateInstance<QuorleansGrainStorageProvider>(Silo, "tenant", options);
    }

    public sealed class Application : IAsyncLifetime
    {
        public InProcessTestCluster Cluster { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Cluster = await TestSilos.StartAsync(1, static silo =>
        {
            silo.UseQuorleans().AddQuorleansIndex(ByOwner)
                .AddQuorleansGrainStorage("new", static options => (options.KeyPrefix, options.MigrateFrom) = ("new", "Default"));
            Decorate(silo.Services, "Default", "wrapped");
            Decorate(silo.Services, "new", new object());
        });

        public ValueTask DisposeAsync() => Cluster.DisposeAsync();

        private static void Decorate(IServiceCollection services, string name, object key)
        {
            ServiceDescriptor old = services.Last(one => one.ServiceType == typeof(IGrainStorage) && name.Equals(one.ServiceKey));
            services.Remove(old);
            services.Add(new ServiceDescriptor(old.ServiceType, key, old.KeyedImplementationFactory!, old.Lifetime));
            services.AddKeyedSingleton<IGrainStorage>(name, (all, _) => new Decorator(all.GetRequiredKeyedService<IGrainStorage>(key)));
        }
    }

    private sealed class Decorator(IGrainStorage next) : IGrainStorage
    {
        public Task ReadStateAsync<T>(string name, GrainId grain, IGrainState<T> state) => next.ReadStateAsync(name, grain, state);

        public Task WriteStateAsync<T>(string name, GrainId grain, IGrainState<T> state) => next.WriteStateAsync(name, grain, state);

        public Task ClearStateAsync<T>(string name, GrainId grain, IGrainState<T> state) => next.ClearStateAsync(name, grain, state);
    }
}

public sealed class VaultGrain([PersistentState(StorageCalls.Name, "bank")] IPersistentState<Cart> cart) : Grain, IGrainWithStringKey
{
    public Cart Cart => cart.State;
}
