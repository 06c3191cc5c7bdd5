using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>The output and the log of a healthy start of the silo program.</summary>
public sealed class StartLogTests : IDisposable
{
    // Without it, the program hides Orleans' errors.
    private static readonly Dictionary<string, string> Verbose = new() { ["Quorleans__Verbose"] = "true" };
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    public void Dispose() => _data.Dispose();

    [SlowFact]
    public async Task EmbeddedCluster_LogsNoError_AndSaysWhetherItCreatedItsStore()
    {
        for (int attempt = 1; ; attempt++)
        {
            SiloSetup setup = new(CreateFolder(attempt)) { Environment = Verbose, Dashboard = true };
            if (await TryCheckAsync(setup, "created a new store", attempt)
                && await TryCheckAsync(setup, "opened the existing store", attempt)) return;
        }
    }

    [SlowFact]
    public async Task ThreeProcesses_LogNoError_AtTheirFirstStart()
    {
        for (int attempt = 1; ; attempt++)
        {
            await using ClusterProcesses cluster = new(CreateFolder(attempt)) { Environment = static _ => Verbose };
            await cluster.StartAsync([.. cluster.Nodes]);
            Dictionary<string, string> logs = cluster.Nodes.ToDictionary(static node => node, node => cluster[node].Error);
            if (attempt < StalledStart.Attempts && logs.Values.Any(StalledStart.HasTimeouts)) continue;
            foreach (string node in cluster.Nodes)
                await CheckAsync(() => cluster[node].Output, () => logs[node], $"{node} (created a new store)");
            return;
        }
    }

    private string CreateFolder(int attempt) => Directory.CreateDirectory(Path.Combine(_data.Path, $"attempt{attempt}")).FullName;

    // Returns false if timeouts have spoilt the start, and another attempt is left.
    private static async Task<bool> TryCheckAsync(SiloSetup setup, string action, int attempt)
    {
        await using SiloProcess silo = await SiloProcess.StartAsync(setup);
        await Eventually.Holds("the greeting is printed", () => silo.Output.Contains("Stop with", StringComparison.Ordinal));
        string log = silo.Error;
        if (attempt < StalledStart.Attempts && StalledStart.HasTimeouts(log)) return false;
        await CheckAsync(() => silo.Output, () => log, $"{setup.Data} ({action})");
        await silo.StopAsync();
        return true;
    }

    private static async Task CheckAsync(Func<string> output, Func<string> log, string data)
    {
        await Eventually.Holds("the greeting is printed", () => output().Contains("Stop with", StringComparison.Ordinal));
        Assert.Contains(data, output(), StringComparison.Ordinal);
        Assert.Contains("info: Orleans.", log(), StringComparison.Ordinal);
        // With --verbose, ASP.NET Core logs each probe of /readyz that comes before the node is ready as an error.
        string[] failures =
        [
            .. log().Split('\n').Where(static line => line.Contains("   at ", StringComparison.Ordinal)
                || line.Contains(" crit: ", StringComparison.Ordinal)
                || (line.Contains(" fail: ", StringComparison.Ordinal) && !line.Contains("HealthChecks", StringComparison.Ordinal))),
        ];
        Assert.True(failures.Length == 0, string.Join('\n', failures));
    }
}
