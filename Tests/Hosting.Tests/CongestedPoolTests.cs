using Microsoft.Extensions.DependencyInjection;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Processes of an application whose thread pools have long queues.</summary>
public sealed class CongestedPoolTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    /// <summary>Keeps Raft on grain calls, although other tests in this process may congest its thread pool.</summary>
    internal static ISiloBuilder IgnoreCongestion(ISiloBuilder silo) => silo.AddStartupTask(static (services, _) =>
    {
        services.GetRequiredService<NodeHost>().Congestion = null;
        return Task.CompletedTask;
    });

    public void Dispose() => _folder.Dispose();

    [Fact, Slow]
    public async Task EachProcess_WritesAndReads_WhileAllPoolsAreCongested()
    {
        await using GuestCluster cluster = new(_folder.Path) { Settings = [$"Orleans:Quorleans:Secret={ClusterSecret.Create()}"] };
        await cluster.StartAsync(0, 1, 2);
        await cluster[0].HasSilosAsync(3);
        string[] reports = [.. Enumerable.Range(0, cluster.Count).Select(copy => Path.Combine(_folder.Path, $"report-{copy}"))];
        string flood = Path.Combine(_folder.Path, "flood");
        await Task.WhenAll(reports.Select((report, copy) =>
            cluster[copy].PostAsync($"/flood?signal={Uri.EscapeDataString(flood)}&report={Uri.EscapeDataString(report)}")));
        await File.WriteAllTextAsync(flood, "", TestContext.Current.CancellationToken);

        await Eventually.Holds("each process has reported", () => reports.All(File.Exists));
        Assert.All(reports, static report => Assert.Equal("succeeded", File.ReadAllText(report)));
    }
}
