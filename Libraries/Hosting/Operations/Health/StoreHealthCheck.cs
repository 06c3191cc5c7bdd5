using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>A health check of an application's host, which reports a verdict of the assessment.</summary>
/// <param name="host">The host's root services.</param>
/// <param name="check">Draws the verdict.</param>
internal sealed class StoreHealthCheck(IServiceProvider host, StoreHealthCheck.Check check) : IHealthCheck
{
    // Only the questions to the node's own event loop have no shorter timeout.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Draws a verdict. The check passes if <see cref="Readiness.Bad"/> is empty.</summary>
    public delegate Task<Readiness> Check(IServiceProvider host, CancellationToken cancellationToken);

    /// <summary>Checks whether the host can serve.</summary>
    public static Task<Readiness> CheckReadinessAsync(IServiceProvider host, CancellationToken cancellationToken) =>
        host.GetService<ReadinessMonitor>() is { } silo
            ? silo.CheckAsync(cancellationToken)
            : ReadinessSurvey.AskStoreAsync(host.GetRequiredService<IClerk>(), cancellationToken);

    /// <summary>Checks whether every group keeps a majority without the host's node.</summary>
    public static async Task<Readiness> CheckStopAsync(IServiceProvider host, CancellationToken cancellationToken)
    {
        if (host.GetService<NodeHost>() is not { Plan.HostsNode: true } own) return new Readiness(["This process hosts no node."], []);
        if (own.Self?.Name is not { } node || host.GetRequiredService<ReadinessMonitor>().State != NodeState.Running)
            return new Readiness([], ["The silo is not in the cluster, so it is unknown which groups need its node."]);
        ClusterOverview overview = await ApplicationObserver.AssessAsync(host).WaitAsync(cancellationToken).ConfigureAwait(false);
        return new Readiness(
            [$"{node} may stop: every group keeps a majority"],
            [.. StopCheck.FindObstacles(overview, node).Select(static obstacle => $"{obstacle.Text} {obstacle.Action}")]);
    }

    /// <inheritdoc/>
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        ApplicationObserver.RequireStore(host, $"The health check '{context.Registration.Name}'");
        Readiness verdict = await check(host, cancellationToken).WaitAsync(Timeout, cancellationToken).ConfigureAwait(false);
        return verdict.Bad.Count == 0
            ? HealthCheckResult.Healthy(Join(verdict.Good))
            : new HealthCheckResult(context.Registration.FailureStatus, Join(verdict.Bad));
    }

    private static string Join(IEnumerable<string> sentences) => string.Join("; ", sentences.Select(static text => text.TrimEnd('.')));
}
