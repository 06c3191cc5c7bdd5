using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Core;
using Quorleans.Providers.Moving;
using Quorleans.Providers.Outbox.Persistent;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Outbox;

/// <summary>Puts a <see cref="StateFront{T}"/> before Orleans' states of Quorleans providers, in silos with Quorleans streams.</summary>
/// <remarks>
/// The application's own factories and state classes stay as they are. This class is the only entry to the folder <c>Persistent</c>, which
/// has the outbox and inbox of <c>IPersistentState</c>. Its full name is a log category, and must not change.
/// </remarks>
internal sealed class OutboxStateFactory(IServiceProvider services)
    : PersistentStateFactory, IPersistentStateFactory, IAttributeToFactoryMapper<PersistentStateAttribute>
{
    private static readonly MethodInfo WrapAny =
        typeof(OutboxStateFactory).GetMethod(nameof(Wrap), BindingFlags.Instance | BindingFlags.NonPublic)!;

    private static readonly ConditionalWeakTable<object, object> Foreign = [];
    private readonly CastStorage _casts = new(services.GetRequiredService<IGrainContextAccessor>());

    /// <summary>The log of all states.</summary>
    public ILogger Logger { get; } = BoundedLogger.Of<OutboxStateFactory>(services);

    /// <summary>The clock of <see cref="LongestHold"/>.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>The time for which a write waits for a handler. It ends before the timeout of the writer's call.</summary>
    public TimeSpan LongestHold { get; } = services.GetRequiredService<IOptions<SiloMessagingOptions>>().Value.ResponseTimeout * 2 / 3;

    /// <summary>Replaces Orleans' own factory and its mapper for <c>[PersistentState]</c>.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(static service => service.ServiceType == typeof(OutboxStateFactory))) return;
        services.AddSingleton<OutboxStateFactory>();
        Replace(typeof(IPersistentStateFactory), typeof(PersistentStateFactory));
        Replace(typeof(IAttributeToFactoryMapper<PersistentStateAttribute>), typeof(PersistentStateAttributeMapper));

        void Replace(Type role, Type standard)
        {
            if (services.Any(one => one.ServiceType == role && !one.IsKeyedService && one.ImplementationType != standard)) return;
            services.AddSingleton(role, static provider => provider.GetRequiredService<OutboxStateFactory>());
        }
    }

    /// <inheritdoc cref="GrainCall.InvokeAsync"/>
    public static Task InvokeAsync(IIncomingGrainCallContext call) => GrainCall.InvokeAsync(call);

    /// <summary>The outbox and inbox of a state.</summary>
    /// <exception cref="NotSupportedException">The state can have neither.</exception>
    public static OutboxState<T> Require<T>(IPersistentState<T> state) =>
        (state as StateFront<T>)?.Outbox ?? (OutboxState<T>)Foreign.GetValue(state, static own => TakeOver((IPersistentState<T>)own));

    IPersistentState<T> IPersistentStateFactory.Create<T>(IGrainContext context, IPersistentStateConfiguration config) =>
        Wrap<T>(Create<T>(context, config));

    /// <inheritdoc/>
    public Factory<IGrainContext, object> GetFactory(ParameterInfo parameter, PersistentStateAttribute metadata)
    {
        Factory<IGrainContext, object> create = new PersistentStateAttributeMapper().GetFactory(parameter, metadata);
        Func<object, object> wrap =
            WrapAny.MakeGenericMethod(parameter.ParameterType.GenericTypeArguments).CreateDelegate<Func<object, object>>(this);
        return context => wrap(create(context));
    }

    private static OutboxState<T> TakeOver<T>(IPersistentState<T> state)
    {
        if (state is not StateStorageBridge<T> bridge)
            throw new NotSupportedException($"Outbox and inbox need a state from [PersistentState], not a {state.GetType().Name}.");
        var (grain, provider, own, name) = StateBridge<T>.Of(bridge);
        if (own is null)
        {
            throw new NotSupportedException($"The state '{name}' is stored by {provider.GetType().Name}, which cannot commit events with "
                + "it. Outbox and inbox need a provider from UseQuorleans or AddQuorleansGrainStorage. "
                + "Behind a decorator, use IAtomicState.");
        }

        if (grain.ActivationServices.GetService<OutboxStateFactory>() is null)
            throw new NotSupportedException($"The state '{name}' has no outbox and no inbox. Call AddQuorleansStreams on this silo.");
        OutboxState<T> outbox = new(new StateMemory<T>(bridge, own, grain.GrainId, name), state);
        MovingState.Replace(grain, bridge, outbox);
        return outbox;
    }

    private IPersistentState<T> Wrap<T>(object state) =>
        state is StateStorageBridge<T> bridge && state.GetType().Assembly == typeof(PersistentStateFactory).Assembly
        && StateBridge<T>.Of(bridge) is (var grain, _, { } own, var name)
            ? new StateFront<T>(grain, name, new StateMemory<T>(bridge, own, grain.GrainId, name), _casts)
            : (IPersistentState<T>)state;
}
