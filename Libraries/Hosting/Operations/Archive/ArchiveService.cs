using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.Archive;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>Runs the <see cref="ArchiveWriter"/> and the <see cref="TailGuard"/> of a silo, and publishes its metrics.</summary>
internal sealed class ArchiveService(IServiceProvider services, ILogger<ArchiveService> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan EndTimeout = TimeSpan.FromMilliseconds(250), BetweenStamps = TimeSpan.FromSeconds(5);
    private static readonly Meter Meter = new(NodeMetrics.MeterName);
    private static readonly ConcurrentDictionary<ArchiveService, ArchiveWriter> Running = new();
    private readonly CancellationTokenSource _stopping = new();
    private ArchivedStore? _store;
    private ArchiveWriter? _writer;
    private TailClock? _tailClock;
    private bool _hasWarned, _awaitsEarly;
    private Task _running = Task.CompletedTask;

    static ArchiveService()
    {
        Meter.CreateObservableGauge(
            "quorleans.archive.age",
            static () => from one in Running
                         let status = one.Value.Describe()
                         where status.IsWriter
                         select new Measurement<double>(status.AgeMs / 1000.0, TagOf(one.Value.Site)),
            "s", "The age of the archive's newest restore point. Only the node that writes it reports it.");
        Measure("quorleans.archive.waiting", "A group's changes that wait for the archive.", static backlog => backlog.Bytes);
        Measure("quorleans.archive.limit", "The node's limit for a group's waiting changes.", static backlog => backlog.MostBytes);
        Count("quorleans.archive.requests", null, "Calls to the archive's storage.", static site => site.Counts.Requests);
        Count("quorleans.archive.written", "By", "Bytes that were stored in the archive.", static site => site.Counts.WrittenBytes);
        Count("quorleans.archive.failures", null, "Attempts to write the archive that failed.", static site => site.Counts.Failures);
        Count("quorleans.archive.gaps", null, "Gaps in the archive that the node has found.", static site => site.Counts.Gaps);
    }

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        lifecycle.Subscribe("Quorleans archive", ServiceLifecycleStage.Last, _ => BeginAsync(), AwaitEarlyAsync);
        // The grains have written their last states by then, and the other nodes still wait for this silo's last notice.
        lifecycle.Subscribe("Quorleans archive", NodeHost.OpenStage + 2, _ => StampAsync(), FinishAsync);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Running.TryRemove(this, out _);
        // A host may be disposed without being stopped.
        if (!_stopping.IsCancellationRequested) _stopping.Cancel();
        _stopping.Dispose();
        _writer?.Site.Dispose();
        _store?.Dispose();
    }

    private static KeyValuePair<string, object?> TagOf(ArchiveSite site) => new("node", site.Store.Node);

    private static void Count(string name, string? unit, string description, Func<ArchiveSite, long> count) =>
        Meter.CreateObservableCounter(
            name, () => Running.Values.Select(one => new Measurement<long>(count(one.Site), TagOf(one.Site))), unit, description);

    private static void Measure(string name, string description, Func<ArchiveBacklog, long> bytes) => Meter.CreateObservableGauge(
        name,
        () => from writer in Running.Values
              from backlog in writer.Site.Backlogs
              select new Measurement<long>(bytes(backlog), TagOf(writer.Site), new("group", GroupNames.Of(backlog.Gid))),
        "By", description);

    // The application may write before the writer begins.
    private Task StampAsync()
    {
        if (services.GetRequiredService<NodeHost>() is { Plan.Archive: not null, Service: { } node })
            node.Tails.Clock.Calendar = services.GetRequiredService<ClusterClock>();
        return Task.CompletedTask;
    }

    private Task BeginAsync()
    {
        NodeHost host = services.GetRequiredService<NodeHost>();
        if (host is not { Plan.HostsNode: true, Service: { } node }) return Task.CompletedTask;
        ClusterClock time = services.GetRequiredService<ClusterClock>();
        ArchivedStore store = _store = new(host, services, time);
        ArchiveSite? site = host.Plan.Archive is { } options
            ? new(store, options, ArchiveLocation.Open(options.Location, time), time, logger) { Loops = host.Loops }
            : null;
        TailGuard guard = new(store, site, logger);
        _running = new BackgroundLoop("the limit of unarchived changes", guard.CheckAsync, time, logger)
            .RunAsync(host.Loops, _stopping.Token);
        (host.Close, _awaitsEarly) = (limit => CloseAsync(host, store, limit), !host.Plan.Profile.FallsBackToPeerPort);
        if (site is null) return Task.CompletedTask;
        _writer = Running[this] = new(site);
        _tailClock = node.Tails.Clock;
        node.DescribeArchive = _writer.Describe;
        BackgroundLoop stamps = new("the archive's stamps for keys that expire", StampExpiringAsync, time, logger);
        _running = Task.WhenAll(_running, _writer.RunAsync(_stopping.Token), stamps.RunAsync(host.Loops, _stopping.Token));
        return Task.CompletedTask;

        // Keys expire without a write, which would bring a stamp. Their group logs an entry each second anyway.
        async Task<TimeSpan> StampExpiringAsync(CancellationToken _)
        {
            await node.Tails.StampAsync(onlyExpiring: true);
            return BetweenStamps;
        }
    }

    // A server's node cannot reach the others once its silo has left, and does not know which of them stop with it.
    private Task AwaitEarlyAsync(CancellationToken limit)
    {
        if (!_awaitsEarly || _stopping.IsCancellationRequested) return Task.CompletedTask;
        if (_writer is not { Site.Store.Nodes.Count: > 1 } writer) return Task.CompletedTask;
        _tailClock?.Stop();
        return Task.Run(() => new ArchiveDrain(writer.Site).WaitAsync(mayWait: true, limit), CancellationToken.None);
    }

    private async Task FinishAsync(CancellationToken limit)
    {
        _tailClock?.Stop();
        if (_writer is { } writer && !_stopping.IsCancellationRequested)
            _hasWarned = await Task.Run(() => writer.FinishAsync(limit), CancellationToken.None);
    }

    // The writer runs until here, because the node may still lead while it serves other silos.
    private async Task CloseAsync(NodeHost host, ArchivedStore store, CancellationToken limit)
    {
        ArchiveDrain? drain = null;
        try
        {
            if (_stopping.IsCancellationRequested) return;
            // If the archive is away, this stamp dates the last writes, so that the downtime can be restored later.
            await host.RequireService().Tails.StampAsync(onlyExpiring: false);
            await store.PrepareToCloseAsync();
            if (_writer is { } writer && !_hasWarned) drain = new(writer.Site);
            if (drain is not null) await Task.Run(() => drain.WaitAsync(mayWait: !_awaitsEarly, limit), CancellationToken.None);
            Running.TryRemove(this, out _);
            await _stopping.CancelAsync();
            await _running.WaitAsync(EndTimeout, limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        finally
        {
            await host.CloseAsync();
        }

        if (drain is not null) await drain.ReportAsync();
    }
}
