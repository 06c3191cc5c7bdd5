using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Infrastructure;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Quorleans.Hosting;

/// <summary>Refuses an application's page outside Development, unless the application's authorization protects it.</summary>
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

    /// <summary>Fails the application's start outside Development if a page has no policy, and warns of a weak one.</summary>
    /// <param name="routes">The routes to which the page was added. Its conventions are complete only at the start.</param>
    /// <param name="mark">An item of the page's metadata.</param>
    public void RequirePolicyAtStart(IEndpointRouteBuilder routes, object mark)
    {
        if (environment.IsDevelopment()) return;
        IServiceProvider services = routes.ServiceProvider;
        IHostApplicationLifetime lifetime = services.GetRequiredService<IHostApplicationLifetime>();
        lifetime.ApplicationStarted.Register(() => _ = WarnOfOpenPolicyAsync(services, mark));
        if (routes is IApplicationBuilder app)
        {
            EndpointDataSource page = routes.DataSources.Last();
            app.Use(next => FindProblem(page) is { } problem ? throw problem : next);
            return;
        }

        // A group has no part in building the pipeline, so this is the first moment at which the routes are known. The host logs the error.
        lifetime.ApplicationStarted.Register(() =>
        {
            if (FindProblem(services.GetRequiredService<EndpointDataSource>()) is not { } problem) return;
            Environment.ExitCode = 1;
            lifetime.StopApplication();
            throw problem;
        });

        InvalidOperationException? FindProblem(EndpointDataSource source)
        {
            bool hasFallback = services.GetService<IOptions<AuthorizationOptions>>()?.Value.FallbackPolicy is not null;
            return source.Endpoints.Select(static endpoint => endpoint.Metadata).Any(data => data.Any(item => ReferenceEquals(item, mark))
                && (data.GetMetadata<IAllowAnonymous>() is not null || (data.GetMetadata<IAuthorizeData>() is null && !hasFallback)))
                    ? new($"The browser shows stored data, so in the environment {environment.EnvironmentName} it needs an authorization "
                        + "policy. Call RequireAuthorization on the result of MapQuorleansBrowser, without AllowAnonymous.")
                    : null;
        }
    }

    // The usual default and fallback policies only ask for a login, which each customer has.
    private async Task WarnOfOpenPolicyAsync(IServiceProvider services, object mark)
    {
        if (services.GetService<IAuthorizationPolicyProvider>() is not { } policies) return;
        foreach (EndpointMetadataCollection data in services.GetRequiredService<EndpointDataSource>().Endpoints
            .Select(static endpoint => endpoint.Metadata).Where(data => data.Any(item => ReferenceEquals(item, mark))))
        {
            IReadOnlyList<IAuthorizeData> own = data.GetOrderedMetadata<IAuthorizeData>();
            if (await AuthorizationPolicy.CombineAsync(policies, own, data.GetOrderedMetadata<AuthorizationPolicy>()) is not { } policy
                || !policy.Requirements.All(static requirement => requirement is DenyAnonymousAuthorizationRequirement)
                || data.GetMetadata<IAuthorizationRequirementData>() is not null) continue;
            services.GetService<NodeHost>()?.ReportOpenBrowser(services);
            LogOpen(logger);
        }
    }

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

    [LoggerMessage(270, LogLevel.Warning, "The browser's policy only asks for a login, so every signed-in user sees all stored data. "
        + "Call RequireAuthorization on the result of MapQuorleansBrowser, with a policy that asks for a role or a claim.")]
    private static partial void LogOpen(ILogger logger);
}
