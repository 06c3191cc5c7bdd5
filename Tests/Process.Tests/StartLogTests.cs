using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>The output and the log of a healthy start of the silo program.</summary>
/// <remarks>These tests run alone, because the clusters of other tests would use up the program's timeouts.</remarks>
[CollectionDefinition(nameof(StartLogTests), DisableParallelization = true), Collection(nameof(StartLogTests))]
public sealed class StartLogTests : IDisposable
{
    // Without it, the program hides Orleans' errors.
    private static readonly Dictionary<string, string> Verbose = new() { ["Quorleans__Verbose"] = "true" };
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    public void Dispose() => _data.Dispose();

    [Fact, Slow]
    public async Task EmbeddedCluster_LogsNoError_AndSaysWhetherItCreatedItsStore()
    {
        SiloSetup setup = new(_data.Path) { Environment = Verbose, Dashboard = true };
        foreach (string action in (string[])["created a new store", "opened the existing store"])
        {
            await using SiloProcess silo = await SiloProcess.StartAsync(setup);
            await CheckAsync(() => silo.Output, () => silo.Error, $"{setup.Data} ({action})");
            await silo.StopAsync();
        }
    }

    [Fact, Slow]
    public async Task ThreeProcesses_LogNoError_AtTheirFirstStart()
    {
        await using ClusterProcesses cluster = new(_data.Path) { Environment = static _ => Verbose };
        await cluster.StartAsync([.. cluster.Nodes]);
        foreach (string node in cluster.Nodes)
            await CheckAsync(() => cluster[node].Output, () => cluster[node].Error, $"{node} (created a new store)");
    }

    private static async Task CheckAsync(Func<string> output, Func<string> log, string data)
    {
        await Eventually.Holds("the greeting is printed", () => output().Contains("Stop with", StringComparison.Ordinal));
        Assert.Contains(data, output(), StringComparison.Ordinal);
        Assert.Contains("info: Orleans.", log(), StringComparison.Ordinal);
        string[] failures = Array.FindAll(log().Split('\n'), IsFailure);
        Assert.True(failures.Length == 0, string.Join('\n', failures));
    }

    // With --verbose, ASP.NET Core logs each probe of /readyz that comes before the node is ready as an error. Orleans adds a stack trace
    // to its warning about a late probe of a silo, which only says that the machine is busy.
    private static bool IsFailure(string line)
    {
        return Has(" crit: ") || (Has(" fail: ") && !Has("HealthChecks")) || (Has("   at ") && !Has("response for probe"));

        bool Has(string text) => line.Contains(text, StringComparison.Ordinal);
    }
}
