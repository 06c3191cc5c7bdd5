using System.Runtime.CompilerServices;
using Quorleans.Providers.Indexes;

namespace Quorleans.Providers;

// Queries of indexes.
public sealed partial class GrainStates
{
    private static readonly TimeSpan StatusEvery = TimeSpan.FromMilliseconds(250);

    internal StateIndexes Indexes { get; init; }

    /// <summary>Finds one page of the grains whose state has a value. The page reflects every write that ended before the call.</summary>
    /// <typeparam name="TValue">The type of the index's values.</typeparam>
    /// <param name="value">The value. Text is compared exactly.</param>
    /// <param name="limit">The most grains of the page, 1 to 10,000. Default: 100.</param>
    /// <param name="continuation">The token of the previous page; null for the first.</param>
    /// <exception cref="IndexNotReadyException">The index cannot answer completely.</exception>
    /// <exception cref="ArgumentException">The value is null, the limit is out of range, or the token belongs to another query.</exception>
    public Task<GrainPage<GrainId>> FindAsync<TState, TValue>(
        GrainIndex<TState, TValue> index, TValue value, int limit = DefaultLimit, string? continuation = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(index);
        ArgumentNullException.ThrowIfNull(value);
        EntryRange entries = index.Layout.EqualTo("", value);
        return Indexes.Queries.FindAsync(index, entries.From, entries.To, limit, continuation, cancellationToken);
    }

    /// <summary>
    /// Finds one page of the grains whose state has a value in a range, in the order of the index.
    /// A grain appears once for each such value.
    /// </summary>
    /// <typeparam name="TValue">The type of the index's values.</typeparam>
    /// <param name="range">The range. Text is ordered by code points.</param>
    /// <param name="limit">The most grains of the page, 1 to 10,000. Default: 100.</param>
    /// <param name="continuation">The token of the previous page; null for the first.</param>
    /// <exception cref="IndexNotReadyException">The index cannot answer completely.</exception>
    /// <exception cref="ArgumentException">
    /// The limit is out of range, the token belongs to another query, or a bound is a text of more than 256 bytes.
    /// </exception>
    public Task<GrainPage<GrainId>> FindRangeAsync<TState, TValue>(
        GrainIndex<TState, TValue> index, GrainIndexRange<TValue> range, int limit = DefaultLimit, string? continuation = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(index);
        ArgumentNullException.ThrowIfNull(range);
        EntryRange entries = index.Layout.Within("", range);
        return Indexes.Queries.FindAsync(index, entries.From, entries.To, limit, continuation, cancellationToken);
    }

    /// <summary>Finds all grains whose state has a value, with one page in memory at a time.</summary>
    /// <typeparam name="TValue">The type of the index's values.</typeparam>
    /// <exception cref="IndexNotReadyException">The index cannot answer completely.</exception>
    public async IAsyncEnumerable<GrainId> FindAllAsync<TState, TValue>(
        GrainIndex<TState, TValue> index, TValue value, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        string? token = null;
        do
        {
            GrainPage<GrainId> page = await FindAsync(index, value, 1000, token, cancellationToken).ConfigureAwait(false);
            foreach (GrainId grain in page.Items) yield return grain;
            token = page.Continuation;
        }
        while (token is not null);
    }

    /// <summary>Reads whether an index is ready, the progress of its build, and the duplicates of a unique one.</summary>
    public Task<GrainIndexStatus> GetIndexStatusAsync(GrainIndex index, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(index);
        return Indexes.Queries.GetStatusAsync(index, cancellationToken);
    }

    /// <summary>Waits until an index is ready, however long that takes.</summary>
    /// <param name="progress">Gets the status about four times a second; null for none.</param>
    /// <param name="cancellationToken">Cancels the wait, but not the build.</param>
    /// <returns>The last status.</returns>
    public async Task<GrainIndexStatus> WaitForIndexAsync(
        GrainIndex index, IProgress<GrainIndexStatus>? progress = null, CancellationToken cancellationToken = default)
    {
        while (true)
        {
            GrainIndexStatus status = await GetIndexStatusAsync(index, cancellationToken).ConfigureAwait(false);
            progress?.Report(status);
            if (status.IsReady) return status;
            await Task.Delay(StatusEvery, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Discards an index. The silos that declare it build it again, and it is not ready meanwhile.</summary>
    public Task RebuildIndexAsync(GrainIndex index, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(index);
        return Indexes.Queries.RebuildAsync(index, cancellationToken);
    }
}
