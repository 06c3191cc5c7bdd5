using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Quorleans.Clerk;

namespace Quorleans.Providers.Indexes;

/// <summary>Removes the states whose entries in an index of write times are older than their lifetime.</summary>
internal sealed class ExpirySweep(StateIndexes indexes)
{
    private long _sweptAt;

    private TimeProvider Time => indexes.Store.Planner.Time;

    /// <summary>Sweeps, if the interval has passed.</summary>
    public async Task StepAsync(CatalogIndex index, CancellationToken cancellationToken)
    {
        if (_sweptAt != 0 && Time.GetElapsedTime(_sweptAt) < indexes.Expiry.Interval) return;
        _sweptAt = Time.GetTimestamp();
        if (!await FindDueAsync(index.Id, 1, cancellationToken).AnyAsync(cancellationToken).ConfigureAwait(false)) return;
        await indexes.WorkAloneAsync(index.Id, token => SweepAsync(index, token), cancellationToken).ConfigureAwait(false);
    }

    private async Task SweepAsync(CatalogIndex index, CancellationToken cancellationToken)
    {
        long removed = 0;
        Exception? firstFailure = null;
        ParallelOptions options = new() { MaxDegreeOfParallelism = 64, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(FindDueAsync(index.Id, 1000, cancellationToken), options, async (entry, token) =>
        {
            try
            {
                if (await indexes.Rewriter.ExpireAsync(index, entry, indexes.Expiry.KeepsRecords, token).ConfigureAwait(false))
                    Interlocked.Increment(ref removed);
            }
            catch (Exception e) when (e is QuorleansStorageException or ClerkException { Error: not ClerkError.DeadlineExceeded })
            {
                // Each sweep meets the states in the same order, so one that cannot be removed would keep all later ones for ever.
                // Only an outage ends the sweep, because each further state would wait for its own timeout.
                Interlocked.CompareExchange(ref firstFailure, e, null);
            }
        }).ConfigureAwait(false);
        indexes.Logger.LogExpired(index.Definition, removed);
        if (firstFailure is not null) ExceptionDispatchInfo.Throw(firstFailure);
    }

    // Entries are sorted by type and then by time, so each type needs one short read while nothing is due.
    private async IAsyncEnumerable<string> FindDueAsync(
        string id, int pageItems, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (Time.GetAgreedNow() is not { } now) yield break;
        string entries = IndexKeys.Entries(id), from = entries;
        while (await indexes.FirstKeyAsync(entries, from, cancellationToken).ConfigureAwait(false) is { } first)
        {
            string type = first[entries.Length..first.IndexOf(IndexKeys.ValueEnd, StringComparison.Ordinal)];
            from = entries + type + IndexKeys.AfterValue;
            if (indexes.Expiry.LifetimeOf(type) is not { } lifetime) continue;
            string end = entries + type + IndexKeys.ValueEnd + IndexValue.Encode(now - lifetime) + IndexKeys.AfterValue;
            if (string.CompareOrdinal(first, end) >= 0) continue;
            ScanRequest due = new() { From = IndexKeys.Bytes(first), To = IndexKeys.Bytes(end), Limit = pageItems };
            await foreach (ScanItem entry in indexes.Clerk.ScanAllAsync(due, cancellationToken).ConfigureAwait(false))
                yield return IndexKeys.Text(entry.Key);
        }
    }
}
