using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Hosting.Browsing;
using Quorleans.Hosting.Shedding;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Adds the store's status page and its browser to an application.</summary>
public static class QuorleansEndpointExtensions
{
    /// <summary>
    /// Serves the status page of the whole cluster at <paramref name="prefix"/>, and its data at <c>status.json</c> and
    /// other files below that. The page changes nothing, and shows no keys or values. It works in silos and in clients.
    /// </summary>
    /// <remarks>
    /// Outside the environment <c>Development</c>, all routes answer 403 unless an authorization policy protects them: that of
    /// <c>RequireAuthorization</c>, also on a surrounding group, or the application's fallback policy. <c>AllowAnonymous</c> is refused.
    /// </remarks>
    /// <param name="prefix">The page's path below the path base. Default: <c>/quorleans</c>.</param>
    /// <returns>The builder of the routes, for <c>RequireAuthorization</c>.</returns>
    /// <exception cref="InvalidOperationException">The application has no store.</exception>
    public static IEndpointConventionBuilder MapQuorleans(
        this IEndpointRouteBuilder endpoints, [StringSyntax("Route")] string prefix = "/quorleans")
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(prefix);
        ApplicationObserver.RequireStore(endpoints.ServiceProvider, nameof(MapQuorleans));
        RouteGroupBuilder page = endpoints.MapGroup(prefix).WithMetadata(HttpDoor.Exemption);
        IServiceProvider host = endpoints.ServiceProvider;
        PageJobs jobs = new(() => ApplicationObserver.HasJobs(host) ? host.GetService<IJobs>() : null, hidesUserText: true);
        page.MapStatus(ApplicationObserver.Of(host), ArchiveOf(host), jobs, PageLink.Find(host));
        PageGuard guard = ActivatorUtilities.CreateInstance<PageGuard>(endpoints.ServiceProvider);
        ((IEndpointConventionBuilder)page).Finally(endpoint => endpoint.RequestDelegate = guard.Protect(endpoint.RequestDelegate!));
        return page;
    }

    /// <summary>
    /// Serves a page that shows grain states with their histories, streams, keys and MapReduce jobs. It only reads, activates none of the
    /// application's grains, and omits the store's reserved keys. It works in silos and in clients; a history needs a silo's archive.
    /// </summary>
    /// <remarks>
    /// Outside the environment <c>Development</c> it needs a policy as <see cref="MapQuorleans"/> does, and the application does not
    /// start without one. Against DNS rebinding, a visitor who has not signed in must use an IP address, a local name, or a name in the
    /// setting <c>AllowedHosts</c>.
    /// </remarks>
    /// <param name="prefix">The page's path below the path base. Default: <c>/quorleans/browser</c>.</param>
    /// <returns>The builder of the route, for <c>RequireAuthorization</c>.</returns>
    /// <exception cref="InvalidOperationException">The application has no store.</exception>
    public static IEndpointConventionBuilder MapQuorleansBrowser(
        this IEndpointRouteBuilder endpoints, [StringSyntax("Route")] string prefix = "/quorleans/browser")
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(prefix);
        IServiceProvider host = endpoints.ServiceProvider;
        ApplicationObserver.RequireStore(host, nameof(MapQuorleansBrowser));
        BrowserPage browser = new(() => host, ArchiveOf(host), PageLink.Find(host))
        {
            HasJobs = () => ApplicationObserver.HasJobs(host), Assess = () => ApplicationObserver.AssessAsync(host),
        };
        (PageLink mark, PageGuard guard) = (new(PageLink.Browser), ActivatorUtilities.CreateInstance<PageGuard>(host));
        RouteGroupBuilder page = endpoints.MapGroup(prefix).WithMetadata(HttpDoor.Exemption);
        page.MapGet("/", guard.Protect(HostNames.Protect(browser.ServeAsync, host.GetRequiredService<IConfiguration>())))
            .WithMetadata(mark);
        guard.RequirePolicyAtStart(endpoints, mark);
        return page;
    }

    /// <summary>Adds links to the status page and the browser to Orleans' dashboard. Those two find the dashboard by themselves.</summary>
    /// <remarks>It also ends the dashboard's open log streams when the application stops, which they would delay.</remarks>
    /// <param name="dashboard">The result of <c>MapOrleansDashboard</c>.</param>
    /// <returns>The same routes.</returns>
    public static RouteGroupBuilder WithQuorleansLinks(this RouteGroupBuilder dashboard)
    {
        ArgumentNullException.ThrowIfNull(dashboard);
        PageLink.AddTo(dashboard, PageLink.Find);
        DashboardLogStream.Adapt(dashboard);
        return dashboard.WithMetadata(HttpDoor.Exemption);
    }

    private static ArchiveAccess ArchiveOf(IServiceProvider host) =>
        new(() => host, host.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped);
}
