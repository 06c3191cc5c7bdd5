using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>A web application in Production with one node, for all tests of a class. It serves the status page in several ways.</summary>
public sealed class WebSilo : IAsyncLifetime
{
    /// <summary>The header that its policies ask for.</summary>
    internal const string Pass = "X-Operator";

    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly int _port = Ports.FindRun(2);

    internal WebApplication App { get; private set; } = null!;

    internal string Gateway => FormattableString.Invariant($"127.0.0.1:{_port + 1}");

    /// <summary>A builder whose server listens on a free port of loopback.</summary>
    internal static WebApplicationBuilder CreateBuilder(string environment, string? root = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(
            new WebApplicationOptions { EnvironmentName = environment, ContentRootPath = root });
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Services.Configure<ClerkOptions>(static clerk => clerk.OperationTimeout = Eventually.Timeout);
        return builder;
    }

    public async ValueTask InitializeAsync()
    {
        WebApplicationBuilder builder = CreateBuilder(Environments.Production, _folder.Path);
        builder.UseOrleans(silo => silo.ConfigureEndpoints(IPAddress.Loopback, _port, _port + 1).UseQuorleans());
        builder.Services.AddAuthentication().AddBearerToken();
        builder.Services.AddAuthorizationBuilder().AddPolicy("operators", static policy => policy.RequireAssertion(static context =>
            context.Resource is Microsoft.AspNetCore.Http.HttpContext http && http.Request.Headers.ContainsKey(Pass)));
        App = builder.Build();
        App.UsePathBase("/base");
        App.UseRouting();
        App.UseAuthorization();
        App.MapQuorleans();
        App.MapQuorleans("/ops/store/").RequireAuthorization("operators");
        App.MapGroup("/admin").RequireAuthorization("operators").MapQuorleans("/");
        App.MapGroup("/public").AllowAnonymous().MapQuorleans("/store").RequireAuthorization("operators");
        await App.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await App.StopAsync();
        await App.DisposeAsync();
        _folder.Dispose();
    }
}
