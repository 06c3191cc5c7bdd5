using System.Net;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Orleans;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Quorleans.Aspire.Hosting;

/// <summary>The health of a silo in the AppHost: the result of the silo's own readiness check, which it serves by HTTP.</summary>
/// <param name="silo">The silo.</param>
/// <param name="path">The check's path; null to try the usual ones.</param>
internal sealed class ReadinessProbe(IResource silo, string? path) : IHealthCheck
{
    private static readonly string[] UsualPaths = ["/readyz", "/health"];
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(15) };

    /// <summary>Registers the check of a resource, which must happen before the AppHost is built.</summary>
    public static void Register(OrleansService orleans, IResource resource, string? path) =>
        orleans.Builder.Services.AddHealthChecks().AddCheck(KeyOf(orleans, resource), new ReadinessProbe(resource, path));

    /// <summary>Makes a silo's health depend on the check, if the silo has an HTTP endpoint.</summary>
    public static void Attach(OrleansService orleans, IResource silo)
    {
        if (FindEndpoint(silo) is not null) silo.Annotations.Add(new HealthCheckAnnotation(KeyOf(orleans, silo)));
    }

    /// <inheritdoc/>
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        // An AppHost that runs all its checks also runs those that were not attached.
        if (FindEndpoint(silo) is not { } endpoint) return HealthCheckResult.Healthy("The resource has no HTTP endpoint.");
        if (endpoint.AllocatedEndpoint is not { } address) return HealthCheckResult.Unhealthy("The silo has not started.");
        try
        {
            foreach (string page in path is null ? UsualPaths : [path])
            {
                using HttpResponseMessage response =
                    await GetAsync(new Uri(new Uri(address.UriString), page), cancellationToken).ConfigureAwait(false);
                if (response.IsSuccessStatusCode) return HealthCheckResult.Healthy($"{page} reports that the silo is ready.");
                if (path is not null || response.StatusCode is not (HttpStatusCode.NotFound or HttpStatusCode.Unauthorized))
                    return HealthCheckResult.Unhealthy($"{page} responds with status {(int)response.StatusCode}. The silo's log says why.");
            }
        }
        catch (Exception cause) when (cause is HttpRequestException or TaskCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return HealthCheckResult.Unhealthy($"The silo does not respond: {cause.Message}");
        }

        // ASP.NET Core listens only after the silo has joined its cluster.
        return HealthCheckResult.Healthy("The silo has joined. To check the store, serve AddHealthChecks().AddQuorleans() at /readyz.");
    }

    // TLS negotiates the version. Without TLS the request uses HTTP/1.1, which an endpoint for HTTP/2 alone answers with status 400.
    private static async Task<HttpResponseMessage> GetAsync(Uri page, CancellationToken cancellationToken)
    {
        HttpResponseMessage response = await SendAsync(HttpVersionPolicy.RequestVersionOrLower).ConfigureAwait(false);
        if (response.StatusCode != HttpStatusCode.BadRequest || page.Scheme != Uri.UriSchemeHttp) return response;
        try
        {
            HttpResponseMessage second = await SendAsync(HttpVersionPolicy.RequestVersionExact).ConfigureAwait(false);
            response.Dispose();
            return second;
        }
        catch (HttpRequestException)
        {
            return response;
        }

        async Task<HttpResponseMessage> SendAsync(HttpVersionPolicy policy)
        {
            using HttpRequestMessage request = new(HttpMethod.Get, page) { Version = HttpVersion.Version20, VersionPolicy = policy };
            return await Http.SendAsync(request, cancellationToken).ConfigureAwait(false);
        }
    }

    private static string KeyOf(OrleansService orleans, IResource resource) => $"{resource.Name}_{orleans.Name}_quorleans";

    /// <summary>A resource's web endpoint. Plain HTTP comes first, because it needs no trusted development certificate.</summary>
    public static EndpointAnnotation? FindEndpoint(IResource resource) => resource.Annotations.OfType<EndpointAnnotation>()
        .Where(static endpoint => endpoint.UriScheme is "http" or "https").MinBy(static endpoint => endpoint.UriScheme.Length);
}
