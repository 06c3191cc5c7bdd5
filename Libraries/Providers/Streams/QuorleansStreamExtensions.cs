using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.Providers;
using Quorleans.Providers.Configuration;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Streams;
using Quorleans.Providers.Streams.Subscribers;

namespace Orleans.Hosting;

/// <summary>Adds durable, rewindable streams whose events are kept in Quorleans.</summary>
/// <remarks>Invalid options stop the start of the silo with an <see cref="OrleansConfigurationException"/>.</remarks>
public static class QuorleansStreamExtensions
{
    // A receiver waits for events inside its call, so the timer only resumes reading after the registration of a new stream.
    private static readonly TimeSpan PumpPeriod = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// Adds a stream provider to a silo. An event is durable when <c>OnNextAsync</c> returns; if that fails, it throws
    /// <see cref="QuorleansStorageException"/>. Each subscriber gets the events of a stream at least once, and in order.
    /// </summary>
    /// <param name="name">The provider's name, as in <c>GetStreamProvider(name)</c>. Its events are found by it and the ServiceId.</param>
    /// <param name="configureOrleans">Sets Orleans' own options of a persistent stream provider, such as its queue balancer.</param>
    public static ISiloBuilder AddQuorleansStreams(
        this ISiloBuilder builder, string name, Action<QuorleansStreamOptions>? configure = null,
        Action<ISiloPersistentStreamConfigurator>? configureOrleans = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        IServiceCollection services = builder.Services;
        OrleansPrivates.Streams.AddTo(services);
        OrleansPrivates.Outbox.AddTo(services);
        OrleansPrivates.Sweep.AddTo(services);
        if (AddOptions(services, name, configure))
        {
            builder.AddPersistentStreams(name, StreamAdapter.Create, static _ => { });
            OutboxStateFactory.AddTo(services);
            DefaultStartPosition start = new();
            services.AddKeyedSingleton(name, start).PostConfigure<StreamPullingAgentOptions>(name, start.TakeFrom);
            services.AddKeyedSingleton(name, (provider, _) => new ClassDirectory(provider, name));
            services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
                provider => provider.GetRequiredKeyedService<ClassDirectory>(name));
            services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider => new QueueCountFollower(provider, name));
            services.AddOptions<StreamPullingAgentOptions>(name).Configure<IOptionsMonitor<QuorleansStreamOptions>>((agent, own) =>
                (agent.GetQueueMsgsTimerPeriod, agent.MaxEventDeliveryTime) = (PumpPeriod, own.Get(name).MaxDeliveryTime));
        }

        configureOrleans?.Invoke(new Configurator(name, services));
        return builder;
    }

    /// <summary>Adds a stream provider to a client, which needs the silos' ServiceId.</summary>
    /// <param name="name">The provider's name on the silos.</param>
    /// <param name="configure">Sets options, or null for the defaults. A client uses only the number of queues and the Clerk's key.</param>
    /// <param name="configureOrleans">Sets Orleans' own options of a persistent stream provider.</param>
    public static IClientBuilder AddQuorleansStreams(
        this IClientBuilder builder, string name, Action<QuorleansStreamOptions>? configure = null,
        Action<IClusterClientPersistentStreamConfigurator>? configureOrleans = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        TestClientClerk.AddTo(builder.Services);
        if (AddOptions(builder.Services, name, configure)) builder.AddPersistentStreams(name, StreamAdapter.Create, static _ => { });
        configureOrleans?.Invoke(new Configurator(name, builder.Services));
        return builder;
    }

    // Returns false if the provider exists. Both appsettings.json and the code may add it, and Orleans would start it twice.
    private static bool AddOptions(IServiceCollection services, string name, Action<QuorleansStreamOptions>? configure)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (configure is not null) services.Configure(name, configure);
        if (services.Any(service => service.ServiceType == typeof(StreamValidator) && name.Equals(service.ServiceKey))) return false;
        services.AddKeyedTransient(name, (provider, _) => new StreamValidator(provider, name));
        services.AddTransient<IConfigurationValidator>(provider => provider.GetRequiredKeyedService<StreamValidator>(name));
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IOutgoingGrainCallFilter, StreamCallFilter>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IIncomingGrainCallFilter, StreamCallFilter>());
        services.TryAddSingleton<EventReader>();
        services.ConfigureNamedOptionForLogging<QuorleansStreamOptions>(name);
        UnreadSettings.Add(services);
        MemoryProviders.Add(services);
        return true;
    }

    private sealed class Configurator(string name, IServiceCollection services)
        : NamedServiceConfigurator(name, configure => configure(services)),
            ISiloPersistentStreamConfigurator, IClusterClientPersistentStreamConfigurator;
}
