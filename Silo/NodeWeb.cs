using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Dashboard;
using Quorleans.Hosting;

namespace Quorleans.Silo;

/// <summary>The pages of a node with its own process: dashboard, health, metrics, administration, at its HTTP address.</summary>
internal static class NodeWeb
{
    private const string MayStop = "may-stop";

    public static WebApplication Build(WebApplicationBuilder builder, ServerOptions options, NodeProcess node)
    {
        ConfiguredNode at = node.Node;
        builder.WebHost.ConfigureKestrel(kestrel =>
            kestrel.Listen(at.ListeningAddress, at.Http, port => node.Certificates?.Secure(port, isOpen: true)));
        ServerWeb.AddCommon(builder);
        builder.Services.AddHealthChecks()
            .AddCheck($"node {at.Name}", () => CheckNode(node), tags: [ServerWeb.ReadyTag])
            .AddAsyncCheck("groups", () => CheckGroupsAsync(node), tags: [ServerWeb.ReadyTag])
            .AddAsyncCheck(MayStop, cancellationToken => CheckStopAsync(node, cancellationToken), tags: [MayStop]);
        WebApplication app = builder.Build();
        app.UseHostNames([at.HttpUri.Host, .. options.HostNames]);
        if (node.Certificates is not null) app.Use(RequireCertificate);
        if (node.Users is not null) app.UseUsers(node.Users);
        if (options.Dashboard)
        {
            // The dashboard's services are the silo's, which has a host of its own.
            app.Use((http, next) =>
            {
                if (!http.Request.Path.StartsWithSegments(ServerWeb.DashboardPath)) return next(http);
                http.RequestServices = node.Services;
                if (node.Status.State == NodeState.Running) return next(http);
                http.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
                return http.Response.WriteAsync($"The silo of node {node.Node.Name} is not up ({node.Status.State}); see /readyz.");
            });
            app.UseLateRoutes(ServerWeb.DashboardPath, routes => new ServicesOf(routes, node.Services).MapOrleansDashboard(ServerWeb.DashboardPath));
        }

        app.UseRouting();
        ServerWeb.MapCommon(app);
        ServerWeb.MapChecks(app, "/may-stop", MayStop);
        app.MapQuorleansAdmin(node);
        if (node.Users is not null) app.MapQuorleansUsers(node.UserAdministration);
        app.MapQuorleansStatus(new ClusterObserver(
            () => node.Status.State == NodeState.Running ? node.Services : null, () => [.. node.Cluster.Nodes.Select(one => Describe(one, node))], () => at.Name, node.Cluster.Cluster, TimeProvider.System));
        return app;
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

    private static NodeOverview Describe(ConfiguredNode one, NodeProcess self) => one.Name == self.Node.Name
        ? new NodeOverview(one.Name, self.Status.State.ToString(), one.HttpUri.ToString(), self.Status.Detail, null)
        : new NodeOverview(one.Name, "", one.HttpUri.ToString(), null, null);

    private static HealthCheckResult CheckNode(NodeProcess node)
    {
        NodeStatus status = node.Status;
        string text = status.Detail is null ? status.State.ToString() : $"{status.State}: {status.Detail}";
        return status.State == NodeState.Running ? HealthCheckResult.Healthy(text) : HealthCheckResult.Unhealthy(text);
    }

    private static async Task<HealthCheckResult> CheckGroupsAsync(NodeProcess node) => node.Status.State == NodeState.Running
        ? await ServerWeb.CheckGroupsAsync(node.Services)
        : HealthCheckResult.Unhealthy(string.Join("; ", (await ReadinessSurvey.CheckStartingAsync(node.Service)).Bad));

    private static async Task<HealthCheckResult> CheckStopAsync(NodeProcess node, CancellationToken cancellationToken)
    {
        Readiness verdict = await StoreHealthCheck.CheckStopAsync(node.Services, cancellationToken);
        return verdict.Bad.Count == 0
            ? HealthCheckResult.Healthy(string.Join("; ", verdict.Good))
            : HealthCheckResult.Unhealthy(string.Join("; ", verdict.Bad));
    }

    /// <summary>The routes of one application, with the services of another.</summary>
    private sealed class ServicesOf(IEndpointRouteBuilder routes, IServiceProvider services) : IEndpointRouteBuilder
    {
        public IServiceProvider ServiceProvider => services;

        public ICollection<EndpointDataSource> DataSources => routes.DataSources;

        public IApplicationBuilder CreateApplicationBuilder() => routes.CreateApplicationBuilder();
    }
}
