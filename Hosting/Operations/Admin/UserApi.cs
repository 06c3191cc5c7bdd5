using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Quorleans.KeyValue.Members;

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

    /// <summary>Checks the request for a user, and hashes the password. This takes long.</summary>
    /// <returns>The user, and the response to the request.</returns>
    /// <exception cref="ClusterException">The name, the role or the password is not allowed.</exception>
    public static (ClusterUser User, UserReport Report) Make(UserReport user)
    {
        if (!Enum.TryParse(user.Role, ignoreCase: true, out UserRole role) || !Enum.IsDefined(role))
            throw Wrong($"There is no role '{user.Role}'; the roles are read, write and operate.");
        if (user.Name.Length is 0 or > 64 || user.Name.Any(static c => c is ':' or '/' || char.IsControl(c)))
            throw Wrong("A user's name has 1 to 64 characters, without colons and slashes.");
        if (user.Password is { Length: < Password.Shortest }) throw Wrong($"A password has {Password.Shortest} characters or more.");
        string? created = user.Password is null ? Password.Create() : null;
        byte[] verifier = Password.Hash(created ?? user.Password!);
        return (new ClusterUser(user.Name, (int)role, verifier), new UserReport(user.Name, Authenticator.Name(role), created));
    }

    private static ClusterException Wrong(string message) => new(ClusterError.WrongState, message);

    private static async Task<IResult> RunAsync(HttpContext http, Func<Task<UserReport>> action)
    {
        if (!http.Request.Headers.ContainsKey(AdminApi.Header)) return Results.Json(new AdminFailure($"The request must have the header '{AdminApi.Header}'."), statusCode: StatusCodes.Status403Forbidden);
        try
        {
            return Results.Json(await action());
        }
        catch (ClusterException e)
        {
            return Results.Json(new AdminFailure(e.Message), statusCode: StatusCodes.Status409Conflict);
        }
    }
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
