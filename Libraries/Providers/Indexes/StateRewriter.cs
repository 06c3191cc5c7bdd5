using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Indexes;

/// <summary>Changes records in the background: adds their entries, replaces their content, or lets them expire. Thread-safe.</summary>
/// <remarks>
/// A rewritten record keeps the id of its write. An active grain's ETag therefore stays valid, although the version changes.
/// </remarks>
internal sealed class StateRewriter(IClerk clerk, StateStore store, IndexFunctions functions)
{
    /// <summary>The states between two stored positions of a scan, at most.</summary>
    public const int BatchStates = 256;

    private const int MaxAttempts = 20, BatchBytes = 16 << 20;

    private enum Attempt
    {
        Needless,
        Failed,
        Stored,
    }

    private IndexPlanner Planner => store.Planner;

    /// <summary>Divides a scan into batches of limited size.</summary>
    public static async IAsyncEnumerable<List<StateEntry>> InBatchesAsync(IAsyncEnumerable<StateEntry> states)
    {
        (List<StateEntry> batch, long bytes) = ([], 0);
        await foreach (StateEntry state in states.ConfigureAwait(false))
        {
            batch.Add(state);
            if (batch.Count < BatchStates && (bytes += state.Bytes) < BatchBytes) continue;
            yield return batch;
            (batch, bytes) = ([], 0);
        }

        if (batch.Count > 0) yield return batch;
    }

    /// <summary>Replaces a state's content by another form of the same state, with that form's entries. Its write time stays.</summary>
    /// <returns>Whether the record was changed.</returns>
    /// <exception cref="InvalidDataException">Parts of the state are lost, or the new form is too large.</exception>
    public async Task<bool> ReplaceAsync(
        StateEntry scanned, Func<ReadOnlyMemory<byte>, ValueTask<ReadOnlyMemory<byte>>> convert, CancellationToken cancellationToken)
    {
        string recordKey = scanned.Key.ToString();
        for (int attempts = 0; attempts < MaxAttempts; attempts++)
        {
            Loaded? state = await LoadAsync(recordKey, attempts == 0 ? scanned : null, cancellationToken).ConfigureAwait(false);
            if (state is not { Record.Exists: true }) return false;

            // The provider has written the state since the scan, so it has the current form. A computed property that depends on the
            // clock would still differ, and a busy grain would win each attempt.
            if (state.Record.Write != scanned.Record.Write && state.Record.Write.Writer == store.Writer?.Tag) return false;
            if (await ContentAsync(state, null, cancellationToken).ConfigureAwait(false) is not { } old)
            {
                if (await IsReplacedAsync(state, cancellationToken).ConfigureAwait(false)) continue;
                throw new InvalidDataException("Parts of it are missing, as after an interrupted restore.");
            }

            ReadOnlyMemory<byte> content = await convert(old).ConfigureAwait(false);
            if (content.Span.SequenceEqual(old.Span)) return false;
            if (content.Length > store.MaxStateBytes) throw new InvalidDataException(store.TooLarge(state.Key).Message);
            if (attempts > 0) await Planner.Catalogs.RefreshAsync(state.Key, cancellationToken).ConfigureAwait(false);
            if (await TryReplaceAsync(state, content, attempts > 0, cancellationToken).ConfigureAwait(false)) return true;
        }

        throw Busy(recordKey);
    }

