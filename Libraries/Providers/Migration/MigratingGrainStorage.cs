using Microsoft.Extensions.Logging;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Migration;

/// <summary>Copies states from an old provider when they are first read, and may keep that provider up to date.</summary>
/// <remarks>
/// A record in the store always wins, so clearing and expiry leave one. An <see cref="ImportMark"/> covers a record that is deleted anyway.
/// The methods stay on the caller's scheduler, because the old provider may need the grain's context.
/// </remarks>
/// <param name="own">The states in the store. It must not delete the records of cleared states.</param>
/// <param name="indexes">Its Clerk and keys.</param>
/// <param name="old">The old provider.</param>
/// <param name="mirrors">Whether reads and writes return only states that the old provider has, too.</param>
/// <param name="logger">The log.</param>
internal sealed partial class MigratingGrainStorage(
    QuorleansGrainStorage own, StateIndexes indexes, OldProvider old, bool mirrors, ILogger logger) : IGrainStorage
{
    /// <summary>How often a state is sent to the old provider while other writers change it, at most.</summary>
    private const int MaxAttempts = 10;

    /// <summary>The states in the store.</summary>
    public QuorleansGrainStorage Own => own;

    /// <summary>The name of the old provider.</summary>
    public string OldName => old.Name;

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
            await redirect(StateOperation.Read, cancellationToken);
            return;
        }

        stateName = own.StoredName<T>(grainId, stateName);
        GrainState<T>? found = await ReadOwnAsync<T>(stateName, grainId, cancellationToken);
        if (found.ETag is null)
        {
            // A mark is written after its record. With the mark in hand, a record that is still missing was deleted.
            found = await IsMarkedAsync(stateName, grainId, cancellationToken)
                ? null
                : await TryCopyAsync<T>(stateName, grainId, cancellationToken);
        }
        else if (mirrors)
        {
            found = null;
        }

        found ??= mirrors
            ? (await MirrorAsync<T>(stateName, grainId, isChanged: false, cancellationToken)).State
            : await ReadOwnAsync<T>(stateName, grainId, cancellationToken);
        StateLink.Find(grainState)?.Loaded = (own, own.KeyOf(grainId, stateName), null);
        (grainState.State, grainState.RecordExists, grainState.ETag) = (found.State, found.RecordExists, found.ETag);
    }

    /// <inheritdoc/>
    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        ChangeAsync(stateName, grainId, grainState, own.WriteStateAsync, cancellationToken);

    /// <inheritdoc/>
    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        ChangeAsync(stateName, grainId, grainState, own.ClearStateAsync, cancellationToken);

    /// <summary>Makes the old provider's state equal to the one in the store.</summary>
    /// <param name="name">The state's name.</param>
    /// <param name="grain">The grain.</param>
    /// <param name="isChanged">Whether to write an equal state, too. Its new ETag stops a late write of an earlier state.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>The state that both have, with the store's ETag; and whether the old provider was written.</returns>
    public async Task<(GrainState<T> State, bool WasWritten)> MirrorAsync<T>(
        string name, GrainId grain, bool isChanged, CancellationToken cancellationToken)
    {
        for (int attempts = 0; attempts < MaxAttempts; attempts++)
        {
            // In this order, the old provider's ETag refuses a state that is older than its own.
            GrainState<T> theirs = await old.ReadAsync<T>(name, grain, cancellationToken);
            GrainState<T> ours = await ReadOwnAsync<T>(name, grain, cancellationToken);
            if (!isChanged && old.AreEqual(theirs, ours)) return (ours, false);
            if (!await old.TryReplaceAsync(name, grain, theirs, ours, cancellationToken)) continue;

            // A provider without ETags, or without records of cleared states, would have accepted an older state.
            GrainState<T> now = await ReadOwnAsync<T>(name, grain, cancellationToken);
            if (now.ETag == ours.ETag) return (now, true);
        }

        throw new QuorleansStorageException(ClerkError.Busy, OperationOutcome.DidNotHappen, $"Cannot copy state '{name}' of {grain} to "
            + $"the old provider '{old.Name}': other writers changed it {MaxAttempts} times. Stop silos that still use only "
                + "that provider.");
    }

    private async Task ChangeAsync<T>(
        string name, GrainId grain, IGrainState<T> state, Func<string, GrainId, IGrainState<T>, CancellationToken, Task> change,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(state);
        name = own.StoredName<T>(grain, name);
        bool needsMark = string.IsNullOrEmpty(state.ETag) && (mirrors || state.RecordExists);
        ImportMark mark = state.RecordExists ? ImportMark.Foreign : ImportMark.Created;
        bool isRedirected = StateLink.Find(state)?.Redirect is not null;
        await change(name, grain, state, cancellationToken);
        if (isRedirected) return;
        StartedWrite.Continue();
        if (needsMark) await MarkAsync(name, grain, mark, cancellationToken);
        if (!mirrors) return;
        try
        {
            await MirrorAsync<T>(name, grain, isChanged: true, cancellationToken);
        }
        catch (Exception e) when (e is not (OperationCanceledException or OutOfMemoryException))
        {
            LogNotMirrored(logger, name, grain, old.Name, e.Message);
            throw new QuorleansStorageException((e as QuorleansStorageException)?.Error ?? ClerkError.Invalid, OperationOutcome.Unknown,
                $"Quorleans has the change of state '{name}' of {grain}, but the old provider '{old.Name}' may not have it. "
                + $"The next read or write of the state sends it again. {e.Message}");
        }
    }

    // Null if another writer has created the record first.
    private async Task<GrainState<T>?> TryCopyAsync<T>(string name, GrainId grain, CancellationToken cancellationToken)
    {
        // Also without a record the grain gets the old provider's object: a provider may fill it and not set RecordExists.
        GrainState<T> theirs = await old.ReadAsync<T>(name, grain, cancellationToken);
        GrainState<T> copy = new() { State = theirs.State, RecordExists = theirs.RecordExists };
        if (!copy.RecordExists) return copy;
        try
        {
            // Until it has its mark, a restore would take the copy for a new state, and remove it.
            await indexes.Clerk.PutAsync(IntentOf(name, grain), ReadOnlyMemory<byte>.Empty, cancellationToken);
            await own.WriteStateAsync(name, grain, copy, cancellationToken);
        }
        catch (InconsistentStateException)
        {
            return null;
        }
        catch (Exception e)
            when (e is ClerkException or UniqueIndexException or QuorleansStorageException { Outcome: OperationOutcome.DidNotHappen })
        {
            // A grain that cannot be activated could never correct its state. Without an ETag, its first write creates the record.
            LogNotCopied(logger, name, grain, old.Name, e.Message);
            return copy;
        }

        await MarkAsync(name, grain, ImportMark.Copied, cancellationToken);
        return copy;
    }

    private async Task<GrainState<T>> ReadOwnAsync<T>(string name, GrainId grain, CancellationToken cancellationToken)
    {
        GrainState<T> state = new();
        await own.ReadStateAsync(name, grain, state, cancellationToken);
        return state;
    }

    private async Task<bool> IsMarkedAsync(string name, GrainId grain, CancellationToken cancellationToken)
    {
        try
        {
            return (await indexes.Clerk.GetAsync(MarkOf(name, grain), cancellationToken)).Found;
        }
        catch (ClerkException e)
        {
            throw new QuorleansStorageException(
                e.Error, OperationOutcome.DidNotHappen, $"Cannot read state '{name}' of {grain}: {e.Message}");
        }
    }

    private async Task MarkAsync(string name, GrainId grain, ImportMark mark, CancellationToken cancellationToken)
    {
        try
        {
            Txn write = Txn.If().Then(Do.Put(MarkOf(name, grain), mark.Encode()), Do.Delete(IntentOf(name, grain)));
            await indexes.Clerk.TransactAsync(write, cancellationToken);
        }
        catch (ClerkException e)
        {
            LogNotMarked(logger, name, grain, e.Message);
        }
    }

    private byte[] MarkOf(string name, GrainId grain) => ImportMark.KeyOf(indexes.Keys.Of(grain, name).Record);

    private byte[] IntentOf(string name, GrainId grain) => ImportMark.IntentOf(indexes.Keys.Of(grain, name).Record);

    [LoggerMessage(330, LogLevel.Warning, "State '{Name}' of {Grain} was read from the old provider '{Provider}', but could not be copied. "
        + "The next read tries again. {Problem}")]
    private static partial void LogNotCopied(ILogger logger, string name, GrainId grain, string provider, string problem);

    [LoggerMessage(
        331, LogLevel.Error, "The old provider '{Provider}' may lack the last change of state '{Name}' of {Grain}. The next read "
        + "or write of the state sends it again, and so does CopyStatesBackAsync. {Problem}")]
    private static partial void LogNotMirrored(ILogger logger, string name, GrainId grain, string provider, string problem);

    [LoggerMessage(332, LogLevel.Warning, "State '{Name}' of {Grain} was stored without the mark of a migration. If its record is "
        + "deleted, the old provider's state can come back. `grains import` adds the mark. {Problem}")]
    private static partial void LogNotMarked(ILogger logger, string name, GrainId grain, string problem);
}
