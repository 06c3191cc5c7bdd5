using Microsoft.Extensions.Logging;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// Limits the changes that wait for the archive, so that no write fails because the archive is away. Each node guards its own disk, also
/// one without the setting: the tails are in the store, and outlive it.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="hasArchive">Whether this node has the setting.</param>
/// <param name="logger">Receives the losses.</param>
internal sealed partial class TailGuard(IArchivedStore store, bool hasArchive, ILogger logger)
{
    // Bridges a deployment that adds the setting node by node, and a short run without it.
    private const long MostUnwantedBytes = 64 << 20;
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1), PauseWithoutTails = TimeSpan.FromSeconds(30);

    /// <summary>Checks the tails once.</summary>
    /// <returns>The pause before the next check.</returns>
    public async Task<TimeSpan> CheckAsync(CancellationToken stopping)
    {
        TailStatus[] tails = store.Tails;
        if (!tails.Any(static tail => tail.Bytes > 0)) return hasArchive || tails.Length > 0 ? Pause : PauseWithoutTails;
        (bool isUnwanted, long mostBytes) = (!hasArchive && await store.LeadsAsync(), store.MostTailBytes);
        foreach (IGrouping<int, long> group in tails.GroupBy(static tail => tail.Group, static tail => tail.Bytes))
        {
            if (isUnwanted && group.Sum() > Math.Min(mostBytes, MostUnwantedBytes))
            {
                if (await store.SendAsync(TailCommand.Stop, null, stopping)) LogStopped(logger, store.Node);
                break;
            }

            if (group.Sum() > mostBytes && await store.SendAsync(TailCommand.Shorten(mostBytes), group.Key, stopping)
                && store.Tails.Any(static tail => tail.HasDropped))
                LogDropped(logger, group.Key, mostBytes, store.Node);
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
