using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Quorleans.Hosting;

/// <summary>Makes the Log Stream of Orleans' dashboard appear at once, and end when its host stops.</summary>
internal static class DashboardLogStream
{
    private const string Route = "/Trace";

    /// <summary>Wraps the stream's endpoint.</summary>
    public static void Adapt(IEndpointConventionBuilder dashboard) => dashboard.Finally(static endpoint =>
    {
        if (endpoint is not RouteEndpointBuilder { RoutePattern.RawText: { } path, RequestDelegate: { } stream }) return;
        if (!path.EndsWith(Route, StringComparison.Ordinal)) return;
        CancellationToken stopping = endpoint.ApplicationServices.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        endpoint.RequestDelegate = http => ServeAsync(http, stream, stopping);
    });

    private static async Task ServeAsync(HttpContext http, RequestDelegate stream, CancellationToken stopping)
    {
        // Without these headers, a web browser holds back the first KiB to guess its type.
        http.Response.ContentType = "text/plain; charset=utf-8";
        http.Response.Headers.XContentTypeOptions = "nosniff";

        // The dashboard keeps the response open for an hour, and a graceful stop waits for all responses.
        CancellationToken aborted = http.RequestAborted;
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping);
        http.RequestAborted = end.Token;
        try
        {
            await stream(http);
        }
        finally
        {
            http.RequestAborted = aborted;
        }
    }
}
