using System.Security.Cryptography;
using Quorleans.Clerk;
using Quorleans.Providers.States;

namespace Quorleans.Providers.Indexes;

/// <summary>
/// The background work for one index that a silo declares: registers it, builds it, indexes pending states, and lets states expire.
/// </summary>
/// <param name="indexes">The provider's indexes.</param>
/// <param name="definition">The index.</param>
/// <param name="type">Its grain type; null for all types.</param>
internal sealed class IndexKeeper(StateIndexes indexes, IndexDefinition definition, GrainType? type)
{
    /// <summary>An index is removed after this time without a silo that declares it. Downtime of the store does not count.</summary>
    public static readonly TimeSpan DeclaredFor = TimeSpan.FromHours(1);

    private const int BatchStates = StateRewriter.BatchStates;

    private static readonly TimeSpan DeclareEvery = TimeSpan.FromMinutes(5), ReportEvery = TimeSpan.FromSeconds(10);

    // Ending the permission for pending states changes all guards, so it should not alternate with each write of an older silo.
    private static readonly TimeSpan QuietFor = TimeSpan.FromSeconds(30);

    private readonly ExpirySweep? _sweep = definition.IsExpiry ? new(indexes) : null;
    private string? _declared, _obstacle;
    private IndexAudit? _audit;
    private long _declaredAt, _pendingAt, _stuckAt;

    public IndexDefinition Definition => definition;

    private TimeProvider Time => indexes.Store.Planner.Time;

    /// <summary>Does the work that is due. Call it regularly, and not concurrently.</summary>
    public async Task StepAsync(CancellationToken cancellationToken)
    {
        if (await RegisterAsync(cancellationToken).ConfigureAwait(false) is not { } index) return;
        if (!index.IsBuilt)
        {
            await indexes.WorkAloneAsync(index.Id, token => BuildAsync(index.Id, token), cancellationToken).ConfigureAwait(false);
            if (indexes.Catalogs.Current.Find(index.Id) is not { IsBuilt: true } built) return;
            index = built;
        }

        if (_sweep is not null)
        {
            await _sweep.StepAsync(index, cancellationToken).ConfigureAwait(false);
            return;
        }

        if (index.Pending != PendingStates.None) await SettlePendingAsync(index, cancellationToken).ConfigureAwait(false);
        if (_audit?.Id != index.Id) _audit = new IndexAudit(indexes, definition, index.Id, ListAsync);
        await _audit.StepAsync(cancellationToken).ConfigureAwait(false);
    }

    private bool IsOver(long since, TimeSpan time) => since == 0 || Time.GetElapsedTime(since) >= time;

    private async Task<CatalogIndex?> RegisterAsync(CancellationToken cancellationToken)
    {
        Catalog catalog = await indexes.Catalogs.LoadAsync(cancellationToken).ConfigureAwait(false);
        CatalogIndex? index = catalog.Find(definition);
        if (indexes.FindObstacle(type) is { } obstacle && (index is null || obstacle.IsWriter))
        {
            if (obstacle.Reason != _obstacle) indexes.Logger.LogWaiting(definition, _obstacle = obstacle.Reason);
            if (index is not null) await indexes.Catalogs.RemoveAsync(index.Id, cancellationToken).ConfigureAwait(false);
            return null;
        }

        if (index is null)
        {
            string id = RandomNumberGenerator.GetHexString(16);
            CatalogIndex added = new(id, definition, false, definition.IsExpiry ? PendingStates.None : PendingStates.Allowed, 0);
            catalog = await indexes.Catalogs.ChangeAsync(
                now => now.IsRestoring || now.Find(definition) is not null ? null : new Catalog(now.Version, [.. now.Indexes, added]),
                [Do.Put(IndexKeys.Declared(id), "", DeclaredFor), Do.Put(IndexKeys.Progress(id), BuildProgress.Start.Encode())],
                cancellationToken).ConfigureAwait(false);
            return catalog.Find(definition);
        }

        if (_declared != index.Id || IsOver(_declaredAt, DeclareEvery))
            await DeclareAsync(index.Id, cancellationToken).ConfigureAwait(false);
        return index;
    }

