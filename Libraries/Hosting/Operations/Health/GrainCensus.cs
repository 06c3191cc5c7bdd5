using Quorleans.Clerk;
using Quorleans.Providers.States;

namespace Quorleans.Hosting;

/// <summary>
/// The grain types on the status page. Counting reads every record, so all readers share one result, which is renewed rarely.
/// </summary>
/// <remarks>
/// A count begins only when a reader asks, and runs in the background. The pause after it is a hundred times as long as the count took, so
/// an open page keeps one reader of the store busy for at most 1 % of the time.
/// </remarks>
/// <param name="clerk">Returns the store, or null while no silo runs.</param>
/// <param name="time">The clock.</param>
internal sealed class GrainCensus(Func<IClerk?> clerk, TimeProvider time)
{
    private const int MostTypes = 200, PauseFactor = 100;
    private static readonly TimeSpan LeastPause = TimeSpan.FromSeconds(30);
    private readonly Lock _lock = new();
    private GrainOverview _last = new(null, 0, null, null);
    private long _endedAt;
    private TimeSpan _pause;

    /// <summary>The running count, or the last one.</summary>
    internal Task Counting { get; private set; } = Task.CompletedTask;

    /// <summary>Returns the last result at once, and begins another count if one is due.</summary>
    public GrainOverview Look()
    {
        lock (_lock)
        {
            if (Counting.IsCompleted && time.GetElapsedTime(_endedAt) >= _pause && clerk() is { } store)
            {
                // The count outlives the request, so it must not join its trace.
                using (ExecutionContext.SuppressFlow()) Counting = Task.Run(() => CountAsync(store));
            }

            return _last;
        }
    }

    private async Task CountAsync(IClerk store)
    {
        long start = time.GetTimestamp(), lastRead = start, startedMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        GrainOverview result;
        try
        {
            StateCatalog catalog = new(RangeReaders.Of(store));
            GrainTypeCount[] all = await GrainTypeCount
                .CountAsync(catalog, default, _ => lastRead = time.GetTimestamp(), CancellationToken.None).ConfigureAwait(false);
            GrainTypeCount[] largest = [.. all.OrderByDescending(static type => type.Bytes).Take(MostTypes)];
            result = new(largest, all.Length - largest.Length, startedMs, null);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            result = _last with { Problem = e.Message };
        }

        // Waiting for a store that does not answer costs it nothing, so that time does not lengthen the pause.
        TimeSpan pause = time.GetElapsedTime(start, lastRead) * PauseFactor;
        lock (_lock) (_last, _endedAt, _pause) = (result, time.GetTimestamp(), pause > LeastPause ? pause : LeastPause);
    }
}

/// <summary>The stored grain types, as the status page gets them.</summary>
/// <param name="Types">The types, the largest first; null until the first count has ended.</param>
/// <param name="Omitted">The number of smaller types that are left out.</param>
/// <param name="CountedMs">The time at which the count began, in Unix milliseconds.</param>
/// <param name="Problem">The reason why the last count failed; null if it did not.</param>
internal sealed record GrainOverview(IReadOnlyList<GrainTypeCount>? Types, int Omitted, long? CountedMs, string? Problem);
