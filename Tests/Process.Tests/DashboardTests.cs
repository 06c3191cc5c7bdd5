using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Quorleans.Clerk;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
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
        Assert.EndsWith("<a href=\"/\">Status</a></nav>", pages[0], StringComparison.Ordinal);
        Assert.Contains("\"url\":\"/dashboard\"", await Read("/links.json"), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await Assert.ThrowsAsync<HttpRequestException>(() => Read("/browser"))).StatusCode);
        Assert.Contains("\"hosts\"", pages[1], StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await Assert.ThrowsAsync<HttpRequestException>(() => Read("/dashboard/missing"))).StatusCode);
        Assert.Contains("Healthy", await Read("/healthz"), StringComparison.Ordinal);
        using HttpResponseMessage absent = await web.GetAsync(new Uri("/browser", UriKind.Relative));
        Assert.Contains("--browser", await absent.Content.ReadAsStringAsync(), StringComparison.Ordinal);

        // These are the types and keys of docs/dashboard.md.
        foreach ((string type, string key, string member) in ((string, string, string)[])
        [
            ("Raft.RaftReplicaGrain", "g1/n1", "MatchIndex"), ("Sharding.ShardControllerGrain", "ctl", "64 shards"),
            ("MapReduce.JobCoordinatorGrain", "jobs", "Trackers"), ("MapReduce.TaskTrackerGrain", "n1", "Slots"),
        ])
        {
            string state = await Read($"/dashboard/GrainState?grainType=Quorleans.Grains.{type}&grainId={key}");
            Assert.Contains(member, state, StringComparison.Ordinal);
        }

        using Stream log = await web.GetStreamAsync(new Uri("/dashboard/Trace", UriKind.Relative));
        await cluster.StopAsync("n1");
    }

    [Fact, Slow]
    public async Task LogStream_OfTheLocalServer_ShowsTheNodesLog_AndEndsWithTheStop()
    {
        using TestDirectory data = TestDirectory.OnDisk();
        await using SiloProcess silo = await SiloProcess.StartAsync(new SiloSetup(data.Path) { Dashboard = true });
        using HttpClient web = new(new SocketsHttpHandler { UseProxy = false });
        using HttpResponseMessage log =
            await web.GetAsync(new Uri(silo.Setup.Http, "/dashboard/Trace"), HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal(["nosniff"], log.Headers.GetValues("X-Content-Type-Options"));
        using StreamReader lines = new(await log.Content.ReadAsStreamAsync());
        await ClientProcess.RunAsync(silo.Setup, "node", "stop", "n3", "--abrupt");
        await Eventually.Holds("the stream names the stopped node", async () =>
            (await lines.ReadLineAsync().WaitAsync(Eventually.Timeout))!.Contains("n3", StringComparison.Ordinal));

        await silo.StopAsync();
        // This throws if the server has cut the connection instead of ending the response.
        await lines.ReadToEndAsync();
        Assert.Contains($"status     {silo.Setup.Http}", silo.Output, StringComparison.Ordinal);
    }

    [Fact, Slow]
    public async Task Dashboard_CountsRaftsCallsOnTheReplicaGrains_InADefaultClusterOfThreeProcesses()
    {
        const int Writes = 500;
        using TestDirectory data = TestDirectory.OnDisk();
        await using ClusterProcesses cluster = new(data.Path) { Dashboard = true };
        await cluster.StartAsync("n1", "n2", "n3");
        await using TestClient client = await TestClient.ConnectAsync(cluster);
        // One of the three nodes leads at least two of the four groups, so it sends batches.
        await client.Shards.JoinAsync([new JoiningGroup(2, [.. cluster.Nodes]), new JoiningGroup(3, [.. cluster.Nodes])]);
        using HttpClient web = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = cluster.Http("n1") };

        // The dashboard counts only while somebody looks at it, and only the last 100 periods.
        await Eventually.Holds("the dashboard counts heartbeats", async () => await CountAppendsAsync(typeof(RaftReplicaGrain)) > 0,
            Expected.FailedRequest);
        long before = await CountAppendsAsync(typeof(RaftReplicaGrain));
        await Eventually.Holds("the dashboard has counted a call for each write", async () =>
        {
            for (int i = 0; i < Writes; i++) await client.Clerk.PutAsync(FormattableString.Invariant($"key{i}"), "value");
            return await CountAppendsAsync(typeof(RaftReplicaGrain)) >= before + Writes;
        }, Expected.FailedRequest, Expected.NoResponse);
        Assert.Equal(0, await CountAppendsAsync(typeof(NodeGrain)));

        async Task<long> CountAppendsAsync(Type grain)
        {
            Uri path = new($"/dashboard/GrainStats/{grain.FullName}", UriKind.Relative);
            using JsonDocument methods = JsonDocument.Parse(await web.GetStringAsync(path));
            return methods.RootElement.EnumerateObject()
                .Where(static method => method.Name.EndsWith(".AppendEntries", StringComparison.Ordinal))
                .SelectMany(static method => method.Value.EnumerateObject())
                .Sum(static period => period.Value.GetProperty("count").GetInt64());
        }
    }

    [Fact]
    public async Task LazyRoutes_AreMappedOnce_AndOnlyForTheirPath()
    {
        await using WebApplication host = WebApplication.CreateSlimBuilder().Build();
        ApplicationBuilder app = new(host.Services);
        int mapped = 0;
        app.UseLazyRoutes("/late", routes =>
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
