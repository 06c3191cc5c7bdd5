using System.Net;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>A policy that admits every signed-in user is reported, but the application starts.</summary>
public sealed class OpenBrowserTests
{
    [Theory]
    [InlineData("fallback", true)]
    [InlineData("default", true)]
    [InlineData("role", false)]
    public async Task Log_Warns_IfThePolicyOnlyAsksForALogin(string protection, bool warns)
    {
        WebApplicationBuilder builder = CreateBuilder(null);
        using EventIds logged = new();
        builder.Logging.AddProvider(logged);
        builder.Services.AddSingleton<IClerk>(static _ => throw new NotSupportedException());
        await using WebApplication app = builder.Build();
        IEndpointConventionBuilder page = app.MapQuorleansBrowser();
        if (protection == "default") page.RequireAuthorization();
        if (protection == "role") page.RequireAuthorization(static policy => policy.RequireRole("operator"));
        await app.StartAsync();
        Assert.Equal(warns, logged.Contains(270));
    }

    [Fact, Slow]
    public async Task Checklist_NamesTheFallbackPolicy()
    {
        using TestDirectory folder = TestDirectory.OnDisk();
        int port = Ports.FindRun(2);
        WebApplicationBuilder builder = CreateBuilder(folder.Path);
        builder.UseOrleans(silo => silo.ConfigureEndpoints(IPAddress.Loopback, port, port + 1).UseQuorleans());
        await using WebApplication app = builder.Build();
        app.MapQuorleansBrowser();
        await app.StartAsync();
        await Eventually.Holds("the checklist has the finding", async () =>
            ProductionChecklist.Find(await ApplicationObserver.AssessAsync(app.Services)).Any(static item => item.Kind == "open-browser"));
        await app.StopAsync();
    }

    private static WebApplicationBuilder CreateBuilder(string? root)
    {
        WebApplicationBuilder builder = WebSilo.CreateBuilder(Environments.Production, root);
        builder.Services.AddAuthentication().AddBearerToken();
        builder.Services.AddAuthorizationBuilder().SetFallbackPolicy(new AuthorizationPolicyBuilder().RequireAuthenticatedUser().Build());
        return builder;
    }

    private sealed class EventIds : System.Collections.Concurrent.ConcurrentQueue<int>, ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Enqueue(eventId.Id);

        public void Dispose()
        {
        }
    }
}
