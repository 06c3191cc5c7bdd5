using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Quorleans.Clerk;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Indexes;

/// <summary>Answers queries of indexes. It only reads, except in <see cref="RebuildAsync"/>. Thread-safe.</summary>
/// <remarks>
/// A query reads the entries and then the catalog, which shows that the index was complete all the time. If the index may have pending
/// states, the query first computes their values itself, and uses those instead of their entries.
/// </remarks>
internal sealed class IndexQueries(StateIndexes indexes)
{
    public const string RestoreIsRunning =
        "A backup is being restored. If the restore was interrupted, repeat it, or call RebuildIndexAsync.";

    public static readonly string TooManyPending =
        $"More than {MaxPending} states from an import or a silo without the index wait to be indexed.";

    private const int MaxPending = 1_000, MaxDuplicates = 100, MaxAttempts = 10, MaxPageItems = 10_000;
    private readonly ConditionalWeakTable<GrainIndex, IndexDefinition> _definitions = [];

    /// <summary>Finds one page of grains.</summary>
    /// <param name="index">The index.</param>
    /// <param name="from">The first encoded value; empty for no bound.</param>
    /// <param name="to">The end of the encoded values; null for no bound.</param>
    /// <param name="limit">The most grains of the page.</param>
    /// <param name="continuation">The token of the previous page, or null.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    public Task<GrainPage<GrainId>> FindAsync(
        GrainIndex index, string from, string? to, int limit, string? continuation, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(limit, MaxPageItems);

        EntryRange range = new(from, to ?? EntryRange.All.To);
        if (continuation is not null)
        {
            string next = Base64Url.IsValid(continuation) ? IndexKeys.Text(Base64Url.DecodeFromChars(continuation)) : "";
            range = next.Contains(" {", StringComparison.Ordinal) && range.Contains(next)
                ? range.StartAt(next)
                : throw new ArgumentException(
                    "The token is not one of this query. Pass that of the previous page, or null.", nameof(continuation));
        }

