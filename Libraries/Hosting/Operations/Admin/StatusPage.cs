using System.ComponentModel;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Quorleans.Hosting;

/// <summary>The page at <c>/</c>, and its data. See docs/internals/decisions/0060-status-page.md.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class StatusPage
{
    /// <summary>The path of the overview.</summary>
    public const string OverviewPath = "/status.json";

    private static readonly JsonSerializerOptions Json = new(OwnJson.Web)
    {
        Converters = { new JsonStringEnumConverter() },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { PageJobs.AddTitle } },
    };

    /// <summary>The options of an application's page, which may have a wider policy than its browser.</summary>
    internal static readonly JsonSerializerOptions JsonWithoutUserData = new(Json)
    {
        TypeInfoResolver = Json.TypeInfoResolver!.WithAddedModifier(UserDataFilter.Withhold),
    };

    private static readonly Lazy<(byte[] Bytes, string Policy)> Page = new(Load);

    /// <summary>Adds the page to a web application.</summary>
    /// <param name="endpoints">The application's routes.</param>
    /// <param name="observer">Creates the overview.</param>
    /// <returns>The same routes.</returns>
    public static IEndpointRouteBuilder MapQuorleansStatus(this IEndpointRouteBuilder endpoints, ClusterObserver observer)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(observer);
        PageJobs jobs = new(static () => null, hidesUserText: false);
        return endpoints.MapStatus(observer, new ArchiveAccess(static () => null, default), jobs, static _ => []);
    }

    /// <summary>Adds the page, with the archive's times and the links to other pages.</summary>
    internal static IEndpointRouteBuilder MapStatus(
        this IEndpointRouteBuilder endpoints, ClusterObserver observer, ArchiveAccess archive, PageJobs jobs,
        Func<HttpContext, PageLink[]> links)
    {
        JsonSerializerOptions json = jobs.HidesUserText ? JsonWithoutUserData : Json;
        endpoints.MapGet("/", static http =>
        {
            http.Response.ContentType = "text/html; charset=utf-8";
            http.Response.Headers.ContentSecurityPolicy = Page.Value.Policy;
            http.Response.Headers.XContentTypeOptions = "nosniff";
            http.Response.Headers.CacheControl = "no-cache";
            return http.Response.Body.WriteAsync(Page.Value.Bytes, http.RequestAborted).AsTask();
        }).WithMetadata(new PageLink(PageLink.Status));
        endpoints.MapGet(OverviewPath, async http =>
        {
            http.Response.Headers.CacheControl = "no-store";
            int seconds = int.TryParse(http.Request.Query["wait"], CultureInfo.InvariantCulture, out int asked) ? asked : 1;
            await http.Response.WriteAsJsonAsync(jobs.Filter(await observer.LookAsync(seconds)), json, http.RequestAborted);
        });
        endpoints.MapJournal(observer);
        // Not a part of the overview, whose other readers must not cause a count.
        endpoints.MapGet("/grains.json", http =>
        {
            http.Response.Headers.CacheControl = "no-store";
            return http.Response.WriteAsJsonAsync(observer.Grains.Look(), json, http.RequestAborted);
        });
        endpoints.MapGet("/streams.json", async http =>
        {
            http.Response.Headers.CacheControl = "no-store";
            await http.Response.WriteAsJsonAsync(await observer.SetAside.LookAsync(), json, http.RequestAborted);
        });
        endpoints.MapGet("/archive.json", async http =>
        {
            http.Response.Headers.CacheControl = "no-store";
            await http.Response.WriteAsJsonAsync(await archive.LookAsync().WaitAsync(http.RequestAborted), json, http.RequestAborted);
        });
        endpoints.MapGet("/links.json", http =>
        {
            http.Response.Headers.CacheControl = "no-store";
            PageLink[] others = [.. links(http).Where(static link => link.Title != PageLink.Status)];
            return http.Response.WriteAsJsonAsync(others, json, http.RequestAborted);
        });
        endpoints.MapGet("/job.json", http => jobs.ServeAsync(http, json));
        return endpoints;
    }

    /// <summary>Reads an overview that another process has sent.</summary>
    /// <exception cref="JsonException">The text is not JSON.</exception>
    internal static ClusterOverview Read(ReadOnlySpan<byte> json) =>
        JsonSerializer.Deserialize<ClusterOverview>(json, Json) ?? throw new JsonException("The overview is null.");

    // The policy allows only this page's own script, so that text from the store cannot run as one.
    private static (byte[] Bytes, string Policy) Load()
    {
        string script = PageFiles.Hash(PageFiles.Read("main.js"));
        string policy = $"default-src 'none'; script-src {script}; style-src 'unsafe-inline'; connect-src 'self'; img-src data:; "
            + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
        return (Encoding.UTF8.GetBytes(PageFiles.Read("index.html")), policy);
    }
}
