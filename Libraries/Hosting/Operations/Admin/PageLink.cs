using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Hosting.Browsing;

namespace Quorleans.Hosting;

/// <summary>A link from one page of a process to another. As metadata of an endpoint it marks a page, and has no URL.</summary>
internal sealed record PageLink(string Title, string Url = "")
{
    public const string Status = "Status", Browser = "Browser", Dashboard = "Orleans dashboard";

    // An AppHost with WithQuorleans sets it.
    private const string AspireSetting = "QUORLEANS_ASPIRE_DASHBOARD", DashboardRoute = "/DashboardCounters";

    /// <summary>Finds an application's pages among its routes. If a page has several routes, the nearest one counts.</summary>
    /// <param name="host">The application's root services.</param>
    public static Func<HttpContext, PageLink[]> Find(IServiceProvider host) => http =>
    {
        IEnumerable<PageLink> own =
            from endpoint in host.GetRequiredService<EndpointDataSource>().Endpoints.OfType<RouteEndpoint>()
            where endpoint.RoutePattern is { Parameters.Count: 0, RawText: not null }
            let path = "/" + endpoint.RoutePattern.RawText!.Trim('/')
            let link = endpoint.Metadata.GetMetadata<PageLink>() is { } page ? page with { Url = path }
                : path.EndsWith(DashboardRoute, StringComparison.Ordinal) ? new PageLink(Dashboard, path[..^(DashboardRoute.Length - 1)])
                : null
            where link is not null
            orderby link.Url.AsSpan().CommonPrefixLength(http.Request.Path.Value) descending, link.Url.Length
            select link with { Url = http.Request.PathBase.Add(link.Url).ToUriComponent() };
        PageLink[] pages =
            [.. own.DistinctBy(static link => link.Title).OrderByDescending(static link => link.Title, StringComparer.Ordinal)];
        return Uri.TryCreate(host.GetService<IConfiguration>()?[AspireSetting], UriKind.Absolute, out Uri? aspire)
            && aspire.Scheme is "http" or "https"
                ? [.. pages, new PageLink("Aspire dashboard", aspire.AbsoluteUri)]
                : pages;
    };

    /// <summary>Appends the links to the page of Orleans' dashboard, which has no option for them.</summary>
    /// <param name="dashboard">The dashboard's routes.</param>
    /// <param name="find">Gets the services of the routes, and returns the source of the links.</param>
    public static void AddTo(IEndpointConventionBuilder dashboard, Func<IServiceProvider, Func<HttpContext, PageLink[]>> find) =>
        dashboard.Finally(endpoint =>
        {
            if (endpoint is not RouteEndpointBuilder { RoutePattern.RawText: [] or [.., '/'], RequestDelegate: { } next }) return;
            Func<HttpContext, PageLink[]> links = find(endpoint.ApplicationServices);
            endpoint.RequestDelegate = http => AppendAsync(http, next, links(http));
        });

    public Html ToHtml() => $"<a href=\"{Url}\">{Title}</a>";

    private static async Task AppendAsync(HttpContext http, RequestDelegate page, PageLink[] links)
    {
        // The dashboard would send a compressed or a cached page otherwise.
        (http.Request.Headers.AcceptEncoding, http.Request.Headers.IfNoneMatch) = (default, default);
        Stream body = http.Response.Body;
        using MemoryStream original = new();
        http.Response.Body = original;
        try
        {
            await page(http);
        }
        finally
        {
            http.Response.Body = body;
        }

        Html bar = $"""
            <nav id="quorleans-links" aria-label="Quorleans" style="position:fixed;right:0;bottom:0;z-index:9999;display:flex;gap:1em;
            padding:.4em 1em;background:#fff;color:#000;border:1px solid #999">Quorleans:
            {links.Where(static link => link.Title != Dashboard).Select(static link => link.ToHtml())}</nav>
            """;
        if (http.Response.StatusCode == StatusCodes.Status200OK && http.Response.Headers.ContentEncoding.Count == 0)
            original.Write(Encoding.UTF8.GetBytes(bar.ToString()));
        (http.Response.ContentLength, http.Response.Headers.ETag) = (original.Length, default);
        await body.WriteAsync(original.ToArray(), http.RequestAborted);
    }
}