    /// <summary>Brings a state's entries up to date in the declared indexes, and drops the sections of removed indexes.</summary>
    /// <param name="recordKey">The key of its record.</param>
    /// <param name="scanned">The record, if the caller has just read it.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>Whether the record was changed. A state that cannot be indexed becomes pending.</returns>
    public async Task<bool> ReindexAsync(string recordKey, StateEntry? scanned, CancellationToken cancellationToken)
    {
        for (int attempts = 0; attempts < MaxAttempts; attempts++)
        {
            if (await LoadAsync(recordKey, attempts == 0 ? scanned : null, cancellationToken).ConfigureAwait(false) is not { } state)
                return false;
            if (attempts > 0) await Planner.Catalogs.RefreshAsync(state.Key, cancellationToken).ConfigureAwait(false);
            CatalogIndex[] covering = Planner.Catalogs.Current.Covering(state.Key);
            IReadOnlyDictionary<string, IndexSection> sections = (state.Basis.Sections ?? IndexSections.None).ByIndex;
            CatalogIndex[] due = [.. covering.Where(index => sections.GetValueOrDefault(index.Id) is null or { IsPending: true }
                && (index.Definition.IsExpiry || functions.Declared.ContainsKey(index.Definition)))];
            if (due.Length == 0 && (covering.Length > 0 || !state.Record.IsIndexed)) return false;

            // Queries evaluate a pending state themselves, so a grain that writes without a pause may keep its state pending.
            if (attempts == MaxAttempts - 1 && due.Length > 0 && due.All(index => sections.ContainsKey(index.Id))) return false;
            bool needsContent = state.Record.Exists && due.Any(static index => !index.Definition.IsExpiry);
            ReadOnlyMemory<byte>? content = needsContent ? await ContentAsync(state, null, cancellationToken).ConfigureAwait(false) : null;
            if (needsContent && content is null && await IsReplacedAsync(state, cancellationToken).ConfigureAwait(false)) continue;

            Attempt attempt = await TryIndexAsync(state, due, content, attempts > 0, cancellationToken).ConfigureAwait(false);
            if (attempt == Attempt.Needless) return false;
            if (attempt == Attempt.Failed) continue;
            if (due.Length > 1) await ReindexAsync(recordKey, null, cancellationToken).ConfigureAwait(false);
            return true;
        }

        throw Busy(recordKey);
    }

    /// <summary>Removes a state with its parts and entries, unless it was written again.</summary>
    /// <param name="index">The index of write times.</param>
    /// <param name="entry">The key of the state's entry in it.</param>
    /// <param name="keepsRecord">Whether the record of a cleared state remains.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>Whether the state was removed.</returns>
    public async Task<bool> ExpireAsync(CatalogIndex index, string entry, bool keepsRecord, CancellationToken cancellationToken)
    {
        string recordKey = IndexKeys.RecordOf(index.Definition, entry);
        for (int attempts = 0; attempts < MaxAttempts; attempts++)
        {
            if (await LoadAsync(recordKey, null, cancellationToken).ConfigureAwait(false) is not { Basis.Sections: { } old } state)
                return false;
            if (old.ByIndex.GetValueOrDefault(index.Id) is not { Values: [{ } written] } time) return false;
            if (IndexKeys.Entry(index.Id, written, state.Key) != entry) return false;
            if (attempts > 0) await Planner.Catalogs.RefreshAsync(state.Key, cancellationToken).ConfigureAwait(false);
            Catalog catalog = Planner.Catalogs.Current;
            if (catalog.Find(index.Id) is null) return false;

            // A state in parts is cleared first and keeps its write time. After a crash, the next sweep then deletes the remaining parts.
            bool isLast = !state.Record.IsInParts;
            if (isLast && state.Record.MayHaveParts)
            {
                // A restore may write the parts before their record, so the record's version does not protect them.
                TransactionCompare[] unchanged =
                    [When.Version(recordKey, state.Basis.Version), Planner.Catalogs.IsCurrent(catalog, state.Key)];
                if (!await store.Parts.CleanAsync(state.Key, unchanged, null, 0, cancellationToken).ConfigureAwait(false)) continue;
            }

            // The plan may use a newer catalog. Its guard then holds although a restore has removed the index.
            bool isListed = false;
            WritePlan plan = await Planner.PlanAsync(state.Key, state.Basis, After, isStrict: false, attempts > 0, cancellationToken)
                .ConfigureAwait(false);
            if (!isListed) return false;
            StateFlags flags = plan.Flags | (isLast ? state.Record.Flags & StateFlags.Deleted : StateFlags.MayHaveParts);
            byte[]? record = isLast && !keepsRecord ? null : StateRecord.Encode(state.Key, flags, state.Record.Write, default);
            if (await TryAsync(plan, state.Key, record, cancellationToken).ConfigureAwait(false) is not null && isLast) return true;

            IndexSections After(CatalogIndex[] covering)
            {
                isListed = covering.Any(each => each.Id == index.Id);
                return isLast && !keepsRecord
                    ? IndexSections.None
                    : new(covering.ToDictionary(static each => each.Id, each => each.Id == index.Id && !isLast ? time : IndexSection.Empty),
                        old.Former);
            }
        }

        throw Busy(recordKey);
    }

