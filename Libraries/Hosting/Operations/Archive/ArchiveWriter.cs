using Microsoft.Extensions.Logging;
using Quorleans.Archive;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>
/// Writes the archive while this node leads. The leadership only chooses the writer; the archive itself fences the previous one.
/// See docs/internals/decisions/0043-archive.md.
/// </summary>
internal sealed partial class ArchiveWriter(ArchiveSite site)
{
    private const int MostFailuresOfAStop = 8;
    private static readonly TimeSpan Glance = TimeSpan.FromMilliseconds(250), LastCutTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan AfterFence = TimeSpan.FromSeconds(2), UsualTakeover = TimeSpan.FromSeconds(1);
    private volatile Tenure? _tenure;

    // The times since which the node leads, and of the newest restore point that it has seen since; 0 for none.
    private long _leadsSinceMs, _newestMs;

    public ArchiveSite Site => site;

    public Task RunAsync(CancellationToken stopping) =>
        site.RunAsync([new("the archive", WriteWhileLeadingAsync, site.Time, site.Logger) { HasLongSteps = true }], stopping);

    public ArchiveStatus Describe()
    {
        ArchiveStatus status = new(site.Options.ToString())
        {
            HasDropped = site.Store.Tails.Any(static tail => tail.HasDropped), HasBackpressure = site.Options.Backpressure,
            Backlog = site.Backlogs.MinBy(static backlog => backlog.Urgency),
        };
        if (_tenure is not { } tenure) return status;
        bool hasBase = tenure.Keeper?.HasBase == true;
        LogWriter.Position? last = tenure.Feed?.Last;
        if (hasBase && last is not null) _newestMs = last.Header.LastCutMs;
        // A point with a date in the future must not hide a lag.
        long ageMs = Math.Abs(site.CalendarMs - (_newestMs > 0 ? _newestMs : _leadsSinceMs));
        string? cutProblem = tenure.Feed?.CutProblem is { } cause && ageMs > ArchiveAlarms.MostAgeMs
            ? $"No restore point arises: {cause}."
            : null;
        return status with
        {
            IsWriter = true, AgeMs = ageMs, HasBase = hasBase, Problem = site.Problem ?? cutProblem, IsForeign = tenure.Registry.IsForeign,
            HasTakenOver = tenure.Feed is { IsFenced: false }, Segment = last?.Number ?? 0, Run = last?.Header.Run ?? default,
            IsStalled = tenure.Feed?.IsStalled == true, Gap = !hasBase && tenure.Keeper?.WritesBase == true ? last?.Header.Gap : null,
        };
    }

