using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Hosting;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Adds the store's status page to an application.</summary>
public static class QuorleansEndpointExtensions
{
    /// <summary>
    /// Serves the status page of the whole cluster at <paramref name="prefix"/>, and its data at <c>status.json</c> and
    /// <c>grains.json</c> below that. The page changes nothing, and shows no keys or values. It works in silos and in clients.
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
        RouteGroupBuilder page = endpoints.MapGroup(prefix);
        page.MapQuorleansStatus(ApplicationObserver.Of(endpoints.ServiceProvider));
        PageGuard guard = ActivatorUtilities.CreateInstance<PageGuard>(endpoints.ServiceProvider);
        ((IEndpointConventionBuilder)page).Finally(endpoint => endpoint.RequestDelegate = guard.Protect(endpoint.RequestDelegate!));
        return page;
    }
}
