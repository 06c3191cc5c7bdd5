using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Emit;
using Quorleans.MapReduce;
using Quorleans.Processes.Tests.Processes;
using Quorleans.TestApplications;

namespace Quorleans.Processes.Tests.TypedJobs;

/// <summary>Generated jobs that are compiled into one assembly.</summary>
internal sealed class JobBatch
{
    private const string Usings =
        "using System; using System.Collections.Generic; using System.Text.Json.Serialization; using Quorleans.TestApplications;\n";

    private static readonly string[] Libraries =
    [
        "System.Private.CoreLib", "System.Runtime", "System.Collections", "System.Text.Json", "Quorleans.MapReduce",
        "Quorleans.TestApplications",
    ];

    private static readonly MetadataReference[] References =
        [.. Libraries.Select(static name => MetadataReference.CreateFromFile(Assembly.Load(name).Location))];

    private readonly string _path;
    private readonly Assembly _assembly;
    private int _outputs;

    public JobBatch(int firstSeed, int count, string folder)
    {
        Jobs = [.. Enumerable.Range(firstSeed, count).Select(seed => new RandomJob(seed, folder))];
        _path = Path.Combine(folder, $"Jobs{firstSeed}.dll");
        CSharpCompilationOptions options = new(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable);
        IEnumerable<SyntaxTree> sources = Jobs.Select(static job => CSharpSyntaxTree.ParseText(Usings + job.Source, path: job.Name));
        EmitResult result = CSharpCompilation.Create($"Jobs{firstSeed}", sources, References, options).Emit(_path);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics));
        string support = typeof(GroupingJob).Assembly.Location;
        File.Copy(support, Path.Combine(folder, Path.GetFileName(support)));
        _assembly = Assembly.Load(File.ReadAllBytes(_path));
    }

    public RandomJob[] Jobs { get; }

    /// <summary>Runs a job with the CLI, and compares its output and its bad records with the model.</summary>
    public async Task<JobReport> CheckAsync(RandomJob job, Func<string[], Task<ClientRun>> cli)
    {
        string output = NewOutput();
        return Check(job, output, await cli(Command(job, output)));
    }

    /// <summary>Checks all jobs with one process of the CLI, whose start costs more than a job.</summary>
    public async Task<JobReport[]> CheckAsScriptAsync(IReadOnlyDictionary<string, string> environment)
    {
        string[] outputs = [.. Jobs.Select(_ => NewOutput())];
        IEnumerable<string> lines = Jobs.Zip(outputs, (job, output) => $"{string.Join(' ', Command(job, output).Select(Quote))} --local\n");
        ClientRun run = await ClientProcess.RunAsync(Programs.Client, [], string.Concat(lines), environment);
        return [.. Jobs.Zip(outputs, (job, output) => Check(job, output, run))];

        static string Quote(string word) => Path.IsPathRooted(word) ? $"'{word}'" : word;
    }

    private string NewOutput() => $"{_path}.out{++_outputs}";

    private string[] Command(RandomJob job, string output) =>
        ["mr", "run", "--app", $"{_path}:{job.Name}", "--output", output, "--no-sync", .. job.Options];

    private JobReport Check(RandomJob job, string output, ClientRun run)
    {
        try
        {
            Assert.True(run.Status == 0, run.ToString());
            return Compare(job, output);
        }
        catch (Xunit.Sdk.XunitException e)
        {
            throw new InvalidOperationException($"Repeat it with QUORLEANS_JOBS_SEED={job.Seed}.\n{run}\n{job.Source}", e);
        }
    }

    private JobReport Compare(RandomJob job, string output)
    {
        GroupingJob model = (GroupingJob)_assembly.CreateInstance(job.Name)!;
        IEnumerable<string> lines = Directory.EnumerateFiles(output, "mr-out-*").SelectMany(File.ReadAllLines);
        Assert.Equal(model.Expected.Order(StringComparer.Ordinal), lines.Order(StringComparer.Ordinal));
        JobReport report = JobReport.FromJson(File.ReadAllBytes(Path.Combine(output, JobReport.FileName)))[0];
        Assert.Equal(job.Bad.Count, report.BadRecords);
        IEnumerable<string> warnings = report.Counters.Keys.Where(static name => name.StartsWith("warning", StringComparison.Ordinal));
        Assert.All(warnings, static warning => Assert.Matches($"without a value for {RandomMember.LenientName}", warning));
        foreach (string place in report.BadRecordPlaces)
        {
            Assert.Matches(@"\(column \d+\)|there is no field for", place);
            Assert.Contains(job.Bad, bad =>
                place.StartsWith($"line {bad.Line},", StringComparison.Ordinal) && place.Contains(bad.Path, StringComparison.Ordinal));
        }

        return report;
    }
}
