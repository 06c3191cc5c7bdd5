using System.Net;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using OpenTelemetry.Metrics;
using Orleans.Dashboard;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Hosting.Browsing;

namespace Quorleans.Silo;

/// <summary>
/// The server's pages: status, browser, dashboard, health, metrics and administration. A single node serves them at its HTTP address,
/// and an embedded cluster on loopback.
/// </summary>
internal static class ServerWeb
{
    private const string DashboardPath = "/dashboard", BrowserPath = "/browser", Ready = "ready", MayStop = "may-stop";

    public static WebApplication Build(WebApplicationBuilder builder, ServerOptions options, INodeControl nodes)
    {
        NodeProcess? process = nodes as NodeProcess;
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(
            process?.Node.ListeningAddress ?? IPAddress.Loopback, process?.Node.Http ?? options.Http,
            port => process?.Certificates?.Secure(port, isOpen: true)));
        builder.Services.AddSingleton<IHostLifetime, ManualHostLifetime>();
        builder.Services.AddOpenTelemetry().WithMetrics(static metrics => metrics
            // Each instrument reserves memory for as many combinations of tags; 2,000 by default.
            .AddView(static _ => new MetricStreamConfiguration { CardinalityLimit = 200 })
            .AddMeter("Quorleans", "Quorleans.*", "Microsoft.Orleans", "System.Runtime")
            .AddPrometheusExporter());
        IHealthChecksBuilder health = builder.Services.AddHealthChecks();
        foreach (NodeStatus node in nodes.Nodes) health.AddCheck($"node {node.Node}", () => CheckNode(nodes, node.Node), tags: [Ready]);
        health.AddAsyncCheck("groups", () => CheckGroupsAsync(nodes), tags: [Ready]);
        if (process is not null) health.AddAsyncCheck(MayStop, stop => CheckStopAsync(process, stop), tags: [MayStop]);
        // A separate client, which follows the gateways: the dashboard works as long as any silo does.
        if (options.Dashboard && nodes is EmbeddedCluster cluster)
            builder.UseOrleansClient(client => client.UseEmbeddedCluster(cluster).AddDashboard());

