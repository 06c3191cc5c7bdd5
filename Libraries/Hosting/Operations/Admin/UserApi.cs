using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Quorleans.Hosting;

/// <summary>
/// The HTTP API of users, and the check of users at all pages. <c>GET /admin/users</c> answers a list of <see cref="UserReport"/>, <c>POST /admin/users</c> adds or changes one, and
/// <c>POST /admin/users/{name}/remove</c> removes one.
/// </summary>
internal static class UserApi
{
    public const string Path = "/admin/users";

    /// <summary>Requires a user for all pages except those of probes. A change needs the role operate.</summary>
    public static void UseUsers(this WebApplication app, Authenticator users) => app.Use(async (http, next) =>
    {
        string? refusal = http.Request.Path.Value is "/healthz" or "/readyz" or "/may-stop" ? null
            : await users.RefuseAsync(ClusterCredentials.ReadHeader(http.Request.Headers.Authorization), RoleOf(http.Request));
        if (refusal is null)
        {
            await next(http);
            return;
        }

        http.Response.StatusCode = StatusCodes.Status401Unauthorized;
        http.Response.Headers.WWWAuthenticate = "Basic realm=\"Quorleans\", charset=\"UTF-8\"";
        await http.Response.WriteAsJsonAsync(new AdminFailure(refusal));
    });

    /// <summary>The role that a request needs. Only operators see the users.</summary>
    internal static UserRole RoleOf(HttpRequest request) =>
        // Routes ignore case and a slash at the end.
        (HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method)) && !request.Path.StartsWithSegments(Path) ? UserRole.Read : UserRole.Operate;

    /// <summary>Adds the API to the web application of a node.</summary>
    public static void MapQuorleansUsers(this IEndpointRouteBuilder endpoints, UserAdministration users)
    {
        endpoints.MapGet(Path, () => Results.Json(users.List()));
        endpoints.MapPost(Path, (HttpContext http, UserReport user) => RunAsync(http, () => users.PutAsync(user, http.RequestAborted)));
        endpoints.MapPost(
            Path + "/{name}/remove", (HttpContext http, string name) => RunAsync(http, () => users.RemoveAsync(name, http.RequestAborted)));
    }

    private static Task<IResult> RunAsync(HttpContext http, Func<Task<UserReport>> change) =>
        AdminApi.ChangeAsync(http, change, static _ => StatusCodes.Status409Conflict);
}

/// <summary>A user, as the API describes it.</summary>
/// <param name="Name">The name.</param>
/// <param name="Role">read, write or operate.</param>
/// <param name="Password">In a request the new password, or null for a random one; in the answer the random one.</param>
internal sealed record UserReport(string Name, string Role, string? Password = null)
{
    /// <summary>Whether the removal of this user has left the cluster without users.</summary>
    public bool WasLast { get; init; }
}
