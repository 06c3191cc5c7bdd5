using System.Security.Claims;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Authentication;

namespace Quorleans.Samples.Shop;

/// <summary>
/// Stands in for an application's own login: the user <c>operator</c>, with the password in the setting <c>Shop:OperatorPassword</c>.
/// Without that setting nobody can sign in. The password is sent with each request, so use HTTPS outside of your own machine.
/// </summary>
internal sealed class OperatorLogin(IConfiguration configuration) : IAuthenticationHandler
{
    public const string Role = "operators";

    private const string Name = "operator";
    private HttpContext _http = null!;

    public static void AddTo(IServiceCollection services) => services.AddAuthorization().AddAuthenticationCore(options =>
    {
        options.AddScheme<OperatorLogin>(Name, displayName: null);
        options.DefaultScheme = Name;
    });

    public Task InitializeAsync(AuthenticationScheme scheme, HttpContext context) => Task.FromResult(_http = context);

    public Task<AuthenticateResult> AuthenticateAsync()
    {
        bool isOperator = configuration["Shop:OperatorPassword"] is { Length: > 0 } password && CryptographicOperations.FixedTimeEquals(
            Encoding.UTF8.GetBytes(_http.Request.Headers.Authorization.ToString()),
            Encoding.UTF8.GetBytes($"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{Name}:{password}"))}"));
        ClaimsPrincipal user = new(new ClaimsIdentity([new Claim(ClaimTypes.Role, Role)], Name));
        return Task.FromResult(
            isOperator ? AuthenticateResult.Success(new AuthenticationTicket(user, Name)) : AuthenticateResult.NoResult());
    }

    public Task ChallengeAsync(AuthenticationProperties? properties)
    {
        _http.Response.Headers.WWWAuthenticate = "Basic realm=\"Shop\", charset=\"UTF-8\"";
        return Task.FromResult(_http.Response.StatusCode = StatusCodes.Status401Unauthorized);
    }

    public Task ForbidAsync(AuthenticationProperties? properties) =>
        Task.FromResult(_http.Response.StatusCode = StatusCodes.Status403Forbidden);
}
