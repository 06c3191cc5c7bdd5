using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.MapReduce;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;
using Quorleans.MapReduce.Tasks;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.MapReduce;

/// <summary>Lab 1's set-up: its texts, ten reduce tasks, and workers for two attempts at a time, on an embedded cluster of three silos.</summary>
public sealed class LabBench : IAsyncLifetime
{
    /// <summary>Two on every machine, because the lab's tests of parallelism expect it.</summary>
    public const int Slots = 2;

    private static readonly string Applications = Path.Combine(AppContext.BaseDirectory, "Quorleans.TestApplications.dll");
    private static readonly MapReduceOptions Options = new() { Slots = Slots, AssemblyFolders = [AppContext.BaseDirectory] };

    private readonly JobFolders _folders = new(files: 0, bytesEach: 0);
    private RunningCluster _running = null!;
    private int _outputs;

    internal IJobs Jobs { get; private set; } = null!;

    public IReadOnlyList<string> Texts { get; private set; } = [];

    public async ValueTask InitializeAsync()
    {
        _running = await RunningCluster.StartAsync(static options => options with { MapReduce = Options });
        OrleansClerk clerk = await _running.ConnectAsync();
        Jobs = _running.Jobs(clerk);

        // A job is planned for the slots that the coordinator knows. Before all trackers have reported, a job may get a single map.
        await Eventually.Holds("the coordinator knows all slots", async () => (await _running.CoordinatorAsync(clerk))
            .Trackers.Count(static tracker => tracker.EndsWith("of 1 slots busy", StringComparison.Ordinal)) == Slots, Expected.FailedCall);
        Texts = LabTexts.FindOrMake(_folders.Inputs);
    }

    /// <summary>A new folder in which the tasks of a job leave files for each other.</summary>
    public string MakeMarkers() => Directory.CreateDirectory(Path.Combine(_folders.Root, $"markers-{++_outputs}")).FullName;

    /// <summary>A job of an application that is built in.</summary>
    internal JobSpec BuiltIn(string name) => _folders.Spec($"out-{++_outputs}") with { Application = name, Inputs = Texts, Reducers = 10 };

    /// <summary>A job of one of the test applications, with the default number of map tasks.</summary>
    internal JobSpec Application(string type, params (string Name, string Value)[] arguments) =>
        BuiltIn($"{Applications}:{type}") with { SplitBytes = 0, Arguments = Arguments(arguments) };

    /// <summary>Runs a job to its end, which must be a good one.</summary>
    internal async Task<JobView> RunAsync(JobSpec spec)
    {
        await Jobs.SubmitAsync(spec);
        return await DoneAsync(spec);
    }

    /// <summary>Waits for a job's end, which must be a good one and leave nothing but the output.</summary>
    internal async Task<JobView> DoneAsync(JobSpec spec)
    {
        JobView view = await JobFolders.EndAsync(Jobs, spec.Id);
        Assert.True(view.Phase == JobPhase.Done, $"{view.Phase}: {view.Error}");
        Assert.All(_running.Cluster.Nodes, static node => Assert.Equal(NodeState.Running, node.State));
        await _folders.NothingIsLeftAsync();
        return view;
    }

    /// <summary>The same job's output when one task runs after the other, in this process.</summary>
    /// <param name="spec">The job.</param>
    /// <param name="arguments">Arguments in place of its own, with which the application neither waits nor ends its process.</param>
    internal string Sequential(JobSpec spec, params (string Name, string Value)[] arguments)
    {
        string output = Path.Combine(_folders.Root, $"sequential-{++_outputs}");
        JobArguments given = new(Arguments(arguments));
        new LocalRunner(new JobProgress()).Run(
            new JobRequest
            {
                Jobs = ApplicationLoader.Load(spec.Application).Define(given), Arguments = given, Inputs = spec.Inputs, Output = output, Reducers = spec.Reducers, SplitBytes = spec.SplitBytes,
                Slots = 1, Durable = false,
            },
            CancellationToken.None);
        return output;
    }

    /// <summary>The lines of a job's output, each cut at its spaces.</summary>
    internal static string[][] Lines(JobSpec spec) =>
        [.. Directory.EnumerateFiles(spec.Output, "mr-out-*").SelectMany(File.ReadAllLines).Select(static line => line.Split(' '))];

    public async ValueTask DisposeAsync()
    {
        await _running.DisposeAsync();
        _folders.Dispose();
    }

    private static KeyValuePair<string, string>[] Arguments((string Name, string Value)[] arguments) => [.. arguments.Select(static argument => KeyValuePair.Create(argument.Name, argument.Value))];
}
