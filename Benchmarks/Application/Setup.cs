namespace Quorleans.Benchmarks.Application;

/// <summary>The choices of a run, and its programs. Each is built when a row first needs it.</summary>
/// <param name="folder">The folder for all builds and data.</param>
/// <param name="cancellationToken">Gives up.</param>
internal sealed class Setup(DirectoryInfo folder, CancellationToken cancellationToken)
{
    private Task<string>? _program;
    private Task<Conditions>? _conditions;

    public DirectoryInfo Folder => folder;

    /// <summary>The values of <c>--only</c>.</summary>
    public required string[] Groups { get; init; }

    /// <summary>The storages of the rows that have no peer of their own.</summary>
    public required string[] Stores { get; init; }

    public required int ColdGrains { get; init; }

    public int StoredGrains { get; init; }

    public bool IsReadyToRun { get; init; }

    /// <inheritdoc cref="CartProcesses.RuntimeSettings"/>
    public RuntimeSettings RuntimeSettings { get; init; }

    public string? Redis { get; init; }

    public string? Silo { get; init; }

    public string? Program { get; init; }

    public string? Packages { get; init; }

    public string? Baseline { get; init; }

    public bool Wants(params string[] groups) => Groups.Intersect(groups).Any();

    public Task<string> GetProgramAsync() => _program ??= Program is null ? BuildAsync("build", Packages) : Task.FromResult(Program);

    public Task<Conditions> GetConditionsAsync() => _conditions ??= Conditions.CompileAsync(Subfolder("delays"), cancellationToken);

    /// <summary>Builds the application against an earlier version.</summary>
    public async Task<(string Version, string Program)> BuildBaselineAsync()
    {
        if (Baseline is null) Turns.Say("Finding the packages of version 0.6. Their first build takes some minutes.");
        string packages = Baseline ?? await BaselinePackages.GetAsync(Subfolder("source"), cancellationToken);
        return (PackagedCarts.VersionIn(packages), await BuildAsync("baseline", packages));
    }

    private Task<string> BuildAsync(string name, string? packages)
    {
        Turns.Say($"Building the application against {packages ?? "new packages. That takes some minutes"}.");
        return PackagedCarts.MakeAsync(Subfolder(name), packages, IsReadyToRun, cancellationToken);
    }

    private string Subfolder(string name) => folder.CreateSubdirectory(name).FullName;
}
