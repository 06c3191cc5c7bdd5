using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;

namespace Quorleans.Providers.Updates;

/// <summary>Creates the states for <see cref="AtomicStateAttribute"/>.</summary>
internal sealed class AtomicStateMapper : IAttributeToFactoryMapper<AtomicStateAttribute>
{
    /// <inheritdoc/>
    public Factory<IGrainContext, object> GetFactory(ParameterInfo parameter, AtomicStateAttribute metadata)
    {
        Type type = parameter.ParameterType;
        if (!type.IsGenericType || type.GetGenericTypeDefinition() != typeof(IAtomicState<>))
        {
            throw new ArgumentException($"The parameter '{parameter.Name}' of {parameter.Member.DeclaringType} has [AtomicState], so its "
                + $"type must be IAtomicState<T>, not {type.Name}.", nameof(parameter));
        }

        return typeof(AtomicStateMapper).GetMethod(nameof(Create), BindingFlags.Static | BindingFlags.NonPublic)!
            .MakeGenericMethod(type.GenericTypeArguments).CreateDelegate<Factory<IGrainContext, object>>(
                string.IsNullOrEmpty(metadata.StateName) ? new AtomicStateAttribute(parameter.Name!, metadata.StorageName) : metadata);
    }

    private static AtomicState<T> Create<T>(AtomicStateAttribute state, IGrainContext grain)
    {
        IServiceProvider services = grain.ActivationServices;
        IGrainStorage provider = (string.IsNullOrWhiteSpace(state.StorageName)
            ? services.GetService<IGrainStorage>()
            : services.GetKeyedService<IGrainStorage>(state.StorageName)) ?? throw new BadProviderConfigException(
                $"The state '{state.StateName}' of {grain.GrainId.Type} needs the storage provider '{state.StorageName ?? "Default"}'. "
                + "Add it with AddQuorleansGrainStorage.");
        string name = services.GetService<IPersistentStateFactory>() is PersistentStateFactory names
            ? GetFullStateName(names, grain, state)
            : state.StateName;
        AtomicState<T> created = new(grain, new CommittedState<T>(grain, provider, name));
        grain.ObservableLifecycle.Subscribe(nameof(AtomicState<>), GrainLifecycleStage.SetupState, created);
        return created;
    }

    // Applications override this protected method of Orleans' API, as for tenants. A grain that changes over must keep its record.
    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern string GetFullStateName(PersistentStateFactory factory, IGrainContext grain, IPersistentStateConfiguration state);
}
