using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Runtime.Placement;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Silos with <see cref="QuorleansOptions.StopWait"/>. It is longer than a test, so only a grant ends a wait.</summary>
[Slow]
public sealed class GrantedStopTests
{
    private readonly string _secret = ClusterSecret.Create();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task OfTwoThatStopTogether_OneServesUntilTheOtherIsBack_AndAllStopAtOnce(bool hasAutopilot)
    {
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(Configure);
        await silos.ClerkOf(0).PutAsync("log", "a");

        Task[] stops = [Terminate(silos, 1), Terminate(silos, 2)];
        int first = Array.IndexOf(stops, await Task.WhenAny(stops).WaitAsync(Eventually.Timeout));
        await Eventually.Holds("the alarm names the waiting node", async () =>
            (await ApplicationObserver.AssessAsync(silos.ServicesOf(0))).Alarms.Any(static alarm => alarm.Kind == "stop-waiting"));
        await silos.ClerkOf(0).AppendAsync("log", "b");
        Assert.False(stops[1 - first].IsCompleted);

        await silos.StartAsync(1 + first, Configure);
        await Task.WhenAll(stops).WaitAsync(Eventually.Timeout);
        Assert.Equal("ab", await silos.ClerkOf(0).GetStringAsync("log"));
        Assert.DoesNotContain(silos.Log, static line => line.Contains("without a grant", StringComparison.Ordinal));
        await Task.WhenAll(Terminate(silos, 0), Terminate(silos, 1 + first)).WaitAsync(Eventually.Timeout);

        void Configure(QuorleansOptions options) =>
            (options.Secret, options.StopWait, options.Autopilot.Enabled) = (_secret, TimeSpan.FromMinutes(10), hasAutopilot);
    }

    [Theory]
    [InlineData(ClusterFormats.Newest)]
    [InlineData(7)]
    public async Task NeededNode_StopsWhenItsTimeIsOver_AndRecordsNoRequestBeforeVersion8(int version)
    {
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(options =>
        {
            options.StopWait = TimeSpan.FromSeconds(options.Node == "n2" ? 4 : 0);
            options.ConfigureNode = node => node with { HighestVersion = version };
        });
        await silos.ClerkOf(0).PutAsync("a", "1");
        await silos.StopAsync(2);
        RecordStore records = silos.ServicesOf(1).GetRequiredService<RecordStore>();

        await Terminate(silos, 1).WaitAsync(Eventually.Timeout);

        await silos.LogsAsync("Warning: Node n2 stops without a grant");
        await silos.LogsAsync(StopGate.Remedy);
        if (version == 7) Assert.Empty(records.Known.Marks);
    }

    [Fact]
    public async Task CallOfAGrain_WhoseSiloAlreadyRejectsCalls_GoesToAnotherSilo()
    {
        await using ApplicationSilos silos = new(3);
        HeldStop held = new();
        await Task.WhenAll(Enumerable.Range(0, 3).Select(number => silos.StartAsync(
            number, static options => options.StopWait = TimeSpan.FromMinutes(10),
            silo => _ = number == 2 ? silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(held) : null)));
        try
        {
            SiloAddress leaving = silos.ServicesOf(2).GetRequiredService<ILocalSiloDetails>().SiloAddress;
            IGrainFactory factory = silos.ServicesOf(0).GetRequiredService<IGrainFactory>();
            IWhereGrain[] grains = [.. Enumerable.Range(0, 50).Select(key => factory.GetGrain<IWhereGrain>(key))];
            RequestContext.Set(IPlacementDirector.PlacementHintKey, leaving);
            IGrainFactory there = silos.ServicesOf(2).GetRequiredService<IGrainFactory>();
            await Task.WhenAll(grains.Select(grain => there.GetGrain<IWhereGrain>(grain.GetGrainId()).GetSilo()));
            RequestContext.Clear();
            Assert.Contains(leaving, await CallAllAsync());

            Task stop = Terminate(silos, 2);
            await held.Reached.Task.WaitAsync(Eventually.Timeout);
            await Eventually.Holds("the caller has forgotten the addresses", () => Task.FromResult(
                LeavingSiloSweep.FindCache(silos.ServicesOf(0))!.KeyValues.All(one => !leaving.Equals(one.ActivationAddress.SiloAddress))));

            Assert.DoesNotContain(leaving, await CallAllAsync());
            held.Released.SetResult();
            await stop.WaitAsync(Eventually.Timeout);
            await Task.WhenAll(Terminate(silos, 0), Terminate(silos, 1)).WaitAsync(Eventually.Timeout);

            Task<SiloAddress[]> CallAllAsync() => Task.WhenAll(grains.Select(static grain => grain.GetSilo()));
        }
        finally
        {
            held.Released.TrySetResult();
        }
    }

    [Fact]
    public async Task OpenRequest_GetsOnlyTheShutdownTimeout_AndLeavesTheRestToTheSilo()
    {
        using TestDirectory folder = TestDirectory.OnDisk();
        int port = Ports.FindRun(3);
        WebApplicationBuilder builder = WebSilo.CreateBuilder(Environments.Production, folder.Path);
        builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.FromSeconds(1));
        builder.UseOrleans(silo => silo.ConfigureEndpoints(IPAddress.Loopback, port, port + 1)
            .UseQuorleans(options => (options.Port, options.StopWait) = (port + 2, TimeSpan.FromMinutes(10))));
        await using WebApplication app = builder.Build();
        app.MapGet("/", static async (HttpContext http) =>
        {
            await http.Response.Body.FlushAsync();
            await Task.Delay(Timeout.Infinite, http.RequestAborted);
        });
        await app.StartAsync();
        using HttpClient client = new();
        using HttpResponseMessage open = await client.GetAsync(new Uri(app.Urls.Single()), HttpCompletionOption.ResponseHeadersRead);

        await app.StopAsync().WaitAsync(Eventually.Timeout);
    }

    [Fact]
    public async Task Service_ThatIgnoresTheStop_GetsOnlyTheShutdownTimeout()
    {
        await using ApplicationSilos silos = new(1);
        await silos.StartAsync(0, static options => options.StopWait = TimeSpan.FromMinutes(10), static silo => silo.Services
            .AddHostedService<EndlessService>().Configure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.FromSeconds(1)));

        await silos.StopAsync(0).WaitAsync(Eventually.Timeout);
    }

    // As SIGTERM does.
    private static Task Terminate(ApplicationSilos silos, int silo)
    {
        silos.ServicesOf(silo).GetRequiredService<IHostApplicationLifetime>().StopApplication();
        return silos.StopAsync(silo);
    }

    private sealed class EndlessService : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.Delay(Timeout.Infinite, CancellationToken.None);
    }

    // Holds a stop after the silo has begun to reject calls, and before it is dead.
    private sealed class HeldStop : ILifecycleParticipant<ISiloLifecycle>
    {
        public TaskCompletionSource Reached { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Participate(ISiloLifecycle lifecycle) =>
            lifecycle.Subscribe(nameof(HeldStop), ServiceLifecycleStage.RuntimeServices - 1, static _ => Task.CompletedTask, _ =>
            {
                Reached.SetResult();
                return Released.Task;
            });
    }
}

public interface IWhereGrain : IGrainWithIntegerKey
{
    Task<SiloAddress> GetSilo();
}

public sealed class WhereGrain(ILocalSiloDetails silo) : Grain, IWhereGrain
{
    public Task<SiloAddress> GetSilo() => Task.FromResult(silo.SiloAddress);
}
