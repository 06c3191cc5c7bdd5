using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Application;

/// <summary>Publishes <c>Benchmarks/Carts</c> against the packages, as a user would.</summary>
internal static class PackagedCarts
{
    private const string Name = "Quorleans.Benchmarks.Carts";

    /// <summary>Publishes the application.</summary>
    /// <param name="folder">An empty folder.</param>
    /// <param name="packages">A folder with the packages; null to make them.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>The executable.</returns>
    /// <exception cref="InvalidOperationException">It does not build.</exception>
    public static async Task<string> MakeAsync(string folder, string? packages, CancellationToken cancellationToken)
    {
        string repository = Path.GetFullPath(Path.Combine(Programs.SiloProject, "..", "..")), output = Path.Combine(folder, "out");
        if (packages is null) await RunAsync("pack", "-c", "Release", "-o", packages = Path.Combine(folder, "packages"));
        // Our packages must not stay in the machine's cache, where they would hide later builds of their version.
        string cache = (await RunAsync("nuget", "locals", "global-packages", "--list")).Split(": ", 2)[1].Trim();
        await RunAsync(
            "publish", Path.Combine("Benchmarks", "Carts"), "-c", "Release", "-o", output, "--artifacts-path", Path.Combine(folder, "obj"),
            "-p:QuorleansPackage=true", $"-p:RestorePackagesPath={Path.Combine(folder, "cache")}",
            $"-p:RestoreAdditionalProjectSources={packages}", $"-p:RestoreAdditionalProjectFallbackFolders={cache}");
        return Path.Combine(output, Name);

        async Task<string> RunAsync(params string[] arguments)
        {
            // A server that outlives the build would keep its output open.
            Dictionary<string, string> environment = new() { ["MSBUILDDISABLENODEREUSE"] = "1" };
            await using ChildProcess dotnet =
                await ChildProcess.StartAsync("dotnet", arguments, environment: environment, folder: repository);
            return await dotnet.WaitAsync(TimeSpan.FromMinutes(30)).WaitAsync(cancellationToken) == 0
                ? dotnet.Output
                : throw new InvalidOperationException($"dotnet {arguments[0]} has failed.\n{dotnet}");
        }
    }
}