        return ReadAsync(index, range, cursor => ReadGrainsAsync(cursor, limit, cancellationToken), cancellationToken);
    }

    /// <summary>Computes a result from a range of entries.</summary>
    /// <param name="read">Computes it. If the index was not complete meanwhile, it runs again with a new cursor.</param>
    public Task<T> ReadAsync<T>(GrainIndex index, EntryRange range, Func<EntryCursor, Task<T>> read, CancellationToken cancellationToken) =>
        ReportAsync(index, ReadUntilConfirmedAsync(index, range, read, cancellationToken));

    /// <summary>Reads the condition of an index.</summary>
    public Task<GrainIndexStatus> GetStatusAsync(GrainIndex index, CancellationToken cancellationToken) =>
        ReportAsync(index, ReadStatusAsync(index, cancellationToken));

    /// <summary>Removes an index, so that the silos that declare it build it again.</summary>
    public Task RebuildAsync(GrainIndex index, CancellationToken cancellationToken) =>
        ReportAsync(index, RemoveAsync(index, cancellationToken));

    public IndexDefinition DefinitionOf(GrainIndex index) =>
        _definitions.GetOrAdd(index, static (index, all) => all.Functions.DefinitionOf(all.Keys, index), indexes);

    /// <summary>Creates the error for a function that has changed without its version.</summary>
    public static IndexNotReadyException Mismatch(GrainIndex index, StateKey state) =>
        NotReady(index, $"Its function returns other values for {state} than the stored ones. {IndexLog.MismatchAdvice}");

    /// <summary>Creates the error for a stored state whose values cannot be computed.</summary>
    public static IndexNotReadyException CannotIndex(GrainIndex index, StateKey state, string? failure) =>
        NotReady(index, $"The state {state} cannot be indexed. {failure} Correct or delete the state, or change the index.");

    private static IndexNotReadyException NotReady(GrainIndex index, string reason) => new($"The {index} is not ready. {reason}");

    private static async Task<T> ReportAsync<T>(GrainIndex index, Task<T> work)
    {
        try
        {
            return await work.ConfigureAwait(false);
        }
        catch (ClerkException e)
        {
            throw new QuorleansStorageException(e.Error, e.Outcome, $"Cannot use the {index}: {e.Message}");
        }
    }

    private static async Task<GrainPage<GrainId>> ReadGrainsAsync(EntryCursor cursor, int limit, CancellationToken cancellationToken)
    {
        List<IndexEntry> found = await cursor.ReadAsync(limit + 1, cancellationToken).ConfigureAwait(false);
        string? next = found.Count > limit ? Base64Url.EncodeToString(IndexKeys.Bytes(found[limit].Position)) : null;
        List<GrainId> grains = [.. found.Take(limit).Select(static entry => entry.Grain)];
        return new(grains, next);
    }

    private async Task<T> ReadUntilConfirmedAsync<T>(
        GrainIndex index, EntryRange range, Func<EntryCursor, Task<T>> read, CancellationToken cancellationToken)
    {
        for (int attempts = 0; attempts < MaxAttempts; attempts++)
        {
            CatalogIndex before = await RequireAsync(index, indexes.Catalogs.Current, cancellationToken).ConfigureAwait(false);
            ConcurrentDictionary<string, Evaluation?>? pending =
                await ReadPendingAsync(index, before, cancellationToken).ConfigureAwait(false);
            EntryCursor cursor = new(indexes, before, pending, range);
            T result = await read(cursor).ConfigureAwait(false);
            if (await cursor.ConfirmAsync(cancellationToken).ConfigureAwait(false)) return result;
        }

        throw NotReady(index, "It is being built again and again.");
    }

    /// <summary>Reads the marks of the pending states; returns null if there are too many.</summary>
    public async Task<List<ScanItem>?> ListPendingAsync(CatalogIndex index, CancellationToken cancellationToken)
    {
        List<ScanItem> marks = await indexes.ScanAsync(IndexKeys.AllPending(index.Id), MaxPending + 1, cancellationToken)
            .Take(MaxPending + 1).ToListAsync(cancellationToken).ConfigureAwait(false);
        return marks.Count > MaxPending ? null : marks;
    }

    /// <summary>Finds the index in a catalog, or else in the current one.</summary>
    /// <exception cref="IndexNotReadyException">It is not complete.</exception>
    private async ValueTask<CatalogIndex> RequireAsync(GrainIndex index, Catalog catalog, CancellationToken cancellationToken)
    {
        IndexObstacle? obstacle = indexes.FindObstacle(index.GrainType);
        if (obstacle is { IsWriter: true }) throw NotReady(index, obstacle.Reason);
        IndexDefinition definition = DefinitionOf(index);
        if (catalog.Find(definition) is not { IsBuilt: true } known || indexes.Mismatches.ContainsKey(known.Id))
            catalog = await indexes.Catalogs.LoadAsync(cancellationToken).ConfigureAwait(false);
        if (catalog.Find(definition) is not { } found) throw NotReady(index, ExplainAbsence(catalog, definition, obstacle));
        if (!found.IsBuilt)
        {
            BuildProgress progress = await BuildProgress.ReadAsync(indexes.Clerk, found.Id, cancellationToken).ConfigureAwait(false);
            throw NotReady(index, $"It is being built: {progress.States} states are done. {progress.Problem}".TrimEnd());
        }

        return indexes.Mismatches.TryGetValue(found.Id, out StateKey? state) ? throw Mismatch(index, state) : found;
    }

    private string ExplainAbsence(Catalog catalog, IndexDefinition definition, IndexObstacle? obstacle)
    {
        if (catalog.IsRestoring) return RestoreIsRunning;
        if (indexes.Functions.Declared.ContainsKey(definition)) return obstacle?.Reason ?? "Its build is about to begin.";
        if (!indexes.IsInClient) return "No silo has registered it with this provider. Call AddQuorleansIndex.";
        return $"No silo has registered it for the ServiceId '{indexes.Scope.ServiceId}' and the KeyPrefix '{indexes.Scope.KeyPrefix}'. "
            + "Call AddQuorleansIndex in the silos, and give this client their declaration, state class and settings.";
    }

    /// <summary>Computes the values of the pending states, by the tails of their keys.</summary>
    /// <returns>Null if the index has none for certain.</returns>
    private async ValueTask<ConcurrentDictionary<string, Evaluation?>?> ReadPendingAsync(
        GrainIndex index, CatalogIndex found, CancellationToken cancellationToken)
    {
        if (found.Pending == PendingStates.None) return null;
        List<ScanItem> marks =
            await ListPendingAsync(found, cancellationToken).ConfigureAwait(false) ?? throw NotReady(index, TooManyPending);
        if (marks.Count > 0 && index is StoredIndex) throw NotReady(index, "Some states wait for a silo that declares the index.");
        ConcurrentDictionary<string, Evaluation?> pending = [];
        ParallelOptions options = new() { MaxDegreeOfParallelism = 8, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(marks.Select(static mark => IndexKeys.Text(mark.Key)), options, async (mark, token) =>
            pending[IndexKeys.Tail(mark)] =
                await indexes.Rewriter.EvaluateAsync(index, IndexKeys.RecordOf(found.Definition, mark), token).ConfigureAwait(false))
            .ConfigureAwait(false);
        return pending.Values.FirstOrDefault(static state => state is { Values: null }) is { } failed
            ? throw CannotIndex(index, failed.Key, failed.Failure)
            : pending;
    }

    private async Task<GrainIndexStatus> ReadStatusAsync(GrainIndex index, CancellationToken cancellationToken)
    {
        Catalog catalog = await indexes.Catalogs.LoadAsync(cancellationToken).ConfigureAwait(false);
        string? reason = null;
        try
        {
            CatalogIndex ready = await RequireAsync(index, catalog, cancellationToken).ConfigureAwait(false);
            await ReadPendingAsync(index, ready, cancellationToken).ConfigureAwait(false);
        }
        catch (IndexNotReadyException e)
        {
            reason = e.Message;
        }

        if (indexes.Catalogs.Current.Find(DefinitionOf(index)) is not { Id: { } id }) return new(reason, 0, []);
        List<IReadOnlyList<GrainId>> duplicates = [];
        await foreach (ScanItem mark in indexes.ScanAsync(IndexKeys.Duplicates(id), MaxDuplicates, cancellationToken).ConfigureAwait(false))
        {
            string value = IndexKeys.ValueOfDuplicate(id, IndexKeys.Text(mark.Key));
            List<GrainId> holders =
                await indexes.Store.Planner.HoldersAsync(id, value, MaxDuplicates, cancellationToken).ConfigureAwait(false);
            // A mark may outlive its duplicates, so only the real ones count towards the limit.
            if (holders.Count > 1) duplicates.Add(holders);
            if (duplicates.Count == MaxDuplicates) break;
        }

        return new(reason, (await BuildProgress.ReadAsync(indexes.Clerk, id, cancellationToken).ConfigureAwait(false)).States, duplicates);
    }

    private async Task<bool> RemoveAsync(GrainIndex index, CancellationToken cancellationToken)
    {
        Catalog catalog = await indexes.Catalogs.LoadAsync(cancellationToken).ConfigureAwait(false);
        if (catalog.IsRestoring) await CatalogStore.EndRestoreAsync(indexes.Clerk, cancellationToken).ConfigureAwait(false);
        if (catalog.Find(DefinitionOf(index)) is not { } found) return false;
        await indexes.Catalogs.RemoveAsync(found.Id, cancellationToken).ConfigureAwait(false);
        return true;
    }
}
