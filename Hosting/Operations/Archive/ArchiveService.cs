using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// Writes the archive while this node leads the group <c>members</c>, and publishes its metrics. The leadership only chooses the writer;
/// the archive itself fences the previous one. See docs/internals/decisions/0043-archive.md.
/// </summary>
internal sealed partial class ArchiveService(IServiceProvider services, ILogger<ArchiveService> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan Glance = TimeSpan.FromMilliseconds(250), LastCutTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan AfterFence = TimeSpan.FromSeconds(2);
    private static readonly Meter Meter = new(NodeMetrics.MeterName);
    private static readonly ConcurrentDictionary<ArchiveService, ArchiveSite> Running = new();
    private readonly CancellationTokenSource _stopping = new();
    private ArchiveSite? _site;
    private Task _running = Task.CompletedTask;
    private volatile Tenure? _tenure;

    static ArchiveService()
    {
        Meter.CreateObservableGauge(
            "quorleans.archive.age",
            static () => from one in Running
                         let status = one.Key.Describe(one.Value)
                         where status.IsWriter
                         select new Measurement<double>(status.AgeMs / 1000.0, TagOf(one.Value)),
            "s", "The age of the archive's newest restore point. Only the node that writes it reports it.");
        Count("quorleans.archive.requests", null, "Calls to the archive's storage.", static site => site.Counts.Requests);
        Count("quorleans.archive.written", "By", "Bytes that were stored in the archive.", static site => site.Counts.WrittenBytes);
        Count("quorleans.archive.failures", null, "Attempts to write the archive that failed.", static site => site.Counts.Failures);
        Count("quorleans.archive.gaps", null, "Gaps in the archive that the node has found.", static site => site.Counts.Gaps);
    }

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        lifecycle.Subscribe("Quorleans archive", ServiceLifecycleStage.Last, _ => BeginAsync());
        // The grains have written their last states by then, and the other nodes still wait for this silo's last notice.
        lifecycle.Subscribe("Quorleans archive", NodeHost.OpenStage + 2, static _ => Task.CompletedTask, EndAsync);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Running.TryRemove(this, out _);
        // A host may be disposed without being stopped.
        if (!_stopping.IsCancellationRequested) _stopping.Cancel();
        _stopping.Dispose();
        _site?.Dispose();
    }

    private static KeyValuePair<string, object?> TagOf(ArchiveSite site) => new("node", site.Node.Node);

    private static void Count(string name, string? unit, string description, Func<ArchiveSite, long> count) =>
        Meter.CreateObservableCounter(
            name, () => Running.Values.Select(site => new Measurement<long>(count(site), TagOf(site))), unit, description);

    private static async Task<bool> LeadsAsync(ArchiveSite site) =>
        site.Node is { Problem: null, Raft: { } raft } && await raft.GetStateAsync(GroupNames.Members) is { IsLeader: true };

    private Task BeginAsync()
    {
        NodeHost host = services.GetRequiredService<NodeHost>();
        if (host is not { Plan.Archive: { } options, Service: { } node }) return Task.CompletedTask;
        ArchiveSite site = _site = Running[this] = new ArchiveSite(host, options, services);
        node.DescribeArchive = () => Describe(site);
        _running = new BackgroundLoop("the archive", stop => WriteWhileLeadingAsync(site, stop), site.Time, logger) { HasLongSteps = true }
            .RunAsync(host.Loops, _stopping.Token);
        return Task.CompletedTask;
    }

    private async Task<TimeSpan> WriteWhileLeadingAsync(ArchiveSite site, CancellationToken stopping)
    {
        if (!await LeadsAsync(site)) return Glance;
        Tenure tenure = _tenure = new Tenure(
            new WriterRegistry(site.Store.ForSystemKeys(), site.Host.Description!.ClusterId), site.CalendarMs);
        using CancellationTokenSource leading = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        Task writing = site.CreateLoop("the archive's takeover", stop => WriteAsync(site, tenure, stop))
            .RunAsync(site.Host.Loops, leading.Token);
        try
        {
            while (tenure.Feed is not { IsFenced: true } && await LeadsAsync(site)) await Task.Delay(Glance, site.Time, stopping);
        }
        finally
        {
            await leading.CancelAsync();
            await writing;
            _tenure = null;
            site.Reset();
        }

        // A node that has lost its leadership without knowing must not take the archive back at once.
        return tenure.Feed is { IsFenced: true } ? AfterFence : TimeSpan.Zero;
    }

    private async Task<TimeSpan> WriteAsync(ArchiveSite site, Tenure tenure, CancellationToken stopping)
    {
        LogWriter? log = await LogWriter.TryTakeOverAsync(
            site.Objects, tenure.Registry, site.Host.Description!.ClusterId, tenure.Writer, stopping);
        if (log is null) return TimeSpan.FromMilliseconds(Random.Shared.Next(1, 100));
        await tenure.Registry.EndAdoptionAsync(stopping);
        site.Report("the archive's takeover", null);
        LogWriting(logger, site.Node.Node, site.Options);
        ArchiveFeed feed = new(site, log);
        ArchiveKeeper keeper = new(site, feed);
        (tenure.Keeper, tenure.Feed) = (keeper, feed);
        await Task.WhenAll(feed.RunAsync(stopping), keeper.RunAsync(stopping));
        return Timeout.InfiniteTimeSpan;
    }

    private ArchiveStatus Describe(ArchiveSite site)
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

    private async Task EndAsync(CancellationToken limit)
    {
        if (_site is not { } site || _stopping.IsCancellationRequested) return;
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(limit);
        timeout.CancelAfter(LastCutTimeout);
        try
        {
            await Task.Run(() => StoreLastCutAsync(site, timeout.Token), timeout.Token);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            if (site.Node.Problem is null && _tenure is not null) LogNoLastCut(logger, site.Node.Node);
        }

        Running.TryRemove(this, out _);
        await _stopping.CancelAsync();
        await _running.WaitAsync(Glance, limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // Without a successor, this node archives what the stopping silos have written.
    private async Task StoreLastCutAsync(ArchiveSite site, CancellationToken limit)
    {
        for (; await LeadsAsync(site) && site.Problem is null; await Task.Delay(Glance / 10, site.Time, limit))
        {
            if (site.Host.StopNotices.FindStopping().Length > 0 || _tenure?.Feed is not { Current.Run: var run } feed) continue;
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
