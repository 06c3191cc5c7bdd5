using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Storage;

/// <summary>Grain states in the store: converts between states and their serialized form. <see cref="StateStore"/> does the rest.</summary>
internal sealed class QuorleansGrainStorage(
    StateStore store, StateKeys keys, StateIndexes indexes, IGrainStorageSerializer serializer, IActivatorProvider activators,
    bool deleteOnClear) : IGrainStorage
{
    /// <summary>Gets the failed writes of journaled grains.</summary>
    public JournalRefusals Refusals { get; init; } = new(TimeProvider.System, NullLogger.Instance);

    /// <summary>The key of the store's Clerk; null for the default one.</summary>
    public object? ClerkKey { get; init; }

    /// <summary>The store.</summary>
    public IClerk Clerk => indexes.Clerk;

    /// <summary>The key of a state.</summary>
    public StateKey KeyOf(GrainId grain, string stateName) => keys.Of(grain, stateName);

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
        Mailbox.Find(grainState)?.Reset();
    }

    /// <inheritdoc/>
    public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(grainState);
        try
        {
            StateKey key = keys.Of(grainId, stateName);
            ReadOnlyMemory<byte> content = Serialize(key, grainState.State);
            Dictionary<IndexDefinition, string[]>? values = indexes.Functions.Evaluate(key, grainState.State);
            Mail? mail = Mailbox.Find(grainState)?.Collect();
            StateETag etag;
            try
            {
                etag = await store.WriteAsync(key, grainState, grainState.ETag, content, values, cancellationToken, mail)
                    .ConfigureAwait(false);
            }
            catch (UniqueIndexException e)
            {
                // Without current entries, this state may have had the value before, or the owner may have lost it.
                if (!await indexes.CatchUpAsync([key, keys.Of(e.Owner, stateName)], cancellationToken).ConfigureAwait(false)) throw;
                etag = await store.WriteAsync(key, grainState, grainState.ETag, content, values, cancellationToken, mail)
                    .ConfigureAwait(false);
            }

            grainState.RecordExists = true;
            grainState.ETag = etag.Text;
        }
        catch (Exception e) when (JournalRefusals.WouldSpin(typeof(T), e))
        {
            await Refusals.PauseAsync(grainId, e, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    /// <inheritdoc/>
    public async Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(grainState);
        StateKey key = keys.Of(grainId, stateName);

        // A constructor that throws must not leave the caller with the ETag of a record that is already cleared.
        T empty = EmptyState.Create<T>(activators);
        StateETag etag = default;
        Mail? mail = Mailbox.Find(grainState)?.Collect();
        if (deleteOnClear && mail is null)
        {
            await store.DeleteAsync(key, grainState, grainState.ETag, cancellationToken).ConfigureAwait(false);
        }
        else
        {
            // Only a record shows whether a write without a response has sent its events. If its deletion fails, it remains as cleared.
            etag = await store.WriteAsync(key, grainState, grainState.ETag, null, null, cancellationToken, mail).ConfigureAwait(false);
            Task deletion = deleteOnClear ? store.DeleteAsync(key, grainState, etag.Text, cancellationToken) : Task.CompletedTask;
            await deletion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (deleteOnClear && deletion.IsCompletedSuccessfully) etag = default;
        }

        grainState.State = empty;
        grainState.RecordExists = false;
        grainState.ETag = etag.Text;
    }

    private ReadOnlyMemory<byte> Serialize<T>(StateKey key, T? state)
    {
        try
        {
            return serializer is StateJsonSerializer own ? own.Serialize(state, store.MaxStateBytes) : serializer.Serialize(state);
        }
        catch (StateTooLargeException)
        {
            throw store.TooLarge(key);
        }
        catch (StateRefusedException e)
        {
            throw new QuorleansStorageException(ClerkError.Invalid, OperationOutcome.DidNotHappen, $"Cannot write {key}. {e.Message} "
                + "The state was not written. Change the member, exclude it with [Newtonsoft.Json.JsonIgnore] (the attribute of "
                + "System.Text.Json has no effect here), or set the option GrainStorageSerializer.");
        }
    }
}
