using System.Runtime.CompilerServices;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.Client.States;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.States;

namespace Quorleans.Client;

/// <summary>Finds the values of unique indexes that two grains would have after a restore.</summary>
/// <remarks>The CLI lacks the indexes' functions, so it takes the restored values from the entries in the archive.</remarks>
internal static class DoubledValues
{
    /// <summary>Returns the warnings.</summary>
    /// <param name="store">The store.</param>
    /// <param name="point">The restore point; null if some of the restored states come from elsewhere.</param>
    /// <param name="grains">The restored grains.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public static async IAsyncEnumerable<string> FindAsync(
        GrainStore store, RestorePoint? point, GrainSelection grains, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Catalog catalog = await new CatalogStore(store.Clerk).LoadAsync(cancellationToken);
        foreach ((StateScope scope, CatalogIndex index) in
            from scope in grains.Scopes
            from index in catalog.Indexes
            where index.Definition.IsUnique && index.Definition.Prefix == IndexKeys.Text(StateCatalog.PrefixOf(scope, grains.Type))
            select (scope, index))
        {
            string name = $"the unique index {GrainText.Quote(index.Definition.Name)}";
            if (point is null || !index.IsBuilt
                || await ReadValuesAsync(point, scope, index.Definition, grains.Grain, cancellationToken) is not { } values)
            {
                yield return $"{name} may get a value twice; the CLI cannot\n  check these states. GetIndexStatusAsync lists duplicates.";
                continue;
            }

            foreach (string value in values)
            {
                List<GrainId> holders = await store.States.Planner.HoldersAsync(index.Id, value, 2, cancellationToken);
                foreach (GrainId other in holders.Where(holder => !grains.Includes(holder)))
                    yield return $"{name} gets a value twice, because\n  {store.Names.Of(other)} has it now. Change one of the two.";
            }
        }
    }

    // The values that another grain may have taken; null if they are unknown. A whole type leaves no other grain.
    private static async Task<string[]?> ReadValuesAsync(
        RestorePoint point, StateScope scope, IndexDefinition index, GrainId? grain, CancellationToken cancellationToken)
    {
        if (Catalog.Parse(await GetAsync(IndexKeys.Catalog)).Find(index) is not { IsBuilt: true } saved) return null;
        if (grain is not { } one)
            return await HasAsync(IndexKeys.Duplicates(saved.Id)) || await HasAsync(IndexKeys.AllPending(saved.Id)) ? null : [];
        string key = IndexKeys.Sections(scope.StateOf(one, index.ReadStateName()));
        IndexSections sections =
            await GetAsync(key) is { Found: true } found ? IndexSections.Parse(key, IndexKeys.Text(found.Value)) : IndexSections.None;
        return sections.ByIndex.GetValueOrDefault(saved.Id, IndexSection.Empty) is { IsPending: false } section ? section.Values : null;

        ValueTask<GetResult> GetAsync(string name) => point.ReadAsync(KeyRange.OfKey(IndexKeys.Bytes(name)), cancellationToken)
            .Select(static item => new GetResult(true, item.Value, item.Revision)).FirstOrDefaultAsync(cancellationToken);

        ValueTask<bool> HasAsync(string prefix) =>
            point.ReadAsync(KeyRange.OfPrefix(IndexKeys.Bytes(prefix)), cancellationToken).AnyAsync(cancellationToken);
    }
}
