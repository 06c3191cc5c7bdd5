using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Configuration;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Processes of an application that freeze, or are only busy.</summary>
public sealed class FailureDetectionTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public void Dispose() => _folder.Dispose();

    [Fact, Slow]
    public async Task FastDetection_IgnoresAShortPause_AndEvictsAFrozenSilo_BeforeItsCallsTimeOut()
    {
        await using GuestCluster cluster = new(_folder.Path) { Settings = ["FastFailureDetection=true"] };
        await cluster.StartAsync(0, 1, 2);
        await cluster[0].HasSilosAsync(3);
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

    [Fact, Slow]
    public async Task FastDetection_SparesASiloWithABlockedThreadPool_AlsoWhileAnotherOneStarts()
    {
        await using GuestCluster cluster = new(_folder.Path)
        {
            Settings = ["FastFailureDetection=true", $"Orleans:Quorleans:Secret={ClusterSecret.Create()}"],
        };
        await cluster.StartAsync(0, 1, 2);
        await cluster[0].HasSilosAsync(3);
        await cluster.KillAsync(1);
        await cluster[0].HasSilosAsync(2);

        // While the leader of the membership table is busy, no silo can vote anyway.
        string groups = await cluster[0].TryGetAsync("/groups/n1") ?? "";
        GuestProcess busy = cluster[groups.Contains("members=", StringComparison.Ordinal) ? 2 : 0];
        string block = Path.Combine(_folder.Path, "block");
        await File.WriteAllTextAsync(block, "");
        Task starving = busy.PostAsync($"/starve?file={Uri.EscapeDataString(block)}");
        await cluster.BeginAsync(1);
        await Task.Delay(TimeSpan.FromSeconds(20), TimeProvider.System, TestContext.Current.CancellationToken);
        File.Delete(block);
        await starving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        await cluster.StartAsync(1);
        Assert.False(busy.Process.HasExited, busy.Process.ToString());
        await cluster[1].HasSilosAsync(3);
        await Eventually.Holds("the spared silo serves", () => busy.TryCountAsync("grain", "after"));
    }

    [Fact, Slow]
    public async Task FastDetection_LetsTheApplicationEvictAHealthySilo()
    {
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(
            static _ => { }, static silo => silo.UseQuorleansFailureDetection().Services.AddSingleton<IFatalErrorHandler, KeepProcess>());
        SiloAddress victim = silos.ServicesOf(2).GetRequiredService<ILocalSiloDetails>().SiloAddress;
        BusySilos busy = silos.ServicesOf(0).GetRequiredService<BusySilos>();
        await silos.HoldsAsync("a vote against it would be dropped", () => Task.FromResult(busy.Spares(victim)));

        IClusterMembershipService members = silos.ServicesOf(0).GetRequiredService<IClusterMembershipService>();
        Assert.True(await members.TryKill(victim));
        await silos.HoldsAsync("it is dead", () => Task.FromResult(members.CurrentSnapshot.GetSiloStatus(victim) == SiloStatus.Dead));
    }

    [Fact]
    public void SilentSilo_IsSparedForAMinute_AndOnlyWhileItsNodeResponds()
    {
        FakeTimeProvider time = new();
        SiloSilence silence = new(time);
        Assert.False(silence.Spares(TimeSpan.FromSeconds(5)));
        silence.NodeResponds = true;
        Assert.True(silence.Spares(TimeSpan.FromSeconds(59)));
        Assert.False(silence.Spares(TimeSpan.FromSeconds(60)));

        Assert.True(silence.Spares(sinceLastMessage: null));
        time.Advance(TimeSpan.FromSeconds(60));
        Assert.False(silence.Spares(sinceLastMessage: null));
        Assert.True(silence.Spares(TimeSpan.FromSeconds(5)));
        Assert.True(silence.Spares(sinceLastMessage: null));
    }

    [Fact, Slow]
    public async Task MessageLimit_ThatIsTooLowForRaft_IsLogged_AndStays()
    {
        await using ApplicationSilos silos = new(1);
        await silos.StartAllAsync(
            static _ => { }, static silo => silo.Configure<SiloMessagingOptions>(static options => options.MaxMessageBodySize = 1 << 20));
        await silos.LogsAsync("MaxMessageBodySize is 1048576 bytes, and the store's messages may have 8388608");
        Assert.Equal(1 << 20, silos.ServicesOf(0).GetRequiredService<Microsoft.Extensions.Options.IOptions<SiloMessagingOptions>>()
            .Value.MaxMessageBodySize);
    }

    private static Task<bool[]> CountAsync(GuestProcess guest, string mark) =>
        Task.WhenAll(Enumerable.Range(0, 24).Select(grain => guest.TryCountAsync($"grain{grain}", mark)));

    // Orleans' own handler ends the process of an evicted silo.
    private sealed class KeepProcess : IFatalErrorHandler
    {
        public bool IsUnexpected(Exception exception) => true;

        public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null)
        {
        }
    }
}
