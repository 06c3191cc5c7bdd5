using Microsoft.Extensions.Logging;
using Quorleans.Archive;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>Copies all keys of the running store into a base.</summary>
/// <param name="site">The archive and the store.</param>
/// <param name="feed">The log.</param>
/// <param name="isRoutine">Whether the log can be restored without this base, which then leaves the link to the log.</param>
internal sealed partial class BaseCopier(ArchiveSite site, ArchiveFeed feed, bool isRoutine)
{
    /// <summary>Its work in messages.</summary>
    public const string Work = "the archive's bases";

    private const int MostFailures = 20;

    // A capture ends after a minute without a read.
    private const int MostYieldedSeconds = 30;
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(5);

    /// <summary>Writes a base, unless the run ends first.</summary>
    public async Task WriteAsync(Guid run, CancellationToken stopping)
    {
        // After a takeover, the first cut shows whether the run goes on.
        if (await feed.AwaitCutAsync(run, stopping) is null) return;
        long segment = feed.Last.Number + 1;
        if (feed.Current is not { } start || start.Run != run) return;
        BaseWriter writer = new(site.Objects, segment, site.Store.Cluster.Shards, site.Store.Cluster.Limits, ArchiveContent.Rules)
        {
            HasTails = feed.UsesTails,
        };
        Progress progress = new();
        try
        {
            for (int failures = 0; feed.Current?.Run == run;)
            {
                int before = progress.Last.Shard;
                try
                {
                    await CopyAsync(writer, progress, run, stopping);
                    break;
                }
                catch (Exception e) when (e is not OutOfMemoryException && !stopping.IsCancellationRequested
                    && (failures = progress.Last.Shard > before ? 0 : failures + 1) < MostFailures)
                {
                    // A node has restarted, or the archive is away. Another capture continues at the same family of keys.
                    site.Report(Work, e);
                    await Task.Delay(RetryPause, site.Time, stopping);
                }
            }

            await writer.FlushAsync(stopping);
            if (await feed.AwaitCutAsync(run, stopping) is not { } stored) return;
            progress.MayExist = true;
            BaseInfo info = await writer.CompleteAsync(start.Revisions, stored, stopping);
            LogBase(site.Logger, site.Store.Node, info.Keys, info.Bytes, TimeRange.Format(stored.LastCutMs));
        }
        finally
        {
            if (!progress.MayExist && !stopping.IsCancellationRequested) await writer.AbandonAsync(stopping);
        }
    }

    private async Task CopyAsync(BaseWriter writer, Progress progress, Guid run, CancellationToken stopping)
    {
        if (writer.IsFull) await writer.FlushAsync(stopping);
        long workingSince = site.Time.GetTimestamp();
        List<Change> family = [];
        await foreach (Change item in site.Store.ReadItemsAsync(progress.Last, stopping))
        {
            if (family is [var first, ..] && !ArchivedKeys.FamilyOf(first.Key.Span).SequenceEqual(ArchivedKeys.FamilyOf(item.Key.Span)))
                AddFamily();
            if (item.Key.Span.SequenceEqual(ArchivedKeys.Tail)) writer.Add(item);
            else family.Add(item);
            if (!writer.IsFull) continue;

            // The application keeps at least half of the time.
            TimeSpan rested = site.Time.GetElapsedTime(workingSince);
            await Task.WhenAll(writer.FlushAsync(stopping), Task.Delay(rested < RetryPause ? rested : RetryPause, site.Time, stopping));
            for (int seconds = 0; isRoutine && feed.IsBehind && seconds < MostYieldedSeconds; seconds++)
                await Task.Delay(TimeSpan.FromSeconds(1), site.Time, stopping);
            if (feed.Current?.Run != run) return;

            // A large base takes minutes. The error of an earlier capture must not look like a present one for so long.
            site.Report(Work, null);
            workingSince = site.Time.GetTimestamp();
        }

        AddFamily();

        void AddFamily()
        {
            foreach (Change item in family) writer.Add(progress.Last = item);
            family.Clear();
        }
    }

    [LoggerMessage(9402, LogLevel.Information, "Node {Node} has written a base of {Keys} keys with {Bytes} bytes to the archive, "
        + "for restore points from {Time} on.")]
    private static partial void LogBase(ILogger logger, string node, long keys, long bytes, string time);

    private sealed class Progress
    {
        public Change Last { get; set; }

        /// <summary>Whether the object that names the parts may be stored.</summary>
        public bool MayExist { get; set; }
    }
}
