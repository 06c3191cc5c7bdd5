using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.RateLimiting;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Matching;
using Microsoft.AspNetCore.SignalR;

namespace Quorleans.Hosting.Shedding;

/// <summary>The door for HTTP requests. It replaces each matched endpoint with a copy that asks the limiter first.</summary>
/// <remarks>
/// A silo's set-up cannot add middleware between routing and the endpoint. Middleware before routing would not know the endpoint's
/// metadata, and its 503 would lack the headers of CORS.
/// </remarks>
internal sealed class HttpDoor(LoadShedder shedder) : MatcherPolicy, IEndpointSelectorPolicy
{
    /// <summary>The metadata of the store's own pages, which are never refused.</summary>
    public static readonly object Exemption = new();

    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(SheddingCore.RequestTimeoutMs);
    private static readonly string[] RetrySeconds = ["1", "2", "3"];

    private readonly ConditionalWeakTable<Endpoint, Endpoint> _copies = [];

    /// <summary>After the policies that expand dynamic endpoints.</summary>
    public override int Order => int.MaxValue;

    /// <inheritdoc/>
    public bool AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) => true;

    /// <inheritdoc/>
    public Task ApplyAsync(HttpContext httpContext, CandidateSet candidates)
    {
        for (int i = 0; i < candidates.Count; i++)
        {
            if (!candidates.IsValidCandidate(i)) continue;
            Endpoint copy = _copies.GetOrAdd(candidates[i].Endpoint, static (original, door) => door.Guard(original), this);
            candidates.ReplaceEndpoint(i, copy, candidates[i].Values);
        }

        return Task.CompletedTask;
    }

    // MapHealthChecks gives its endpoint nothing but this name.
    private static bool IsExempt(Endpoint endpoint) =>
        endpoint.DisplayName == "Health checks" || endpoint.Metadata.Contains(Exemption)
        || endpoint.Metadata.GetMetadata<DisableRateLimitingAttribute>() is not null;

    private static bool IsErrorPage(HttpContext http) =>
        http.Features.Get<IExceptionHandlerFeature>() is not null || http.Features.Get<IStatusCodeReExecuteFeature>() is not null;

    private static async Task PassAsync(HttpContext http, RequestDelegate next)
    {
        Admission admission = new();
        // A WebSocket lasts for hours, so each of its calls meets the door for calls.
        if (!http.WebSockets.IsWebSocketRequest) admission.Begin();
        try
        {
            await next(http).ConfigureAwait(false);
        }
        finally
        {
            admission.End();
        }
    }

    private static async Task<Verdict?> AwaitUnlessCancelledAsync(ValueTask<Verdict> entry)
    {
        try
        {
            return await entry.ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    private Endpoint Guard(Endpoint endpoint)
    {
        // A 503 for a poll or a message would end a SignalR connection. New connections are refused when they negotiate.
        bool isOpenConnection = endpoint.Metadata.GetMetadata<HubMetadata>() is not null
            && endpoint.Metadata.GetMetadata<NegotiateMetadata>() is null;
        if (isOpenConnection || endpoint.RequestDelegate is not { } next) return endpoint;
        RequestDelegate guarded = IsExempt(endpoint)
            ? http => PassAsync(http, next)
            : http => IsErrorPage(http) ? PassAsync(http, next) : GuardAsync(http, next);
        // The endpoint behind a dynamic route, or behind a fallback to a page, has no route of its own.
        return endpoint is RouteEndpoint route
            ? new RouteEndpoint(guarded, route.RoutePattern, route.Order, route.Metadata, route.DisplayName)
            : new Endpoint(guarded, endpoint.Metadata, endpoint.DisplayName);
    }

    private async Task GuardAsync(HttpContext http, RequestDelegate next)
    {
        // The wait is also cancelled by a timeout of the request, whose client must learn that the endpoint has not run.
        ValueTask<Verdict> entry = shedder.EnterAsync(Door.Http, LongestWait, http.RequestAborted);
        Verdict? decided = entry.IsCompletedSuccessfully ? entry.Result : await AwaitUnlessCancelledAsync(entry).ConfigureAwait(false);
        if (decided is not { IsAdmitted: true } verdict)
        {
            http.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            // Clients that were refused together must not return together.
            http.Response.Headers.RetryAfter = RetrySeconds[RandomNumberGenerator.GetInt32(RetrySeconds.Length)];
            return;
        }

        try
        {
            await PassAsync(http, next).ConfigureAwait(false);
        }
        finally
        {
            shedder.Leave(verdict.Slot);
        }
    }
}
