using System.Net;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

public sealed class StatusPageTests(WebSilo silo) : IClassFixture<WebSilo>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("/quorleans")]
    [InlineData("/quorleans/status.json")]
    [InlineData("/quorleans/grains.json")]
    [InlineData("/quorleans/streams.json")]
    [InlineData("/quorleans/events.json")]
    [InlineData("/quorleans/history.json")]
    [InlineData("/quorleans/job.json")]
    [InlineData("/public/store")]
    [InlineData("/public/store/status.json")]
    public async Task Page_IsRefused_OutsideDevelopmentWithoutAPolicy(string path)
    {
        (HttpStatusCode status, string text) = await GetAsync(silo.App, path, isOperator: true);
        Assert.Equal(HttpStatusCode.Forbidden, status);
        Assert.Contains("Call RequireAuthorization", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/ops/store")]
    [InlineData("/base/ops/store/")]
    [InlineData("/admin")]
    public async Task Page_IsServedOnlyToAuthorizedRequests_AtAnyPrefix(string path)
    {
        string data = $"{path.TrimEnd('/')}/status.json";
        Assert.Equal(HttpStatusCode.Unauthorized, (await GetAsync(silo.App, path, isOperator: false)).Status);
        Assert.Equal(HttpStatusCode.Unauthorized, (await GetAsync(silo.App, data, isOperator: false)).Status);
        Assert.Contains("<title>Quorleans</title>", (await GetAsync(silo.App, path, isOperator: true)).Text, StringComparison.Ordinal);
        await ShowsTheClusterAsync(silo.App, data);
    }

    [Fact]
    public async Task Page_NeedsNoPolicyInDevelopment_AndShowsASeparateStore()
    {
        await using WebApplication app = CreateClient(Environments.Development).Build();
        app.MapQuorleans();
        await app.StartAsync(Cancel);
        await ShowsTheClusterAsync(app, "/quorleans/status.json");
    }

    [Fact]
    public async Task FallbackPolicy_ProtectsThePage()
    {
        WebApplicationBuilder builder = CreateClient(Environments.Production);
        builder.Services.AddAuthentication().AddBearerToken();
        builder.Services.AddAuthorizationBuilder().SetFallbackPolicy(new AuthorizationPolicyBuilder()
            .RequireAssertion(static context => ((HttpContext)context.Resource!).Request.Headers.ContainsKey(WebSilo.Pass)).Build());
        await using WebApplication app = builder.Build();
        app.MapQuorleans();
        await app.StartAsync(Cancel);
        Assert.Equal(HttpStatusCode.Unauthorized, (await GetAsync(app, "/quorleans", isOperator: false)).Status);
        Assert.Equal(HttpStatusCode.OK, (await GetAsync(app, "/quorleans", isOperator: true)).Status);
    }

    [Fact]
    public async Task MapQuorleans_Throws_WithoutAStore()
    {
        await using WebApplication app = WebSilo.CreateBuilder(Environments.Development).Build();
        InvalidOperationException refusal = Assert.Throws<InvalidOperationException>(() => app.MapQuorleans());
        Assert.Contains("UseQuorleans", refusal.Message, StringComparison.Ordinal);
    }

    private static Task<TimeSpan> ShowsTheClusterAsync(WebApplication app, string path) => Eventually.Holds("n1 leads", async () =>
        StatusPage.Read(Encoding.UTF8.GetBytes((await GetAsync(app, path, isOperator: true)).Text)) is
        {
            IsOfApplication: true, OmitsJobs: true, Shards: 64, Nodes: [{ Name: "n1" }],
            Groups: [{ Leader: "n1" }, { Leader: "n1" }, { Leader: "n1" }],
        }, Expected.FailedRequest, Expected.Of<JsonException>);

    private static async Task<(HttpStatusCode Status, string Text)> GetAsync(WebApplication app, string path, bool isOperator)
    {
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        if (isOperator) http.DefaultRequestHeaders.Add(WebSilo.Pass, "1");
        using HttpResponseMessage response = await http.GetAsync(new Uri(app.Urls.Single() + path), Cancel);
        return (response.StatusCode, await response.Content.ReadAsStringAsync(Cancel));
    }

    private WebApplicationBuilder CreateClient(string environment)
    {
        WebApplicationBuilder builder = WebSilo.CreateBuilder(environment);
        builder.Services.AddQuorleansClerk(silo.Gateway, static store => store.ClusterId = ClusterOptions.DefaultClusterId);
        return builder;
    }
}
