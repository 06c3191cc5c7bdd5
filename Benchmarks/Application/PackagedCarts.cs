namespace Quorleans.Benchmarks.Application;

/// <summary>Publishes <c>Benchmarks/Carts</c> against the packages, as a user would.</summary>
internal static class PackagedCarts
{
    private const string Name = "Quorleans.Benchmarks.Carts", Package = "Quorleans.";

    /// <summary>Publishes the application.</summary>
    /// <param name="folder">An empty folder.</param>
    /// <param name="packages">A folder with the packages; null to make them.</param>
    /// <param name="readyToRun">Whether to compile it ahead of time.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>The executable.</returns>
    /// <exception cref="InvalidOperationException">It does not build.</exception>
    public static async Task<string> MakeAsync(string folder, string? packages, bool readyToRun, CancellationToken cancellationToken)
    {
        string output = Path.Combine(folder, "out");
        if (packages is null) await RunAsync("pack", "-c", "Release", "-o", packages = Path.Combine(folder, "packages"));
        // Our packages must not stay in the machine's cache, where they would hide later builds of their version.
        string cache = (await RunAsync("nuget", "locals", "global-packages", "--list")).Split(": ", 2)[1].Trim();
        await RunAsync(
            "publish", Path.Combine("Benchmarks", "Carts"), "-c", "Release", "-o", output, "--artifacts-path", Path.Combine(folder, "obj"),
            $"-p:QuorleansPackage={VersionIn(packages)}", $"-p:RestorePackagesPath={Path.Combine(folder, "cache")}",
            $"-p:RestoreAdditionalProjectSources={packages}", $"-p:RestoreAdditionalProjectFallbackFolders={cache}",
            "-p:RunAnalyzers=false", "-p:NuGetAudit=false", $"-p:PublishReadyToRun={readyToRun}");
        return Path.Combine(output, Name);

        Task<string> RunAsync(params string[] arguments) => Repository.RunAsync(["dotnet", .. arguments], cancellationToken);
    }

    /// <summary>The version of the package that was last written to a folder.</summary>
    public static string VersionIn(string packages) => Directory.GetFiles(packages, $"{Package}*.nupkg").OrderBy(File.GetLastWriteTimeUtc)
        .Select(static file => Path.GetFileNameWithoutExtension(file)[Package.Length..]).LastOrDefault(static rest => char.IsDigit(rest[0]))
        ?? throw new InvalidOperationException($"{packages} does not have the package Quorleans.");
}
