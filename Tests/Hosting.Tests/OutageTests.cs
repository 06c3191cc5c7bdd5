using System.Diagnostics;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Processes of an application whose majority loses power and returns.</summary>
public sealed class OutageTests(OutageTests.Guests shared) : IClassFixture<OutageTests.Guests>
{
    private const string Swept = "it does not answer after an outage of the cluster";

    [Fact, Slow]
    public async Task Majority_DeclaresTheMissingSilosDead_AfterAPowerFailure()
    {
        GuestCluster cluster = shared.Cluster;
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
        await cluster[1].HasSilosAsync(2);
    }

    [Fact, Slow]
    public async Task Majority_ThatRestarts_LeavesAPausedSiloAlive()
    {
        GuestCluster cluster = shared.Cluster;
        await cluster.StartAsync(0, 1, 2);
        await cluster[0].Process.SignalAsync("STOP");
        await Task.WhenAll(cluster.KillAsync(1), cluster.KillAsync(2));
        await Task.WhenAll(cluster.BeginAsync(1), cluster.BeginAsync(2));
        await Eventually.Holds("both have begun to join", () => Joins(cluster[1]) && Joins(cluster[2]));
        await cluster[0].Process.SignalAsync("CONT");
        for (int copy = 0; copy < cluster.Count; copy++) await cluster[copy].WaitReadyAsync();
        Assert.DoesNotContain(Swept, cluster[1].Process.Output + cluster[2].Process.Output, StringComparison.Ordinal);
        await cluster[0].HasSilosAsync(3);

        static bool Joins(GuestProcess guest) => guest.Process.Output.Contains("About to send pings", StringComparison.Ordinal);
    }

    /// <summary>Each test starts the copies that the one before has killed.</summary>
    public sealed class Guests : IAsyncDisposable
    {
        private readonly TestDirectory _folder = TestDirectory.OnDisk();

        public Guests() => Cluster = new(_folder.Path) { Settings = ["Logging:LogLevel:Orleans.Runtime.MembershipService=Information"] };

        internal GuestCluster Cluster { get; }

        public async ValueTask DisposeAsync()
        {
            await Cluster.DisposeAsync();
            _folder.Dispose();
        }
    }
}
