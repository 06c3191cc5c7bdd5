using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Silos whose store sees a wrong clock. The application's chaos test sets the clocks of whole processes.</summary>
public sealed class WrongClockTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1), Minute = TimeSpan.FromMinutes(1);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact, Slow]
    public async Task Silo_ThatIsADayBehind_Joins_AndAllHostsUseTheTimeOfTheMajority()
    {
        await using ApplicationSilos silos = new(3);
        // A silo's generation and start time are by the real clock, so the others' membership has to be ahead.
        JumpingClock ahead = new(TimeProvider.System) { Error = Day };
        await silos.StartAllAsync(
            static _ => { }, silo => silo.Services.AddKeyedSingleton<TimeProvider>(TimeProviderNames.Membership, ahead));
        await silos.StartAsync(2, static _ => { }, static own => UseClock(own, new(TimeProvider.System) { Error = -Day }));
        await silos.LogsAsync("The clock of this machine differs from those of most nodes");
        await AgreesAsync(silos.ServicesOf(2));

        using IHost client = await silos.StartClientAsync(static _ => { });
        await AgreesAsync(client.Services);
        await client.StopAsync(Cancel);

        await using ServiceProvider connected = new ServiceCollection()
            .AddQuorleansClerk(FormattableString.Invariant($"127.0.0.1:{silos.PortsOf(0)[1]}"), static options =>
                (options.ClusterId, options.Clerk.OperationTimeout) = (ClusterOptions.DefaultClusterId, Eventually.Timeout))
            .BuildServiceProvider();
        Assert.Null(connected.GetClusterClock().GetAgreedNow());
        await connected.GetRequiredService<IClerk>().GetAsync("key", Cancel);
        await AgreesAsync(connected);

        static Task AgreesAsync(IServiceProvider host) => Eventually.Holds("the host has the agreed time", () =>
            host.GetClusterClock() is ClusterClock clock && (clock.GetAgreedNow() - DateTimeOffset.UtcNow)?.Duration() < Minute);
    }

    [Fact, Slow]
    public async Task Clock_ThatIsSetBack_StopsNoActivationAndNoReminder_AndRowsKeepCalendarTimes()
    {
        JumpingClock machine = new(TimeProvider.System) { Error = Day };
        await using ApplicationSilos silos = new(1);
        await silos.StartAllAsync(static _ => { }, silo => UseClock(silo, machine)
            .Configure<ReminderOptions>(static options =>
                options.MinimumReminderPeriod = options.RefreshReminderListPeriod = TickingGrain.Period));
        IServiceProvider services = silos.ServicesOf(0);
        IGrainFactory grains = services.GetRequiredService<IGrainFactory>();
        ITickingGrain earlier = grains.GetGrain<ITickingGrain>("earlier"), later = grains.GetGrain<ITickingGrain>("later");
        await earlier.StartAsync();
        await Eventually.Holds("the first ticks", async () => await earlier.CountAsync() > 0);

        machine.Error = TimeSpan.Zero;
        await silos.LogsAsync("The clocks of most nodes have jumped by -86400 s");
        await later.StartAsync();
        int before = await earlier.CountAsync();
        // Orleans reads the table again meanwhile, and stops each reminder whose start is far ahead.
        await Eventually.Holds("both tick", async () => await earlier.CountAsync() > before + 20 && await later.CountAsync() > 20);
        string[] areas = [TimeProviderNames.Membership, TimeProviderNames.SystemTimers, TimeProviderNames.ActivationManagement];
        foreach (string area in areas)
            Assert.True(services.GetRequiredKeyedService<TimeProvider>(area).GetUtcNow() > DateTimeOffset.UtcNow + (Day / 2), area);

        // The next process has no lead.
        await silos.StartAsync(0, static _ => { });
        ReminderEntry? row = await silos.ServicesOf(0).GetRequiredService<IReminderTable>().ReadRow(later.GetGrainId(), "tick");
        Assert.InRange(DateTime.UtcNow - row!.StartAt, -Minute, Day / 2);
    }

    [Fact]
    public async Task SilentMajority_IsLogged_WhenItLasts()
    {
        await using ApplicationSilos logger = new(1);
        FakeTimeProvider time = new();
        using ClusterClock clock = new(new NodeClocks(time) { Silent = { "n2", "n3" } }, time, logger);
        await clock.CompareAsync(TestContext.Current.CancellationToken);
        Assert.Empty(logger.Log);
        time.Advance(Minute);
        await clock.CompareAsync(TestContext.Current.CancellationToken);
        Assert.Contains("silent are n2, n3", Assert.Single(logger.Log), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("The clock of node n1 is 3600.0 s ahead of those of most nodes.", 3600L, 0L, 0L)]
    [InlineData("The clock of node n3 is 2.0 s behind those of most nodes.", 0L, 0L, -2L)]
    [InlineData("No majority of the nodes agrees on the time: the clock of node n2 is 60.0 s ahead of that of n1. "
        + "Expiry and retention may wait meanwhile.", 0L, 60L, null)]
    [InlineData(null, 0L, null, null)]
    public void Alarm_NamesTheWrongNode_AlsoOnThatNode(string? text, long first, long? second, long? third)
    {
        NodeOverview[] nodes = [Node("n1", first), Node("n2", second), Node("n3", third)];
        ClusterOverview overview = new() { Node = "n1", ClockMs = first * 1000, Shards = 64, Nodes = nodes };
        Assert.Equal(text, ClusterAlarm.Find(overview).SingleOrDefault(static alarm => alarm.Kind == "clock")?.Text);

        static NodeOverview Node(string name, long? seconds) =>
            new(name, "Running", null, null, seconds is { } time ? new NodeDetails { Node = name, ClockMs = time * 1000 } : null);
    }

    // The key is that of StoreClock.
    private static ISiloBuilder UseClock(ISiloBuilder silo, JumpingClock clock) =>
        silo.ConfigureServices(services => services.AddKeyedSingleton<TimeProvider>("Quorleans", clock));
}

public interface ITickingGrain : IGrainWithStringKey
{
    Task StartAsync();

    Task<int> CountAsync();
}

public sealed class TickingGrain : Grain, ITickingGrain, IRemindable
{
    internal static readonly TimeSpan Period = TimeSpan.FromMilliseconds(100);
    private int _ticks;

    public Task StartAsync() => this.RegisterOrUpdateReminder("tick", Period, Period);

    public Task<int> CountAsync() => Task.FromResult(_ticks);

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.FromResult(++_ticks);
}
