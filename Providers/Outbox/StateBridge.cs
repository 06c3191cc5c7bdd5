using System.Reflection;
using Orleans.Core;
using Orleans.Storage;

namespace Quorleans.Providers.Outbox;

/// <summary>The provider and the names behind an <see cref="IPersistentState{TState}"/>.</summary>
/// <remarks>Orleans keeps them private, and would reveal them only in a write. Another provider must be refused before that.</remarks>
/// <param name="Holder">The object that the provider gets in each call.</param>
internal readonly record struct StateBridge<T>(IGrainContext Grain, IGrainStorage Storage, string Name, IGrainState<T> Holder)
{
    private const BindingFlags Members = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <exception cref="NotSupportedException">The state is not Orleans' own, or that class has changed.</exception>
    public static StateBridge<T> Of(IPersistentState<T> state)
    {
        if (state is not StateStorageBridge<T>)
            throw new NotSupportedException($"Outbox and inbox need a state from [PersistentState], not a {state.GetType().Name}.");
        Type bridge = typeof(StateStorageBridge<T>);
        object shared = Read<object>(bridge, state, "_shared");
        return new(
            Read<IGrainContext>(bridge, state, "_grainContext"), Read<IGrainStorage>(shared.GetType(), shared, "Store"),
            Read<string>(shared.GetType(), shared, "Name"), Read<IGrainState<T>>(bridge, state, "GrainState"));
    }

    private static TMember Read<TMember>(Type type, object owner, string name) where TMember : class =>
        (type.GetField(name, Members)?.GetValue(owner) ?? type.GetProperty(name, Members)?.GetValue(owner)) as TMember
        ?? throw new NotSupportedException($"Outbox and inbox do not work with {type.Assembly.GetName()}, whose {type.Name} has no "
            + $"{name}. Update Quorleans, or go back to the earlier version of Orleans.");
}
