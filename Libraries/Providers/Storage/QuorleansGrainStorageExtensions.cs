using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Configuration.Overrides;
using Orleans.Providers;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Quorleans;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers;
using Quorleans.Providers.Configuration;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Migration;
using Quorleans.Providers.Moving;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Streams.Subscribers;
using Quorleans.Providers.Updates;

namespace Orleans.Hosting;

/// <summary>Adds grain storage that keeps its states in Quorleans.</summary>
/// <remarks>Invalid options stop the start of the silo with an <see cref="OrleansConfigurationException"/>.</remarks>
public static class QuorleansGrainStorageExtensions
{
    /// <summary>Adds the default grain storage provider: for <c>Grain&lt;T&gt;</c>, and for <c>[PersistentState]</c> without a provider's name.</summary>
    public static ISiloBuilder AddQuorleansGrainStorageAsDefault(this ISiloBuilder builder, Action<QuorleansGrainStorageOptions>? configure = null) =>
        builder.AddQuorleansGrainStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configure);

    /// <inheritdoc cref="AddQuorleansGrainStorageAsDefault(ISiloBuilder, Action{QuorleansGrainStorageOptions}?)"/>
    public static ISiloBuilder AddQuorleansGrainStorageAsDefault(this ISiloBuilder builder, Action<OptionsBuilder<QuorleansGrainStorageOptions>> configure) =>
        builder.AddQuorleansGrainStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configure);

    /// <summary>Adds a grain storage provider.</summary>
    /// <param name="name">Its name, as in <c>[PersistentState("cart", "NAME")]</c>. Streams keep their subscriptions in <c>PubSubStore</c>.</param>
    public static ISiloBuilder AddQuorleansGrainStorage(this ISiloBuilder builder, string name, Action<QuorleansGrainStorageOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddQuorleansGrainStorage(name, configure);
        return builder;
    }

    /// <inheritdoc cref="AddQuorleansGrainStorage(ISiloBuilder, string, Action{QuorleansGrainStorageOptions}?)"/>
    public static ISiloBuilder AddQuorleansGrainStorage(this ISiloBuilder builder, string name, Action<OptionsBuilder<QuorleansGrainStorageOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddQuorleansGrainStorage(name, configure);
        return builder;
    }

    /// <summary>Adds the default grain storage provider.</summary>
    public static IServiceCollection AddQuorleansGrainStorageAsDefault(this IServiceCollection services, Action<QuorleansGrainStorageOptions>? configure = null) =>
        services.AddQuorleansGrainStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configure);

    /// <summary>Adds a grain storage provider.</summary>
    public static IServiceCollection AddQuorleansGrainStorage(this IServiceCollection services, string name, Action<QuorleansGrainStorageOptions>? configure = null) =>
        services.AddQuorleansGrainStorage(name, (OptionsBuilder<QuorleansGrainStorageOptions> options) =>
        {
            if (configure is not null) options.Configure(configure);
        });

    /// <inheritdoc cref="AddQuorleansGrainStorage(IServiceCollection, string, Action{QuorleansGrainStorageOptions}?)"/>
    public static IServiceCollection AddQuorleansGrainStorage(this IServiceCollection services, string name, Action<OptionsBuilder<QuorleansGrainStorageOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(configure);
        configure(services.AddOptions<QuorleansGrainStorageOptions>(name));
        ServiceIdWarning.Add(services, name);
        AddReadServices(services, name);
        services.TryAddSingleton<IAttributeToFactoryMapper<AtomicStateAttribute>>(provider => AtomicStateMapper.For(provider, services));
        UnreadSettings.Add(services);
        MemoryProviders.Add(services);
        services.ConfigureNamedOptionForLogging<QuorleansGrainStorageOptions>(name);
        services.AddSingleton(provider => new StateWriter(name, provider));
        SubscriptionWarmUp.AddTo(services);
        services.AddIndexServices(name);
        ShapeService.AddTo(services);
        MovingState.AddTo(services);
        services.TryAddSingleton(provider => new CreatedProviders(provider, new SerializerChoice(provider, services)));
        services.TryAddKeyedSingleton(name, (provider, _) =>
            new RegisteredStorage(() => Create(provider, OptionsOf(provider, name), provider.GetRequiredKeyedService<StateIndexes>(name))));

        // A decorator may move this registration to any key. Orleans' AddGrainStorage would cast that key to a string.
        services.AddKeyedSingleton(name, (provider, _) => provider.GetRequiredKeyedService<RegisteredStorage>(name).Value);
        if (name == ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME)
            services.TryAddSingleton(provider => provider.GetKeyedService<IGrainStorage>(name)!);
        return services;
    }

    /// <summary>Lets only names and attributes decide where a stored value belongs after a change of its class.</summary>
    /// <remarks>
    /// A member that the build does not know stays with its instance or its <see cref="ItemKeyAttribute"/>, until a
    /// <see cref="RetiredMemberAttribute"/> erases it. A read that would need a guess fails, and names the attribute to add.
    /// It applies to all Quorleans providers of the silo that have the default serializer.
    /// </remarks>
    public static ISiloBuilder UseQuorleansStrictClasses(this ISiloBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.TryAddSingleton<StrictClasses>();
        return builder;
    }

    /// <summary>Adds a provider's <see cref="GrainStates"/> with the services that it needs, to a silo or a client.</summary>
    internal static void AddReadServices(IServiceCollection services, string name)
    {
        services.TryAddSingleton<StateJsonSerializer>();
        services.AddTransient<IPostConfigureOptions<QuorleansGrainStorageOptions>>(provider => new SerializerChoice(provider, services));
        services.AddTransient<IConfigurationValidator>(
            provider => ActivatorUtilities.CreateInstance<GrainStorageValidator>(provider, name));
        services.TryAddKeyedSingleton(name, (provider, _) => new GrainStates(provider, name));
        if (name == ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME)
            services.TryAddSingleton(provider => provider.GetRequiredKeyedService<GrainStates>(name));
        services.TryAddKeyedSingleton(name, (provider, _) => CreateIndexes(provider, name, OptionsOf(provider, name), [name]));
        ShapeService.AddCatalog(services, name);
    }

    /// <summary>Creates a provider.</summary>
    internal static IGrainStorage Create(IServiceProvider services, QuorleansGrainStorageOptions options, StateIndexes indexes)
    {
        Lazy<EarlierWriters> earlier = new(() => new EarlierWriters(services, usesOwnStore: options.ClerkKey is null));
        QuorleansGrainStorage own = new(
            indexes.Store,
            indexes.Keys,
            indexes,
            options.GrainStorageSerializer,
            services.GetRequiredService<IActivatorProvider>(),
            options.DeleteStateOnClear && options.MigrateFrom is null)
        {
            Refusals = new(indexes.Store.Planner.Time, services.GetRequiredService<ILogger<JournalRefusals>>()),
            JournalNames = (type, requested) => services.GetRequiredService<GrainClasses>().JournalNameOf(type, requested),
            ClerkKey = options.ClerkKey, CopiesMarks = () => earlier.Value.MayNeedMarks(),
        };
        if (options.MigrateFrom is not { } old) return own;
        BoundedLogger logger = new(services.GetRequiredService<ILogger<MigratingGrainStorage>>(), indexes.Store.Planner.Time);
        return new MigratingGrainStorage(
            own, indexes, new(old, services, options.GrainStorageSerializer, logger), options.MirrorWrites, logger);
    }

    /// <summary>Creates the shared parts of a provider.</summary>
    /// <param name="owners">The registered providers whose indexes it has.</param>
    internal static StateIndexes CreateIndexes(
        IServiceProvider services, string name, QuorleansGrainStorageOptions options, string[] owners)
    {
        (IClerk clerk, KeyValueLimits limits) = (services.GetClerk(options.ClerkKey), services.GetLimits(options.ClerkKey));

        // An application's own implementation of the interface may not know patches.
        bool patches = options.PatchesAnyClerk || services.GetPlainClerk(options.ClerkKey) is OrleansClerk or DeferredClerk;
        StateStore store = new(clerk, limits, options.MaxStateBytes, services.GetCalendar())
        {
            Patches = patches ? new StatePatches(clerk, StateBases.Shared, TimeProvider.System) : null,
            Writer = new StateWriter(name, services, options),
            Interceptor = services.GetService<IWriteInterceptor>(),
        };
        StateScope scope = new(services.GetProviderClusterOptions(name).Value.ServiceId, options.KeyPrefix);
        IEnumerable<IndexRegistration> declared = services.GetServices<IndexRegistration>().Where(index => owners.Contains(index.Provider));

        Lazy<EarlierWriters> earlier = new(() => new EarlierWriters(services, usesOwnStore: options.ClerkKey is null));
        return new StateIndexes(clerk, limits, store, scope, options, declared.Select(static one => one.Index))
        {
            Logger = services.GetService<ILogger<GrainIndex>>() ?? NullLogger<GrainIndex>.Instance,
            FindObstacle = type => earlier.Value.Find(type),
            IsInClient = !services.GetServices<IndexedProvider>().Any(),
        };
    }

    private static QuorleansGrainStorageOptions OptionsOf(IServiceProvider services, string name) =>
        services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>().Get(name);
}
