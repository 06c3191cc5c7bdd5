using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.Hosting;

/// <summary>Creates the overview. It asks all nodes at the same time for their reports and does not wait for silent ones. Concurrent readers share one overview.</summary>
/// <param name="silo">The services of a running silo, or null while there is none.</param>
/// <param name="known">The expected nodes. Their state is empty if this process must ask for it.</param>
/// <param name="name">The node that answers.</param>
/// <param name="cluster">The cluster's name; null for an embedded cluster.</param>
/// <param name="time">The clock.</param>
public sealed class ClusterObserver(Func<IServiceProvider?> silo, Func<IReadOnlyList<NodeOverview>> known, Func<string> name, string? cluster, TimeProvider time)
{
    private const int MostJobs = 20;
    private static readonly TimeSpan Freshness = TimeSpan.FromMilliseconds(300);
    private readonly Lock _lock = new();
    private Task<ClusterOverview>? _look;
    private long _lookedAt;

    /// <summary>The overview, at most 300 ms old.</summary>
    public Task<ClusterOverview> LookAsync()
    {
        lock (_lock)
        {
            if (_look is { IsCompleted: false } || (_look is { IsCompletedSuccessfully: true } && time.GetElapsedTime(_lookedAt) < Freshness)) return _look;
            _lookedAt = time.GetTimestamp();
            return _look = Task.Run(MakeAsync);
        }
    }

    private async Task<ClusterOverview> MakeAsync()
    {
        IReadOnlyList<NodeOverview> expected = known();
        if (silo() is not { } services)
        {
            NodeOverview[] nodes = [.. expected.Select(static node => node.State.Length > 0 ? node : node with { State = "Unknown" })];
            ClusterReports none = new() { Node = name(), ClockMs = time.GetUtcNow().ToUnixTimeMilliseconds(), Nodes = nodes };
            return ClusterAssessment.Of(none) with { Cluster = cluster };
        }

        Task<IReadOnlyList<JobView>?> jobs = ListJobsAsync(services);
        IEnumerable<NodeOverview> unlisted = services.GetRequiredService<SiloLocator>().Nodes
            .Except(expected.Select(static node => node.Name)).Select(static node => new NodeOverview(node, "", null, null, null));
        ClusterSurvey survey = new(
            node => NodeCalls.AskNodeAsync(services, node),
            (group, node) => NodeCalls.AskReplicaAsync(services, group, node, CancellationToken.None), time);
        ClusterReports reports = await survey
            .CollectAsync(name(), [.. expected, .. unlisted], [], AskControllerAsync(services)).ConfigureAwait(false);
        return ClusterAssessment.Of(reports) with { Cluster = cluster, Jobs = await jobs.ConfigureAwait(false) };
    }

    private static async Task<ControllerReport> AskControllerAsync(IServiceProvider silo)
    {
        try
        {
            return await NodeCalls.AskControllerAsync(silo, silo.GetRequiredService<NodeService>(), null, default).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            // The silo has stopped meanwhile.
            return default;
        }
    }

    private static async Task<IReadOnlyList<JobView>?> ListJobsAsync(IServiceProvider silo)
    {
        using CancellationTokenSource limit = new(NodeCalls.Timeout);
        try
        {
            return await silo.GetRequiredService<IJobs>().ListAsync(MostJobs, limit.Token).WaitAsync(limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }
}
