using System.Diagnostics;
using System.Globalization;
using Quorleans.MapReduce;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests.TypedJobs;

/// <summary>
/// Compares generated typed jobs with LINQ. All run in the CLI's own process in two cultures and time zones.
/// Some also run on three nodes that differ in both.
/// <c>QUORLEANS_JOBS_MINUTES</c> continues with random seeds, or from <c>QUORLEANS_JOBS_SEED</c>.
/// </summary>
public sealed class GeneratedJobTests(ITestOutputHelper output)
{
    private const int JobsInBatch = 24;

    // Each of them starts a worker process for every slot.
    private const int JobsOnCluster = 2;

    // Both cultures have a decimal comma and put the day first. In Turkish, I is not the upper case of i.
    private static readonly Place[] Places = [new("de-DE", "America/New_York"), new("tr-TR", "Asia/Kolkata")];

    [Fact, Slow]
    public async Task TypedJobs_EqualLinq_InEveryCultureAndZone_LocallyAndOnACluster()
    {
        TimeSpan duration = TimeSpan.FromMinutes(Variable("QUORLEANS_JOBS_MINUTES") ?? 0);
        bool isLong = duration > TimeSpan.Zero;
        int first = Variable("QUORLEANS_JOBS_SEED") ?? (isLong ? Random.Shared.Next(1 << 30) : 0);
        using TestDirectory folder = TestDirectory.OnDisk();
        await using ClusterProcesses cluster = new(folder.Path) { Environment = static node => Places[node == "n1" ? 0 : 1].Variables };
        await cluster.StartAsync([.. cluster.Nodes]);
        Stopwatch time = Stopwatch.StartNew();
        int seed = first;
        do
        {
            JobBatch batch = new(seed, JobsInBatch, Path.Combine(folder.Path, $"batch-{seed}"));
            await Task.WhenAll(Places.Select(place => CheckLocallyAsync(batch, place)));
            foreach (RandomJob job in batch.Jobs.Take(JobsOnCluster)) await CheckOnClusterAsync(batch, job, cluster);
            seed += JobsInBatch;
        }
        while (time.Elapsed < duration);
        output.WriteLine($"{seed - first} jobs, from seed {first}");
    }

    private static async Task CheckLocallyAsync(JobBatch batch, Place place)
    {
        // Without ICU or tzdata the variables have no effect, and the comparison would show nothing.
        foreach (JobReport report in await batch.CheckAsScriptAsync(place.Variables)) Assert.Contains(place.Counter, report.Counters.Keys);
    }

    private static async Task CheckOnClusterAsync(JobBatch batch, RandomJob job, ClusterProcesses cluster)
    {
        JobReport spread = await batch.CheckAsync(job, cluster.ClientAsync);
        Assert.Contains(Places, place => spread.Counters.ContainsKey(place.Counter));
    }

    private static int? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    private sealed record Place(string Culture, string Zone)
    {
        public Dictionary<string, string> Variables => new() { ["LC_ALL"] = Culture.Replace('-', '_'), ["TZ"] = Zone };

        public string Counter => $"place {Culture} {Zone}";
    }
}
