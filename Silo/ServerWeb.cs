using System.Net;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using OpenTelemetry.Metrics;
using Orleans.Dashboard;
using Quorleans.Grains.Raft;
using Quorleans.Hosting;

namespace Quorleans.Silo;

/// <summary>The pages of the silo executable: dashboard, health, metrics, administration. On loopback only.</summary>
internal static class ServerWeb
{
    public static WebApplication Build(WebApplicationBuilder builder, ServerOptions options, EmbeddedCluster cluster)
    {
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, options.Http));
        AddCommon(builder);
        IHealthChecksBuilder health = builder.Services.AddHealthChecks();
        foreach (NodeStatus node in cluster.Nodes)
            health.AddCheck($"node {node.Node}", () => CheckNode(cluster, node.Node), tags: [ReadyTag]);
        health.AddAsyncCheck("groups", () => CheckGroupsAsync(cluster), tags: [ReadyTag]);
        if (options.Dashboard)
        {
            // A separate client, which follows the gateways: the pages work as long as any silo does.
            builder.UseOrleansClient(client => client.UseEmbeddedCluster(cluster).AddDashboard());
        }

        WebApplication app = builder.Build();
        app.UseHostNames(options.HostNames);
        MapCommon(app);
        app.MapQuorleansAdmin(cluster);
        app.MapQuorleansStatus(new ClusterObserver(
            () => AnySilo(cluster), () => [.. cluster.Nodes.Select(static node => new NodeOverview(node.Node, node.State.ToString(), null, node.Detail, null))],
            () => cluster.Nodes.FirstOrDefault(static node => node.State == NodeState.Running)?.Node ?? cluster.Nodes[0].Node, cluster: null, TimeProvider.System));
        if (options.Dashboard) app.UseLateRoutes(DashboardPath, static routes => routes.MapOrleansDashboard(DashboardPath));
        return app;
    }

    /// <summary>The path of Orleans' dashboard.</summary>
    public const string DashboardPath = "/dashboard";

    /// <summary>Marks the checks of <c>/readyz</c>.</summary>
    public const string ReadyTag = "ready";

    /// <summary>The services that the pages of an embedded cluster and of a single node need.</summary>
    public static void AddCommon(WebApplicationBuilder builder)
    {
        builder.Services.AddSingleton<IHostLifetime, ManualHostLifetime>();
        builder.Services.AddOpenTelemetry().WithMetrics(static metrics => metrics
            .AddView(static _ => new MetricStreamConfiguration { CardinalityLimit = 200 }) // each instrument reserves memory for as many combinations of tags; 2,000 by default
            .AddMeter("Quorleans", "Quorleans.*", "Microsoft.Orleans", "System.Runtime")
            .AddPrometheusExporter());
    }

    /// <summary>The pages of both.</summary>
    public static void MapCommon(WebApplication app)
    {
        app.MapHealthChecks("/healthz", new HealthCheckOptions { Predicate = static _ => false, ResponseWriter = WriteAsync });
        MapChecks(app, "/readyz", ReadyTag);
        app.MapPrometheusScrapingEndpoint("/metrics");
    }

    /// <summary>Serves the checks that have a tag.</summary>
    public static void MapChecks(WebApplication app, string path, string tag) =>
        app.MapHealthChecks(path, new HealthCheckOptions { Predicate = check => check.Tags.Contains(tag), ResponseWriter = WriteAsync });

    private static HealthCheckResult CheckNode(EmbeddedCluster cluster, string name)
    {
        NodeStatus status = cluster.Nodes.Single(node => node.Node == name);
        string text = status.Detail is null ? status.State.ToString() : $"{status.State}: {status.Detail}";
        if (status.State != NodeState.Running) return HealthCheckResult.Unhealthy(text);
        // A silo may run although its replicas have stopped, because of a failed disk or an unusable log. The other nodes serve.
        return cluster.GetServices(name)?.GetService<NodeService>()?.Problem is { } problem ? HealthCheckResult.Degraded(problem) : HealthCheckResult.Healthy(text);
    }

    private static Task<HealthCheckResult> CheckGroupsAsync(EmbeddedCluster cluster) =>
        AnySilo(cluster) is { } silo
            ? CheckGroupsAsync(silo)
            : Task.FromResult(HealthCheckResult.Unhealthy("no node is up"));

    private static IServiceProvider? AnySilo(EmbeddedCluster cluster) => cluster.Nodes.Select(node => cluster.GetServices(node.Node)).FirstOrDefault(static services => services is not null);

    /// <summary>Whether the shard controller answers and every group that owns shards has a leader, as a silo sees it.</summary>
    public static async Task<HealthCheckResult> CheckGroupsAsync(IServiceProvider silo)
    {
        (IReadOnlyList<string> good, IReadOnlyList<string> bad) = await ServingGroups.FindAsync(silo);
        return bad.Count > 0 ? HealthCheckResult.Unhealthy(string.Join("; ", bad)) : HealthCheckResult.Healthy(string.Join("; ", good));
    }

    private static Task WriteAsync(HttpContext http, HealthReport report) => http.Response.WriteAsJsonAsync(new
    {
        status = report.Status.ToString(),
        checks = report.Entries.Select(static entry => new
        {
            name = entry.Key,
            status = entry.Value.Status.ToString(),
            detail = entry.Value.Description ?? entry.Value.Exception?.Message,
        }),
    });
}
