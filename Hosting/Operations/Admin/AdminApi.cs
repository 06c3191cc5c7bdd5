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
        endpoints.MapGet(NodesPath, () => Results.Json(cluster.Nodes.Select(NodeReport.Of)));
        endpoints.MapPost(NodesPath + "/{node}/stop", (HttpContext http, string node, bool? abrupt) =>
            Run(http, node, () => cluster.StopNodeAsync(node, abrupt ?? false, http.RequestAborted), () => Status(cluster, node)));
        endpoints.MapPost(NodesPath + "/{node}/start", (HttpContext http, string node) =>
            Run(http, node, () => cluster.StartNodeAsync(node, http.RequestAborted), () => Status(cluster, node)));
        return endpoints;
    }

    /// <summary>Adds the API to the web application of a node in its own process. A stop ends the process; its supervisor starts it again.</summary>
    /// <param name="endpoints">The application's routes.</param>
    /// <param name="process">The node.</param>
    /// <returns>The same routes.</returns>
    public static IEndpointRouteBuilder MapQuorleansAdmin(this IEndpointRouteBuilder endpoints, NodeProcess process)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(process);
        endpoints.MapGet(NodesPath, () => Results.Json((NodeReport[])[NodeReport.Of(process.Status)]));
        endpoints.MapPost(NodesPath + "/{node}/stop", (HttpContext http, string node, bool? abrupt) =>
            Run(http, node, () => StopAsync(http, process, node, abrupt ?? false), () => abrupt == true ? process.Status with { State = NodeState.Stopped } : process.Status));
        endpoints.MapPost(NodesPath + "/{node}/start", (HttpContext http, string node) => Run(http, node, () => StartAsync(process, node), () => process.Status));
        return endpoints;
    }

    private static Task StopAsync(HttpContext http, NodeProcess process, string node, bool abrupt)
    {
        RequireSelf(process, node);
        // Not cancelled when the caller disconnects, because a stop must complete once it has begun.
        if (!abrupt) return process.StopAsync(CancellationToken.None);
        http.Response.OnCompleted(static () =>
        {
            _ = KillSelfAsync();
            return Task.CompletedTask;
        });
        return Task.CompletedTask;
    }

    /// <summary>Ends this process like a crash.</summary>
    internal static async Task KillSelfAsync()
    {
        // The server has completed the answer, but the socket may still have to send it.
        await Task.Delay(TimeSpan.FromMilliseconds(100));
        System.Diagnostics.Process.GetCurrentProcess().Kill();
    }

    private static Task StartAsync(NodeProcess process, string node)
    {
        RequireSelf(process, node);
        throw new ClusterException(ClusterError.WrongState, $"Node '{node}' runs already, as a process of its own.");
    }

    private static void RequireSelf(NodeProcess process, string node)
    {
        if (node != process.Node.Name) throw new ClusterException(ClusterError.UnknownNode, $"This process is node '{process.Node.Name}', not '{node}'.");
    }

    private static NodeStatus Status(EmbeddedCluster cluster, string node) => cluster.Nodes.Single(status => status.Node == node);

    private static async Task<IResult> Run(HttpContext http, string node, Func<Task> action, Func<NodeStatus> status)
    {
        if (!http.Request.Headers.ContainsKey(Header))
            return Failure(StatusCodes.Status403Forbidden, $"The request must have the header '{Header}'.");
        try
        {
            await action();
            return Results.Json(NodeReport.Of(status()));
        }
        catch (ClusterException e)
        {
            return Failure(e.Error switch
            {
                ClusterError.UnknownNode => StatusCodes.Status404NotFound,
                ClusterError.WrongState => StatusCodes.Status409Conflict,
                _ => StatusCodes.Status500InternalServerError,
            }, e.Message);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return Failure(StatusCodes.Status500InternalServerError, $"Node '{node}': {e.Message}");
        }
    }

    private static IResult Failure(int status, string error) => Results.Json(new AdminFailure(error), statusCode: status);
}
