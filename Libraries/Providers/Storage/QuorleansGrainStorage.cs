using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers.Storage;

/// <summary>Grain states in the store: converts between states and their serialized form. <see cref="StateStore"/> does the rest.</summary>
internal sealed class QuorleansGrainStorage(
    StateStore store, StateKeys keys, StateIndexes indexes, IGrainStorageSerializer serializer, IActivatorProvider activators,
    bool deleteOnClear) : IGrainStorage
{
    /// <summary>Gets the failed reads and writes of journaled grains.</summary>
    public JournalRefusals Refusals { get; init; } = new(TimeProvider.System, NullLogger.Instance);

    /// <summary>See <see cref="GrainClasses.JournalNameOf"/>.</summary>
    public Func<GrainType, string, string> JournalNames { get; init; } = static (_, requested) => requested;

    /// <summary>The key of the store's Clerk; null for the default one.</summary>
    public object? ClerkKey { get; init; }

    /// <summary>See <see cref="EarlierWriters.MayNeedMarks"/>.</summary>
    public Func<bool> CopiesMarks { get; set; } = static () => true;

    /// <summary>Returns the limit for the memory of writes; null for none.</summary>
    public Func<WriteLimiter?> Limiter { get; set; } = static () => WriteLimiter.OfProcess;

    /// <summary>The store.</summary>
    public IClerk Clerk => indexes.Clerk;

    public IGrainStorageSerializer Serializer => serializer;

    private StateJsonSerializer? Own => serializer as StateJsonSerializer;

    /// <summary>The name under which a state is stored. Only that of a journal can differ from the requested one.</summary>
    public string StoredName<T>(GrainId grain, string stateName) =>
        Journals.Owns(typeof(T)) ? JournalNames(grain.Type, stateName) : stateName;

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
        if (StateLink.Find(grainState)?.Redirect is { } redirect)
        {
            await redirect(StateOperation.Read, cancellationToken).ConfigureAwait(false);
            return;
        }

        stateName = StoredName<T>(grainId, stateName);
        StateKey key = keys.Of(grainId, stateName);
        try
        {
            (StateETag etag, ReadOnlyMemory<byte>? content, _) =
                await store.ReadAsync(key, acceptsMissingParts: false, cancellationToken).ConfigureAwait(false);
            if (etag.Version == 0 && Journals.Owns(typeof(T)))
                await LogOtherJournalsAsync(grainId, stateName, cancellationToken).ConfigureAwait(false);
            (T? state, RecordTree? record) = content is not { } bytes ? (EmptyState.Create<T>(activators), null)
                : await serializer.ReadAsync<T>(bytes, cancellationToken).ConfigureAwait(false);
            StateLink.Find(grainState)?.Loaded = (this, key, content);
            grainState.State = state ?? EmptyState.Create<T>(activators);
            grainState.RecordExists = content is not null;
            grainState.ETag = Own?.Attach(etag.Text, record) ?? etag.Text;
        }
        catch (Exception e) when (JournalRefusals.WouldSpin(typeof(T), e))
        {
            Refusals.ReportRead(grainId, e);
            throw;
        }
    }

    /// <inheritdoc/>
    public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(grainState);
        StateLink? link = StateLink.Find(grainState);
        if (link?.Redirect is { } redirect)
        {
            await redirect(StateOperation.Write, cancellationToken).ConfigureAwait(false);
            return;
        }

        stateName = StoredName<T>(grainId, stateName);
        StateKey key = keys.Of(grainId, stateName);
        object holder = link?.Owner ?? grainState;
        using WriteTurn? turn = Limiter() is { } limiter ? new WriteTurn(limiter) : null;
        PreparedWrite? write = link?.Write;

        // A state with a link has events that belong to its present content. Outside a grain, another thread could change the state.
        if (turn is not null && link is null && GrainScheduler.IsCurrent)
        {
            while ((write = TryPrepare(turn, key, grainState)) is null)
            {
                await turn.WaitToSerializeAsync(key, cancellationToken).ConfigureAwait(true);
                if (StateLink.Find(grainState)?.Redirect is not { } lateRedirect) continue;

                // Another call has added the state's first event meanwhile. Its change may only be stored together with that event.
                turn.Dispose();
                await lateRedirect(StateOperation.Write, cancellationToken).ConfigureAwait(false);
                return;
            }
        }

        write ??= Prepare(key, grainState.State, grainState.ETag);
        try
        {
            write.Error?.Throw();
            if (turn is not null) await turn.WaitToSendAsync(key, write.Content.Length, cancellationToken).ConfigureAwait(false);
            if (Own?.Recorder is { } shapes)
                await shapes.BeforeWriteAsync(grainId.Type, typeof(T), cancellationToken).ConfigureAwait(false);
            StateETag etag;
            try
            {
                etag = await store.WriteAsync(key, holder, grainState.ETag, write.Content, write.Values, cancellationToken, link?.Mail)
                    .ConfigureAwait(false);
            }
            catch (UniqueIndexException e)
            {
                // Without current entries, this state may have had the value before, or the owner may have lost it.
                if (!await indexes.CatchUpAsync([key, keys.Of(e.Owner, stateName)], cancellationToken).ConfigureAwait(false)) throw;
                etag = await store.WriteAsync(key, holder, grainState.ETag, write.Content, write.Values, cancellationToken, link?.Mail)
                    .ConfigureAwait(false);
            }

            link?.Stored();
            grainState.RecordExists = true;
            grainState.ETag = Own?.Attach(etag.Text, write.Record) ?? etag.Text;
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
        StateLink? link = StateLink.Find(grainState);
        if (link?.Redirect is { } redirect)
        {
            await redirect(StateOperation.Clear, cancellationToken).ConfigureAwait(false);
            return;
        }

        stateName = StoredName<T>(grainId, stateName);
        StateKey key = keys.Of(grainId, stateName);
        object holder = link?.Owner ?? grainState;

        // A constructor that throws must not leave the caller with the ETag of a record that is already cleared.
        T empty = EmptyState.Create<T>(activators);
        StateETag etag = default;
        if (deleteOnClear && link?.Mail is null)
        {
            await store.DeleteAsync(key, holder, grainState.ETag, cancellationToken).ConfigureAwait(false);
        }
        else
        {
            // Only a record shows whether a write without a response has sent its events. If its deletion fails, it remains as cleared.
            etag = await store.WriteAsync(key, holder, grainState.ETag, null, null, cancellationToken, link?.Mail)
                .ConfigureAwait(false);
            Task deletion = deleteOnClear ? store.DeleteAsync(key, holder, etag.Text, cancellationToken) : Task.CompletedTask;
            await deletion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (deleteOnClear && deletion.IsCompletedSuccessfully) etag = default;
        }

        link?.Stored();
        StateLink.Find(grainState)?.Loaded = (this, key, null);
        grainState.State = empty;
        grainState.RecordExists = false;
        grainState.ETag = etag.Text;
    }

    /// <summary>Serializes a state, and computes its values in indexes.</summary>
    /// <remarks>The predecessor is its ETag, or the state that it replaces. It leads to the members of newer builds.</remarks>
    public PreparedWrite Prepare<T>(StateKey key, T? state, object? predecessor = null)
    {
        try
        {
            ReadOnlyMemory<byte> content = Serialize(key, state, predecessor, out RecordTree? record);
            return new PreparedWrite { Content = content, Record = record, Values = indexes.Functions.Evaluate(key, state) };
        }
        catch (Exception e)
        {
            return new PreparedWrite { Error = ExceptionDispatchInfo.Capture(e) };
        }
    }

    /// <summary>Reads a serialized state. Grains rely on a state that is never null.</summary>
    public T Deserialize<T>(ReadOnlyMemory<byte> content) =>
        serializer.Deserialize<T>(BinaryData.FromBytes(content)) ?? EmptyState.Create<T>(activators);

    /// <summary>Serializes a small state whose serialization runs no callback; returns null for any other.</summary>
    public ReadOnlyMemory<byte>? TrySerialize<T>(T? state, int mostBytes)
    {
        try
        {
            return Own is { KeepsNewerMembers: false } own ? own.TryWritePlain(state, mostBytes)?.ToMemory() : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    /// <summary>Serializes a state.</summary>
    /// <exception cref="QuorleansStorageException">It would not be read back.</exception>
    public ReadOnlyMemory<byte> Serialize<T>(StateKey key, T? state, object? predecessor = null) =>
        Serialize(key, state, predecessor, out _);

    private PreparedWrite? TryPrepare<T>(WriteTurn turn, StateKey key, IGrainState<T> holder) => turn.TryPrepare(
        (Storage: this, Key: key, Holder: holder), static one => one.Storage.Prepare(one.Key, one.Holder.State, one.Holder.ETag));

    // Only the read knows a name that the grain chooses itself, or one with generic arguments.
    private async Task LogOtherJournalsAsync(GrainId grain, string name, CancellationToken cancellationToken)
    {
        if (Own?.Recorder is not { } recorder) return;
        StateCatalog states = new(RangeReaders.Of(Clerk)) { ShowsDamaged = true };
        try
        {
            await foreach (StateEntry other in states.ListAsync(indexes.Scope, grain, cancellationToken).ConfigureAwait(false))
            {
                if (other.Name != name && Journals.FormOf(other.Record.Content.Span) is not null)
                    recorder.Log(ClassChange.EmptyJournal(grain.Type, other.Name, name));
            }
        }
        catch (ClerkException e)
        {
            throw new QuorleansStorageException(e.Error, OperationOutcome.DidNotHappen, $"Cannot list the states of {grain}: {e.Message}");
        }
    }

    private ReadOnlyMemory<byte> Serialize<T>(StateKey key, T? state, object? predecessor, out RecordTree? record)
    {
        record = null;
        try
        {
            return Own?.Serialize(state, store.MaxStateBytes, predecessor, out record) ?? serializer.Serialize(state);
        }
        catch (StateTooLargeException)
        {
            throw store.TooLarge(key);
        }
        catch (StateRefusedException e)
        {
            throw new QuorleansStorageException(ClerkError.Invalid, OperationOutcome.DidNotHappen, $"Cannot write {key}. {e.Message} "
                + "The state was not written. Change the member, exclude it with [Newtonsoft.Json.JsonIgnore] (the attribute of "
                + "System.Text.Json works only on private fields), or set the option GrainStorageSerializer.");
        }
    }
}
