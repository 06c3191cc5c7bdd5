using System.ComponentModel;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Quorleans.Hosting;

/// <summary>
/// The HTTP API that stops and starts the nodes of this process: all nodes of an embedded cluster, or the only one. It needs no silo, so it also works when all are stopped.
/// </summary>
/// <remarks>
/// <c>GET /admin/nodes</c> answers a list of <see cref="NodeReport"/>; <c>POST /admin/nodes/{node}/stop[?abrupt=true]</c> and
/// <c>POST /admin/nodes/{node}/start</c> answer one, when it is done. Failures answer an <see cref="AdminFailure"/>: 404 for an unknown
/// node, 409 for a wrong state, 403 without the header.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class AdminApi
{
    /// <summary>
    /// A header that every POST must have, with any value. A foreign web page can make a browser send a POST here, but without this
    /// header.
    /// </summary>
    public const string Header = "X-Quorleans-Admin";

    /// <summary>The path of the nodes.</summary>
    public const string NodesPath = "/admin/nodes";

    /// <summary>Adds the API to a web application.</summary>
    /// <param name="endpoints">The application's routes. It must listen on loopback only.</param>
    /// <param name="cluster">The cluster.</param>
    /// <returns>The same routes.</returns>
    public static IEndpointRouteBuilder MapQuorleansAdmin(this IEndpointRouteBuilder endpoints, EmbeddedCluster cluster)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(cluster);
        return endpoints.MapNodes(cluster);
    }

    /// <summary>Adds the API to the web application of a node in its own process. A stop ends the process; its supervisor starts it again.</summary>
    /// <param name="endpoints">The application's routes.</param>
    /// <param name="process">The node.</param>
    /// <returns>The same routes.</returns>
    public static IEndpointRouteBuilder MapQuorleansAdmin(this IEndpointRouteBuilder endpoints, NodeProcess process)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(process);
        return endpoints.MapNodes(process);
    }

    /// <summary>Adds the API for the nodes of any host.</summary>
    internal static IEndpointRouteBuilder MapNodes(this IEndpointRouteBuilder endpoints, INodeControl control)
    {
        endpoints.MapGet(NodesPath, () => Results.Json(control.Nodes.Select(NodeReport.Of)));
        endpoints.MapPost(NodesPath + "/{node}/stop", (HttpContext http, string node, bool? abrupt) =>
            ChangeNodeAsync(http, node, () => StopAsync(http, control, node, abrupt ?? false)));
        endpoints.MapPost(NodesPath + "/{node}/start", (HttpContext http, string node) => ChangeNodeAsync(http, node, async () =>
        {
            await control.StartNodeAsync(node, http.RequestAborted);
            return Find(control, node)!;
        }));
        return endpoints;
    }

    /// <summary>Makes a change, if the request has the <see cref="Header"/>, and responds with its result or its refusal.</summary>
    internal static async Task<IResult> ChangeAsync<T>(HttpContext http, Func<Task<T>> change, Func<ClusterError, int> statusOf)
    {
        if (!http.Request.Headers.ContainsKey(Header))
            return Failure(StatusCodes.Status403Forbidden, $"The request must have the header '{Header}'.");
        try
        {
            return Results.Json(await change());
        }
        catch (ClusterException e)
        {
            return Failure(statusOf(e.Error), e.Message);
        }
    }

    private static async Task<NodeStatus> StopAsync(HttpContext http, INodeControl control, string node, bool abrupt)
    {
        if (abrupt && control.EndsWithNode && Find(control, node) is { } status)
        {
            http.Response.OnCompleted(() =>
            {
                _ = control.StopNodeAsync(node, abrupt, CancellationToken.None);
                return Task.CompletedTask;
            });
            return status with { State = NodeState.Stopped };
        }

        await control.StopNodeAsync(node, abrupt, http.RequestAborted);
        return Find(control, node)!;
    }

    private static NodeStatus? Find(INodeControl control, string node) => control.Nodes.FirstOrDefault(status => status.Node == node);

    private static async Task<IResult> ChangeNodeAsync(HttpContext http, string node, Func<Task<NodeStatus>> change)
    {
        try
        {
            return await ChangeAsync(http, async () => NodeReport.Of(await change()), static error => error switch
            {
                ClusterError.UnknownNode => StatusCodes.Status404NotFound,
                ClusterError.WrongState => StatusCodes.Status409Conflict,
                _ => StatusCodes.Status500InternalServerError,
            });
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return Failure(StatusCodes.Status500InternalServerError, $"Node '{node}': {e.Message}");
        }
    }

    private static IResult Failure(int status, string error) => Results.Json(new AdminFailure(error), statusCode: status);
}
