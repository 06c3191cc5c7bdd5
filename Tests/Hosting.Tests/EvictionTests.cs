using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Runtime.Services;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers;
using Quorleans.Providers.Streams.Appending;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Silos that go on running after they were declared dead, as a disconnected one does until it reads the table.</summary>
[Slow]
public sealed class EvictionTests
{
    private static readonly string[] Keys = [.. Enumerable.Range(0, 200).Select(static i => FormattableString.Invariant($"key{i}"))];

    [Fact]
    public async Task EvictedSilo_WritesNothing_OnceItsDeathIsDeclared()
    {
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(static _ => { }, Survive);
        IServiceProvider victim = silos.ServicesOf(2);
        IGrainStorage storage = victim.GetRequiredService<IGrainStorage>();
        GrainId grain = GrainId.Create("cart", "ann");
        GrainState<List<int>> state = new([1]);
        await storage.WriteStateAsync("items", grain, state);

        await EvictAsync(silos.ServicesOf(0), victim);
        await AssertFencedAsync(silos.ClerkOf(2), silos.ClerkOf(0));
        QuorleansStorageException refusal =
            await Assert.ThrowsAsync<QuorleansStorageException>(() => storage.WriteStateAsync("items", grain, state));
        Assert.Equal((ClerkError.Evicted, OperationOutcome.DidNotHappen), (refusal.Error, refusal.Outcome));
    }

    [Fact]
    public async Task EvictedSilo_GetsNoLivingOneToWriteItsEventsOrReminders()
    {
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(static _ => { }, Survive);
        (IServiceProvider witness, IServiceProvider victim) = (silos.ServicesOf(0), silos.ServicesOf(2));
        IQueueAppenderGrain appender = victim.GetRequiredService<IGrainFactory>().GetGrain<IQueueAppenderGrain>("n1");
        IReminderService reminders = new Reminders(victim).At(witness.GetRequiredService<ILocalSiloDetails>().SiloAddress);
        Func<Task>[] writes =
        [
            () => appender.Append("events", "", []),
            () => reminders.RegisterOrUpdateReminder(GrainId.Create("cart", "ann"), "care", TimeSpan.FromDays(1), TimeSpan.FromDays(1)),
        ];

        // The silos have started together, and learn of each other by gossip. A stream's producer would write to the store meanwhile.
        await silos.HoldsAsync("n3 knows the silo of n1", () => Task.FromResult(victim.GetRequiredService<NodeHost>().IsUp("n1")));
        foreach (Func<Task> write in writes) await write();

        await EvictAsync(witness, victim);
        foreach (Func<Task> write in writes)
            Assert.Equal(ClerkError.Evicted, (await Assert.ThrowsAsync<QuorleansStorageException>(write)).Error);
    }

    [Fact]
    public async Task SiloWithASeparateStore_IsFenced_AfterAnEviction_ButNotAfterAGracefulStop()
    {
        await using ApplicationSilos store = new(1);
        await store.StartAllAsync(static _ => { });
        using IHost witness = await StartGuestAsync(store), victim = await StartGuestAsync(store), leaver = await StartGuestAsync(store);
        await leaver.StopAsync();
        await EvictAsync(witness.Services, victim.Services);
        await AssertFencedAsync(victim.Services.GetRequiredService<IClerk>(), witness.Services.GetRequiredService<IClerk>());
        await leaver.Services.GetRequiredService<IClerk>().PutAsync("farewell", "v");
        await Task.WhenAll(victim.StopAsync(), witness.StopAsync());
    }

    [Fact]
    public async Task Eviction_BeforeClusterVersion6_StopsNobody_AndIsFencedAfterTheUpgrade()
    {
        await using ApplicationSilos store = new(1);
        await store.StartAllAsync(static options => options.ConfigureNode = static node => node with { HighestVersion = 5 });
        using IHost witness = await StartGuestAsync(store), victim = await StartGuestAsync(store);
        IClerk evicted = victim.Services.GetRequiredService<IClerk>();
        await EvictAsync(witness.Services, victim.Services);
        await Task.WhenAll(Keys.Select(key => witness.Services.GetRequiredService<IClerk>().PutAsync(key, "v")));
        await evicted.PutAsync("unfenced", "v");

        await store.StartAllAsync(static options => options.ConfigureNode = static node => node with { VersionSettle = TimeSpan.Zero });
        await Eventually.Holds("the silo is fenced", async () =>
            await Record.ExceptionAsync(() => evicted.PutAsync("unfenced", "v")) is ClerkException { Error: ClerkError.Evicted });
        await Task.WhenAll(victim.StopAsync(), witness.StopAsync());
    }

    private static void Survive(ISiloBuilder silo) => silo.Services.AddSingleton<IFatalErrorHandler, Survivor>();

    private static async Task<IHost> StartGuestAsync(ApplicationSilos store)
    {
        int port = Ports.FindRun(2);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.Configure<ClerkOptions>(static clerk => clerk.OperationTimeout = Eventually.Timeout);
        builder.UseOrleans(silo => Survive(silo.ConfigureEndpoints(IPAddress.Loopback, port, port + 1).UseQuorleans(options =>
        {
            options.Connect(FormattableString.Invariant($"127.0.0.1:{store.PortsOf(0)[1]}"));
            options.Connection!.ClusterId = ClusterOptions.DefaultClusterId;
            options.Connection.ServiceId = ClusterOptions.DefaultServiceId;
        })));
        IHost host = builder.Build();
        await host.StartAsync().WaitAsync(Eventually.Timeout);
        return host;
    }

    // As Orleans does it.
    private static async Task EvictAsync(IServiceProvider witness, IServiceProvider victim)
    {
        IMembershipTable table = witness.GetRequiredService<IMembershipTable>();
        await Eventually.Holds("the silo is declared dead", async () =>
        {
            MembershipTableData rows = await table.ReadAllAsync(default);
            (MembershipEntry row, string etag) = rows.TryGet(victim.GetRequiredService<ILocalSiloDetails>().SiloAddress)!;
            row.Status = SiloStatus.Dead;
            row.AddSuspector(witness.GetRequiredService<ILocalSiloDetails>().SiloAddress, row.IAmAliveTime);
            return await table.UpdateRowAsync(row, etag, rows.Version.Next(), default);
        });
    }

    private static async Task AssertFencedAsync(IClerk evicted, IClerk living)
    {
        // On a busy machine, the table may have stopped waiting for the fences. The living silo's operations still do.
        await Task.WhenAll(Keys.Select(key => living.GetAsync(key)));
        Txn overShards = Txn.Of(Do.Put("a", "1"), Do.Put("b", "1"));
        Task[] writes = [.. Keys.Select(key => evicted.PutAsync(key, "late")), evicted.TransactAsync(overShards)];
        foreach (Task write in writes)
        {
            ClerkException refusal = await Assert.ThrowsAsync<ClerkException>(() => write);
            Assert.Equal((ClerkError.Evicted, OperationOutcome.DidNotHappen), (refusal.Error, refusal.Outcome));
        }

        Assert.Empty((await living.ScanAsync(new ScanRequest())).Items);
        await living.PutAsync(Keys[0], "v");
        Assert.Equal("v", await evicted.GetStringAsync(Keys[0]));
    }

    private sealed class Reminders(IServiceProvider services) : GrainServiceClient<IReminderService>(services)
    {
        public IReminderService At(SiloAddress silo) => GetGrainService(silo);
    }

    private sealed class Survivor : IFatalErrorHandler
    {
        public bool IsUnexpected(Exception exception) => true;

        public void OnFatalException(object? sender, string? context, Exception? exception)
        {
        }
    }
}
