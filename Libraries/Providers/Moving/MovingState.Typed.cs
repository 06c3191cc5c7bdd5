using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
using Orleans.Serialization;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Quorleans.Providers.Migration;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Storage.Json.Changes;
using Message = (string? ETag, bool Exists, byte[] Content, byte[]? Binary, System.Collections.Generic.Dictionary<string, byte[]> Values);

namespace Quorleans.Providers.Moving;

/// <summary>Hands a state over as a write would store it, and accepts it as a read would.</summary>
/// <remarks>
/// The message has its own key. So a silo before version 0.11 finds no state, and this class finds none of such a silo. In both cases
/// the new activation reads the store. <c>docs/internals/grain-states.md</c> has the format.
/// </remarks>
internal sealed class MovingState<T>(IGrainContext grain, IGrainMigrationParticipant participant) : MovingState(grain, participant)
{
    private IServiceProvider Services => Grain.ActivationServices;

    private Serializer Binary => Services.GetRequiredService<Serializer>();

    // Null for the state of a Grain<T>, which keeps its bridge private.
    private StateStorageBridge<T>? Bridge => (Participant as IStateWithOutbox<T>)?.Bridge ?? Participant as StateStorageBridge<T>;

    public static MovingState Create(IGrainContext grain, IGrainMigrationParticipant participant) => new MovingState<T>(grain, participant);

    /// <inheritdoc/>
    public override async Task<Func<bool>> PrepareComparisonAsync()
    {
        Source source = FindSource();
        GrainState<T> stored = new(EmptyState.Create<T>(Services.GetRequiredService<IActivatorProvider>()));
        await source.Provider.ReadStateAsync(source.Name, Grain.GrainId, stored);
        byte[] content = source.Serialize(stored.State, stored.ETag);
        return () =>
        {
            if (Participant is IStateWithOutbox<T> { HasUnsavedEvents: true }) return false;
            MigrationValues<T> values = new(Binary);
            (Bridge ?? Participant).OnDehydrate(values);
            return values.State is { } own && source.Serialize(own.State, own.ETag).AsSpan().SequenceEqual(content);
        };
    }

    /// <inheritdoc/>
    public override void OnDehydrate(IDehydrationContext dehydrationContext)
    {
        if (StaysBehind) return;
        Source source = FindSource();
        if (IsForeign(source.Provider))
        {
            Participant.OnDehydrate(dehydrationContext);
            return;
        }

        // An outbox with unsaved events replaces the ETag, whose instance leads to the members of newer builds.
        string? predecessor = Bridge?.Etag;
        MigrationValues<T> values = new(Binary);
        Participant.OnDehydrate(values);
        if (values.State is not { } state) return;
        try
        {
            byte[] content = source.Serialize(state.State, predecessor ?? state.ETag);
            Message message = (state.ETag, state.RecordExists, content, TrySerializeBinary(source, state.State, content), values.Others);
            dehydrationContext.TryAddValue(source.Key, message);
        }
        catch (Exception e)
        {
            Report(source, e.Message);
        }
    }

    /// <inheritdoc/>
    public override void OnRehydrate(IRehydrationContext rehydrationContext)
    {
        Source source = FindSource();
        if (IsForeign(source.Provider))
        {
            Participant.OnRehydrate(rehydrationContext);
            return;
        }

        if (!rehydrationContext.TryGetValue(source.Key, out Message message)) return;
        if (TryReadBinary(source, message, out T? state))
        {
            Accept(message, state, message.ETag);
        }
        else if (source.Own is null)
        {
            Report(source, $"Its binary form may lack a stored member, and {source.Provider.GetType().Name} hides the serializer.");
        }
        else
        {
            // The read may need the catalog of classes. It ends before Orleans decides whether to load the state.
            Grain.ObservableLifecycle.Subscribe(
                nameof(MovingState), GrainLifecycleStage.SetupState - 1, cancellation => ReadContentAsync(source, message, cancellation));
        }
    }

