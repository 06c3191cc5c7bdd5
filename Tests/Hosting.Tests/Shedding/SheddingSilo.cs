using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Orleans.Concurrency;
using Quorleans.Hosting.Shedding;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests.Shedding;

public interface IDoorGrain : IGrainWithStringKey
{
    /// <summary>Counts the call in the grain's state.</summary>
    Task<int> Visit();

    /// <summary>Visits another grain, from the grain's own scheduler and from the thread pool.</summary>
    Task<int> VisitTwice(string other);

    /// <summary>Ends when the test opens the gate.</summary>
    [AlwaysInterleave]
    Task Poll(CancellationToken cancellationToken);

    [OneWay]
    Task Knock();
}

/// <summary>The test's view into the silo, and its hand on the limiter's sensor.</summary>
internal sealed class DoorProbe(IServiceProvider silo) : ILoadSensor
{
    private readonly LoadSensor _real = new(silo);
    private int _polls;

    /// <summary>Replaces the measurements; null for the real ones. A real shortage would slow the other tests of this process.</summary>
    public LoadSample? Sample { get; set; }

    public TaskCompletionSource Gate { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ConcurrentDictionary<string, bool> Activated { get; } = [];

    public int Polls => _polls;

    public LoadSample Read(int calls, long lateMs) => Sample ?? _real.Read(calls, lateMs);

    public Task PollAsync()
    {
        Interlocked.Increment(ref _polls);
        return Gate.Task;
    }
}

internal sealed class DoorGrain([PersistentState("visits")] IPersistentState<int> visits, DoorProbe probe) : Grain, IDoorGrain
{
    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        probe.Activated[this.GetPrimaryKeyString()] = true;
        return Task.CompletedTask;
    }

    public async Task<int> Visit()
    {
        visits.State++;
        await visits.WriteStateAsync();
        return visits.State;
    }

    public async Task<int> VisitTwice(string other)
    {
        IDoorGrain grain = GrainFactory.GetGrain<IDoorGrain>(other);
        await grain.Visit();
        return await Task.Run(grain.Visit);
    }

    public Task Poll(CancellationToken cancellationToken) => probe.PollAsync();

    public Task Knock() => Visit();
}

internal sealed class DoorHub : Hub;

/// <summary>A web application with one node and load shedding.</summary>
internal sealed class SheddingSilo : IAsyncDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly CancellationTokenSource _peak = new();
    private readonly int _port = Ports.FindRun(2);
    private Task _crowd = Task.CompletedTask;
    private WebApplication _app = null!;

    public HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false });

    public DoorProbe Probe => _app.Services.GetRequiredService<DoorProbe>();

    public LoadShedder Shedder => _app.Services.GetRequiredService<LoadShedder>();

    public IServiceProvider Services => _app.Services;

    public int GatewayPort => _port + 1;

    /// <summary>Lets the endpoint <c>/pause</c> make its calls.</summary>
    public TaskCompletionSource Resume { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public IDoorGrain Grain(string key) => Services.GetRequiredService<IGrainFactory>().GetGrain<IDoorGrain>(key);

    public async Task StartAsync(Action<WebApplicationBuilder>? configure = null)
    {
        WebApplicationBuilder builder = WebSilo.CreateBuilder(Environments.Development, _folder.Path);
        configure?.Invoke(builder);
        builder.UseOrleans(silo => silo.ConfigureEndpoints(IPAddress.Loopback, _port, GatewayPort).UseQuorleans()
            .UseQuorleansLoadShedding().UseQuorleansLoadShedding());
        builder.Services.AddSingleton<DoorProbe>().AddSingleton<ILoadSensor>(static silo => silo.GetRequiredService<DoorProbe>());
        builder.Services.AddRequestTimeouts().AddSignalR();
        builder.Services.AddHealthChecks().AddQuorleans()
            .AddAsyncCheck("own", async () => HealthCheckResult.Healthy($"{await Grain("health").Visit()}"));
        _app = builder.Build();
        _app.UseRequestTimeouts();
        _app.MapHealthChecks("/readyz");
        _app.MapQuorleans();
        _app.MapQuorleansBrowser();
        _app.MapHub<DoorHub>("/hub");
        _app.MapGet("/visit/{key}", (string key) => Grain(key).Visit());
        _app.MapGet("/exempt/{key}", (string key) => Grain(key).Visit()).DisableRateLimiting();
        _app.MapGet("/hasty/{key}", void (string key) => Probe.Activated[key] = true).WithRequestTimeout(TimeSpan.FromMilliseconds(20));
        _app.MapGet("/poll", () => Probe.PollAsync());
        _app.MapGet("/pause", async () =>
        {
            await Grain("paused").Visit();
            await Resume.Task;
            return await Grain("relay").VisitTwice("paused");
        });
        await _app.StartAsync();
        Http.BaseAddress = new Uri(_app.Urls.Single());
    }

    /// <summary>Reports a shortage, and keeps more long calls arriving than the door admits, until <see cref="EndPeakAsync"/>.</summary>
    public async Task BeginPeakAsync(LoadSample sample)
    {
        Probe.Sample = sample;
        TaskCompletionSource isFull = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _crowd = Task.Run(async () =>
        {
            using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(10));
            for (int count = 2 * SlotLimit.Initial; !_peak.IsCancellationRequested && await timer.WaitForNextTickAsync(); count = 4)
            {
                for (int i = 0; i < count; i++) Grain("crowd").Poll(_peak.Token).Ignore();
                isFull.TrySetResult();
            }
        });
        await isFull.Task;
    }

    public async Task EndPeakAsync()
    {
        await _peak.CancelAsync();
        await _crowd;
        Probe.Sample = default(LoadSample);
        Probe.Gate.TrySetResult();
    }

    public async ValueTask DisposeAsync()
    {
        Resume.TrySetResult();
        await EndPeakAsync();
        Http.Dispose();
        await _app.StopAsync();
        await _app.DisposeAsync();
        _peak.Dispose();
        _folder.Dispose();
    }
}
