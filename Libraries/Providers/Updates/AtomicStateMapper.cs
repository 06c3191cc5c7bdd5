using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;
using Quorleans.Providers.Configuration;

namespace Quorleans.Providers.Updates;

/// <summary>Creates the states for <see cref="AtomicStateAttribute"/>.</summary>
/// <param name="checksEverywhere">Whether a change of <c>State</c> is also noticed outside the functions of updates.</param>
internal sealed class AtomicStateMapper(bool checksEverywhere) : IAttributeToFactoryMapper<AtomicStateAttribute>
{
    /// <summary>Creates a host's mapper. Only developers and tests pay for a check after each turn that has read a state.</summary>
    public static AtomicStateMapper For(IServiceProvider services, IServiceCollection registered) => new(
        services.GetService<IHostEnvironment>()?.IsDevelopment() == true
        || TestClusters.IsInProcess(registered) || TestClusters.FindClassic(services) is not null);

    /// <inheritdoc/>
    public Factory<IGrainContext, object> GetFactory(ParameterInfo parameter, AtomicStateAttribute metadata)
    {
        Type type = parameter.ParameterType;
        if (!type.IsGenericType || type.GetGenericTypeDefinition() != typeof(IAtomicState<>))
        {
            throw new ArgumentException($"The parameter '{parameter.Name}' of {parameter.Member.DeclaringType} has [AtomicState], so its "
                + $"type must be IAtomicState<T>, not {type.Name}.", nameof(parameter));
        }

        var create = typeof(AtomicStateMapper).GetMethod(nameof(Create), BindingFlags.Instance | BindingFlags.NonPublic)!
            .MakeGenericMethod(type.GenericTypeArguments).CreateDelegate<Func<AtomicStateAttribute, IGrainContext, object>>(this);
        AtomicStateAttribute named = string.IsNullOrEmpty(metadata.StateName) ? new(parameter.Name!, metadata.StorageName) : metadata;
        return grain => create(named, grain);
    }

    private AtomicState<T> Create<T>(AtomicStateAttribute state, IGrainContext grain)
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
        AtomicState<T> created = new(grain, new CommittedState<T>(grain, provider, name), checksEverywhere);
        grain.ObservableLifecycle.Subscribe(nameof(AtomicState<>), GrainLifecycleStage.SetupState, created);
        return created;
    }

    // Applications override this protected method of Orleans' API, as for tenants. A grain that changes over must keep its record.
    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern string GetFullStateName(PersistentStateFactory factory, IGrainContext grain, IPersistentStateConfiguration state);
}
