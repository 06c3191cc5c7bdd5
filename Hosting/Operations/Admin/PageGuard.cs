using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Quorleans.Hosting;

/// <summary>Refuses an application's status page outside Development, unless the application's authorization protects it.</summary>
/// <param name="environment">The application's environment.</param>
/// <param name="logger">Receives the first refusal.</param>
internal sealed partial class PageGuard(IHostEnvironment environment, ILogger<PageGuard> logger)
{
    private const string Remedy = "Call RequireAuthorization on the result of MapQuorleans, and do not allow anonymous requests there.";
    private int _hasLogged;

    /// <summary>Returns the handler with the check before it.</summary>
    public RequestDelegate Protect(RequestDelegate next) => environment.IsDevelopment() ? next : async http =>
    {
        bool? isAllowed = await AuthorizeAsync(http);
        if (isAllowed == true)
        {
            await next(http);
            return;
        }

        http.Response.StatusCode = StatusCodes.Status403Forbidden;
        if (isAllowed is not null) return;
        if (Interlocked.Exchange(ref _hasLogged, 1) == 0) LogUnprotected(logger, environment.EnvironmentName);
        http.Response.ContentType = "text/plain; charset=utf-8";
        await http.Response.WriteAsync($"Outside Development, this page needs an authorization policy. {Remedy}\n", http.RequestAborted);
    };

    // Returns null if no policy applies.
    private static async Task<bool?> AuthorizeAsync(HttpContext http)
    {
        EndpointMetadataCollection metadata = http.GetEndpoint()?.Metadata ?? EndpointMetadataCollection.Empty;
        if (metadata.GetMetadata<IAllowAnonymous>() is not null) return null;
        // ASP.NET Core refuses to run such an endpoint unless its middleware has authorized the request.
        if (metadata.GetMetadata<IAuthorizeData>() is not null) return true;
        // It does not check that for the fallback policy, so an application without the middleware would be open.
        return http.RequestServices.GetService<IAuthorizationPolicyProvider>() is { } policies
            && await policies.GetFallbackPolicyAsync() is { } fallback
            ? (await http.RequestServices.GetRequiredService<IAuthorizationService>().AuthorizeAsync(http.User, http, fallback)).Succeeded
            : null;
    }

    [LoggerMessage(260, LogLevel.Warning, "The status page has no authorization policy, so it is refused in {Environment}. " + Remedy)]
    private static partial void LogUnprotected(ILogger logger, string environment);
}
