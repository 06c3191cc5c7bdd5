namespace Quorleans.Benchmarks.Application;

/// <summary>Builds the packages of version 0.6 from the clone's history, and keeps them beside this program.</summary>
internal static class BaselinePackages
{
    private const string Commit = "561cc17b";
    private static readonly string[] Needed = ["Quorleans", "Client", "Jobs", "MapReduce", "Raft", "Shared"];

    /// <summary>Builds them in an empty folder, unless an earlier run has.</summary>
    /// <returns>The folder of the packages.</returns>
    public static async Task<string> GetAsync(string folder, CancellationToken cancellationToken)
    {
        string kept = Path.Combine(AppContext.BaseDirectory, $"packages-{Commit}"), unfinished = kept + ".new";
        if (Directory.Exists(kept)) return kept;
        string solution = Path.Combine(folder, "Needed.slnx");
        await Repository.RunAsync(["bash", ".ci/extract", Commit, folder], cancellationToken);
        IEnumerable<string> projects = Needed.SelectMany(name => Directory.GetFiles(Path.Combine(folder, "Packages", name), "*.csproj"))
            .Select(project => $"<Project Path=\"{Path.GetRelativePath(folder, project)}\" />");
        await File.WriteAllTextAsync(solution, $"<Solution>{string.Concat(projects)}</Solution>", cancellationToken);
        await Repository.RunAsync(["dotnet", "pack", solution, "-c", "Release", "-o", unfinished], cancellationToken);
        Directory.Move(unfinished, kept);
        return kept;
    }
}
