using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.Archive;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>Runs the <see cref="ArchiveWriter"/> of a silo, and publishes its metrics.</summary>
internal sealed class ArchiveService(IServiceProvider services, ILogger<ArchiveService> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan EndTimeout = TimeSpan.FromMilliseconds(250);
    private static readonly Meter Meter = new(NodeMetrics.MeterName);
    private static readonly ConcurrentDictionary<ArchiveService, ArchiveWriter> Running = new();
    private readonly CancellationTokenSource _stopping = new();
    private ArchiveWriter? _writer;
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
        _writer?.Site.Dispose();
    }

    private static KeyValuePair<string, object?> TagOf(ArchiveSite site) => new("node", site.Store.Node);

    private static void Count(string name, string? unit, string description, Func<ArchiveSite, long> count) =>
        Meter.CreateObservableCounter(
            name, () => Running.Values.Select(one => new Measurement<long>(count(one.Site), TagOf(one.Site))), unit, description);

    private Task BeginAsync()
    {
        NodeHost host = services.GetRequiredService<NodeHost>();
        if (host is not { Plan.Archive: { } options, Service: { } node }) return Task.CompletedTask;
        ClusterClock time = services.GetRequiredService<ClusterClock>();
        TimedStorage storage = ArchiveLocation.Open(options.Location, time);
        _writer = Running[this] = new(new(new ArchivedStore(host, services, time), options, storage, time, logger) { Loops = host.Loops });
        node.DescribeArchive = _writer.Describe;
        _running = _writer.RunAsync(_stopping.Token);
        return Task.CompletedTask;
    }

    private async Task EndAsync(CancellationToken limit)
    {
        if (_writer is not { } writer || _stopping.IsCancellationRequested) return;
        await Task.Run(() => writer.FinishAsync(limit), CancellationToken.None);
        Running.TryRemove(this, out _);
        await _stopping.CancelAsync();
        await _running.WaitAsync(EndTimeout, limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
