using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Quorleans.Hosting;

/// <summary>
/// Refuses requests for names that this node does not have. Otherwise a foreign web page could point its own name to this address (DNS rebinding), and would
/// then act as a page of this node, with administration. Health and metrics are served for any name, because monitoring systems may know the machine by another one.
/// </summary>
internal static class HostNames
{
    private static readonly string[] Open = ["/healthz", "/readyz", "/may-stop", "/metrics"];

    /// <summary>Adds the check.</summary>
    /// <param name="app">The pages.</param>
    /// <param name="names">The node's names in addition to its addresses, <c>localhost</c> and the machine's own name.</param>
    public static void UseHostNames(this WebApplication app, IEnumerable<string> names)
    {
        HashSet<string> known = new(names, StringComparer.OrdinalIgnoreCase) { "localhost", Environment.MachineName };
        app.Use((http, next) =>
        {
            string host = http.Request.Host.Host;
            if (IsOwn(host, known) || Open.Contains(http.Request.Path.Value ?? "", StringComparer.OrdinalIgnoreCase)) return next(http);
            http.Response.StatusCode = StatusCodes.Status400BadRequest;
            http.Response.ContentType = "text/plain; charset=utf-8";
            return http.Response.WriteAsync($"'{host}' is not a name of this node. Use its address, or start it with Quorleans__HostNames__0={host} in its environment.\n");
        });
    }

    /// <summary>
    /// Returns an application's handler with the check before it. A visitor who has signed in passes, because the web browser sends no
    /// credentials to a foreign name.
    /// </summary>
    /// <param name="next">The handler.</param>
    /// <param name="configuration">Has further names in ASP.NET Core's setting <c>AllowedHosts</c>. Its <c>*</c> does not count.</param>
    public static RequestDelegate Protect(RequestDelegate next, IConfiguration configuration) => http =>
    {
        string host = http.Request.Host.Host;
        StringSegment[] allowed =
        [
            "*.localhost", Environment.MachineName,
            .. (configuration["AllowedHosts"] ?? "").Split(';', StringSplitOptions.TrimEntries).Except(["", "*"]),
        ];
        if (http.User.Identity?.IsAuthenticated == true || IsOwn(host, []) || HostString.MatchesAny(host, allowed)) return next(http);
        (http.Response.StatusCode, http.Response.ContentType) = (StatusCodes.Status400BadRequest, "text/plain; charset=utf-8");
        return http.Response.WriteAsync($"'{host}' is not a known name of this application. Use its address, or add it to AllowedHosts.\n");
    };

    // Addresses, and names without a dot, cannot be registered on the Internet, so no foreign page has such an origin.
    private static bool IsOwn(string host, HashSet<string> known) =>
        host.Length == 0 || !host.Contains('.', StringComparison.Ordinal) || known.Contains(host) || IPAddress.TryParse(host, out _);
}
