using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing.Matching;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting.Shedding;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests.Shedding;

/// <summary>The doors of <c>UseQuorleansLoadShedding</c>, with a real server, silo and client.</summary>
[Slow]
public sealed class LoadSheddingTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Peak_RefusesNewWorkWithoutAnEffect_AndLetsTheRestPass()
    {
        await using SheddingSilo silo = new();
        await silo.StartAsync();
        using IHost client = await StartClientAsync(silo);
        IGrainFactory remote = client.Services.GetRequiredService<IGrainFactory>();
        Task<string> admitted = silo.Http.GetStringAsync(new Uri("/pause", UriKind.Relative), Token);
        await Eventually.Holds("the request is admitted", () => silo.Probe.Activated.ContainsKey("paused"));
        string connection = await ConnectToHubAsync(silo);

        ConcurrentDictionary<string, bool> counted = [];
        using MeterListener listener = ListenToRefusals(counted);
        await silo.BeginPeakAsync(new LoadSample(0, IsHeapFull: true));

        // The door still admits a few calls, so each kind is tried until one is refused.
        string request = await FirstRefusedAsync("request", key => IsRequestRefusedAsync(silo, HttpMethod.Get, $"/visit/{key}"));
        string call = await FirstRefusedAsync("call", key => IsCallRefusedAsync(silo.Grain(key)));
        string clientCall = await FirstRefusedAsync("client", key => IsCallRefusedAsync(remote.GetGrain<IDoorGrain>(key)));
        await FirstRefusedAsync("hub", _ => IsRequestRefusedAsync(silo, HttpMethod.Post, "/hub/negotiate?negotiateVersion=1"));
        Assert.DoesNotContain(silo.Probe.Activated.Keys, key => key == request || key == call);

        Assert.Equal(["call memory", "client memory", "http memory"], counted.Keys.Order(StringComparer.Ordinal));
        ClusterAlarm alarm = Assert.Single((await ApplicationObserver.AssessAsync(silo.Services)).Alarms, static one => one.IsSerious);
        Assert.Equal("overloaded", alarm.Kind);
        Assert.EndsWith("short of memory.", alarm.Text, StringComparison.Ordinal);

        silo.Resume.SetResult();
        Assert.Equal("3", await admitted);
        for (int i = 0; i < 5; i++)
        {
            foreach (string path in (string[])["/readyz", "/quorleans/status.json", "/quorleans/browser", "/exempt/e"])
                Assert.False(await IsRequestRefusedAsync(silo, HttpMethod.Get, path), path);
            Assert.False(await IsRequestRefusedAsync(silo, HttpMethod.Post, connection));
            await silo.Services.GetRequiredService<IClerk>().PutAsync("key", "value", Token);
            await remote.GetGrain<IManagementGrain>(0).GetHosts();
            await silo.Grain("knocked").Knock();
        }

        await silo.EndPeakAsync();
        foreach (string key in (string[])[request, call, clientCall]) Assert.Equal(1, await silo.Grain(key).Visit());
        Assert.Equal(6, await silo.Grain("knocked").Visit());
    }

    [Fact]
    public async Task LongPolls_AreAllAdmitted_AndRefuseNobody()
    {
        await using SheddingSilo silo = new();
        await silo.StartAsync();
        silo.Probe.Sample = default(LoadSample);
        Task[] polls =
        [
            .. Enumerable.Range(0, 3000).Select(_ => silo.Grain("hot").Poll(CancellationToken.None)),
            .. Enumerable.Range(0, 300).Select(_ => silo.Http.GetStringAsync(new Uri("/poll", UriKind.Relative), Token)),
        ];
        await Eventually.Holds("all polls have arrived", () => silo.Probe.Polls == polls.Length);

        Assert.False(await IsRequestRefusedAsync(silo, HttpMethod.Get, "/visit/other"));
        Assert.Equal(2, await silo.Grain("other").Visit());
        silo.Probe.Gate.SetResult();
        await Task.WhenAll(polls);
    }

    [Fact]
    public async Task BurstOfAJob_Succeeds_WithTheRealSensor()
    {
        await using SheddingSilo silo = new();
        await silo.StartAsync();

        int[] visits = await Task.WhenAll(Enumerable.Range(0, 3000).Select(i => silo.Grain($"job{i}").Visit()));

        Assert.All(visits, static count => Assert.Equal(1, count));
        Assert.Equal(0, silo.Shedder.Waiting);
    }

    [Fact]
    public async Task CancelledCall_LeavesTheQueue()
    {
        await using SheddingSilo silo = new();
        await silo.StartAsync();
        silo.Probe.Sample = new LoadSample(PoolWaitMs: 1000);
        using CancellationTokenSource cancellation = new();
        Task[] calls = [.. Enumerable.Range(0, 3000).Select(_ => silo.Grain("hot").Poll(cancellation.Token))];
        Assert.NotEqual(0, silo.Shedder.Waiting);

        await cancellation.CancelAsync();

        Assert.Equal(0, silo.Shedder.Waiting);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => calls[^1]);
    }

    [Fact]
    public async Task Request_WhoseOwnTimeoutEndsItsWait_IsRefused()
    {
        await using SheddingSilo silo = new();
        await silo.StartAsync();
        await silo.BeginPeakAsync(new LoadSample(PoolWaitMs: 1000));

        string refused = await FirstRefusedAsync("hasty", key => IsRequestRefusedAsync(silo, HttpMethod.Get, $"/hasty/{key}"));

        Assert.DoesNotContain(refused, silo.Probe.Activated.Keys);
    }

    // A dynamic route, or a fallback to a page, leads to such an endpoint.
    [Fact]
    public async Task EndpointWithoutARoute_MeetsTheDoor()
    {
        await using SheddingSilo silo = new();
        await silo.StartAsync();
        bool isAdmitted = false;
        Endpoint page = new(RenderAsync, metadata: null, "page");
        CandidateSet candidates = new([page], [[]], [0]);
        DefaultHttpContext http = new();

        await new HttpDoor(silo.Shedder).ApplyAsync(http, candidates);
        await candidates[0].Endpoint.RequestDelegate!(http);

        Assert.True(isAdmitted);

        Task RenderAsync(HttpContext request)
        {
            isAdmitted = Admission.CoversCaller;
            return Task.CompletedTask;
        }
    }

    [Fact]
    public async Task EachSilo_HasItsOwnProbe_WhichTheOthersAsk()
    {
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(static _ => { }, static silo => silo.UseQuorleansLoadShedding());
        IGrainFactory grains = silos.ServicesOf(0).GetRequiredService<IGrainFactory>();
        IManagementGrain management = grains.GetGrain<IManagementGrain>(0);
        IClusterManifestProvider manifests = silos.ServicesOf(0).GetRequiredService<IClusterManifestProvider>();
        ILoadSensor sensor = silos.ServicesOf(0).GetRequiredService<ILoadSensor>();
        foreach (int other in (int[])[1, 2])
        {
            // Orleans ignores the hint until it knows the other silo's classes.
            SiloAddress address = silos.ServicesOf(other).GetRequiredService<ILocalSiloDetails>().SiloAddress;
            await Eventually.Holds("the classes are known", () => manifests.Current.Silos.ContainsKey(address));
        }

        foreach (int other in (int[])[1, 2])
        {
            SiloAddress address = silos.ServicesOf(other).GetRequiredService<ILocalSiloDetails>().SiloAddress;
            await silos.HoldsAsync("the probe is on its silo", async () =>
            {
                sensor.Read(calls: 1000, lateMs: 0);
                return address.Equals(await management.GetActivationAddress(grains.GetGrain<IPoolProbeGrain>(address.ToParsableString())));
            });
        }
    }

    private static MeterListener ListenToRefusals(ConcurrentDictionary<string, bool> counted)
    {
        MeterListener listener = new();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument.Name == "quorleans.shedding.refused") self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, _, tags, _) => counted[$"{tags[0].Value} {tags[1].Value}"] = true);
        listener.Start();
        return listener;
    }

    private static async Task<IHost> StartClientAsync(SheddingSilo silo)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleansClient(client => client.UseStaticClustering(new IPEndPoint(IPAddress.Loopback, silo.GatewayPort)));
        IHost host = builder.Build();
        await host.StartAsync(Token);
        return host;
    }

    /// <summary>Opens a SignalR connection with long polling, and returns its path.</summary>
    private static async Task<string> ConnectToHubAsync(SheddingSilo silo)
    {
        using HttpResponseMessage response =
            await silo.Http.PostAsync(new Uri("/hub/negotiate?negotiateVersion=1", UriKind.Relative), content: null, Token);
        using JsonDocument answer = JsonDocument.Parse(await response.Content.ReadAsStringAsync(Token));
        string path = $"/hub?id={answer.RootElement.GetProperty("connectionToken").GetString()}";
        await silo.Http.GetStringAsync(new Uri(path, UriKind.Relative), Token);
        using StringContent handshake = new("{\"protocol\":\"json\",\"version\":1}\u001e");
        (await silo.Http.PostAsync(new Uri(path, UriKind.Relative), handshake, Token)).Dispose();
        return path;
    }

    private static async Task<string> FirstRefusedAsync(string prefix, Func<string, Task<bool>> isRefused)
    {
        int attempt = 0;
        await Eventually.Holds($"a {prefix} is refused", () => isRefused($"{prefix}{++attempt}"));
        return $"{prefix}{attempt}";
    }

    private static async Task<bool> IsRequestRefusedAsync(SheddingSilo silo, HttpMethod method, string path)
    {
        using HttpRequestMessage request = new(method, path);
        using HttpResponseMessage response = await silo.Http.SendAsync(request, Token);
        if (response.StatusCode == HttpStatusCode.OK) return false;
        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
        Assert.InRange(response.Headers.RetryAfter!.Delta!.Value.TotalSeconds, 1, 3);
        return true;
    }

    private static async Task<bool> IsCallRefusedAsync(IDoorGrain grain)
    {
        if (await Record.ExceptionAsync(grain.Visit) is not { } error) return false;
        Assert.Contains(
            "IDoorGrain.Visit was refused, because the cluster is short of memory. Nothing was executed.",
            Assert.IsType<GatewayTooBusyException>(error).Message, StringComparison.Ordinal);
        return true;
    }
}
