using Microsoft.Extensions.Diagnostics.HealthChecks;
using Quorleans.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the store's health checks to an application's silo or client. See <c>docs/monitoring.md</c>.</summary>
public static class QuorleansHealthCheckExtensions
{
    /// <summary>
    /// Adds the readiness check. It passes when the silo has joined, every group with shards has a leader, and the silo's node has its
    /// votes and has caught up. In a client, or with a separate store, it passes when the store answers. Do not use it for liveness.
    /// </summary>
    /// <param name="name">The check's name. Default: <c>quorleans</c>.</param>
    /// <param name="failureStatus">The status of a failed check. Default: <see cref="HealthStatus.Unhealthy"/>.</param>
    /// <param name="tags">The check's tags. Default: <c>ready</c>.</param>
    public static IHealthChecksBuilder AddQuorleans(
        this IHealthChecksBuilder builder, string name = "quorleans", HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null) =>
        Add(builder, name, failureStatus, tags ?? ["ready"], StoreHealthCheck.CheckReadinessAsync);

    /// <summary>
    /// Adds the check whether this process may stop now: every group must keep a majority of working, current replicas without its node.
    /// A process without a node always may. The only node of a cluster never may.
    /// </summary>
    /// <remarks>
    /// Serve this check at a path of its own, and exclude it from readiness and liveness. While one node of three is down, it fails on
    /// the two that serve.
    /// </remarks>
    /// <param name="name">The check's name. Default: <c>quorleans-may-stop</c>.</param>
    /// <param name="failureStatus">The status of a failed check. Default: <see cref="HealthStatus.Unhealthy"/>.</param>
    /// <param name="tags">The check's tags. Default: <c>may-stop</c>.</param>
    public static IHealthChecksBuilder AddQuorleansMayStop(
        this IHealthChecksBuilder builder, string name = "quorleans-may-stop", HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null) =>
        Add(builder, name, failureStatus, tags ?? ["may-stop"], StoreHealthCheck.CheckStopAsync);

    private static IHealthChecksBuilder Add(
        IHealthChecksBuilder builder, string name, HealthStatus? failureStatus, IEnumerable<string> tags, StoreHealthCheck.Check check)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        // A singleton gets the root services. Those of a check's scope are disposed while its last calls may still run.
        builder.Services.AddKeyedSingleton(name, (host, _) => new StoreHealthCheck(host, check));
        return builder.Add(new HealthCheckRegistration(
            name, services => services.GetRequiredKeyedService<StoreHealthCheck>(name), failureStatus, tags));
    }
}
