using Microsoft.Extensions.Logging;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// Limits the changes that wait for the archive: it drops the oldest, or with backpressure it slows the writes down. Each node guards its
/// own disk, also one without the setting: the tails are in the store, and outlive it.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="site">Receives the backlogs; null if this node lacks the setting.</param>
/// <param name="logger">Receives the losses.</param>
internal sealed partial class TailGuard(IArchivedStore store, ArchiveSite? site, ILogger logger)
{
    // Bridges a deployment that adds the setting node by node, and a short run without it.
    private const long MostUnwantedBytes = 64 << 20;
    private const long LeastBytes = 16 << 20, LeastBytesOfNode = 64 << 20, BytesForABudgetByte = 32;
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1), PauseWithoutTails = TimeSpan.FromSeconds(30);
    private readonly BacklogForecast _forecast = new();

    /// <summary>The size of one group's tails for which a node has room.</summary>
    /// <param name="tails">The node's tails.</param>
    /// <param name="freeBytes">The free space of its disk; -1 if unknown.</param>
    /// <param name="budgetBytes">Its memory budget.</param>
    public static long LimitOf(TailStatus[] tails, long freeBytes, long budgetBytes)
    {
        // The tails take at most a quarter of the space that stays free. Their own bytes count, so the limit stays while they grow.
        long disk = freeBytes < 0 ? long.MaxValue : (freeBytes + tails.Sum(static tail => tail.Bytes)) / 5;
        // The heads of the chunks stay in memory, and take up to 0.4 % of their size.
        long memory = BytesForABudgetByte * Math.Min(budgetBytes, long.MaxValue / BytesForABudgetByte);
        // A failover of the writer takes seconds, which must not exhaust the limit of a busy node with little free space.
        long room = Math.Max(LeastBytesOfNode, Math.Min(disk, memory));
        return Math.Max(LeastBytes, room / Math.Max(1, tails.DistinctBy(static tail => tail.Group).Count()));
    }

    /// <summary>Checks the tails once.</summary>
    /// <returns>The pause before the next check.</returns>
    public async Task<TimeSpan> CheckAsync(CancellationToken stopping)
    {
        TailStatus[] tails = store.Tails;
        if (site is null && !tails.Any(static tail => tail.Bytes > 0)) return tails.Length > 0 ? Pause : PauseWithoutTails;
        long mostBytes = store.MostTailBytes;
        Dictionary<int, long> groups =
            tails.AggregateBy(static tail => tail.Group, 0L, static (bytes, tail) => bytes + tail.Bytes).ToDictionary();
        site?.Backlogs = _forecast.Observe(groups, mostBytes, site.NowMs);
        if (site is { Options.Backpressure: true, Backlogs: ArchiveBacklog[] backlogs })
        {
            store.SlowWrites(from one in backlogs where one.IsTight select (one.Gid, one.MostBytes - one.Bytes));
            return Pause;
        }

        bool isUnwanted = site is null && await store.LeadsAsync();
        foreach ((int gid, long bytes) in groups)
        {
            if (isUnwanted && bytes > Math.Min(mostBytes, MostUnwantedBytes))
            {
                if (await store.SendAsync(TailCommand.Stop, null, stopping)) LogStopped(logger, store.Node);
                break;
            }

            if (bytes > mostBytes && await store.SendAsync(TailCommand.Shorten(mostBytes), gid, stopping)
                && store.Tails.Any(static tail => tail.HasDropped))
                LogDropped(logger, gid, mostBytes, store.Node);
        }

        return Pause;
    }

    [LoggerMessage(1540, LogLevel.Error, "The changes of g{Group} that wait for the archive exceed {Bytes} bytes, the limit of {Node}. "
        + "The store drops the older half, so the archive may get a gap. `quorleans doctor` shows why it is not being written.")]
    private static partial void LogDropped(ILogger logger, int group, long bytes, string node);

    [LoggerMessage(1541, LogLevel.Warning, "Node {Node} would write the archive, but has no setting for one. The store stops keeping its "
        + "changes. If the setting comes back, the archive has a gap.")]
    private static partial void LogStopped(ILogger logger, string node);
}
