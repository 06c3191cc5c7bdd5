using Quorleans.Providers.Indexes;
using Quorleans.Providers.Lists;

namespace Quorleans.Providers;

// Sorted lists of states, from indexes.
public sealed partial class GrainStates
{
    private const int CountedAtOnce = 2_000;

    /// <summary>Reads one page of the states that a query selects, in the order of its index. No grain is activated.</summary>
    /// <remarks>
    /// The page reflects every write that ended before the call, and each of its states matches the query. A walk through all pages has a
    /// state exactly once for each matching value that it has during the whole walk.
    /// </remarks>
    /// <param name="query">The query, such as <c>index.Query().With(tenant)</c>.</param>
    /// <param name="options">The page; null for the first 100 states.</param>
    /// <exception cref="IndexNotReadyException">The index cannot answer completely.</exception>
    /// <exception cref="ArgumentException">An option is out of range, or the token is damaged or belongs to another query.</exception>
    public Task<GrainPage<StoredState<TState>>> QueryAsync<TState>(
        GrainQuery<TState> query, GrainPageOptions<TState>? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        options ??= new GrainPageOptions<TState>();
        options.Validate();
        EntryRange rest = query.Range;
        int skip = options.Skip;
        if (!string.IsNullOrEmpty(options.Continuation))
        {
            PageToken token = PageToken.TryParse(options.Continuation, Indexes.Queries.DefinitionOf(query.Index), query.Range)
                ?? throw new ArgumentException(
                    "The continuation token is damaged, or belongs to another query. Begin again at the first page.", nameof(options));
            rest = rest.StartAfter(token.Position);
            skip = token.Skip;
        }

        return Indexes.Queries.ReadAsync(query.Index, rest, ReadPageAsync, cancellationToken);

        Task<GrainPage<StoredState<TState>>> ReadPageAsync(EntryCursor cursor) =>
            new PageReader<TState>(this, query, options, cursor, rest, skip, cancellationToken).ReadAsync();
    }

    /// <summary>Counts the items of all pages of a query. It reads no state, but each entry of the index that it counts.</summary>
    /// <remarks>A state whose indexed value changes during the call may be missed, or be counted twice.</remarks>
    /// <param name="query">The query, such as <c>index.Query().With(tenant)</c>.</param>
    /// <param name="atMost">The number at which the count stops, at least 1. Default: no limit.</param>
    /// <exception cref="IndexNotReadyException">The index cannot answer completely.</exception>
    public Task<long> CountAsync<TState>(
        GrainQuery<TState> query, long atMost = long.MaxValue, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        ArgumentOutOfRangeException.ThrowIfLessThan(atMost, 1);
        return Indexes.Queries.ReadAsync(query.Index, query.Range, CountEntriesAsync, cancellationToken);

        async Task<long> CountEntriesAsync(EntryCursor cursor)
        {
            long count = 0;
            while (count < atMost)
            {
                int wanted = (int)Math.Min(atMost - count, CountedAtOnce);
                List<IndexEntry> entries = await cursor.ReadAsync(wanted, cancellationToken).ConfigureAwait(false);
                count += entries.Count;
                if (entries.Count < wanted) break;
            }

            return count;
        }
    }
}