    // The binary form also has the members with an id that are never stored. It is usable if a write would store the sender's content.
    private bool TryReadBinary(Source source, Message message, out T? state)
    {
        state = default;
        if (message.Binary is null) return false;
        try
        {
            state = Binary.Deserialize<T>(message.Binary);
            return source.Serialize(state, predecessor: null).AsSpan().SequenceEqual(message.Content);
        }
        catch (Exception)
        {
            // This build has another type for one of the ids. The stored form decides.
            return false;
        }
    }

    private byte[]? TrySerializeBinary(Source source, T? state, byte[] content)
    {
        try
        {
            byte[] binary = Binary.SerializeToArray(state);

            // A hidden serializer may store any field, also one that the default serializer leaves out.
            bool isComplete = source.Own is not null || new StateImage(state, content).Shows(Binary.Deserialize<T>(binary));
            return isComplete ? binary : null;
        }
        catch (Exception)
        {
            // A class needs no [GenerateSerializer] to be stored.
            return null;
        }
    }

    private async Task ReadContentAsync(Source source, Message message, CancellationToken cancellationToken)
    {
        (T? State, RecordTree? Record) read;
        try
        {
            read = await source.Serializer.ReadAsync<T>(message.Content, cancellationToken);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            Report(source, e.Message);
            return;
        }

        StateJsonSerializer? json = source.Serializer as StateJsonSerializer;
        Accept(message, read.State, json?.Attach(message.ETag, read.Record) ?? message.ETag);

        // An outbox with unsaved events has restored another ETag.
        if (json is not null && Bridge is { } bridge) bridge.Etag = json.Attach(bridge.Etag, read.Record);
    }

    private void Accept(Message message, T? state, string? etag) => Participant.OnRehydrate(
        new MigrationValues<T>(Binary) { State = new(state, etag) { RecordExists = message.Exists }, Others = message.Values });

    private void Report(Source source, string reason) =>
        LogLeftBehind(BoundedLogger.Of<MovingState>(Services), source.Name, Grain.GrainId, reason);

    private Source FindSource()
    {
        (_, IGrainStorage provider, _, string name) = Bridge is { } bridge
            ? StateBridge<T>.Of(bridge)
            : (Grain, GrainStorageHelpers.GetGrainStorage(Grain.GrainInstance!.GetType(), Services), null, "state");
        QuorleansGrainStorage? own = provider as QuorleansGrainStorage ?? (provider as MigratingGrainStorage)?.Own;

        // Two providers may have states of the same name in one grain. If the record's key is hidden, only the state's position tells
        // them apart, and only within one build.
        string identity = own is null
            ? $"{BuildOf(Grain.GrainInstance!.GetType())}/{BuildOf(typeof(T))}/{Position}/{name}"
            : $"{own.ClerkKey}/{own.KeyOf(Grain.GrainId, name)}";
        IGrainStorageSerializer serializer = own?.Serializer ?? Services.GetRequiredService<StateJsonSerializer>();
        return new(provider, own, name, $"quorleans.state.{identity}", serializer);

        static Guid BuildOf(Type type) => type.Module.ModuleVersionId;
    }

    /// <summary>Where the state is stored.</summary>
    /// <param name="Own">Null for a provider of another kind, which may wrap a Quorleans one.</param>
    /// <param name="Key">The key of the message.</param>
    /// <param name="Serializer">The provider's serializer if it is known; otherwise the default one.</param>
    private sealed record Source(
        IGrainStorage Provider, QuorleansGrainStorage? Own, string Name, string Key, IGrainStorageSerializer Serializer)
    {
        public byte[] Serialize(T? state, string? predecessor) => Serializer is StateJsonSerializer json
            ? json.Serialize(state, long.MaxValue, predecessor, out _).ToArray()
            : Serializer.Serialize(state).ToArray();
    }
}
