using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Processes of an application that freeze or lose power.</summary>
public sealed class FailureDetectionTests : IDisposable
{
    private const string Swept = "it does not answer after an outage of the cluster";
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public void Dispose() => _folder.Dispose();

    [SlowFact]
    public async Task FastDetection_IgnoresAShortPause_AndEvictsAFrozenSilo_BeforeItsCallsTimeOut()
    {
        await using GuestCluster cluster = new(_folder.Path) { Settings = ["FastFailureDetection=true"] };
        await cluster.StartAsync(0, 1, 2);
        await HasSilosAsync(cluster[0], "3");
        // Orleans places grains by the silos' load, and may put none on the silo that freezes.
        Assert.NotNull(await cluster[2].TryGetAsync("/counters/grain0/here"));
        Assert.DoesNotContain(false, await CountAsync(cluster[2], "before"));

        await cluster[2].Process.SignalAsync("STOP");
        await Task.Delay(TimeSpan.FromSeconds(2), TimeProvider.System, TestContext.Current.CancellationToken);
        await cluster[2].Process.SignalAsync("CONT");
        for (int copy = 0; copy < cluster.Count; copy++) Assert.DoesNotContain(false, await CountAsync(cluster[copy], $"paused{copy}"));
        Assert.Equal("3", await cluster[0].TryGetAsync("/silos"));

        // With Orleans' defaults, these calls time out while the frozen silo is still a member.
        await cluster[2].Process.SignalAsync("STOP");
        long frozen = Stopwatch.GetTimestamp();
        await CountAsync(cluster[0], "frozen");
        Assert.Equal("2", await cluster[0].TryGetAsync("/silos"));
        await Eventually.Holds("all calls succeed", async () => !(await CountAsync(cluster[1], "after")).Contains(false));
        TestContext.Current.TestOutputHelper?.WriteLine($"All calls succeeded {Stopwatch.GetElapsedTime(frozen)} after the freeze.");
        await cluster.KillAsync(2);
    }

    [SlowFact]
    public async Task Majority_DeclaresTheMissingSilosDead_AfterAPowerFailure()
    {
        await using GuestCluster cluster = new(_folder.Path);
        await cluster.StartAsync(0, 1, 2);
        await using (GuestProcess computing = await cluster.StartWithoutNodeAsync())
        {
            Assert.True(await computing.TryCountAsync("kept", "mark"));
            await Task.WhenAll(computing.Process.KillAsync(), cluster.KillAsync(0), cluster.KillAsync(1), cluster.KillAsync(2));
        }

        long started = Stopwatch.GetTimestamp();
        await cluster.StartAsync(1, 2);
        TestContext.Current.TestOutputHelper?.WriteLine($"The majority served {Stopwatch.GetElapsedTime(started)} after its start.");
        Assert.Contains("mark", await cluster[1].TryGetAsync("/counters/kept"), StringComparison.Ordinal);
        Assert.Contains(Swept, cluster[1].Process.Output + cluster[2].Process.Output, StringComparison.Ordinal);
        await HasSilosAsync(cluster[1], "2");
    }

    [SlowFact]
    public async Task Majority_ThatRestarts_LeavesAPausedSiloAlive()
    {
        string[] settings = ["Logging:LogLevel:Orleans.Runtime.MembershipService=Information"];
        await using GuestCluster cluster = new(_folder.Path) { Settings = settings };
        await cluster.StartAsync(0, 1, 2);
        await cluster[0].Process.SignalAsync("STOP");
        await Task.WhenAll(cluster.KillAsync(1), cluster.KillAsync(2));
        await Task.WhenAll(cluster.BeginAsync(1), cluster.BeginAsync(2));
        await Eventually.Holds("both have begun to join", () => Joins(cluster[1]) && Joins(cluster[2]));
        await cluster[0].Process.SignalAsync("CONT");
        for (int copy = 0; copy < cluster.Count; copy++) await cluster[copy].WaitReadyAsync();
        Assert.DoesNotContain(Swept, cluster[1].Process.Output + cluster[2].Process.Output, StringComparison.Ordinal);
        await HasSilosAsync(cluster[0], "3");

        static bool Joins(GuestProcess guest) => guest.Process.Output.Contains("About to send pings", StringComparison.Ordinal);
    }

    [Fact]
    public async Task MessageLimit_ThatIsTooLowForRaft_IsLogged_AndStays()
    {
        await using SecuredSilos silos = new(1);
        await silos.StartAllAsync(
            static _ => { }, static silo => silo.Configure<SiloMessagingOptions>(static options => options.MaxMessageBodySize = 1 << 20));
        await silos.LogsAsync("MaxMessageBodySize is 1048576 bytes, and the store's messages may have 8388608");
        Assert.Equal(1 << 20, silos.ServicesOf(0).GetRequiredService<Microsoft.Extensions.Options.IOptions<SiloMessagingOptions>>()
            .Value.MaxMessageBodySize);
    }

    private static Task<bool[]> CountAsync(GuestProcess guest, string mark) =>
        Task.WhenAll(Enumerable.Range(0, 24).Select(grain => guest.TryCountAsync($"grain{grain}", mark)));

    private static async Task HasSilosAsync(GuestProcess guest, string count) =>
        await Eventually.Holds($"{count} silos are active", async () => await guest.TryGetAsync("/silos") == count);
}
