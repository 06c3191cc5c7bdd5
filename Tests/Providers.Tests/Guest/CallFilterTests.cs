using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Orleans.Streams;
using Orleans.TestingHost;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.Providers.Tests.Indexes;
using Quorleans.Testing;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Guest;

[Slow]
public sealed class CallFilterTests
{
    private const string Remedy = "if (context.IsQuorleansCall()) return context.Invoke()";

    [Fact]
    public async Task LoginFilter_ThatRefusesTheStore_FailsTheHealthCheck_ButTheStoreGetsThreeCopies()
    {
        await using InProcessTestCluster cluster = await TestSilos.StartAsync(1, static silo =>
            silo.AddOutgoingGrainCallFilter(Login).UseQuorleans().AddIncomingGrainCallFilter(Login)
                .Services.AddHealthChecks().AddQuorleans());
        // The autopilot gives added silos their copies, by grain calls.
        await cluster.StartSilosAsync(2);
        TestStore store = cluster.GetStore();
        IServiceProvider other = cluster.Silos[1].ServiceProvider;
        IClerk clerk = other.GetRequiredService<IClerk>();
        await clerk.PutAsync("k", "a");
        await Eventually.Holds("each group has three voters", async () => (await ApplicationObserver.AssessAsync(other)).Groups
            is { Count: >= 3 } groups && groups.All(static group => !group.IsChanging && group.WorkingVoters.Count() == 3));
        HealthReportEntry health = await CheckAsync(other);
        Assert.Equal(HealthStatus.Unhealthy, health.Status);
        Assert.Contains(Remedy, health.Description, StringComparison.Ordinal);

        await store.CrashAsync(cluster.Silos[0]);
        await clerk.AppendAsync("k", "b");
        Assert.Equal("ab", await clerk.GetStringAsync("k"));
    }

    [Fact]
    public async Task OnlyRefusalsOfASilosCallsToTheStore_AreReported_ForAMinute()
    {
        FakeTimeProvider time = new();
        await using InProcessTestCluster cluster = await TestSilos.StartAsync(1, Configure, static _ => { });
        IServiceProvider silo = cluster.Silos[0].ServiceProvider;
        (IGrainFactory grains, FilterGuard guard) = (silo.GetRequiredService<IGrainFactory>(), silo.GetRequiredService<FilterGuard>());
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => grains.GetGrain<IVisitGrain>("k").Count());
        INodeGrain ofClient = cluster.Client.GetGrain<INodeGrain>("n1");
        await ofClient.GetDetails();
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => CallAsync("throw", ofClient.GetDetails));
        await Assert.ThrowsAsync<TimeoutException>(() => CallAsync("fail later", grains.GetGrain<INodeGrain>("n1").GetDetails));
        await Eventually.Holds("the silo is ready", async () => (await CheckAsync(silo)).Status == HealthStatus.Healthy);

        Assert.NotNull(await CallAsync("respond", grains.GetGrain<INodeGrain>("n1").GetDetails));
        Assert.Contains("INodeGrain.GetDetails", guard.Problem, StringComparison.Ordinal);
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => CallAsync("throw", grains.GetGrain<IDirectoryGrain>(0).Describe));
        Assert.Contains("IDirectoryGrain.Describe (UnauthorizedAccessException)", guard.Problem, StringComparison.Ordinal);
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.Null(guard.Problem);

        void Configure(ISiloBuilder builder) => builder.UseQuorleans().AddIncomingGrainCallFilter(FilterAsync).Services
            .AddSingleton(services => new FilterGuard(services, NullLogger<FilterGuard>.Instance) { Time = time })
            .AddHealthChecks().AddQuorleans();

        static async Task<T> CallAsync<T>(string treatment, Func<Task<T>> call)
        {
            RequestContext.Set("treatment", treatment);
            return await call();
        }

        static async Task FilterAsync(IIncomingGrainCallContext call)
        {
            object? treatment = RequestContext.Get("treatment");
            RequestContext.Remove("treatment");
            if (treatment is "respond" && call.IsQuorleansCall()) call.Result = null;
            else await (call.IsQuorleansCall() && treatment is not "throw" ? call.Invoke() : Login(call));
            if (treatment is "fail later" && call.IsQuorleansCall()) throw new TimeoutException();
        }
    }

    [Fact]
    public async Task FilterOfTheManual_LetsStreamsDeliver()
    {
        await using InProcessTestCluster cluster = await TestSilos.StartAsync(
            1,
            static silo => silo.UseQuorleans().AddQuorleansStreams("events")
                .AddIncomingGrainCallFilter(static call => call.IsQuorleansCall() ? call.Invoke() : Login(call)),
            static client => client.AddQuorleansStreams("events"));
        IAsyncStream<int> stream = cluster.Client.GetStreamProvider("events").GetStream<int>("filtered", "k");
        TaskCompletionSource<int> received = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await stream.SubscribeAsync((number, _) => Task.FromResult(received.TrySetResult(number)));
        await stream.OnNextAsync(20);
        Assert.Equal(20, await received.Task.WaitAsync(Eventually.Timeout));
    }

    // The InterfaceName of a timer's tick has no namespace.
    private static Task Login(IGrainCallContext call) =>
        call.Request.GetInterfaceType().FullName!.StartsWith("Orleans.", StringComparison.Ordinal)
            ? call.Invoke()
            : throw new UnauthorizedAccessException("Log in first.");

    private static async Task<HealthReportEntry> CheckAsync(IServiceProvider silo) =>
        (await silo.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["quorleans"];
}
