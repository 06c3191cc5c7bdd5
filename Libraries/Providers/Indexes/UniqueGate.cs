using Quorleans.Clerk;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Indexes;

/// <summary>Delays a write with a new unique value until the index knows the values of all stored states. Thread-safe.</summary>
/// <remarks>
/// An index lacks values before its build has ended, as after a restore, and while states are pending, as after an import. A write that
/// keeps its state's stored values never waits. Decision 0076 has the reasons.
/// </remarks>
internal sealed class UniqueGate(StateIndexes indexes)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private readonly Lock _lock = new();

    // The running check, and the one that begins after it. Writes that arrive meanwhile share the second one.
    private Task<Check>? _running, _next;

    /// <summary>The time after which a waiting write fails as busy. It ends before Orleans' default timeout of the grain's call.</summary>
    public TimeSpan LongestWait { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Waits until each unique index of a write can decide on its values.</summary>
    /// <returns>The catalog for which that holds.</returns>
    /// <exception cref="ClerkException">An index is still incomplete, or the store has failed.</exception>
    public async ValueTask<Catalog> AdmitAsync(StateKey key, RecordBasis basis, StateChange change, CancellationToken cancellationToken)
    {
        Catalog catalog = indexes.Catalogs.Current;
        List<IndexDefinition> needed = [];
        foreach ((IndexDefinition definition, string[] values) in change.Values!)
        {
            if (!definition.IsUnique || values.Length == 0) continue;
            CatalogIndex? index = catalog.Find(definition);
            string[]? stored = await ReadValuesAsync(key, basis, definition, index, cancellationToken).ConfigureAwait(false);

            // A stored state that cannot be indexed keeps its index incomplete, so the write that corrects it must pass.
            if (stored is not null && values.Except(stored).Any() && !IsPostponed(definition)) needed.Add(definition);
        }

        // Even a complete index needs a read of the catalog. The writer of a pending state changes only the guard of its own shard.
        return needed.Count == 0 ? catalog : await WaitAsync(needed, cancellationToken).ConfigureAwait(false);
    }

    // No index can exist beside silos of a version without indexes. The log says so, and all grains work as they do on those silos.
    private bool IsPostponed(IndexDefinition definition) =>
        indexes.FindObstacle(indexes.Functions.Declared[definition].GrainType) is { NeedsUpgrade: true };

    /// <returns>The values of the stored state; null if it cannot be indexed.</returns>
    private async ValueTask<string[]?> ReadValuesAsync(
        StateKey key, RecordBasis basis, IndexDefinition definition, CatalogIndex? index, CancellationToken cancellationToken)
    {
        if (basis.Version == 0) return [];
        IndexSection? section = index is null ? null : basis.Sections?.ByIndex.GetValueOrDefault(index.Id);
        if (section is { IsPending: false }) return section.Values;
        GrainIndex function = indexes.Functions.Declared[definition];
        Evaluation? stored = await indexes.Rewriter.EvaluateAsync(function, key.ToString(), cancellationToken).ConfigureAwait(false);
        return stored is null ? [] : stored.Values;
    }

    private async Task<Catalog> WaitAsync(List<IndexDefinition> needed, CancellationToken cancellationToken)
    {
        long start = TimeProvider.System.GetTimestamp();
        while (true)
        {
            Check check = await NextCheckAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
            if (needed.Find(check.Problems.ContainsKey) is not { } incomplete) return check.Catalog;
            if (TimeProvider.System.GetElapsedTime(start) >= LongestWait)
            {
                throw new ClerkException(ClerkError.Busy, OperationOutcome.DidNotHappen,
                    $"The unique index '{incomplete.Name}' cannot tell yet whether the new value is free. {check.Problems[incomplete]} "
                    + "Try again when WaitForIndexAsync has returned.");
            }

            await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
        }
    }

    // A check that is already running may have missed a state that was imported just before the write.
    private Task<Check> NextCheckAsync()
    {
        lock (_lock) return _next ??= CheckAfterAsync(_running ?? Task.CompletedTask);
    }

    private async Task<Check> CheckAfterAsync(Task previous)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        lock (_lock) (_running, _next) = (_next, null);
        Catalog catalog = await indexes.Catalogs.LoadAsync(CancellationToken.None).ConfigureAwait(false);
        Dictionary<IndexDefinition, string> problems = [];
        foreach (IndexDefinition definition in indexes.Functions.Declared.Keys.Where(static definition => definition.IsUnique))
        {
            string? problem = catalog.Find(definition) switch
            {
                null when catalog.IsRestoring => IndexQueries.RestoreIsRunning,
                null => "Its build is about to begin.",
                { IsBuilt: false } => "It is being built.",
                { Pending: PendingStates.None } => null,
                { } index => await IndexPendingAsync(index).ConfigureAwait(false),
            };
            if (problem is not null) problems[definition] = problem;
        }

        return new(catalog, problems);
    }

    /// <returns>Null if the index has the values of all states that were pending; otherwise the reason.</returns>
    private async Task<string?> IndexPendingAsync(CatalogIndex index)
    {
        if (await indexes.Queries.ListPendingAsync(index, CancellationToken.None).ConfigureAwait(false) is not { } marks)
            return IndexQueries.TooManyPending;
        GrainIndex function = indexes.Functions.Declared[index.Definition];
        string? problem = null;
        await Parallel.ForEachAsync(marks, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (mark, token) =>
        {
            string record = IndexKeys.RecordOf(index.Definition, IndexKeys.Text(mark.Key));
            await indexes.Rewriter.ReindexAsync(record, null, token).ConfigureAwait(false);

            // A state that this build cannot read may have any value.
            if (await indexes.Rewriter.EvaluateAsync(function, record, token).ConfigureAwait(false) is { Values: null } failed)
                problem = $"The state {failed.Key} cannot be indexed. {failed.Failure} Correct or delete that state.";
        }).ConfigureAwait(false);
        return problem;
    }

    /// <param name="Problems">For each incomplete index, the reason as sentences.</param>
    private sealed record Check(Catalog Catalog, Dictionary<IndexDefinition, string> Problems);
}
