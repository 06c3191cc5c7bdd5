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

        // No encoded value contains this character or a higher one.
        string end = to ?? "{";
        if (continuation is not null)
        {
            string next = Base64Url.IsValid(continuation) ? IndexKeys.Text(Base64Url.DecodeFromChars(continuation)) : "";
            from = next.Contains(" {", StringComparison.Ordinal) && IsWithin(next, from, end)
                ? next
                : throw new ArgumentException(
                    "The token is not one of this query. Pass that of the previous page, or null.", nameof(continuation));
        }

        return ReportAsync(index, FindAsync(index, from, end, limit, cancellationToken));
    }

    /// <summary>Reads the condition of an index.</summary>
    public Task<GrainIndexStatus> GetStatusAsync(GrainIndex index, CancellationToken cancellationToken) =>
        ReportAsync(index, ReadStatusAsync(index, cancellationToken));

    /// <summary>Removes an index, so that the silos that declare it build it again.</summary>
    public Task RebuildAsync(GrainIndex index, CancellationToken cancellationToken) =>
        ReportAsync(index, RemoveAsync(index, cancellationToken));

    private static bool IsWithin(string key, string from, string to) =>
        string.CompareOrdinal(key, from) >= 0 && string.CompareOrdinal(key, to) < 0;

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

    private IndexDefinition DefinitionOf(GrainIndex index) =>
        _definitions.GetOrAdd(index, static (index, all) => all.Functions.DefinitionOf(all.Keys, index), indexes);

    private async Task<GrainPage<GrainId>> FindAsync(
        GrainIndex index, string from, string to, int limit, CancellationToken cancellationToken)
    {
        for (int attempts = 0; attempts < MaxAttempts; attempts++)
        {
            CatalogIndex before = await RequireAsync(index, indexes.Catalogs.Current, cancellationToken).ConfigureAwait(false);
            ConcurrentDictionary<string, Evaluation?>? pending =
                await ReadPendingAsync(index, before, cancellationToken).ConfigureAwait(false);
            GrainPage<GrainId> page = await ReadPageAsync(before.Id, from, to, limit, pending, cancellationToken).ConfigureAwait(false);
            CatalogIndex? after = (await indexes.Catalogs.LoadAsync(cancellationToken).ConfigureAwait(false)).Find(before.Id);
            if (after is not null && (pending is not null || after.Round == before.Round)) return page;
        }

        throw NotReady(index, "It is being built again and again.");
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
        if (catalog.Find(definition) is not { } found)
        {
            throw NotReady(index, catalog.IsRestoring
                ? "A backup is being restored. If the restore was interrupted, repeat it, or call RebuildIndexAsync."
                : !indexes.Functions.Declared.ContainsKey(definition)
                ? "No silo has registered it with this provider. Call AddQuorleansIndex."
                : obstacle?.Reason ?? "Its build is about to begin.");
        }

        if (!found.IsBuilt)
        {
            BuildProgress progress = await BuildProgress.ReadAsync(indexes.Clerk, found.Id, cancellationToken).ConfigureAwait(false);
            throw NotReady(index, $"It is being built: {progress.States} states are done. {progress.Problem}".TrimEnd());
        }

        return indexes.Mismatches.TryGetValue(found.Id, out StateKey? state)
            ? throw NotReady(index, $"Its function returns other values for {state} than the stored ones. {IndexLog.MismatchAdvice}")
            : found;
    }

    /// <summary>Computes the values of the pending states, by the tails of their keys.</summary>
    /// <returns>Null if the index has none for certain.</returns>
    private async ValueTask<ConcurrentDictionary<string, Evaluation?>?> ReadPendingAsync(
        GrainIndex index, CatalogIndex found, CancellationToken cancellationToken)
    {
        if (found.Pending == PendingStates.None) return null;
        List<ScanItem> marks = await indexes.ScanAsync(IndexKeys.AllPending(found.Id), MaxPending + 1, cancellationToken)
            .Take(MaxPending + 1).ToListAsync(cancellationToken).ConfigureAwait(false);
        if (marks.Count > MaxPending)
            throw NotReady(index, $"More than {MaxPending} states from an import or a silo without the index wait to be indexed.");
        if (marks.Count > 0 && index is StoredIndex) throw NotReady(index, "Some states wait for a silo that declares the index.");
        ConcurrentDictionary<string, Evaluation?> pending = [];
        ParallelOptions options = new() { MaxDegreeOfParallelism = 8, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(marks.Select(static mark => IndexKeys.Text(mark.Key)), options, async (mark, token) =>
            pending[IndexKeys.Tail(mark)] =
                await indexes.Rewriter.EvaluateAsync(index, IndexKeys.RecordOf(found.Definition, mark), token).ConfigureAwait(false))
            .ConfigureAwait(false);
        return pending.Values.FirstOrDefault(static state => state is { Values: null }) is { } failed
            ? throw NotReady(index, $"The state {failed.Key} cannot be indexed. {failed.Failure} "
                + "Correct or delete the state, or change the index.")
            : pending;
    }

    private async Task<GrainPage<GrainId>> ReadPageAsync(
        string id, string from, string to, int limit, ConcurrentDictionary<string, Evaluation?>? pending,
        CancellationToken cancellationToken)
    {
        if (string.CompareOrdinal(from, to) >= 0) return new([], null);
        string prefix = IndexKeys.Entries(id);
        ScanRequest request = new()
        {
            From = IndexKeys.Bytes(prefix + from), To = IndexKeys.Bytes(prefix + to), Limit = Math.Min(limit + 1, MaxPageItems),
        };
        List<(string Key, GrainId Grain)> found = [];
        string? next = null;
        await foreach (ScanItem entry in indexes.Clerk.ScanAllAsync(request, cancellationToken).ConfigureAwait(false))
        {
            string key = IndexKeys.Text(entry.Key[prefix.Length..]);
            if (pending?.ContainsKey(IndexKeys.Tail(key)) == true) continue;
            found.Add((key, IndexKeys.GrainOf(entry)));
            if (found.Count > limit) break;
        }

        if (pending is { IsEmpty: false })
        {
            found.AddRange(pending.Values.OfType<Evaluation>()
                .SelectMany(state => state.Values!.Select(value =>
                    (Key: IndexKeys.Entry(id, value, state.Key)[prefix.Length..], Grain: IndexKeys.GrainOf(IndexKeys.FullKey(state.Key)))))
                .Where(entry => IsWithin(entry.Key, from, to)));
            found.Sort(static (left, right) => string.CompareOrdinal(left.Key, right.Key));
        }

        if (found.Count > limit) next = Base64Url.EncodeToString(IndexKeys.Bytes(found[limit].Key));
        return new([.. found.Take(limit).Select(static entry => entry.Grain)], next);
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
