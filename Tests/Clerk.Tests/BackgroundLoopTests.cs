using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using Quorleans.Tests.Shared;
using Xunit;

namespace Quorleans.Clerk.Tests;

public sealed class BackgroundLoopTests : IDisposable
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private readonly Channel<TaskCompletionSource<TimeSpan>> _steps = Channel.CreateUnbounded<TaskCompletionSource<TimeSpan>>();
    private readonly BackgroundLoops _host = new();
    private readonly WatchedTime _time = new();
    private readonly List<string> _logged = [];
    private Task _running = Task.CompletedTask;
    private CancellationToken _stopping;

    public void Dispose() => _host.Dispose();

    [Fact]
    public async Task Failures_BackOff_AreLoggedOnce_AndAreAProblemUntilAStepSucceeds()
    {
        BackgroundLoop loop = Start(hasLongSteps: true);
        foreach (int seconds in (int[])[1, 2, 4, 5, 5])
        {
            // A cancellation that is not the loop's own is a failure, too.
            (await NextStepAsync()).SetException(new OperationCanceledException("It is broken.\nat a line"));
            await PausesAsync(TimeSpan.FromSeconds(seconds));
            loop.Wake();
            Assert.Null(loop.Problem);
            _time.Advance(TimeSpan.FromSeconds(seconds));
        }

        Assert.Single(_logged);
        TaskCompletionSource<TimeSpan> step = await NextStepAsync();
        _time.Advance(BackgroundLoop.StallTime);
        Assert.Equal(["the work has not succeeded for 5 minutes: It is broken"], _host.FindProblems());
        step.SetResult(TimeSpan.Zero);
        step = await NextStepAsync();
        Assert.Empty(_host.FindProblems());
        step.SetException(new InvalidOperationException("Another error."));
        await PausesAsync(TimeSpan.FromSeconds(1));
        Assert.Equal(2, _logged.Count);
    }

    [Theory]
    [InlineData(false, "the work has not succeeded for 60 minutes: a step does not end")]
    [InlineData(true, null)]
    public async Task StepThatHangs_IsAProblem_UnlessStepsMayBeLong_AndAPauseIsNone(bool hasLongSteps, string? problem)
    {
        BackgroundLoop loop = Start(hasLongSteps);
        (await NextStepAsync()).SetResult(2 * Hour);
        await PausesAsync(2 * Hour);
        _time.Advance(Hour);
        Assert.Null(loop.Problem);
        _time.Advance(Hour);
        TaskCompletionSource<TimeSpan> step = await NextStepAsync();
        _time.Advance(Hour);
        Assert.Equal(problem, loop.Problem);
        step.SetResult(Hour);
    }

    [Fact]
    public async Task Wake_EndsOnePause_AlsoIfItComesDuringAStep()
    {
        BackgroundLoop loop = Start(hasLongSteps: false);
        TaskCompletionSource<TimeSpan> step = await NextStepAsync();
        loop.Wake();
        step.SetResult(Timeout.InfiniteTimeSpan);
        (await NextStepAsync()).SetResult(Hour);
        await PausesAsync(Hour);
        loop.Wake();
        (await NextStepAsync()).SetResult(Hour);
    }

    [Fact]
    public async Task Stop_CancelsTheStep_WaitsForIt_AndLogsNothing()
    {
        BackgroundLoop loop = Start(hasLongSteps: false);
        TaskCompletionSource<TimeSpan> step = await NextStepAsync();
        Task stop = loop.StopAsync();
        Assert.True(_stopping.IsCancellationRequested);
        Assert.False(stop.IsCompleted);
        step.SetException(new ObjectDisposedException("node"));
        await stop;
        Assert.Empty(_logged);
        Assert.Empty(_host.All);
    }

    [Fact]
    public async Task Loop_Ends_WhenItsHostIsDisposedWithoutAStop()
    {
        Start(hasLongSteps: false);
        (await NextStepAsync()).SetResult(Hour);
        _host.Dispose();
        await _running;
        Assert.Empty(_host.All);
    }

    private BackgroundLoop Start(bool hasLongSteps)
    {
        BackgroundLoop loop = new("the work", StepAsync, _time, NullLogger.Instance)
        {
            HasLongSteps = hasLongSteps, LogError = error => _logged.Add(error.Message),
        };
        _running = loop.RunAsync(_host, TestContext.Current.CancellationToken);
        return loop;
    }

    private Task<TimeSpan> StepAsync(CancellationToken stopping)
    {
        TaskCompletionSource<TimeSpan> step = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _stopping = stopping;
        _steps.Writer.TryWrite(step);
        return step.Task;
    }

    private ValueTask<TaskCompletionSource<TimeSpan>> NextStepAsync() => _steps.Reader.ReadAsync(TestContext.Current.CancellationToken);

    private Task PausesAsync(TimeSpan pause) => _time.WaitedForAsync(_running, length => length == pause);
}
