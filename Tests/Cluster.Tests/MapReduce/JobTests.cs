using Quorleans.Clerk;
using Quorleans.Cluster.Tests.Embedded;
using Quorleans.GrainInterfaces;
using Quorleans.MapReduce.Jobs;
using Quorleans.MapReduce.Tasks;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.MapReduce;

/// <summary>Jobs on an embedded cluster of three silos.</summary>
[Collection(PlainCluster.Name)]
[Slow]
public sealed class JobTests(SharedCluster cluster, ITestOutputHelper output)
{
    [Fact]
    public async Task WordCount_MakesTheSameBytesAsInOneProcess()
    {
        using JobFolders folders = new(files: 5, bytesEach: 200_000);
        await cluster.AllUpAsync();
        IJobs jobs = cluster.Jobs;
        JobSpec spec = folders.Spec("out", splitBytes: 100_000);
        JobView taken = await jobs.SubmitAsync(spec, TestContext.Current.CancellationToken);
        Assert.Equal(spec.Id, taken.Spec.Id);

        // A client that got no answer submits again.
        Assert.Equal(spec.Id, (await jobs.SubmitAsync(spec with { SubmittedMs = 1 }, TestContext.Current.CancellationToken)).Spec.Id);
        JobView view = await JobFolders.EndAsync(jobs, spec.Id);
        output.WriteLine($"{view.Maps} maps, {view.Milliseconds} ms, {view.Attempts} attempts");
        Assert.True(view.Phase == JobPhase.Done, $"{view.Phase}: {view.Error}");
        Assert.Equal(1 + view.Maps + view.Reduces, view.Attempts);
        JobFolders.AssertSame(folders.RunLocally(), spec.Output);
        await folders.NothingIsLeftAsync();
        Assert.Single(await jobs.ListAsync(100, TestContext.Current.CancellationToken), one => one.Spec.Id == spec.Id);
        Assert.Contains("map-0", await jobs.ReadLogAsync(spec.Id, "map-0", TestContext.Current.CancellationToken), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Programs_CountWords_InWorkerProcesses()
    {
        using JobFolders folders = new(files: 3, bytesEach: 50_000);
        await cluster.AllUpAsync();
        IJobs jobs = cluster.Jobs;
        JobSpec spec = folders.Spec("out", splitBytes: 40_000) with
        {
            Application = ProgramApplication.Name,
            Arguments =
            [
                new(ProgramApplication.FolderArgument, folders.Root),
                new(ProgramApplication.MapperArgument, "tr -s ' ' '\\n'; echo it ends >&2"),
                new(ProgramApplication.ReducerArgument, "uniq -c"),
            ],
        };
        await jobs.SubmitAsync(spec, TestContext.Current.CancellationToken);
        JobView view = await JobFolders.EndAsync(jobs, spec.Id);
        Assert.True(view.Phase == JobPhase.Done, $"{view.Phase}: {view.Error}");
        JobFolders.AssertSame(folders.RunLocally(spec.Application, spec.Arguments), spec.Output);
        Assert.Contains("it ends", await jobs.ReadLogAsync(spec.Id, "map-0", TestContext.Current.CancellationToken), StringComparison.Ordinal);
        Assert.NotEmpty(view.Slowest);
    }

    [Fact]
    public async Task JobGoesOn_WhenTheCoordinatorsNodeIsKilled()
    {
        using JobFolders folders = new(files: 8, bytesEach: 1_000_000);
        RunningCluster running = await cluster.AllUpAsync();
        OrleansClerk clerk = cluster.Clerk;
        IJobs jobs = cluster.Jobs;
        JobSpec spec = folders.Spec("out", splitBytes: 16_384);
        await jobs.SubmitAsync(spec, TestContext.Current.CancellationToken);
        await Eventually.Holds("maps are done", async () => (await jobs.FindAsync(spec.Id)) is { MapsDone: > 20 }, Expected.NoResponse);
        string node = (await running.CoordinatorAsync(clerk)).Node;
        await running.Cluster.StopNodeAsync(node, abrupt: true, TestContext.Current.CancellationToken);
        JobView view = await JobFolders.EndAsync(jobs, spec.Id);
        JobCoordinatorStatus status = await running.CoordinatorAsync(clerk);
        output.WriteLine($"{node} was killed, {status.Node} took over: {view.Maps} maps, {view.Milliseconds} ms, {view.Attempts} attempts, generation {view.Generation}");
        Assert.True(view.Phase == JobPhase.Done, $"{view.Phase}: {view.Error}");
        Assert.True(view.Generation > 1, "the job was over before its coordinator was lost");
        JobFolders.AssertSame(folders.RunLocally(), spec.Output);
        await folders.NothingIsLeftAsync();
    }

    [Fact]
    public async Task CancelledJob_PublishesNothing()
    {
        using JobFolders folders = new(files: 8, bytesEach: 1_000_000);
        await cluster.AllUpAsync();
        IJobs jobs = cluster.Jobs;
        JobSpec spec = folders.Spec("out", splitBytes: 16_384);
        await jobs.SubmitAsync(spec, TestContext.Current.CancellationToken);
        await Eventually.Holds("maps are done", async () => (await jobs.FindAsync(spec.Id)) is { MapsDone: > 5 }, Expected.NoResponse);
        JobView view = await jobs.CancelAsync(spec.Id, TestContext.Current.CancellationToken);
        Assert.Equal(JobPhase.Cancelled, view.Phase);
        Assert.Equal(JobPhase.Cancelled, (await jobs.CancelAsync(spec.Id, TestContext.Current.CancellationToken)).Phase);
        await folders.NothingIsLeftAsync();
        Assert.False(Directory.Exists(spec.Output));
    }

    [Fact]
    public async Task NonsenseIsRefused_AndNamesItsSubject()
    {
        using JobFolders folders = new(files: 1, bytesEach: 1000);
        await cluster.AllUpAsync();
        IJobs jobs = cluster.Jobs;
        JobSpec good = folders.Spec("out");
        Directory.CreateDirectory(Path.Combine(folders.Root, "there"));
        await RefusedAsync("not a full path", jobs, good with { Output = "out" });
        await RefusedAsync("has no input", jobs, good with { Inputs = [] });
        await RefusedAsync("number of reducers is -1", jobs, good with { Reducers = -1 });
        await RefusedAsync("does not exist", jobs, good with { Output = Path.Combine(folders.Root, "no", "out") });
        await RefusedAsync("exists; remove it", jobs, good with { Output = Path.Combine(folders.Root, "there") });
        await RefusedAsync("letters, digits and dashes", jobs, good with { Id = "a/b" });
        await RefusedAsync("There is no job nobody", () => jobs.CancelAsync("nobody"));
        Assert.Null(await jobs.FindAsync("nobody", TestContext.Current.CancellationToken));

        await RefusedAsync("no application 'nonsense'", jobs, good with { Application = "nonsense" });

        // Only the application can detect this error, so the job reports it when it fails.
        JobSpec unknown = good with { Arguments = [new("nonsense", "1")] };
        await jobs.SubmitAsync(unknown, TestContext.Current.CancellationToken);
        JobView view = await JobFolders.EndAsync(jobs, unknown.Id);
        Assert.Equal(JobPhase.Failed, view.Phase);
        Assert.Contains("no argument nonsense", view.Error, StringComparison.Ordinal);
        await folders.NothingIsLeftAsync();
    }

    private static Task RefusedAsync(string message, IJobs jobs, JobSpec spec) => RefusedAsync(message, () => jobs.SubmitAsync(spec));

    private static async Task RefusedAsync(string message, Func<Task<JobView>> call) =>
        Assert.Contains(message, (await Assert.ThrowsAsync<JobsException>(call)).Message, StringComparison.Ordinal);
}