        WebApplication app = builder.Build();
        app.UseHostNames(process is null ? options.HostNames : [process.Node.HttpUri.Host, .. options.HostNames]);
        if (process?.Certificates is not null) app.Use(RequireCertificate);
        if (process?.Users is { } users) app.UseUsers(users);
        PageLink[] links = [.. ListPages(options)];
        if (options.Dashboard) UseDashboard(app, process, links);
        app.UseRouting();
        MapChecks(app, "/healthz", tag: null);
        MapChecks(app, "/readyz", Ready);
        if (process is not null) MapChecks(app, "/may-stop", MayStop);
        app.MapPrometheusScrapingEndpoint("/metrics");
        app.MapNodes(nodes);
        if (process?.Users is not null) app.MapQuorleansUsers(process.UserAdministration);
        MapPages(app, options, nodes, links);
        return app;
    }

    private static void MapPages(WebApplication app, ServerOptions options, INodeControl nodes, PageLink[] links)
    {
        NodeProcess? process = nodes as NodeProcess;
        ClusterObserver observer = new(
            () => AnySilo(nodes), () => ListExpected(nodes), () => NameOf(nodes), process?.Cluster.Cluster, TimeProvider.System)
        {
            Host = () => process?.Services ?? AnySilo(nodes),
        };
        ArchiveAccess archive = new(() => AnySilo(nodes), app.Lifetime.ApplicationStopped);
        PageJobs jobs = new(() => AnySilo(nodes)?.GetService<IJobs>(), hidesUserText: false);
        app.MapStatus(observer, archive, jobs, _ => [.. links, new("Metrics", "/metrics"), new("Health", "/readyz")]);
        if (!options.Dashboard) MapAbsent(app, DashboardPath, "Orleans' dashboard is off. Start the server without --no-dashboard.");
        if (!options.Browser)
        {
            MapAbsent(app, BrowserPath, "The browser is off, because it shows all stored data. Start the server with --browser.");
            return;
        }

        BrowserPage browser = new(() => AnySilo(nodes), archive, _ => links)
        {
            Assess = observer.LookAsync,
            // The archive has deleted data, too, so it needs the role that backups need.
            RefuseHistory = http =>
                process?.Users?.RefuseAsync(ClusterCredentials.ReadHeader(http.Request.Headers.Authorization), UserRole.Operate) ?? default,
        };
        app.MapGet(BrowserPath, browser.ServeAsync);
    }

    private static void MapAbsent(WebApplication app, string path, string reason) =>
        app.MapGet(path, Results.Text(reason + "\n", statusCode: StatusCodes.Status404NotFound).ExecuteAsync);

    private static IEnumerable<PageLink> ListPages(ServerOptions options)
    {
        yield return new(PageLink.Status, "/");
        if (options.Browser) yield return new(PageLink.Browser, BrowserPath);
        if (options.Dashboard) yield return new(PageLink.Dashboard, DashboardPath);
    }

    private static void UseDashboard(WebApplication app, NodeProcess? process, PageLink[] links)
    {
        if (process is not null)
        {
            // The dashboard's services are the silo's, which has a host of its own.
            app.Use((http, next) =>
            {
                if (!http.Request.Path.StartsWithSegments(DashboardPath)) return next(http);
                http.RequestServices = process.Services;
                if (process.Status.State == NodeState.Running) return next(http);
                http.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
                return http.Response.WriteAsync($"The silo of node {process.Node.Name} is not up ({process.Status.State}); see /readyz.");
            });
        }

        app.Use(static (http, next) => http.Request.Path.StartsWithSegments(DashboardPath) ? ServeDashboardAsync(http, next) : next(http));
        app.UseLazyRoutes(DashboardPath, routes =>
        {
            IEndpointRouteBuilder host = process is null ? routes : new ServicesOf(routes, process.Services);
            RouteGroupBuilder dashboard = host.MapOrleansDashboard(DashboardPath);
            PageLink.AddTo(dashboard, _ => _ => links);
            DashboardLogStream.Adapt(dashboard);
            app.Services.GetService<DashboardLogRelay>()?.Connect(host.ServiceProvider);
        });
    }

    // An open dashboard keeps asking while a node is down. Each failed request would log a stack trace.
    private static async Task ServeDashboardAsync(HttpContext http, RequestDelegate next)
    {
        try
        {
            await next(http);
        }
        catch (Exception e) when (e is OrleansException or TimeoutException && !http.Response.HasStarted)
        {
            http.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            await http.Response.WriteAsync("The dashboard's grains do not answer. The status page shows which nodes are down.");
        }
    }

    // Probes of Kubernetes and load balancers have no certificate. The handshake has already checked each certificate that was sent.
    private static Task RequireCertificate(HttpContext http, RequestDelegate next)
    {
        // A connection without TLS gets here only if the TlsMode admits it.
        if (!PeerServer.IsTls(http)) return next(http);
        if (http.Connection.ClientCertificate is not null || http.Request.Path.Value is "/healthz" or "/readyz" or "/may-stop")
            return next(http);
        http.Response.StatusCode = StatusCodes.Status403Forbidden;
        http.Response.ContentType = "text/plain; charset=utf-8";
        return http.Response.WriteAsync("This page needs a client certificate of the cluster. "
            + "`quorleans secret issue` or Samples/cluster/make-certs.sh makes one, also for browsers.\n");
    }

    private static void MapChecks(WebApplication app, string path, string? tag) => app.MapHealthChecks(
        path, new HealthCheckOptions { Predicate = check => tag is not null && check.Tags.Contains(tag), ResponseWriter = WriteAsync });

    private static IServiceProvider? AnySilo(INodeControl nodes) =>
        nodes.Nodes.Select(node => nodes.GetServices(node.Node)).FirstOrDefault(static services => services is not null);

    private static string NameOf(INodeControl nodes) =>
        (nodes.Nodes.FirstOrDefault(static node => node.State == NodeState.Running) ?? nodes.Nodes[0]).Node;

    private static NodeOverview[] ListExpected(INodeControl nodes)
    {
        NodeOverview[] own = [.. nodes.Nodes.Select(static one => new NodeOverview(one.Node, $"{one.State}", null, one.Detail, null))];
        if (nodes is not NodeProcess process) return own;
        return
        [
            .. from node in process.Cluster.Nodes
               let known = node.Name == own[0].Name ? own[0] : new NodeOverview(node.Name, "", null, null, null)
               select known with { Address = node.HttpUri.ToString() },
        ];
    }

    private static HealthCheckResult CheckNode(INodeControl nodes, string name)
    {
        NodeStatus status = nodes.Nodes.Single(node => node.Node == name);
        string text = status.Detail is null ? status.State.ToString() : $"{status.State}: {status.Detail}";
        if (status.State != NodeState.Running) return HealthCheckResult.Unhealthy(text);
        // A silo may run although its replicas have stopped. If the process needs them to serve, the check of the groups fails instead.
        return nodes.GetServices(name)?.GetService<NodeHost>() is { Plan.Profile.NeedsNodeToServe: false, Service.Problem: { } problem }
            ? HealthCheckResult.Degraded(problem)
            : HealthCheckResult.Healthy(text);
    }

    private static async Task<HealthCheckResult> CheckGroupsAsync(INodeControl nodes)
    {
        if (AnySilo(nodes) is { } silo)
        {
            (IReadOnlyList<string> good, IReadOnlyList<string> bad) = await ServingGroups.FindAsync(silo);
            return Judge(good, bad);
        }

        return HealthCheckResult.Unhealthy(nodes is NodeProcess process
            ? string.Join("; ", (await ReadinessSurvey.CheckStartingAsync(process.Service)).Bad)
            : "no node is up");
    }

    private static async Task<HealthCheckResult> CheckStopAsync(NodeProcess process, CancellationToken cancellationToken)
    {
        Readiness verdict = await StoreHealthCheck.CheckStopAsync(process.Services, cancellationToken);
        return Judge(verdict.Good, verdict.Bad);
    }

    private static HealthCheckResult Judge(IReadOnlyList<string> good, IReadOnlyList<string> bad) =>
        bad.Count > 0 ? HealthCheckResult.Unhealthy(string.Join("; ", bad)) : HealthCheckResult.Healthy(string.Join("; ", good));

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

    /// <summary>The routes of one application, with the services of another.</summary>
    private sealed class ServicesOf(IEndpointRouteBuilder routes, IServiceProvider services) : IEndpointRouteBuilder
    {
        public IServiceProvider ServiceProvider => services;

        public ICollection<EndpointDataSource> DataSources => routes.DataSources;

        public IApplicationBuilder CreateApplicationBuilder() => routes.CreateApplicationBuilder();
    }
}