    // Long work delays the next step. Meanwhile an earlier version may come and go, and the declaration may expire.
    private async Task<bool> KeepAsync(string id, CancellationToken cancellationToken) =>
        (await RegisterAsync(cancellationToken).ConfigureAwait(false))?.Id == id;

    private async Task DeclareAsync(string id, CancellationToken cancellationToken)
    {
        try
        {
            await indexes.Clerk.PutAsync(IndexKeys.Declared(id), "", DeclaredFor, cancellationToken).ConfigureAwait(false);
            (_declared, _declaredAt) = (id, Time.GetTimestamp());
        }
        catch (ClerkException e) when (e.Error == ClerkError.DiskFull)
        {
            // Expiry must continue. The next step tries again.
        }
    }

    private async Task BuildAsync(string id, CancellationToken cancellationToken)
    {
        // After the fence, every new record belongs to the index. The scan finds all others.
        await indexes.Catalogs.FenceAsync(cancellationToken).ConfigureAwait(false);
        if (indexes.Catalogs.Current.Find(id) is not { IsBuilt: false }) return;
        BuildProgress progress = await BuildProgress.ReadAsync(indexes.Clerk, id, cancellationToken).ConfigureAwait(false);
        ParallelOptions options = new() { MaxDegreeOfParallelism = 64, CancellationToken = cancellationToken };
        long reportedAt = Time.GetTimestamp();
        try
        {
            IAsyncEnumerable<StateEntry> rest = ListAsync(progress.After, BatchStates, cancellationToken);
            await foreach (List<StateEntry> batch in StateRewriter.InBatchesAsync(rest).ConfigureAwait(false))
            {
                await Parallel.ForEachAsync(batch, options, (state, token) =>
                    new ValueTask(indexes.Rewriter.ReindexAsync(state.Key.ToString(), state, token))).ConfigureAwait(false);
                progress = new BuildProgress(batch[^1].Key.ToString(), progress.States + batch.Count);
                await indexes.Clerk.PutAsync(IndexKeys.Progress(id), progress.Encode(), cancellationToken).ConfigureAwait(false);
                if (!await KeepAsync(id, cancellationToken).ConfigureAwait(false)) return;
                if (!IsOver(reportedAt, ReportEvery)) continue;
                indexes.Logger.LogProgress(definition, progress.States);
                reportedAt = Time.GetTimestamp();
            }
        }
        catch (QuorleansStorageException e)
        {
            string stopped = (progress with { Problem = e.Message }).Encode();
            await indexes.Clerk.PutAsync(IndexKeys.Progress(id), stopped, cancellationToken).ConfigureAwait(false);
            throw;
        }

        if (!await KeepAsync(id, cancellationToken).ConfigureAwait(false)) return;
        await indexes.Catalogs.ChangeAsync(id, static index => index.IsBuilt ? null : index with { IsBuilt = true }, cancellationToken)
            .ConfigureAwait(false);
        indexes.Logger.LogBuilt(definition, progress.States);
        await ReportDuplicatesAsync(id, cancellationToken).ConfigureAwait(false);
    }

    private IAsyncEnumerable<StateEntry> ListAsync(string after, int expected, CancellationToken cancellationToken)
    {
        StateCatalog states = new(RangeReaders.Of(indexes.Clerk)) { ShowsDeleted = true };
        byte[] from = after.Length == 0 ? [] : [.. IndexKeys.Bytes(after), 0];
        return (type is { } one
            ? states.ListAsync(indexes.Scope, one, from, expected, cancellationToken)
            : states.ListAsync(indexes.Scope, from, cancellationToken)).Where(state => definition.Covers(state.Key));
    }

