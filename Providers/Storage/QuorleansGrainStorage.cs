using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Storage;

/// <summary>Grain states in the store: converts between states and their serialized form. <see cref="StateStore"/> does the rest.</summary>
internal sealed class QuorleansGrainStorage(
    StateStore store, StateKeys keys, StateIndexes indexes, IGrainStorageSerializer serializer, IActivatorProvider activators,
    bool deleteOnClear) : IGrainStorage
{
    /// <inheritdoc/>
    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ReadStateAsync(stateName, grainId, grainState, CancellationToken.None);

    /// <inheritdoc/>
    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        WriteStateAsync(stateName, grainId, grainState, CancellationToken.None);

    /// <inheritdoc/>
    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    /// <inheritdoc/>
    public async Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(grainState);
        (StateETag etag, ReadOnlyMemory<byte>? content) = await store.ReadAsync(keys.Of(grainId, stateName), cancellationToken).ConfigureAwait(false);
        T? state = content is { } bytes ? serializer.Deserialize<T>(BinaryData.FromBytes(bytes)) : default;

        // Grains rely on a state that is never null.
        grainState.State = content is null || state is null ? EmptyState.Create<T>(activators) : state;
        grainState.RecordExists = content is not null;
        grainState.ETag = etag.Text;
    }

    /// <inheritdoc/>
    public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(grainState);
        StateKey key = keys.Of(grainId, stateName);
        ReadOnlyMemory<byte> content = Serialize(key, grainState.State);
        Dictionary<IndexDefinition, string[]>? values = indexes.Functions.Evaluate(key, grainState.State);
        StateETag etag;
        try
        {
            etag = await store.WriteAsync(key, grainState, grainState.ETag, content, values, cancellationToken).ConfigureAwait(false);
        }
        catch (UniqueIndexException e)
        {
            // Without current entries, this state may have had the value before, or the owner may have lost it.
            if (!await indexes.CatchUpAsync([key, keys.Of(e.Owner, stateName)], cancellationToken).ConfigureAwait(false)) throw;
            etag = await store.WriteAsync(key, grainState, grainState.ETag, content, values, cancellationToken).ConfigureAwait(false);
        }

        grainState.RecordExists = true;
        grainState.ETag = etag.Text;
    }

    /// <inheritdoc/>
    public async Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(grainState);
        StateKey key = keys.Of(grainId, stateName);

        // A constructor that throws must not leave the caller with the ETag of a record that is already cleared.
        T empty = EmptyState.Create<T>(activators);
        StateETag etag = default;
        if (deleteOnClear) await store.DeleteAsync(key, grainState, grainState.ETag, cancellationToken).ConfigureAwait(false);
        else etag = await store.WriteAsync(key, grainState, grainState.ETag, content: null, cancellationToken).ConfigureAwait(false);
        grainState.State = empty;
        grainState.RecordExists = false;
        grainState.ETag = etag.Text;
    }

    private ReadOnlyMemory<byte> Serialize<T>(StateKey key, T? state)
    {
        try
        {
            return serializer.Serialize(state).ToMemory();
        }
        catch (StateRefusedException e)
        {
            throw new QuorleansStorageException(ClerkError.Invalid, OperationOutcome.DidNotHappen, $"Cannot write {key}. {e.Message} "
                + "The state was not written. Change the member, exclude it with [JsonIgnore], or set the option GrainStorageSerializer.");
        }
    }
}
