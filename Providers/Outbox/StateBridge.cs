using System.Reflection;
using Orleans.Core;
using Orleans.Storage;

namespace Quorleans.Providers.Outbox;

/// <summary>
/// The provider and the name behind one of Orleans' states. Orleans keeps them private, and reveals them only in a write.
/// </summary>
internal static class StateBridge<T>
{
    private const BindingFlags Members = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
    private static readonly FieldInfo? Shared = typeof(StateStorageBridge<T>).GetField("_shared", Members);
    private static readonly FieldInfo? Store = Shared?.FieldType.GetField("Store", Members);
    private static readonly FieldInfo? Name = Shared?.FieldType.GetField("Name", Members);

    /// <returns>Null if the state is not Orleans' own, or if that class has changed.</returns>
    public static (IGrainStorage Storage, string Name)? Of(IPersistentState<T> state) =>
        state is StateStorageBridge<T> && Shared?.GetValue(state) is { } shared
        && Store?.GetValue(shared) is IGrainStorage storage && Name?.GetValue(shared) is string name
            ? (storage, name)
            : null;
}
