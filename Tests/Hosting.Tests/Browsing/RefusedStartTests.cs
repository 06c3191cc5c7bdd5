using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorleans.Clerk;

namespace Quorleans.Hosting.Tests;

/// <summary>Runs alone, because the exit status belongs to the process.</summary>
[CollectionDefinition(nameof(RefusedStartTests), DisableParallelization = true), Collection(nameof(RefusedStartTests))]
public sealed class RefusedStartTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Application_StopsAtOnceWithAnError_IfTheBrowsersGroupHasNoPolicy(bool hasPolicy)
    {
        WebApplicationBuilder builder = WebSilo.CreateBuilder(Environments.Production);
        builder.Services.AddSingleton<IClerk>(static _ => throw new NotSupportedException()).AddAuthorization();
        await using WebApplication app = builder.Build();
        RouteGroupBuilder group = app.MapGroup("/ops");
        group.MapQuorleansBrowser();
        if (hasPolicy) group.RequireAuthorization();
        Environment.ExitCode = 0;
        await app.StartAsync();
        (int status, Environment.ExitCode) = (Environment.ExitCode, 0);
        Assert.Equal((!hasPolicy, hasPolicy ? 0 : 1), (app.Lifetime.ApplicationStopping.IsCancellationRequested, status));
    }
}