    private async Task SettlePendingAsync(CatalogIndex index, CancellationToken cancellationToken)
    {
        string marks = IndexKeys.AllPending(index.Id);
        if (await indexes.FirstKeyAsync(marks, marks, cancellationToken).ConfigureAwait(false) is not null)
        {
            _pendingAt = Time.GetTimestamp();
            await indexes.WorkAloneAsync(index.Id, token => IndexPendingAsync(index.Id, token), cancellationToken).ConfigureAwait(false);
        }
        else if (IsOver(_pendingAt, QuietFor))
        {
            await indexes.WorkAloneAsync(index.Id, token => EndPendingAsync(index, token), cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task IndexPendingAsync(string id, CancellationToken cancellationToken)
    {
        ParallelOptions options = new() { MaxDegreeOfParallelism = 16, CancellationToken = cancellationToken };
        (string? unchanged, bool isAnyDone) = (null, false);
        IAsyncEnumerable<ScanItem> marks = indexes.ScanAsync(IndexKeys.AllPending(id), BatchStates, cancellationToken);
        await foreach (ScanItem[] batch in marks.Chunk(BatchStates).ConfigureAwait(false))
        {
            await Parallel.ForEachAsync(batch, options, async (mark, token) =>
            {
                string record = IndexKeys.RecordOf(definition, IndexKeys.Text(mark.Key));
                if (await indexes.Rewriter.ReindexAsync(record, null, token).ConfigureAwait(false)) isAnyDone = true;
                else unchanged = record;
            }).ConfigureAwait(false);
            if (!await KeepAsync(id, cancellationToken).ConfigureAwait(false)) return;
        }

        if (isAnyDone) await ReportDuplicatesAsync(id, cancellationToken).ConfigureAwait(false);
        if (unchanged is null || !IsOver(_stuckAt, DeclareEvery)) return;
        GrainIndex function = indexes.Functions.Declared[definition];
        Evaluation? stuck = await indexes.Rewriter.EvaluateAsync(function, unchanged, cancellationToken).ConfigureAwait(false);
        if (stuck is not { Failure: { } failure }) return;
        indexes.Logger.LogNotIndexable(definition, unchanged, failure);
        _stuckAt = Time.GetTimestamp();
    }

    // A writer that allows pending states again changes the round, and the last step then does nothing.
    private async Task EndPendingAsync(CatalogIndex seen, CancellationToken cancellationToken)
    {
        Catalog catalog = await indexes.Catalogs.ChangeAsync(
            seen.Id, index => index == seen && index.Pending == PendingStates.Allowed ? index.With(PendingStates.Ending) : null,
            cancellationToken).ConfigureAwait(false);
        if (catalog.Find(seen.Id) is not { Pending: PendingStates.Ending } ending) return;
        await indexes.Catalogs.FenceAsync(cancellationToken).ConfigureAwait(false);
        string marks = IndexKeys.AllPending(seen.Id);
        if (await indexes.FirstKeyAsync(marks, marks, cancellationToken).ConfigureAwait(false) is not null) return;
        await indexes.Catalogs.ChangeAsync(seen.Id, index => index == ending ? index.With(PendingStates.None) : null, cancellationToken)
            .ConfigureAwait(false);
    }

    private async Task ReportDuplicatesAsync(string id, CancellationToken cancellationToken)
    {
        string marks = IndexKeys.Duplicates(id);
        if (!definition.IsUnique || await indexes.FirstKeyAsync(marks, marks, cancellationToken).ConfigureAwait(false) is not { } mark)
            return;
        List<GrainId> holders =
            await indexes.Store.Planner.HoldersAsync(id, IndexKeys.ValueOfDuplicate(id, mark), 2, cancellationToken).ConfigureAwait(false);
        if (holders is [GrainId first, GrainId second]) indexes.Logger.LogDuplicates(definition, first, second);
    }
}