    /// <summary>Deletes sections whose record is missing or has format 1, as after a restore.</summary>
    /// <param name="sections">Their key and version, which were read before the call.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    public async Task DropUnusedAsync(ScanItem sections, CancellationToken cancellationToken)
    {
        string key = IndexKeys.Text(sections.Key);
        if (await LoadAsync(IndexKeys.RecordOfSections(key), null, cancellationToken).ConfigureAwait(false) is { Record.IsIndexed: true })
            return;
        await clerk.TransactAsync(Txn.If(When.Version(key, sections.Version)).Then(Do.Delete(key)), cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>Computes a stored state's values in one index, and changes nothing.</summary>
    /// <returns>Null if the state does not exist.</returns>
    public async Task<Evaluation?> EvaluateAsync(GrainIndex index, string recordKey, CancellationToken cancellationToken)
    {
        for (int attempts = 0; attempts < MaxAttempts; attempts++)
        {
            if (await LoadAsync(recordKey, null, cancellationToken).ConfigureAwait(false) is not { Record.Exists: true } state) return null;
            if (await ContentAsync(state, index, cancellationToken).ConfigureAwait(false) is { } content)
                return new(state.Key, state.Basis, functions.TryEvaluate(state.Key, index, content, out string? failure), failure);
            if (!await IsReplacedAsync(state, cancellationToken).ConfigureAwait(false))
                return new(state.Key, state.Basis, null, "Parts of it are missing, as after an interrupted restore.");
        }

        throw Busy(recordKey);
    }

    private static IndexSections Keep(Dictionary<string, IndexSection> sections, CatalogIndex[] covering, (long, WriteId) former) => new(
        covering.Where(index => sections.ContainsKey(index.Id)).ToDictionary(static index => index.Id, index => sections[index.Id]),
        former);

    private static ClerkException Busy(string key) => new(
        ClerkError.Busy, OperationOutcome.DidNotHappen,
        $"The state {key} changed {MaxAttempts} times in a row.");

    // The changes of all indexes together may exceed one transaction, so this stores only the first one.
    private async Task<Attempt> TryIndexAsync(
        Loaded state, CatalogIndex[] due, ReadOnlyMemory<byte>? content, bool readsClaims, CancellationToken cancellationToken)
    {
        IndexSections old = state.Basis.Sections ?? IndexSections.None;
        Dictionary<string, IndexSection> sections = new(old.ByIndex);
        bool isChanged = due.Length == 0;
        foreach (CatalogIndex index in due.TakeWhile(_ => !isChanged))
        {
            IndexSection section = SectionOf(state, index, content);
            if (await CompleteAsync(state.Key, index, content, section, cancellationToken).ConfigureAwait(false) is { } complete)
            {
                bool isReplaced = await TryReplaceAsync(state, complete, readsClaims, cancellationToken).ConfigureAwait(false);
                return isReplaced ? Attempt.Stored : Attempt.Failed;
            }

            isChanged = !section.IsPending || !sections.ContainsKey(index.Id);
            sections[index.Id] = section;
        }

        if (!isChanged) return Attempt.Needless;
        (long, WriteId) former = state.Record.IsIndexed ? old.Former : (state.Basis.Version, state.Record.Write);
        WritePlan plan = await Planner.PlanAsync(
            state.Key, state.Basis, indexes => Keep(sections, indexes, former), isStrict: false, readsClaims, cancellationToken)
            .ConfigureAwait(false);
        if (plan.Sections is null && !state.Record.IsIndexed) return Attempt.Needless;

        // Only expiry needs the record of a deleted state.
        byte[]? record = state.Record.IsDeleted && plan.Sections is null ? null : state.Record.Encode(state.Key, plan.Flags);
        return await TryAsync(plan, state.Key, record, cancellationToken).ConfigureAwait(false) is null ? Attempt.Failed : Attempt.Stored;
    }

    private async ValueTask<ReadOnlyMemory<byte>?> CompleteAsync(
        StateKey key, CatalogIndex index, ReadOnlyMemory<byte>? content, IndexSection section, CancellationToken cancellationToken)
    {
        if (content is not { } bytes || section.IsPending || index.Definition.IsExpiry) return null;
        GrainIndex function = functions.Declared[index.Definition];
        return await functions.CompleteAsync(key, function, bytes, section.Values, store.MaxStateBytes, cancellationToken)
            .ConfigureAwait(false);
    }

    // As after a grain's write, the state is pending in an index whose function this silo lacks.
    private IndexSections SectionsOf(Loaded state, IndexSections old, ReadOnlyMemory<byte> content, CatalogIndex[] covering)
    {
        Dictionary<string, IndexSection> sections = new(old.ByIndex);
        foreach (CatalogIndex index in covering.Where(static index => !index.Definition.IsExpiry))
        {
            if (functions.Declared.ContainsKey(index.Definition)) sections[index.Id] = SectionOf(state, index, content);
            else if (sections.TryGetValue(index.Id, out IndexSection? section)) sections[index.Id] = section with { IsPending = true };
        }

        return Keep(sections, covering, old.Former);
    }

    private async Task<WritePlan> PlanReplacementAsync(
        Loaded state, IndexSections old, ReadOnlyMemory<byte> content, bool readsClaims, CancellationToken cancellationToken)
    {
        WritePlan plan = await Planner.PlanAsync(
            state.Key, state.Basis, indexes => SectionsOf(state, old, content, indexes), isStrict: false, readsClaims, cancellationToken)
            .ConfigureAwait(false);
        if (plan.Sections is not null) return plan;
        IndexSections empty = IndexSections.None with { Former = old.Former };
        return plan with { Sections = empty, Steps = [Do.Put(IndexKeys.Sections(state.Key), empty.Encode())] };
    }

    private IndexSection SectionOf(Loaded state, CatalogIndex index, ReadOnlyMemory<byte>? content)
    {
        if (index.Definition.IsExpiry) return Planner.WrittenNow(state.Key);
        if (!state.Record.Exists) return IndexSection.Empty;
        return content is { } bytes && functions.TryEvaluate(state.Key, functions.Declared[index.Definition], bytes, out _) is { } values
            ? new(values)
            : new(state.Basis.Sections?.ByIndex.GetValueOrDefault(index.Id)?.Values ?? [], IsPending: true);
    }

    // An active grain may hold an ETag that has only the record's version. So a record without an index gets sections, too, which name that
    // version. The grain's next write removes them.
    private async Task<bool> TryReplaceAsync(
        Loaded state, ReadOnlyMemory<byte> content, bool readsClaims, CancellationToken cancellationToken)
    {
        (StateKey key, StateRecord old, (long version, IndexSections? sections)) = state;

        // The keys of parts contain the id of their write, and readers still need the old ones. So new parts need a new id. A grain whose
        // ETag mentions no parts would never delete them; it gets a conflict, and reads the state again.
        bool isInParts = store.NeedsParts(key, content.Length);
        WriteId write = isInParts ? WriteId.Next(store.Writer) : old.Write;
        if (sections is null || isInParts)
            sections = (sections ?? IndexSections.None) with { Former = isInParts && !old.MayHaveParts ? default : (version, write) };
        WritePlan plan = await PlanReplacementAsync(state, sections, content, readsClaims, cancellationToken).ConfigureAwait(false);
        StateFlags flags = (old.Flags & ~StateFlags.InParts) | plan.Flags;
        long? written = null;
        try
        {
            written = await (isInParts
                ? store.Parts.WriteAsync(key, plan, write, content, patches: null, cancellationToken)
                : TryAsync(plan, key, StateRecord.Encode(key, flags, write, content.Span), cancellationToken)).ConfigureAwait(false);
            return written is not null;
        }
        finally
        {
            // The old parts have the retired members, so they go even if the call is cancelled.
            bool isLost = isInParts && written is null
                && await store.Parts.RemoveAsync(key, write, content.Length, CancellationToken.None).ConfigureAwait(false) is not null;
            if (old.MayHaveParts && !isLost) await store.Parts.CleanAsync(key, CancellationToken.None).ConfigureAwait(false);
        }
    }

    // The next attempt reads the record again, which shows whether the change has happened.
    private async Task<long?> TryAsync(WritePlan plan, StateKey key, byte[]? record, CancellationToken cancellationToken)
    {
        try
        {
            return await plan.ExecuteAsync(clerk, key, record, cancellationToken).ConfigureAwait(false);
        }
        catch (ClerkException e) when (e.Outcome == OperationOutcome.Unknown)
        {
            return null;
        }
    }

    private async Task<Loaded?> LoadAsync(string recordKey, StateEntry? scanned, CancellationToken cancellationToken)
    {
        (StateKey? key, StateRecord record, long version) = (scanned?.Key, scanned?.Record ?? default, scanned?.Version ?? 0);
        if (key is null)
        {
            GetResult found = await clerk.GetAsync(recordKey, cancellationToken).ConfigureAwait(false);
            if (!found.Found) return null;
            key = new StateKey(IndexKeys.Bytes(recordKey), StateRecord.IdentityOf(found.Value.Span));
            (record, version) = (StateRecord.Decode(key, found.Value), found.Version);
        }

        IndexSections? sections = record.IsIndexed ? await Planner.ReadSectionsAsync(key, cancellationToken).ConfigureAwait(false) : null;
        return new Loaded(key, record, new RecordBasis(version, sections));
    }

    /// <returns>Null if parts are missing. They are lost, unless another writer has replaced the state.</returns>
    private async Task<ReadOnlyMemory<byte>?> ContentAsync(Loaded state, GrainIndex? queried, CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> content = state.Record.Content;
        if (state.Record.IsInParts)
        {
            if (await store.Parts.ReadAsync(state.Key, state.Record, cancellationToken).ConfigureAwait(false) is not { } whole) return null;
            content = whole;
        }

        await functions.LearnAsync(state.Key, queried, content, cancellationToken).ConfigureAwait(false);
        return content;
    }

    private async Task<bool> IsReplacedAsync(Loaded state, CancellationToken cancellationToken) =>
        (await clerk.GetAsync(state.Key.Record, cancellationToken).ConfigureAwait(false)).Version != state.Basis.Version;

    private sealed record Loaded(StateKey Key, StateRecord Record, RecordBasis Basis);
}

/// <summary>The result of an index's function for a stored state.</summary>
/// <param name="Key">The state's key.</param>
/// <param name="Basis">The record's version, and its sections. The sections may belong to a later version.</param>
/// <param name="Values">The encoded values; null after a failure.</param>
/// <param name="Failure">The reason why the state cannot be indexed.</param>
internal sealed record Evaluation(StateKey Key, RecordBasis Basis, string[]? Values, string? Failure);
