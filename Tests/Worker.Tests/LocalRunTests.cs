using System.Diagnostics;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Worker.Tests;

/// <summary><c>mr run --local</c> with users' code in the console's own process.</summary>
[Slow]
public sealed class LocalRunTests : IDisposable
{
    private static readonly TimeSpan MostToStop = TimeSpan.FromMinutes(1);
    private readonly JobBench _bench = new();

    private string Output => Path.Combine(_bench.Root, "out");

    public void Dispose() => _bench.Dispose();

    [Theory]
    [InlineData("map", "success")]
    [InlineData("reduce", "success")]
    [InlineData("define", "success")]
    [InlineData("map", "native success")]
    [InlineData("reduce", "native success")]
    [InlineData("define", "native success")]
    public async Task ApplicationThatEndsTheProcess_HasNotSucceeded(string where, string how)
    {
        _bench.Add("a", "good\nbad\n");
        await using ChildProcess run = await RunAsync("Misbehaving", $"where={where}", $"how={how}");
        Assert.Equal(1, await run.WaitAsync());
        Assert.Contains("ended the process before the job was finished", run.Error, StringComparison.Ordinal);
        AssertNothingIsLeft();
    }

    [Fact]
    public async Task PrintsOfUserCode_AreNotAmongTheRecords()
    {
        _bench.Add("a", "good\nbad\n");
        await using ChildProcess run = await ChildProcess.StartAsync(
            Programs.Client, ["mr", "run", "--local", "--app", $"{JobBench.Applications}:Misbehaving", "--input", _bench.Inputs, "--output-file", "-", "--reducers", "1", "--arg", "how=print"]);
        Assert.True(await run.WaitAsync() == 0, run.ToString());
        Assert.Equal("bad 1\ngood 1\n", run.Output);
        foreach (string print in (string[])["printed to standard output", "written to the stream", "by another program"]) Assert.Contains(print, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Records_InAFileThatTheShellShares_StayBetweenTheOtherCommandsOutput()
    {
        _bench.Add("a", "good\nbad\n");
        string file = Path.Combine(_bench.Root, "shared");
        string[] job = ["--app", $"{JobBench.Applications}:Misbehaving", "--input", _bench.Inputs, "--reducers", "1", "--arg", "how=print"];
        string shell = $"{{ echo before; \"$@\"; echo after; }} > '{file}'";

        await using ChildProcess run = await ChildProcess.StartAsync(
            "/bin/sh", ["-c", shell, "sh", Programs.Client, "mr", "run", "--local", "--output-file", "-", .. job]);

        Assert.True(await run.WaitAsync() == 0, run.ToString());
        Assert.Equal("before\nbad 1\ngood 1\nafter\n", await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken));
    }

    // A shell without job control lets programs in the background ignore the signal.
    [Theory]
    [InlineData("exec \"$@\"")]
    [InlineData("\"$@\" & echo $!; wait $!")]
    public async Task Interrupt_EndsAnApplicationThatLoops(string shell)
    {
        _bench.Add("a", "bad\n");
        await using ChildProcess run = await ChildProcess.StartAsync("/bin/sh", ["-c", shell, "sh", Programs.Client, .. Arguments("Misbehaving", "how=say and loop")]);
        await Processes.UntilAsync("the mapper loops", () => run.Output.Contains("it loops", StringComparison.Ordinal));
        int id = int.TryParse(run.Output.Split('\n')[0], out int background) ? background : run.Id;
        using (Process kill = Process.Start("kill", ["-INT", $"{id}"])) await kill.WaitForExitAsync();
        Assert.Equal(130, await run.WaitAsync(MostToStop));
        Assert.Contains("interrupted: nothing was published, no temporary file is left", run.Error, StringComparison.Ordinal);
        AssertNothingIsLeft();
    }

    [Fact]
    public async Task Application_HasItsOwnDependencies_AndCultures_AndArgumentsForItsMapperAlone()
    {
        _bench.Add("a", "x\n");
        await using ChildProcess run = await RunAsync(Programs.DependentApplication, "culture=de-DE", "misspelt=1");
        Assert.True(await run.WaitAsync() == 0, run.ToString());
        Assert.Equal("x 2.0 1,5 1\n", string.Concat(Directory.EnumerateFiles(Output, "mr-out-*").Select(File.ReadAllText)));
        Assert.Contains("did not read the argument misspelt", run.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("argument culture", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task MissingDependency_IsNamed_WithThePropertyToSet()
    {
        _bench.Add("a", "x\n");
        await using ChildProcess run = await RunAsync(WithoutDependencies(), "culture=de-DE");
        Assert.Equal(1, await run.WaitAsync());
        Assert.Contains("the assembly System.CommandLine 2.0.0.0 does not lie beside", run.Error, StringComparison.Ordinal);
        Assert.Contains("EnableDynamicLoading", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Worker_TreatsDependenciesAndCulturesAlike()
    {
        _bench.Add("a", "x\n");
        await using MapReduce.Tasks.Workers.WorkerHost host = new(new MapReduce.Tasks.Workers.WorkerOptions { Slots = 1 });
        Assert.Equal("x 2.0 1,5 1\n", (await _bench.RunAllAsync(host, _bench.Spec(Programs.DependentApplication, ("culture", "de-DE")))).Output);
        MapReduce.Jobs.TaskFailure? failure = (await _bench.FirstMapAsync(host, _bench.Spec(WithoutDependencies(), ("culture", "de-DE")))).Failure;
        Assert.Equal(MapReduce.Jobs.TaskFailureKind.Job, failure?.Kind);
        Assert.Contains("the assembly System.CommandLine 2.0.0.0 does not lie beside", failure?.Message, StringComparison.Ordinal);
    }

    private Task<ChildProcess> RunAsync(string application, params string[] arguments) => ChildProcess.StartAsync(Programs.Client, Arguments(application, arguments));

    private string[] Arguments(string application, params string[] arguments) =>
    [
        "mr", "run", "--local", "--app", application.EndsWith(".dll", StringComparison.Ordinal) ? application : $"{JobBench.Applications}:{application}",
        "--input", _bench.Inputs, "--output", Output, .. arguments.SelectMany(static argument => new[] { "--arg", argument }),
    ];

    // As a library's project leaves it by default: packages are in the cache of packages only.
    private string WithoutDependencies()
    {
        string path = Path.Combine(_bench.Root, Path.GetFileName(Programs.DependentApplication));
        foreach (string extension in (string[])[".dll", ".deps.json"])
            File.Copy(Path.ChangeExtension(Programs.DependentApplication, extension), Path.ChangeExtension(path, extension));
        return path;
    }

    private void AssertNothingIsLeft() => Assert.Equal([_bench.Inputs], Directory.EnumerateFileSystemEntries(_bench.Root));
}
