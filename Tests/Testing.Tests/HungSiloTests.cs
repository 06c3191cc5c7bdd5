using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.TestingHost;

namespace Quorleans.Testing.Tests;

[Slow]
public sealed class HungSiloTests
{
    [Fact]
    public async Task Crash_TimesOut_WhenTheSiloDoesNotStop()
    {
        await using InProcessTestCluster cluster = await Clusters.DeployAsync(1);
        TestStore store = cluster.GetStore();
        TaskCompletionSource release = new();
        cluster.Silos[0].Services().GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.Register(release.Task.Wait);
        store.Timeout = TimeSpan.FromMilliseconds(50);
        try
        {
            TimeoutException timeout = await Assert.ThrowsAsync<TimeoutException>(() => store.CrashAsync(cluster.Silos[0]));
            Assert.Contains("the end of a crashed silo", timeout.Message, StringComparison.Ordinal);
        }
        finally
        {
            release.SetResult();
        }

        store.Timeout = TimeSpan.FromMinutes(1);
        await store.WaitForAsync(() => Task.FromResult(cluster.Silos.Count == 0));
    }
}
