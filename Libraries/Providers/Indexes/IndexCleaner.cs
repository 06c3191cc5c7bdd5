using Quorleans.Clerk;

namespace Quorleans.Providers.Indexes;

/// <summary>Removes indexes that no silo declares, and deletes the keys of removed ones. It works for all services of the store.</summary>
internal sealed class IndexCleaner(StateIndexes indexes)
{
    private const int PageItems = 1000;

    /// <summary>Does the work that is due. An idle provider that has never met an index reads nothing.</summary>
    public async Task StepAsync(CancellationToken cancellationToken)
    {
        // A grain that writes without a pause beats each attempt of a build, until its silo knows the index and marks the state itself.
        if (indexes.Catalogs.IsWritingBlindly) await indexes.Catalogs.LoadAsync(cancellationToken).ConfigureAwait(false);
        if (!indexes.Catalogs.HasExisted) return;
        foreach (CatalogIndex index in (await indexes.Catalogs.LoadAsync(cancellationToken).ConfigureAwait(false)).Indexes)
        {
            if ((await indexes.Clerk.GetAsync(IndexKeys.Declared(index.Id), cancellationToken).ConfigureAwait(false)).Found) continue;
            await indexes.Catalogs.RemoveAsync(index.Id, cancellationToken).ConfigureAwait(false);
            indexes.Logger.LogRemoved(index.Definition);
        }

        string from = IndexKeys.Indexes;
        while (await indexes.FirstKeyAsync(IndexKeys.Indexes, from, cancellationToken).ConfigureAwait(false) is { } key)
        {
            string id = key[IndexKeys.Indexes.Length..].Split('/')[0];
            from = IndexKeys.After(IndexKeys.Of(id));

            // An index is in the catalog before it has a key, and its id never returns.
            if ((await indexes.Catalogs.LoadAsync(cancellationToken).ConfigureAwait(false)).Find(id) is null)
                await indexes.WorkAloneAsync(id, token => DeleteAsync(id, token), cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task DeleteAsync(string id, CancellationToken cancellationToken)
    {
        await indexes.Catalogs.FenceAsync(cancellationToken).ConfigureAwait(false);
        ParallelOptions options = new() { MaxDegreeOfParallelism = 32, CancellationToken = cancellationToken };

        // Records without another index return to format 1, which earlier versions can read.
        IAsyncEnumerable<ScanItem> sections = indexes.ScanAsync(IndexKeys.AllSections, PageItems, cancellationToken)
            .Where(item => IndexKeys.Text(item.Value).Contains("\n" + id, StringComparison.Ordinal));
        await Parallel.ForEachAsync(sections, options, async (item, token) =>
        {
            string record = IndexKeys.RecordOfSections(IndexKeys.Text(item.Key));
            if (!await indexes.Rewriter.ReindexAsync(record, null, token).ConfigureAwait(false))
                await indexes.Rewriter.DropUnusedAsync(item, token).ConfigureAwait(false);
        }).ConfigureAwait(false);
        await Parallel.ForEachAsync(indexes.ScanAsync(IndexKeys.Of(id), PageItems, cancellationToken), options,
            (item, token) => new ValueTask(indexes.Clerk.DeleteAsync(item.Key, token))).ConfigureAwait(false);
    }
}
