using Quorleans.MapReduce.Jobs;
using Quorleans.MapReduce.Tasks.Workers;

namespace Quorleans.Worker.Tests;

/// <summary>User code may damage or end its process in any way: the attempt fails with the right reason, and the host continues.</summary>
[Slow]
public sealed class CrashTests : IAsyncLifetime
{
    private const int HangSeconds = 4;
    private readonly JobBench _bench = new();
    private readonly WorkerHost _host = new(new WorkerOptions { Slots = 1, AllowanceBytes = 64 << 20, UnmanagedBytes = 128 << 20, StopGrace = TimeSpan.FromMilliseconds(200) });

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        int[] processes = [.. _host.ProcessIds];
        await _host.DisposeAsync();
        Assert.DoesNotContain(processes, Processes.Runs);
        _bench.Dispose();
    }

    [Theory]
    [InlineData("exit", "user code ended the process: it exited with status 3")]
    [InlineData("success", "user code ended the process: it exited with status 0")]
    [InlineData("failfast", "the application gives up")]
    [InlineData("overflow", "stack overflow")]
    [InlineData("thread", "thrown where nobody catches")]
    [InlineData("allocate", "out of memory: limit 68 MB")]
    [InlineData("native", "the limit is 196 MB")]
    [InlineData("loop", "no progress for 4 s")]
    [InlineData("sleep", "no progress for 4 s")]
    public async Task Crash_IsToldWithItsRecord_AndTheNextAttemptRuns(string how, string message)
    {
        string path = _bench.Add("a", "good\nbad\ngood\n");
        JobSpec spec = _bench.Misbehaving(how) with { TaskTimeoutSeconds = 60, MaxBadRecords = how == "allocate" ? 0 : 1 };
        TaskOutcome plan = await _bench.PlanAsync(_host, spec);
        Assert.Null(plan.Failure);

        // Only the attempt that hangs has a short timeout. Its process has run and compiled a map before, which may take seconds on a busy machine.
        if (how is "loop" or "sleep") Assert.Null((await _bench.MapAsync(_host, spec, plan.Plan!, 0, default, new RecordPlace(path, 5))).Failure);
        JobSpec first = how is "loop" or "sleep" ? spec with { TaskTimeoutSeconds = HangSeconds } : spec;
        TaskFailure failure = Assert.IsType<TaskFailure>((await _bench.MapAsync(_host, first, plan.Plan!, 0)).Failure);
        Assert.Contains(message, failure.Message, StringComparison.Ordinal);
        Assert.Equal((TaskFailureKind.Crash, new RecordPlace(path, 5)), (failure.Kind, failure.Record));

        // The coordinator's reaction.
        TaskOutcome next = await _bench.FirstMapAsync(_host, spec with { MaxBadRecords = 1 }, default, failure.Record!.Value);
        Assert.Null(next.Failure);
        Assert.Equal((2, 1), (next.Map!.Records, next.Map.BadRecords));
    }

    [Fact]
    public async Task KilledWorker_IsReportedAsKilled_AndItsRecordIsNotSkipped()
    {
        _bench.Add("a", "good\nbad\n");
        TaskOutcome outcome = await _bench.FirstMapAsync(_host, _bench.Misbehaving("kill") with { MaxBadRecords = 1 });
        Assert.StartsWith("the worker was killed (SIGKILL)", outcome.Failure!.Message, StringComparison.Ordinal);
        Assert.Null(outcome.Failure.Record);
    }

    [Theory]
    [InlineData("reduce")]
    [InlineData("combine")]
    public async Task Crash_ElsewhereThanInAMapper_BlamesNoRecord(string where)
    {
        _bench.Add("a", "good\nbad\n");
        JobSpec spec = _bench.Misbehaving("exit", where) with { Reducers = 1 };
        TaskOutcome plan = await _bench.PlanAsync(_host, spec);
        TaskOutcome outcome = await _bench.MapAsync(_host, spec, plan.Plan!, 0);
        if (where == "reduce") outcome = await _bench.ReduceAsync(_host, spec, plan.Plan!, [outcome], 0);
        Assert.Equal((TaskFailureKind.Crash, null), (outcome.Failure?.Kind, outcome.Failure?.Record));
    }

    [Fact]
    public async Task Crash_InThePlan_IsOne()
    {
        _bench.Add("a", "good\n");
        TaskOutcome plan = await _bench.PlanAsync(_host, _bench.Misbehaving("exit", "define"));
        Assert.Equal(TaskFailureKind.Crash, plan.Failure?.Kind);
    }

    [Fact]
    public async Task Exception_IsAFailureOfTheAttempt_WithItsStackInTheLog()
    {
        string path = _bench.Add("a", "good\nbad\n");
        TaskOutcome map = await _bench.FirstMapAsync(_host, _bench.Misbehaving("throw"));
        Assert.Equal(TaskFailureKind.Attempt, map.Failure?.Kind);
        Assert.Contains($"the record at byte 5 of {path}: InvalidOperationException: the application does not like it", map.Failure?.Message, StringComparison.Ordinal);
        Assert.Contains("at Quorleans.TestApplications.Misdeeds.Do", _bench.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Output_GoesToTheLog_AndInputIsEmpty()
    {
        _bench.Add("a", "bad\n");
        TaskOutcome map = await _bench.FirstMapAsync(_host, _bench.Misbehaving("print"));
        Assert.Null(map.Failure);
        foreach (string line in (string[])["printed to standard output", "printed to standard error", "written to the stream", "by another program", "without an end"])
            Assert.Contains(line + "\n", _bench.Log, StringComparison.Ordinal);
        Assert.DoesNotContain("[end of", _bench.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Program_IsBoundedAsTheWorkerIs_AndItsMessagesAreInTheLog()
    {
        _bench.Add("a", "x\n");
        JobSpec spec = _bench.Spec(MapReduce.Tasks.ProgramApplication.Name, ("program.mapper", "echo it begins >&2; awk 'BEGIN { while (1) a[i++] = i }'"), ("program.folder", _bench.Root));
        TaskOutcome map = await _bench.FirstMapAsync(_host, spec);
        Assert.Contains("MB of memory, the limit is 68 MB", map.Failure?.Message, StringComparison.Ordinal);
        Assert.Contains("it begins\n", _bench.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task EndlessLine_FailsTheTask_AndNamesItsProgram()
    {
        _bench.Add("a", "x\n");
        JobSpec spec =
            _bench.Spec(MapReduce.Tasks.ProgramApplication.Name, ("program.mapper", "cat /dev/zero"), ("program.folder", _bench.Root));
        TaskOutcome map = await _bench.FirstMapAsync(_host, spec);
        Assert.Matches("cat /dev/zero.* does not fit into memory", map.Failure?.Message);
    }

    [Fact]
    public async Task BytesOnStandardOutput_AreNotTakenForTheWorkers()
    {
        _bench.Add("a", "bad\ngood\n");
        TaskOutcome map = await _bench.FirstMapAsync(_host, _bench.Misbehaving("garbage"));
        Assert.Null(map.Failure);
        Assert.Equal(2, map.Map!.Records);
    }

    [Fact]
    public async Task ProcessesThatUserCodeStarted_EndWithIt()
    {
        _bench.Add("a", "bad\n");
        JobSpec spec = _bench.Misbehaving("children");
        TaskOutcome plan = await _bench.PlanAsync(_host, spec);
        int worker = Assert.Single(_host.ProcessIds);
        TaskOutcome map = await _bench.MapAsync(_host, spec, plan.Plan!, 0);
        Assert.Contains("exited with status 4", map.Failure?.Message, StringComparison.Ordinal);
        await Processes.UntilAsync("the worker's group is empty", () => Processes.InGroup(worker).Length == 0);
    }

    [Theory]
    [InlineData("sleep")]
    [InlineData("loop")]
    public async Task Cancellation_EndsWhatDoesNotListen(string how)
    {
        _bench.Add("a", "bad\n");
        JobSpec spec = _bench.Misbehaving(how);
        TaskOutcome plan = await _bench.PlanAsync(_host, spec);
        int worker = Assert.Single(_host.ProcessIds);
        using CancellationTokenSource cancel = new();
        Task<TaskOutcome> map = _bench.MapAsync(_host, spec, plan.Plan!, 0, cancel.Token);
        cancel.Cancel();
        Assert.Equal(TaskFailureKind.Stopped, (await map).Failure?.Kind);
        Assert.False(Processes.Runs(worker));
    }
}