    /// <summary>Stores a last restore point before the node stops, or logs what the archive lacks.</summary>
    /// <returns>Whether it has logged that.</returns>
    public async Task<bool> FinishAsync(CancellationToken limit)
    {
        using CancellationTokenSource timeout = new(LastCutTimeout, site.Time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(limit, timeout.Token);
        Task<string?> storing = StoreLastCutAsync(either.Token);
        // An archive that keeps failing must not use up the host's time to stop.
        for (long before = site.Counts.Failures; !storing.IsCompleted && site.Counts.Failures - before < MostFailuresOfAStop;)
        {
            _tenure?.Takeover?.Retry();
            _tenure?.Feed?.Retry();
            await storing.WaitAsync(Glance, site.Time, either.Token).IgnoreError();
            if (either.IsCancellationRequested) break;
            if (site.Store.HasStoppingSilos) before = site.Counts.Failures;
        }

        string? problem = storing.IsCompletedSuccessfully ? await storing
            : Describe().Problem ?? $"No restore point was stored in time: {_tenure?.Feed?.CutProblem ?? "the archive or a silo is slow"}.";
        string writes = storing.IsCompletedSuccessfully || _newestMs == 0
            ? "the latest writes"
            : $"the writes after {TimeRange.Format(_newestMs)}";
        either.Cancel();
        if (problem is null || _leadsSinceMs == 0) return false;
        LogNoLastCut(site.Logger, site.Store.Node, writes, problem);
        return true;
    }

    private async Task<TimeSpan> WriteWhileLeadingAsync(CancellationToken stopping)
    {
        if (!await site.Store.LeadsAsync())
        {
            (_leadsSinceMs, _newestMs) = (0, 0);
            return Glance;
        }

        if (_leadsSinceMs == 0) _leadsSinceMs = site.CalendarMs;
        WriterRegistry registry = new(site.Store.Clerk, site.Store.Cluster.Id);
        Tenure tenure = _tenure = new Tenure(registry, new ArchiveRetention(site, registry), new SavedCuts(site));
        using CancellationTokenSource leading = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        using CancellationTokenSource takingOver = CancellationTokenSource.CreateLinkedTokenSource(leading.Token);
        Task cutting = site.RunAsync([CreateEarlyCuts(tenure)], takingOver.Token);
        tenure.Takeover = site.CreateLoop("the archive's takeover", stop => WriteAsync(tenure, EndEarlyCutsAsync, stop));
        Task writing = site.RunAsync([tenure.Takeover], leading.Token);
        try
        {
            while (tenure.Feed is not { IsFenced: true } && await site.Store.LeadsAsync()) await Task.Delay(Glance, site.Time, stopping);

            // A node that has lost its leadership without knowing must not take the archive back at once.
            return tenure.Feed is { IsFenced: true } ? AfterFence : TimeSpan.Zero;
        }
        finally
        {
            leading.Cancel();
            await Task.WhenAll(writing, cutting);
            tenure.Feed?.Fence();
            _tenure = null;
            site.Reset();
        }

        Task EndEarlyCutsAsync()
        {
            takingOver.Cancel();
            return cutting;
        }
    }

    // A takeover needs the bucket, and a cut does not. The takeover reports it if the store does not answer.
    private BackgroundLoop CreateEarlyCuts(Tenure tenure) => new(
        "the archive's restore points before its takeover",
        stopping => tenure.Registry.IsForeign ? Task.FromResult(AfterFence) : tenure.Saved.CutAsync(stopping), site.Time, site.Logger)
    {
        FirstPause = UsualTakeover, HasLongSteps = true, IsExpected = ArchiveSite.IsOutage,
    };

    private async Task<TimeSpan> WriteAsync(Tenure tenure, Func<Task> endEarlyCuts, CancellationToken stopping)
    {
        if (await TryTakeOverAsync(tenure, stopping) is not { } log) return TimeSpan.FromMilliseconds(Random.Shared.Next(1, 100));
        await tenure.Registry.EndAdoptionAsync(stopping);
        await endEarlyCuts();
        Cut[] saved = await tenure.Saved.ReadAsync(stopping);
        site.Report(tenure.Takeover!.Name, null);
        if (tenure.Registry.Reached is { } reached && log.Last.Number <= reached) LogLostEnd(site.Logger, site.Options, reached);
        LogWriting(site.Logger, site.Store.Node, site.Options);
        ArchiveFeed feed = new(site, log, tenure.Saved, saved);
        ArchiveKeeper keeper = new(site, feed, tenure.Retention);
        (tenure.Keeper, tenure.Feed) = (keeper, feed);
        await Task.WhenAll(feed.RunAsync(stopping), keeper.RunAsync(stopping));
        return Timeout.InfiniteTimeSpan;
    }

    private async Task<LogWriter?> TryTakeOverAsync(Tenure tenure, CancellationToken stopping)
    {
        await tenure.Registry.BeginAsync(stopping);
        try
        {
            return await LogWriter.TryTakeOverAsync(site.Objects, tenure.Registry, site.Store.Cluster.Id, tenure.Writer, stopping);
        }
        catch (ArchiveException) when (tenure.Registry.Accepted is not null
            && (tenure.FreedAt is not { } at || site.Time.GetElapsedTime(at) >= ArchiveKeeper.Round))
        {
            // The archive is this cluster's, and may be too full even for a takeover segment.
            tenure.FreedAt = site.Time.GetTimestamp();
            ArchiveListing listing = await ArchiveListing.ReadAsync(site.Objects.Storage, stopping);
            await tenure.Retention.DeleteAsync(new Upkeep(site.Objects, site.Options.Retention), listing, stopping);
            throw;
        }
    }

    // Without a successor, this node archives what the stopping silos have written. Returns the reason why that cannot be restored.
    private async Task<string?> StoreLastCutAsync(CancellationToken limit)
    {
        for (; await site.Store.LeadsAsync() && _tenure?.Registry.IsForeign != true; await Task.Delay(Glance / 10, site.Time, limit))
        {
            if (site.Store.HasStoppingSilos || _tenure is not { Feed: { Current.Run: var run } feed, Keeper: { } keeper }) continue;
            if (await feed.AwaitCutAsync(run, limit) is null) continue;
            try
            {
                (_, ReadBack found) = await keeper.ReadBackAsync(feed.Last, limit);
                if (!feed.IsFenced) return found.Base is null ? found.Damage ?? "They are stored, but their base is not complete." : null;
            }
            catch (ArchiveException e)
            {
                return keeper.HasBase ? null : e.Message;
            }
        }

        return null;
    }

    [LoggerMessage(9401, LogLevel.Information, "Node {Node} writes the archive {Location}.")]
    private static partial void LogWriting(ILogger logger, string node, ArchiveOptions location);

    [LoggerMessage(9407, LogLevel.Warning, "Node {Node} stops without a last restore point, so the archive cannot restore {Writes}. "
        + "{Problem} Keep the data until a node has continued the archive.")]
    internal static partial void LogNoLastCut(ILogger logger, string node, string writes, string problem);

    [LoggerMessage(9640, LogLevel.Warning, "The archive {Location} ends before segment {Segment}, which this cluster has stored. It gets a "
        + "new base. Unless the place is new, check that its share is mounted, and that nothing deletes its objects.")]
    private static partial void LogLostEnd(ILogger logger, ArchiveOptions location, long segment);

    /// <summary>The time from the attempt to take over until the node is fenced or no longer leads.</summary>
    private sealed record Tenure(WriterRegistry Registry, ArchiveRetention Retention, SavedCuts Saved)
    {
        public Guid Writer { get; } = Guid.NewGuid();

        public BackgroundLoop? Takeover { get; set; }

        /// <summary>The timestamp of the last deletions before the takeover.</summary>
        public long? FreedAt { get; set; }

        public ArchiveFeed? Feed { get; set; }

        public ArchiveKeeper? Keeper { get; set; }
    }
}
