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
    private static readonly TimeSpan Glance = TimeSpan.FromMilliseconds(250), LastCutTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan AfterFence = TimeSpan.FromSeconds(2);
    private volatile Tenure? _tenure;

    public ArchiveSite Site => site;

    public Task RunAsync(CancellationToken stopping) =>
        site.RunAsync([new("the archive", WriteWhileLeadingAsync, site.Time, site.Logger) { HasLongSteps = true }], stopping);

    public ArchiveStatus Describe()
    {
        ArchiveStatus status = new(site.Options.ToString());
        if (_tenure is not { } tenure) return status;
        bool hasBase = tenure.Keeper?.HasBase == true;
        if (hasBase && tenure.Feed is { } feed) tenure.NewestMs = feed.Last.Header.LastCutMs;
        long ageMs = Math.Max(0, site.CalendarMs - tenure.NewestMs);
        string? cutProblem = tenure.Feed?.CutProblem is { } cause && ageMs > ArchiveAlarms.MostAgeMs
            ? $"No restore point arises: {cause}."
            : null;
        return status with
        {
            IsWriter = true, AgeMs = ageMs, HasBase = hasBase, Problem = site.Problem ?? cutProblem, IsForeign = tenure.Registry.IsForeign,
            HasTakenOver = tenure.Feed is { IsFenced: false },
        };
    }

    /// <summary>Stores a last restore point, before the node stops.</summary>
    public async Task FinishAsync(CancellationToken limit)
    {
        using CancellationTokenSource timeout = new(LastCutTimeout, site.Time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(limit, timeout.Token);
        try
        {
            await StoreLastCutAsync(either.Token);
        }
        catch (OperationCanceledException) when (either.IsCancellationRequested)
        {
            if (_tenure is not null) LogNoLastCut(site.Logger, site.Store.Node);
        }
    }

    private async Task<TimeSpan> WriteWhileLeadingAsync(CancellationToken stopping)
    {
        if (!await site.Store.LeadsAsync()) return Glance;
        Tenure tenure = _tenure = new Tenure(
            new WriterRegistry(site.Store.Clerk, site.Store.Cluster.Id), site.CalendarMs);
        using CancellationTokenSource leading = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        Task writing = site.RunAsync([site.CreateLoop("the archive's takeover", stop => WriteAsync(tenure, stop))], leading.Token);
        try
        {
            while (tenure.Feed is not { IsFenced: true } && await site.Store.LeadsAsync()) await Task.Delay(Glance, site.Time, stopping);
        }
        finally
        {
            leading.Cancel();
            await writing;
            _tenure = null;
            site.Reset();
        }

        // A node that has lost its leadership without knowing must not take the archive back at once.
        return tenure.Feed is { IsFenced: true } ? AfterFence : TimeSpan.Zero;
    }

    private async Task<TimeSpan> WriteAsync(Tenure tenure, CancellationToken stopping)
    {
        LogWriter? log = await LogWriter.TryTakeOverAsync(
            site.Objects, tenure.Registry, site.Store.Cluster.Id, tenure.Writer, stopping);
        if (log is null) return TimeSpan.FromMilliseconds(Random.Shared.Next(1, 100));
        await tenure.Registry.EndAdoptionAsync(stopping);
        site.Report("the archive's takeover", null);
        LogWriting(site.Logger, site.Store.Node, site.Options);
        ArchiveFeed feed = new(site, log);
        ArchiveKeeper keeper = new(site, feed);
        (tenure.Keeper, tenure.Feed) = (keeper, feed);
        await Task.WhenAll(feed.RunAsync(stopping), keeper.RunAsync(stopping));
        return Timeout.InfiniteTimeSpan;
    }

    // Without a successor, this node archives what the stopping silos have written.
    private async Task StoreLastCutAsync(CancellationToken limit)
    {
        for (; await site.Store.LeadsAsync() && site.Problem is null; await Task.Delay(Glance / 10, site.Time, limit))
        {
            if (site.Store.HasStoppingSilos || _tenure?.Feed is not { Current.Run: var run } feed) continue;
            if (await feed.AwaitCutAsync(run, limit) is not null) return;
        }
    }

    [LoggerMessage(9401, LogLevel.Information, "Node {Node} writes the archive {Location}.")]
    private static partial void LogWriting(ILogger logger, string node, ArchiveOptions location);

    [LoggerMessage(9407, LogLevel.Warning, "Node {Node} stops without a last restore point. The latest writes reach the archive when a "
        + "node continues it.")]
    private static partial void LogNoLastCut(ILogger logger, string node);

    /// <summary>The time for which the node leads.</summary>
    private sealed class Tenure(WriterRegistry registry, long beganMs)
    {
        public Guid Writer { get; } = Guid.NewGuid();

        public WriterRegistry Registry => registry;

        public ArchiveFeed? Feed { get; set; }

        public ArchiveKeeper? Keeper { get; set; }

        /// <summary>The time of the newest restore point that was seen; at first that of the beginning.</summary>
        public long NewestMs { get; set; } = beganMs;
    }
}
