using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Silo;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>Orleans' dashboard, whose routes are mapped at the first request for them.</summary>
public sealed class DashboardTests
{
    [Fact]
    public async Task Node_ServesTheDashboard_AlsoToConcurrentFirstRequests()
    {
        using TestDirectory data = TestDirectory.OnDisk();
        await using HostedCluster cluster = new(data.Path, nodes: 1) { Dashboard = true };
        await cluster.StartAsync("n1");
        using HttpClient web = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = cluster.Http("n1") };
        Task<string> Read(string path) => web.GetStringAsync(new Uri(path, UriKind.Relative));

        string[] pages = await Task.WhenAll(Read("/dashboard"), Read("/Dashboard/DashboardCounters"));
        Assert.Contains("<html", pages[0], StringComparison.Ordinal);
        Assert.Contains("\"hosts\"", pages[1], StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await Assert.ThrowsAsync<HttpRequestException>(() => Read("/dashboard/missing"))).StatusCode);
        Assert.Contains("Healthy", await Read("/healthz"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task LateRoutes_AreMappedOnce_AndOnlyForTheirPath()
    {
        await using WebApplication host = WebApplication.CreateSlimBuilder().Build();
        ApplicationBuilder app = new(host.Services);
        int mapped = 0;
        app.UseLateRoutes("/late", routes =>
        {
            mapped++;
            routes.MapGet("/late/page", static http => Results.Accepted().ExecuteAsync(http));
        });
        RequestDelegate serve = app.Build();
        async Task<(int Status, int Mapped)> Get(string path)
        {
            DefaultHttpContext http = new() { RequestServices = host.Services, Request = { Method = HttpMethods.Get, Path = path } };
            await serve(http);
            return (http.Response.StatusCode, mapped);
        }

        Assert.Equal((StatusCodes.Status404NotFound, 0), await Get("/later"));
        Assert.Equal((StatusCodes.Status202Accepted, 1), await Get("/late/page"));
        Assert.Equal((StatusCodes.Status202Accepted, 1), await Get("/late/page"));
    }
}
