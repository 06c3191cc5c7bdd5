using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Application;

/// <summary>Runs build tools in the clone that this program was built from.</summary>
internal static class Repository
{
    /// <summary>Runs a program with its arguments.</summary>
    /// <returns>Its output.</returns>
    /// <exception cref="InvalidOperationException">It has failed.</exception>
    public static async Task<string> RunAsync(string[] command, CancellationToken cancellationToken)
    {
        // A server that outlives the build would keep its output open.
        Dictionary<string, string> environment = new() { ["MSBUILDDISABLENODEREUSE"] = "1" };
        string root = Path.GetFullPath(Path.Combine(Programs.SiloProject, "..", ".."));
        await using ChildProcess tool = await ChildProcess.StartAsync(command[0], command[1..], environment: environment, folder: root);
        return await tool.WaitAsync(TimeSpan.FromMinutes(30)).WaitAsync(cancellationToken) == 0
            ? tool.Output
            : throw new InvalidOperationException($"{command[0]} {command[1]} has failed.\n{tool}");
    }
}
