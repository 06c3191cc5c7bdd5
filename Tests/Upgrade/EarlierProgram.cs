using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Upgrade;

/// <summary>The silo and the console of an earlier commit, built from the repository's own history.</summary>
/// <param name="Silo">The silo's executable.</param>
/// <param name="Client">The console's executable.</param>
internal sealed record EarlierProgram(string Silo, string Client)
{
    private static readonly TimeSpan BuildTimeout = TimeSpan.FromMinutes(10);

    private static string Repository => Path.GetDirectoryName(Path.GetDirectoryName(Programs.SiloProject))!;

    // Version 0.4 lacks these calls, so its build omits their lines.
    private static readonly string[] SinceOutbox = ["MapTransfers()", "UseQuorleansFailureDetection()"];

    /// <summary>Builds both, unless they are in the folder.</summary>
    /// <param name="commit">The commit.</param>
    /// <param name="folder">Where they belong.</param>
    public static async Task<EarlierProgram> BuildAsync(string commit, string folder)
    {
        EarlierProgram program = new(Path.Combine(folder, "silo", "Quorleans.Silo"), Path.Combine(folder, "client", "Quorleans.Client"));
        if (File.Exists(program.Silo) && File.Exists(program.Client)) return program;
        string source = await ExtractAsync(commit, folder);
        await PublishAsync(Path.Combine(source, "Silo"), program.Silo);
        await PublishAsync(Path.Combine(source, "Client"), program.Client);
        return program;
    }

    /// <summary>Builds today's Tests/ChaosApplication with an earlier commit's Quorleans, unless it exists.</summary>
    /// <returns>Its executable.</returns>
    public static async Task<string> BuildApplicationAsync(string commit, string folder)
    {
        string program = Path.Combine(folder, "application", "Quorleans.ChaosApplication");
        if (File.Exists(program)) return program;
        string source = await ExtractAsync(commit, folder);
        string project = Directory.CreateDirectory(Path.Combine(source, "Tests", "Upgraded")).FullName;
        // Before 0.10, the libraries were at the root.
        bool hasLayers = Directory.Exists(Path.Combine(source, "Libraries")), hasPlacement = HasPlacement(folder);
        string providers = Path.Combine(source, hasLayers ? "Libraries" : "", "Providers");
        bool hasOutbox = Directory.Exists(Path.Combine(providers, "Outbox"));
        bool hasTimedEvents = File.Exists(Path.Combine(providers, "Streams", "Queues", "TimedOutbox.cs"));
        bool hasShedding = Directory.Exists(Path.Combine(source, "Libraries", "Hosting", "Hosts", "Shedding"));
        foreach (FileInfo file in new DirectoryInfo(Path.Combine(Repository, "Tests", "ChaosApplication")).EnumerateFiles())
        {
            if (!hasOutbox && file.Name == "Transfers.cs") continue;
            if (!hasTimedEvents && file.Name == "Deadlines.cs") continue;
            IEnumerable<string> lines = File.ReadLines(file.FullName).Where(line => hasOutbox || !Array.Exists(SinceOutbox, line.Contains));
            if (!hasTimedEvents) lines = lines.Where(static line => !line.Contains("MapDeadlines()", StringComparison.Ordinal));
            if (!hasPlacement) lines = lines.Where(static line => !line.Contains("UseQuorleansPlacement()", StringComparison.Ordinal));
            if (!hasShedding) lines = lines.Where(static line => !line.Contains("UseQuorleansLoadShedding()", StringComparison.Ordinal));
            if (!hasLayers) lines = lines.Select(static line => line.Replace("../Libraries/", "../", StringComparison.Ordinal));
            await File.WriteAllLinesAsync(Path.Combine(project, file.Name), lines);
        }

        await PublishAsync(project, program);
        return program;
    }

    /// <summary>Whether the build in a folder has <c>UseQuorleansPlacement</c>, as version 0.10 and later ones do.</summary>
    public static bool HasPlacement(string folder) =>
        File.Exists(Path.Combine(folder, "source", "Libraries", "Hosting", "Hosts", "Placement", "DataPlacement.cs"));

    /// <summary>Runs a console command on the cluster.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="arguments">The command.</param>
    /// <returns>Its output.</returns>
    public Task<string> ConsoleAsync(ClusterProcesses cluster, params string[] arguments) => RunAsync(Client, [.. arguments, "--config", cluster.Config]);

    private static async Task<string> ExtractAsync(string commit, string folder)
    {
        Console.WriteLine($"builds {commit} in {folder}");
        string source = Path.GetFullPath(Path.Combine(folder, "source"));
        await RunAsync(Path.Combine(Repository, ".ci", "extract"), commit, source);
        return source;
    }

    // The program brings its own runtime, because an upgrade also changes that, and the machine may have only today's.
    // Such a build makes MapReduce's worker twice: with the runtime and without it.
    private static Task<string> PublishAsync(string project, string program) => RunAsync(
        "dotnet", "publish", project, "-c", "Release", "-o", Path.GetDirectoryName(program)!, "-v", "quiet",
        "--self-contained", "-p:ErrorOnDuplicatePublishOutputFiles=false");

    private static async Task<string> RunAsync(string program, params string[] arguments)
    {
        await using ChildProcess process = await ChildProcess.StartAsync(program, arguments);
        int status = await process.WaitAsync(BuildTimeout);
        return status == 0 ? process.Output : throw new InvalidOperationException($"{program} {string.Join(' ', arguments)} ended with status {status}.\n{process}");
    }
}
