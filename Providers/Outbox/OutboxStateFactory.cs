using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Core;
using Quorleans.Providers.Migration;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Outbox;

/// <summary>Puts an <see cref="OutboxState{T}"/> around each state of a Quorleans provider, in silos with Quorleans streams.</summary>
/// <param name="inner">The factory that was registered before.</param>
internal sealed class OutboxStateFactory(IPersistentStateFactory inner, IServiceProvider services)
    : IPersistentStateFactory, IAttributeToFactoryMapper<PersistentStateAttribute>
{
    private static readonly MethodInfo WrapAny =
        typeof(OutboxStateFactory).GetMethod(nameof(WrapObject), BindingFlags.Instance | BindingFlags.NonPublic)!;

    /// <summary>
    /// The handlers that have changed their state, and then waited for another call's write. Writes do not wait for them.
    /// </summary>
    public ConcurrentDictionary<(GrainType Class, MethodInfo Handler), bool> Dependent { get; } = [];

    /// <summary>The log of all states.</summary>
    public ILogger Logger { get; } = services.GetRequiredService<ILogger<OutboxStateFactory>>();

    /// <summary>The clock of <see cref="LongestHold"/>.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>The time for which a write waits for a handler. It ends before the timeout of the writer's call.</summary>
    public TimeSpan LongestHold { get; } = services.GetRequiredService<IOptions<SiloMessagingOptions>>().Value.ResponseTimeout * 2 / 3;

    /// <summary>Decorates the factory, and also <c>[PersistentState]</c>, because an application may replace the factory later.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(static service => service.ServiceType == typeof(OutboxStateFactory))) return;
        ServiceDescriptor? before = services.LastOrDefault(
            static service => service.ServiceType == typeof(IPersistentStateFactory) && !service.IsKeyedService);
        services.AddSingleton(provider => new OutboxStateFactory(
            (IPersistentStateFactory)(before?.ImplementationInstance ?? before?.ImplementationFactory?.Invoke(provider)
                ?? ActivatorUtilities.CreateInstance(provider, before?.ImplementationType ?? typeof(PersistentStateFactory))),
            provider));
        services.AddSingleton<IPersistentStateFactory>(static provider => provider.GetRequiredService<OutboxStateFactory>());
        bool hasOwnMapper = services.Any(static service =>
            service.ServiceType == typeof(IAttributeToFactoryMapper<PersistentStateAttribute>)
            && !service.IsKeyedService && service.ImplementationType != typeof(PersistentStateAttributeMapper));
        if (hasOwnMapper) return;
        services.AddSingleton<IAttributeToFactoryMapper<PersistentStateAttribute>>(
            static provider => provider.GetRequiredService<OutboxStateFactory>());
    }

    /// <summary>The state with its outbox and inbox.</summary>
    /// <exception cref="NotSupportedException">The state has neither.</exception>
    public static OutboxState<T> Require<T>(IPersistentState<T> state) => state as OutboxState<T> ?? throw new NotSupportedException(
        StateBridge<T>.Of(state) switch
        {
            null when state is StateStorageBridge<T> => $"Outbox and inbox do not work with {typeof(StateStorageBridge<T>).Assembly}, "
                + "whose StateStorageBridge has changed. Update Quorleans, or go back to the earlier version of Orleans.",
            null => $"Outbox and inbox need a state from [PersistentState], not a {state.GetType().Name}.",
            (QuorleansGrainStorage or MigratingGrainStorage, string name) => $"The state '{name}' has no outbox and no inbox. Call "
                + $"AddQuorleansStreams on this silo, after the registration of any {nameof(IPersistentStateFactory)} of your own.",
            var (storage, name) => $"The state '{name}' is stored by {storage.GetType().Name}, which cannot commit events with it. "
                + "Outbox and inbox need a provider from UseQuorleans or AddQuorleansGrainStorage.",
        });

    /// <summary>Whether a handler is in <see cref="Dependent"/>.</summary>
    public bool IsDependent(GrainType type, Delegate handler) => !Dependent.IsEmpty && Dependent.ContainsKey((type, handler.Method));

    /// <summary>Adds a handler to <see cref="Dependent"/>, with a warning.</summary>
    public void AddDependent(GrainType type, Delegate handler)
    {
        if (Dependent.TryAdd((type, handler.Method), true)) OutboxLog.LogDependent(Logger, handler.Method.Name, type);
    }

    /// <inheritdoc/>
    public IPersistentState<T> Create<T>(IGrainContext context, IPersistentStateConfiguration config) =>
        Wrap(context, inner.Create<T>(context, config));

    /// <inheritdoc/>
    public Factory<IGrainContext, object> GetFactory(ParameterInfo parameter, PersistentStateAttribute metadata)
    {
        Factory<IGrainContext, object> create = new PersistentStateAttributeMapper().GetFactory(parameter, metadata);
        Func<IGrainContext, object, object> wrap = WrapAny.MakeGenericMethod(parameter.ParameterType.GenericTypeArguments)
            .CreateDelegate<Func<IGrainContext, object, object>>(this);
        return context => wrap(context, create(context));
    }

    private IPersistentState<T> WrapObject<T>(IGrainContext context, object state) => Wrap(context, (IPersistentState<T>)state);

    private IPersistentState<T> Wrap<T>(IGrainContext context, IPersistentState<T> state) =>
        StateBridge<T>.Of(state) is var (provider, name)
        && (provider as QuorleansGrainStorage ?? (provider as MigratingGrainStorage)?.Own) is { } storage
            ? new OutboxState<T>(this, context, (StateStorageBridge<T>)state, storage, name)
            : state;
}
