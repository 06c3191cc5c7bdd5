using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>Runs the node's <see cref="BackupSchedule"/> while its silo is active, and publishes its metrics.</summary>
/// <param name="services">The silo's services.</param>
/// <param name="time">The cluster's clock.</param>
/// <param name="logger">Receives the outcomes.</param>
internal sealed partial class BackupService(IServiceProvider services, ClusterClock time, ILogger<BackupSchedule> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    // A folder on a network file system may hang, and must not keep the silo from stopping.
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);
    private static readonly Meter Meter = new(NodeMetrics.MeterName);
    private static readonly ConcurrentDictionary<BackupSchedule, bool> Schedules = new();
    private readonly CancellationTokenSource _stopping = new();
    private BackupSchedule? _schedule;
    private Task _running = Task.CompletedTask;

    static BackupService()
    {
        Seconds("quorleans.backup.age", "The age of the last good scheduled backup.", static status => status.AgeMs);
        Seconds("quorleans.backup.max_age", "The age above which the cluster has an alarm.", static status => status.MaxAgeMs);
        Meter.CreateObservableCounter(
            "quorleans.backup.failures", static () => Schedules.Keys.Select(static one => new Measurement<long>(one.Failures, TagOf(one))),
            description: "Scheduled backups that failed on this node.");
    }

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe("Quorleans backups", ServiceLifecycleStage.Last, _ => BeginAsync(), EndAsync);

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_schedule is not null) Schedules.TryRemove(_schedule, out _);
        // A host may be disposed without being stopped.
        if (!_stopping.IsCancellationRequested) _stopping.Cancel();
        _stopping.Dispose();
    }

    private static KeyValuePair<string, object?> TagOf(BackupSchedule schedule) => new("node", schedule.Node);

    private static void Seconds(string name, string description, Func<BackupStatus, long> milliseconds) => Meter.CreateObservableGauge(
        name,
        () => from schedule in Schedules.Keys
              let status = schedule.Status
              where status is not null
              select new Measurement<double>(milliseconds(status) / 1000.0, TagOf(schedule)),
        "s", description);

    private Task BeginAsync()
    {
        NodeHost host = services.GetRequiredService<NodeHost>();
        if (host is { Plan.Backup: not null, Service: null }) LogNoNode(logger);
        if (host is not { Plan.Backup: { } options, Service: { } node, Description: { } cluster }) return Task.CompletedTask;
        BackupSchedule schedule = new(services.GetRequiredService<OrleansClerk>(), options, node.Node, cluster.ClusterId, time, logger);
        (_schedule, Schedules[schedule], node.DescribeBackups) = (schedule, true, () => schedule.Status);
        _running = schedule.RunAsync(services.GetRequiredService<BackgroundLoops>(), _stopping.Token);
        return Task.CompletedTask;
    }

    private async Task EndAsync(CancellationToken cancellationToken)
    {
        if (_schedule is not null) Schedules.TryRemove(_schedule, out _);
        if (!_stopping.IsCancellationRequested) await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.WaitAsync(StopTimeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [LoggerMessage(269, LogLevel.Warning, "This silo has no node, so it takes no backups. The silos with nodes need the option Backup.")]
    private static partial void LogNoNode(ILogger logger);
}
