using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Orleans.Core;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Migration;

namespace Quorleans.Providers.Storage;

/// <summary>The parts of one of Orleans' states. Orleans keeps them private, and reveals them only in a write.</summary>
internal static class StateBridge<T>
{
    private static readonly FieldInfo? Shared = (FieldInfo?)OrleansPrivates.BridgeShared.In(typeof(StateStorageBridge<T>));
    private static readonly FieldInfo? Grain = (FieldInfo?)OrleansPrivates.BridgeGrain.In(typeof(StateStorageBridge<T>));
    private static readonly FieldInfo? Store = (FieldInfo?)OrleansPrivates.BridgeStore.In(Shared?.FieldType);
    private static readonly FieldInfo? Name = (FieldInfo?)OrleansPrivates.BridgeName.In(Shared?.FieldType);

    /// <summary>The state's grain, provider and name. <c>Own</c> is null for a provider of another kind.</summary>
    public static (IGrainContext Grain, IGrainStorage Provider, QuorleansGrainStorage? Own, string Name) Of(StateStorageBridge<T> state)
    {
        object shared = Shared!.GetValue(state)!;
        IGrainStorage provider = (IGrainStorage)Store!.GetValue(shared)!;
        return ((IGrainContext)Grain!.GetValue(state)!, provider,
            provider as QuorleansGrainStorage ?? (provider as MigratingGrainStorage)?.Own, (string)Name!.GetValue(shared)!);
    }

    /// <summary>The object that the state passes to its provider.</summary>
    /// <param name="sharer">Another state that is to have the same one.</param>
    public static IGrainState<T> HolderOf(StateStorageBridge<T> state, StateStorageBridge<T>? sharer = null)
    {
        Handover handover = new();
        state.OnDehydrate(handover);
        if (handover.Value is null)
        {
            // The setter creates it.
            state.Etag = null;
            state.OnDehydrate(handover);
        }

        sharer?.OnRehydrate(handover);
        return (IGrainState<T>)handover.Value!;
    }

    public static Task RunAsync(IStorage state, StateOperation kind, CancellationToken cancellationToken) => kind switch
    {
        StateOperation.Read => state.ReadStateAsync(cancellationToken),
        StateOperation.Write => state.WriteStateAsync(cancellationToken),
        _ => state.ClearStateAsync(cancellationToken),
    };

    /// <summary>A migration without serialization.</summary>
    private sealed class Handover : IDehydrationContext, IRehydrationContext
    {
        public object? Value { get; private set; }

        public IEnumerable<string> Keys => [];

        public bool TryAddValue<TValue>(string key, TValue? value) => (Value = value) is not null;

        public bool TryGetValue<TValue>(string key, [NotNullWhen(true)] out TValue? value) => (value = (TValue?)Value) is not null;

        public void AddBytes(string key, ReadOnlySpan<byte> value) => throw new NotSupportedException();

        public void AddBytes<TValue>(string key, Action<TValue, IBufferWriter<byte>> valueWriter, TValue value) =>
            throw new NotSupportedException();

        public bool TryGetBytes(string key, out ReadOnlySequence<byte> value) => throw new NotSupportedException();
    }
}
